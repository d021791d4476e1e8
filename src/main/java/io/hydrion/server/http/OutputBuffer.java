package io.hydrion.server.http;

import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.RespReader;
import io.hydrion.util.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.vertx.core.Future;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.buffer.BufferInternal;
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

  /** A multiple of three, which needs no padding. */
  private static final int BASE64_PIECE = 3 * 1024;

  /** A longer array grows by half: mostly it lacks only the space for some escapes. */
  private static final int DOUBLED_MAX = 1 << 20;

  private byte[] bytes;
  private int length;

  public OutputBuffer(long capacity) {
    bytes = Bytes.EMPTY;
    reserve(capacity);
  }

  /** Takes over an array whose first bytes have been written. */
  OutputBuffer(byte[] array, int length) {
    bytes = array;
    this.length = length;
  }

  /** Reads the replies that it holds. */
  public RespReader reader() {
    return new RespReader(bytes, length);
  }

  /** Ends the use, and hands the array over. */
  byte[] detach() {
    byte[] array = bytes;
    bytes = Bytes.EMPTY;
    return array;
  }

  public int length() {
    return length;
  }

  /** The array whose first {@link #length} bytes have been written; valid until more are. */
  public byte[] array() {
    return bytes;
  }

  /** Ends the use, so that a large array can be reused. */
  public void release() {
    bytes = BufferPool.release(bytes);
  }

  public Buffer toBuffer() {
    return BufferInternal.buffer(Unpooled.wrappedBuffer(bytes, 0, length));
  }

  /** Appends what is written to it. */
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
   * Ends the use: passes the bytes to a sender, and releases the array once they have been sent.
   */
  public Future<Void> sendWith(Function<Buffer, Future<Void>> sender) {
    Buffer all = toBuffer();
    Handler<Void> recycle = recycler(detach());
    return sender.apply(all).onSuccess(recycle);
  }

  /**
   * Netty mostly copies an array at once. A slow reader must not keep it alive beside that copy.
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

  /** A capacity that aims for a declared length, but is at most four times what has arrived. */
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
    return new HttpException(503, NoMemoryException.WORK_ERROR);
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

  /** A string in quotes; bytes that are not UTF-8 are replaced. */
  public OutputBuffer string(byte[] a, int off, int len) {
    reserve(len + 2L);
    bytes[length++] = '"';
    int end = off + len;
    int from = off; // what has not been copied yet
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

  /** A string in quotes, in Base64. */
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

  /** How many bytes a character beyond ASCII has; 0 when it is not valid UTF-8. */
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
          case 0xed -> second < 0xa0; // no surrogates
          case 0xf0 -> second >= 0x90;
          case 0xf4 -> second < 0x90;
          default -> true;
        };
    return isValid ? n : 0;
  }

  // ---- RESP

  /** A bulk string. */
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

  /** A command with these arguments. */
  public OutputBuffer command(String... arguments) {
    int start = beginArray();
    for (String argument : arguments) {
      bulk(Bytes.utf8(argument));
    }
    endArray(start, arguments.length);
    return this;
  }

  /** Whether the arguments of the command at an offset begin with any of these, ignoring case. */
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

  /** Ends what {@link #beginArray} has begun: its size goes in front of the elements. */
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
