package io.hydrion.command;

import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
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

  private final Request request;
  private final Deque<byte[]> pages = new ArrayDeque<>();
  private byte[] page = Bytes.EMPTY;
  private int length;
  private long fullPageBytes;
  private long count;
  private boolean full;

  /**
   * @param request reserves the memory
   */
  public BulkList(Request request) {
    this.request = request;
  }

  /** Whether there is no memory for more. */
  public boolean isFull() {
    return full;
  }

  /** Fails if the list is full. */
  public void requireWhole() {
    if (full) {
      throw NoMemoryException.forWork(bytes());
    }
  }

  public long bytes() {
    return fullPageBytes + length;
  }

  public long count() {
    return count;
  }

  /** Adds a string, unless the list is full. */
  public void add(ByteBuffer a, int off, int len) {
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
    Buffers.copy(a, off, page, length, len);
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
    try {
      page = request.budget().allocate(size);
      full = false;
    } catch (NoMemoryException e) {
      page = Bytes.EMPTY;
      full = true;
    }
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
      request.budget().release(full.length); // it counts as the client's now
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
