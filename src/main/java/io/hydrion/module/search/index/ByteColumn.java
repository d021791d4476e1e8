package io.hydrion.module.search.index;

import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** An immutable list of byte strings, packed into pages. No string spans two pages. */
public final class ByteColumn {
  private static final int PAGE_BITS = 16;
  private static final int PAGE = 1 << PAGE_BITS;

  /** The estimated heap overhead of an array or a small object, in bytes. */
  static final int HEADER_BYTES = 20;

  /**
   * The pages of string data, each trimmed to its content. A string of a page's size or more gets
   * its own page.
   */
  private final byte[][] pages;

  /** The location of each string: its page number and its offset within the page. */
  private final int[] addresses;

  private ByteColumn(byte[][] pages, int[] addresses) {
    this.pages = pages;
    this.addresses = addresses;
  }

  public int size() {
    return addresses.length;
  }

  /** Returns the page that contains string {@code i}. The caller must not modify it. */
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

  /** Returns the heap size of this column in bytes. */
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
