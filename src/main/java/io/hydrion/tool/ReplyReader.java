package io.hydrion.tool;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.protocol.RespReader.ReplyError;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.ProtocolException;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads RESP2 replies of a bounded size from a stream: {@code byte[]}, {@code String}, {@code
 * Long}, {@code List}, {@link ReplyError} or {@link Nil}. Netty's decoder has no such bound, and
 * initializing it would double the time that a tool takes to start.
 */
final class ReplyReader {
  private static final int DEPTH_MAX = 128;
  private static final int LINE_BYTES_MAX = 16 << 20;
  private static final int BUFFER_BYTES = 64 << 10;

  /** The estimated heap overhead per reply element, excluding its content. */
  private static final int ELEMENT_BYTES = 32;

  enum Nil {
    NIL
  }

  private final InputStream in;
  private final long bytesMax;

  /** The size of the current reply so far. */
  private long bytes;

  ReplyReader(InputStream source, long bytesMax) {
    in = new BufferedInputStream(source, BUFFER_BYTES);
    this.bytesMax = bytesMax;
  }

  /**
   * Waits for the next reply. After a failure, the reader is unusable.
   *
   * @throws ProtocolException if the reply is not valid RESP or is too large
   */
  Object next() throws IOException {
    bytes = 0;
    return element(0);
  }

  /** Waits until a reply begins, and leaves it unread. A timeout keeps the reader usable. */
  void awaitReply() throws IOException {
    in.mark(1);
    nextByte();
    in.reset();
  }

  private Object element(int depth) throws IOException {
    count(ELEMENT_BYTES);
    return switch (nextByte()) {
      case '+' -> line();
      case '-' -> new ReplyError(line());
      case ':' -> number();
      case '$' -> bulk(length());
      case '*' -> array(length(), depth);
      default -> throw new ProtocolException("the reply is not in RESP2");
    };
  }

  private Object bulk(int length) throws IOException {
    if (length < 0) {
      return Nil.NIL;
    }
    count(length);
    byte[] content = in.readNBytes(length); // grows as the bytes arrive
    expect('\r');
    expect('\n');
    return content;
  }

  private Object array(int length, int depth) throws IOException {
    if (length < 0) {
      return Nil.NIL;
    } else if (length > 0 && depth == DEPTH_MAX) {
      throw new ProtocolException("the reply is nested too deeply");
    }
    List<Object> items = new ArrayList<>();
    while (items.size() < length) {
      items.add(element(depth + 1));
    }
    return items;
  }

  /** Reads the length of a bulk string or an array, which is -1 for nil. */
  private int length() throws IOException {
    long length = number();
    if (length < -1 || length > Integer.MAX_VALUE) {
      throw new ProtocolException("the reply has the invalid length " + length);
    }
    return (int) length;
  }

  private long number() throws IOException {
    String text = line();
    try {
      return Long.parseLong(text);
    } catch (NumberFormatException e) {
      throw new ProtocolException("the reply has an invalid number");
    }
  }

  private String line() throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    int last = nextByte();
    for (int b = last == '\n' ? last : nextByte(); b != '\n'; last = b, b = nextByte()) {
      if (line.size() == LINE_BYTES_MAX) {
        throw new ProtocolException("the reply has a line of over " + LINE_BYTES_MAX + " bytes");
      }
      count(1);
      line.write(last);
    }
    checkLineEnd(last == '\r');
    return line.toString(UTF_8);
  }

  private void expect(char wanted) throws IOException {
    checkLineEnd(nextByte() == wanted);
  }

  private static void checkLineEnd(boolean isValid) throws ProtocolException {
    if (!isValid) {
      throw new ProtocolException("a part of the reply does not end with CRLF");
    }
  }

  private int nextByte() throws IOException {
    int b = in.read();
    if (b < 0) {
      throw new EOFException("the server has closed the connection");
    }
    return b;
  }

  private void count(int more) throws ProtocolException {
    bytes += more;
    if (bytes > bytesMax) {
      throw new ProtocolException("the reply is larger than " + bytesMax + " bytes");
    }
  }
}
