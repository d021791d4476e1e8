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
   * The strings are stored in RESP encoding, in pages of growing size. Each page is released once
   * it has been written.
   */
  private static final int FIRST_PAGE_BYTES = 512;
  private static final int PAGE_BYTES_MAX = 128 * 1024;

  /**
   * The RESP framing bytes of a bulk string ({@code $} and two CRLFs), excluding the length digits.
   */
  private static final int FRAME_BYTES = 5;

  private final Request request;
  private final Deque<byte[]> pages = new ArrayDeque<>();
  private byte[] page = Bytes.EMPTY;
  private int length;
  private long fullPageBytes;
  private long count;
  private boolean full;

  /**
   * @param request the request against whose budget the list's memory is reserved
   */
  public BulkList(Request request) {
    this.request = request;
  }

  /** Whether the list has run out of memory and ignores further strings. */
  public boolean isFull() {
    return full;
  }

  /** Throws if the list ran out of memory and is therefore incomplete. */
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
    // Compute the exact size, so that a page allocated for one long string is completely full and
    // needs no trimming copy.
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

  /** Writes all strings as a RESP set and clears the list. */
  public void writeSetTo(RespWriter out) {
    out.set(count);
    writeAll(out);
  }

  private void writeAll(RespWriter out) {
    for (byte[] full = pages.poll(); full != null; full = pages.poll()) {
      // Release the page's bytes from the command's memory budget, because they are charged to the
      // client's output buffer once written.
      request.budget().release(full.length);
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

  /** Writes the list's single string, or a null reply if the list is empty, and clears the list. */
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
