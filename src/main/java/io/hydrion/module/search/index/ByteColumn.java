package io.hydrion.module.search.index;

import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** An immutable list of byte strings, packed into pages. None crosses the end of a page. */
public final class ByteColumn {
  private static final int PAGE_BITS = 16;
  private static final int PAGE = 1 << PAGE_BITS;

  /** What an array or a small object takes besides its elements, in bytes. */
  static final int HEADER_BYTES = 20;

  /** Each exactly as long as its strings. A string that fills a page or more has its own. */
  private final byte[][] pages;

  /** For each string, its page and its offset in that. */
  private final int[] addresses;

  private ByteColumn(byte[][] pages, int[] addresses) {
    this.pages = pages;
    this.addresses = addresses;
  }

  public int size() {
    return addresses.length;
  }

  /** The array that has a string; it must not be changed. */
  public byte[] page(int i) {
    return pages[addresses[i] >>> PAGE_BITS];
  }

  public int offset(int i) {
    return addresses[i] & (PAGE - 1);
  }

  public int length(int i) {
    boolean isLast = i + 1 == addresses.length || (addresses[i + 1] ^ addresses[i]) >= PAGE;
    return (isLast ? page(i).length : offset(i + 1)) - offset(i);
  }

  public byte[] copy(int i) {
    return Bytes.copy(page(i), offset(i), length(i));
  }

  /** The heap that it takes. */
  long bytes() {
    long sum = 3L * HEADER_BYTES + (long) Integer.BYTES * addresses.length;
    for (byte[] page : pages) {
      sum += HEADER_BYTES + page.length;
    }
    return sum;
  }

  /** Collects the strings of a column, of up to 1 GB in all. */
  static final class Builder {
    private final List<byte[]> pages = new ArrayList<>();
    private final IntArrayList addresses = new IntArrayList();
    private final ByteSink page = new ByteSink();

    int size() {
      return addresses.size();
    }

    void add(byte[] from, int offset, int length) {
      if (page.length() > 0 && page.length() + length >= PAGE) {
        endPage();
      }
      addresses.add(pages.size() << PAGE_BITS | page.length());
      page.write(from, offset, length);
    }

    void add(byte[] string) {
      add(string, 0, string.length);
    }

    void add(ByteColumn from, int i) {
      add(from.page(i), from.offset(i), from.length(i));
    }

    private void endPage() {
      pages.add(Arrays.copyOf(page.bytes(), page.length()));
      page.clear();
    }

    ByteColumn build() {
      endPage();
      return new ByteColumn(pages.toArray(byte[][]::new), addresses.toIntArray());
    }
  }
}
