package io.hydrion.server.http;

import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.RespReader;
import io.hydrion.server.vertx.VertxInternals;
import io.hydrion.util.Bytes;
import io.netty.buffer.ByteBuf;
import io.vertx.core.Future;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.ext.web.handler.HttpException;
import java.io.OutputStream;
import java.lang.ref.WeakReference;
import java.util.Base64;
import java.util.Objects;
import java.util.function.Function;

/** A growable byte buffer for writing JSON and RESP. */
public final class OutputBuffer {
  private static final byte[] HEX = Bytes.of("0123456789abcdef");

  /** U+FFFD, which replaces what is not UTF-8. */
  private static final byte[] REPLACEMENT = {(byte) 0xef, (byte) 0xbf, (byte) 0xbd};

  /**
   * The number of bytes that are Base64-encoded at a time. A multiple of three, so that chunks need
   * no padding.
   */
  private static final int BASE64_PIECE = 3 * 1024;

  /**
   * The largest array that grows by doubling. Larger arrays grow by half, since they usually need
   * space for only a few escapes.
   */
  private static final int DOUBLED_MAX = 1 << 20;

  /** Has no stack trace. Its identity tells it from the OOM reply of a command. */
  @SuppressWarnings("StaticAssignmentOfThrowable")
  private static final HttpException OUT_OF_MEMORY =
      new HttpException(503, NoMemoryException.WORK_ERROR);

  private byte[] bytes;
  private int length;

  public OutputBuffer(long capacity) {
    bytes = Bytes.EMPTY;
    reserve(capacity);
  }

  /** Takes ownership of an array whose first {@code length} bytes are the buffer's content. */
  OutputBuffer(byte[] array, int length) {
    bytes = array;
    this.length = length;
  }

  /** Returns a reader for the RESP replies in this buffer. */
  public RespReader reader() {
    return new RespReader(bytes, length);
  }

  /** Transfers the backing array to the caller. The buffer must not be used afterwards. */
  byte[] detach() {
    byte[] array = bytes;
    bytes = Bytes.EMPTY;
    return array;
  }

  public int length() {
    return length;
  }

  /**
   * Returns the backing array, whose first {@link #length} bytes are the content. It is valid until
   * the next write.
   */
  public byte[] array() {
    return bytes;
  }

  /** Returns a large backing array to the pool. The buffer must not be used afterwards. */
  public void release() {
    bytes = BufferPool.release(bytes);
  }

  public Buffer toBuffer() {
    return VertxInternals.wrap(bytes, 0, length);
  }

  /** Returns an output stream that appends to this buffer. */
  public OutputStream asStream() {
    return new OutputStream() {
      @Override
      public void write(int b) {
        add((char) b);
      }

      @Override
      public void write(byte[] a, int off, int len) {
        add(a, off, len);
      }
    };
  }

  /**
   * Passes the content to a sender, and releases the array once it has been sent. The buffer must
   * not be used afterwards.
   */
  public Future<Void> sendWith(Function<Buffer, Future<Void>> sender) {
    Buffer all = toBuffer();
    Handler<Void> recycle = recycler(detach());
    return sender.apply(all).onSuccess(recycle);
  }

  /**
   * Returns a handler that puts the array back in the pool. It holds the array weakly: Netty
   * usually copies it right away, and a slow client must not keep both copies alive.
   */
  static Handler<Void> recycler(byte[] array) {
    WeakReference<byte[]> lent = new WeakReference<>(array);
    return sent -> BufferPool.release(Objects.requireNonNullElse(lent.get(), Bytes.EMPTY));
  }

  public byte[] toBytes() {
    byte[] copy = Heap.tryBytes(length);
    if (copy == null) {
      throw outOfMemory();
    }
    System.arraycopy(bytes, 0, copy, 0, length);
    return copy;
  }

  private void reserve(long more) {
    if (bytes.length - length < more) {
      long grown =
          bytes.length + (long) (bytes.length < DOUBLED_MAX ? bytes.length : bytes.length / 2);
      resize(Math.max(length + more, Math.min(grown, Integer.MAX_VALUE - 128)));
    }
  }

  /**
   * Returns a buffer capacity that grows towards the length declared by the client, but is at most
   * four times the bytes received so far.
   */
  public static long capacityTowards(long declared, long arrived) {
    long capacity = declared;
    while (capacity > 4 * arrived) {
      capacity = (capacity + 3) / 4;
    }
    return capacity;
  }

  /** Moves the bytes to an array of at least this length. */
  public void resize(long wanted) {
    if (wanted > Integer.MAX_VALUE - 128) {
      throw outOfMemory();
    }
    byte[] grown = BufferPool.tryTake((int) wanted);
    if (grown == null) {
      throw outOfMemory();
    }
    System.arraycopy(bytes, 0, grown, 0, length);
    BufferPool.release(bytes);
    bytes = grown;
  }

  /** The error for a request or a response that there is no memory for. */
  public static HttpException outOfMemory() {
    return OUT_OF_MEMORY;
  }

  public OutputBuffer add(char ascii) {
    reserve(1);
    bytes[length++] = (byte) ascii;
    return this;
  }

  public OutputBuffer add(String ascii) {
    int count = ascii.length();
    reserve(count);
    for (int i = 0; i < count; i++) {
      bytes[length + i] = (byte) ascii.charAt(i);
    }
    length += count;
    return this;
  }

  public OutputBuffer add(byte[] a) {
    return add(a, 0, a.length);
  }

  public void add(ByteBuf chunk) {
    int count = chunk.readableBytes();
    reserve(count);
    chunk.getBytes(chunk.readerIndex(), bytes, length, count);
    length += count;
  }

  public OutputBuffer add(byte[] a, int off, int len) {
    reserve(len);
    System.arraycopy(a, off, bytes, length, len);
    length += len;
    return this;
  }

  // ---- JSON

  /** Appends a quoted JSON string, replacing bytes that are not valid UTF-8. */
  public OutputBuffer string(byte[] a, int off, int len) {
    reserve(len + 2L);
    bytes[length++] = '"';
    int end = off + len;
    int from = off; // start of the bytes not yet copied
    for (int i = off; i < end; ) {
      byte b = a[i];
      if (b >= ' ' && b != '"' && b != '\\') {
        i++;
        continue;
      }
      int n = b < 0 ? characterLength(a, i, end) : 0;
      if (n == 0) {
        add(a, from, i - from);
        if (b < 0) {
          add(REPLACEMENT);
        } else {
          escape(b);
        }
        from = i + 1;
      }
      i += Math.max(n, 1);
    }
    return add(a, from, end - from).add('"');
  }

  public OutputBuffer string(String text) {
    byte[] utf8 = Bytes.utf8(text);
    return string(utf8, 0, utf8.length);
  }

  /** Appends bytes as a quoted Base64 string. */
  public OutputBuffer base64(byte[] a, int off, int len) {
    reserve((len + 2L) / 3 * 4 + 2);
    add('"');
    byte[] piece = Bytes.EMPTY;
    byte[] encoded = new byte[(Math.min(BASE64_PIECE, len) + 2) / 3 * 4];
    for (int done = 0; done < len; done += BASE64_PIECE) {
      int count = Math.min(BASE64_PIECE, len - done);
      piece = piece.length == count ? piece : new byte[count];
      System.arraycopy(a, off + done, piece, 0, count);
      add(encoded, 0, Base64.getEncoder().encode(piece, encoded));
    }
    return add('"');
  }

  private void escape(int b) {
    switch (b) {
      case '"', '\\' -> add('\\').add((char) b);
      case '\n' -> add("\\n");
      case '\r' -> add("\\r");
      case '\t' -> add("\\t");
      default -> add("\\u00").add((char) HEX[b >> 4]).add((char) HEX[b & 15]);
    }
  }

  /** Returns the length in bytes of a non-ASCII character, or 0 if it is not valid UTF-8. */
  private static int characterLength(byte[] a, int at, int end) {
    int first = a[at] & 0xff;
    int n = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
    if (first < 0xc2 || first > 0xf4 || end - at < n) {
      return 0;
    }
    for (int i = 1; i < n; i++) {
      if ((a[at + i] & 0xc0) != 0x80) {
        return 0;
      }
    }
    int second = a[at + 1] & 0xff;
    boolean isValid =
        switch (first) {
          case 0xe0 -> second >= 0xa0;
          case 0xed -> second < 0xa0; // excludes surrogate code points
          case 0xf0 -> second >= 0x90;
          case 0xf4 -> second < 0x90;
          default -> true;
        };
    return isValid ? n : 0;
  }

  // ---- RESP

  /** Appends a RESP bulk string. */
  public OutputBuffer bulk(byte[] a, int off, int len) {
    reserve(len + 16L);
    bytes[length++] = '$';
    length = Bytes.putDecimal(bytes, length, len);
    newline();
    System.arraycopy(a, off, bytes, length, len);
    length += len;
    newline();
    return this;
  }

  public OutputBuffer bulk(byte[] a) {
    return bulk(a, 0, a.length);
  }

  private void newline() {
    bytes[length++] = '\r';
    bytes[length++] = '\n';
  }

  /** Appends a RESP command with the given arguments. */
  public OutputBuffer command(String... arguments) {
    int start = beginArray();
    for (String argument : arguments) {
      bulk(Bytes.utf8(argument));
    }
    endArray(start, arguments.length);
    return this;
  }

  /**
   * Whether the arguments of the command at the given offset start with any of the RESP-encoded
   * prefixes, ignoring case.
   */
  public boolean beginsWithAny(int command, String[] lowerCaseResp) {
    int at = Bytes.indexOf(bytes, command, length, '\n') + 1;
    for (String resp : lowerCaseResp) {
      int count = resp.length();
      if (bytes[at + 1] == resp.charAt(1)
          && length - at >= count
          && Bytes.equalIgnoreCase(bytes, at, count, resp)) {
        return true;
      }
    }
    return false;
  }

  /** Begins an array whose size is not known yet; returns what {@link #endArray} needs. */
  public int beginArray() {
    return add("*0\r\n").length;
  }

  /** Begins a bulk string whose length is not known yet; returns what {@link #endBulk} needs. */
  public int beginBulk() {
    return add("$0\r\n").length;
  }

  public void endBulk(int start) {
    endArray(start, length - start);
    add("\r\n");
  }

  /**
   * Ends an array started by {@link #beginArray}, inserting the element count before the elements.
   */
  public void endArray(int start, int count) {
    int more = Bytes.decimalLength(count) - 1;
    if (more > 0) {
      reserve(more);
      System.arraycopy(bytes, start, bytes, start + more, length - start);
      length += more;
    }
    int at = Bytes.putDecimal(bytes, start - 3, count);
    bytes[at] = '\r';
    bytes[at + 1] = '\n';
  }
}
