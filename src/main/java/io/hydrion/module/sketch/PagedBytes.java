package io.hydrion.module.sketch;

import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** A fixed number of bytes in small pages: it may exceed 2 GB, and needs no memory in one piece. */
final class PagedBytes {
  /** More than any heap holds, and so little that sums of such lengths do not overflow. */
  static final long LENGTH_MAX = 1L << 44;

  private static final int PAGE_BITS = 14;
  private static final int PAGE = 1 << PAGE_BITS;

  /** Its own objects, and one that describes it. */
  private static final int OVERHEAD = 128;

  private final byte[][] pages;
  private final long length;

  /** Zeroes, for which there is space. */
  PagedBytes(long length) {
    this.length = length;
    pages = new byte[page(length + PAGE - 1)][];
    Arrays.setAll(pages, i -> new byte[(int) Math.min(PAGE, length - (long) i * PAGE)]);
  }

  /** Zeroes, as a further part of a value of {@code valueBytes}. */
  static PagedBytes allocate(long length, long valueBytes, Quota quota) {
    return quota.allocate(valueBytes, heapBytes(length), () -> new PagedBytes(length));
  }

  /** Reads a string that must have this length; nothing is allocated for another. */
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

  /** With their headers, only 63 pages fit into a region of the heap that has the size of 64. */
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

  /** An unsigned byte. */
  int get(long at) {
    return pages[page(at)][offset(at)] & 0xff;
  }

  void set(long at, int value) {
    pages[page(at)][offset(at)] = (byte) value;
  }

  /** Sees the bytes as an array of unsigned little-endian numbers of 32 bits. */
  long word(long index) {
    long at = index * Integer.BYTES;
    return Integer.toUnsignedLong(Bytes.getInt(pages[page(at)], offset(at)));
  }

  void setWord(long index, long value) {
    long at = index * Integer.BYTES;
    Bytes.putInt(pages[page(at)], offset(at), (int) value);
  }

  /** Overwrites bytes with the rest of a buffer. */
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
