package io.hydrion.command;

import io.hydrion.memory.Heap;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.arena.StoreFullException;
import io.hydrion.util.Bytes;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;

/** Copies bulk strings for a reply whose length is only known at the end. */
public final class BulkList {
  /*
   * Stored as they will be sent, in pages of growing size; each page is released once written.
   */
  private static final int FIRST_PAGE_BYTES = 512;
  private static final int PAGE_BYTES_MAX = 128 * 1024;

  /** What surrounds a string besides the digits of its length. */
  private static final int FRAME_BYTES = 5;

  /** The error when the list is full. */
  public static final String TOO_LARGE = "ERR the reply is too large for the memory that is left";

  private final Deque<byte[]> pages = new ArrayDeque<>();
  private byte[] page = Bytes.EMPTY;
  private int length;
  private long fullPageBytes;
  private long count;
  private boolean full;

  /** How much of the heap its pages take, with the one that has found no room. */
  private long heapBytes;

  /** Whether the heap has no room for more. */
  public boolean isFull() {
    return full;
  }

  /**
   * Fails if the list is full. A cache then makes room and repeats the command, unless that needs
   * more than a quarter of the heap.
   */
  public void requireWhole() {
    if (full) {
      throw heapBytes <= Heap.capacity() / 4
          ? StoreFullException.beforeChanges(heapBytes + heapBytes / 4)
          : new CommandError(TOO_LARGE);
    }
  }

  public long bytes() {
    return fullPageBytes + length;
  }

  public long count() {
    return count;
  }

  /** Adds a string, unless the list is full. */
  public void add(byte[] a, int off, int len) {
    if (full) {
      return;
    }
    // Exact, so that the page of one long string is full, and is not copied when it is closed.
    int framed = len + FRAME_BYTES + Bytes.decimalLength(len);
    if (page.length - length < framed) {
      nextPage(framed);
    }
    if (full) {
      return;
    }
    page[length] = '$';
    length = newline(Bytes.putDecimal(page, length + 1, len));
    System.arraycopy(a, off, page, length, len);
    length = newline(length + len);
    count++;
  }

  private int newline(int at) {
    page[at] = '\r';
    page[at + 1] = '\n';
    return at + 2;
  }

  private void nextPage(int least) {
    int doubled = Math.min(PAGE_BYTES_MAX, Math.max(FIRST_PAGE_BYTES, page.length * 2));
    int size = Math.max(doubled, least);
    closePage();
    heapBytes += Heap.arrayLength(size);
    boolean usesReserve = Heap.isOrdinaryBuffer(fullPageBytes + size);
    byte[] next = size < PAGE_BYTES_MAX ? new byte[size] : Heap.tryBytes(size, usesReserve);
    full = next == null;
    page = next == null ? Bytes.EMPTY : next;
  }

  private void closePage() {
    if (length > 0) {
      pages.add(length == page.length ? page : Arrays.copyOf(page, length));
      fullPageBytes += length;
      length = 0;
    }
  }

  /** Writes an array of all strings and clears the list. */
  public void writeTo(RespWriter out) {
    out.array(count);
    writeAll(out);
  }

  /** As {@link #writeTo}, but writes a set. */
  public void writeSetTo(RespWriter out) {
    out.set(count);
    writeAll(out);
  }

  private void writeAll(RespWriter out) {
    for (byte[] full = pages.poll(); full != null; full = pages.poll()) {
      out.raw(full);
    }
    out.raw(page, 0, length);
    clear();
  }

  private void clear() {
    pages.clear();
    page = Bytes.EMPTY;
    length = 0;
    fullPageBytes = 0;
    heapBytes = 0;
    count = 0;
  }

  /** Writes the only string, or null, and clears the list. */
  public void writeOneTo(RespWriter out) {
    assert count <= 1;
    if (count == 0) {
      out.nil();
    } else {
      out.raw(page, 0, length);
    }
    clear();
  }
}
