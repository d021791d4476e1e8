package io.hydrion.module.sketch;

import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * A fixed-length byte array stored in small pages, so that it can exceed 2 GB and needs no large
 * contiguous allocation.
 */
final class PagedBytes {
  /**
   * The maximum length in bytes: larger than any heap, but small enough that sums of lengths cannot
   * overflow.
   */
  static final long LENGTH_MAX = 1L << 44;

  private static final int PAGE_BITS = 14;
  private static final int PAGE = 1 << PAGE_BITS;

  /**
   * The fixed heap overhead in bytes: this array's own objects, plus one object of its owner that
   * describes it.
   */
  private static final int OVERHEAD = 128;

  private final byte[][] pages;
  private final long length;

  /** Creates a zero-filled array. The caller has checked that there is enough memory. */
  PagedBytes(long length) {
    this.length = length;
    pages = new byte[page(length + PAGE - 1)][];
    Arrays.setAll(pages, i -> new byte[(int) Math.min(PAGE, length - (long) i * PAGE)]);
  }

  /**
   * Allocates a zero-filled array, subject to the quota, for a value that already uses {@code
   * valueBytes}.
   */
  static PagedBytes allocate(long length, long valueBytes, Quota quota) {
    return quota.allocate(valueBytes, heapBytes(length), () -> new PagedBytes(length));
  }

  /**
   * Loads a saved string that must have the given length. A different length fails before anything
   * is allocated.
   */
  static PagedBytes load(ModuleInput in, long length, long valueBytes, Quota quota)
      throws IOException {
    PagedBytes[] loaded = new PagedBytes[1];
    in.string(
        actual -> {
          Sketch.check(actual == length, "length of an array");
          loaded[0] = allocate(length, valueBytes, quota);
          return loaded[0].writer();
        });
    return loaded[0];
  }

  private OutputStream writer() {
    return new OutputStream() {
      private long at;

      @Override
      public void write(int b) {
        set(at++, b);
      }

      @Override
      public void write(byte[] a, int off, int len) {
        put(at, ByteBuffer.wrap(a, off, len));
        at += len;
      }
    };
  }

  void save(ModuleOutput out) throws IOException {
    out.string(
        length,
        to -> {
          for (byte[] page : pages) {
            to.write(page);
          }
        });
  }

  /**
   * Estimates the heap size of a paged array. It adds 1/63 because, with their headers, only 63
   * pages fit into a heap region the size of 64.
   */
  static long heapBytes(long length) {
    return OVERHEAD + length + length / 63;
  }

  long heapBytes() {
    return heapBytes(length);
  }

  long length() {
    return length;
  }

  private static int page(long at) {
    return (int) (at >>> PAGE_BITS);
  }

  private static int offset(long at) {
    return (int) at & PAGE - 1;
  }

  /** Returns the byte at an offset, as an unsigned value. */
  int get(long at) {
    return pages[page(at)][offset(at)] & 0xff;
  }

  void set(long at, int value) {
    pages[page(at)][offset(at)] = (byte) value;
  }

  /**
   * Returns element {@code index}, treating the bytes as an array of unsigned 32-bit little-endian
   * integers.
   */
  long word(long index) {
    long at = index * Integer.BYTES;
    return Integer.toUnsignedLong(Bytes.getInt(pages[page(at)], offset(at)));
  }

  void setWord(long index, long value) {
    long at = index * Integer.BYTES;
    Bytes.putInt(pages[page(at)], offset(at), (int) value);
  }

  /** Copies a buffer's remaining bytes into this array, starting at offset {@code from}. */
  void put(long from, ByteBuffer source) {
    for (long at = from; source.hasRemaining(); at += PAGE - offset(at)) {
      source.get(pages[page(at)], offset(at), Math.min(source.remaining(), PAGE - offset(at)));
    }
  }

  byte[] copyOfRange(long from, int n) {
    ByteBuffer to = ByteBuffer.allocate(n);
    for (long at = from; to.hasRemaining(); at += PAGE - offset(at)) {
      to.put(pages[page(at)], offset(at), Math.min(to.remaining(), PAGE - offset(at)));
    }
    return to.array();
  }

  PagedBytes duplicate() {
    PagedBytes copy = new PagedBytes(length);
    for (int i = 0; i < pages.length; i++) {
      System.arraycopy(pages[i], 0, copy.pages[i], 0, pages[i].length);
    }
    return copy;
  }
}
