package io.hydrion.protocol;

import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Parses complete replies of the server. Bulk strings become {@code byte[]}, simple strings {@code
 * String}, numbers {@code Long} or {@code Double}, arrays, sets and pushes {@code List}, maps
 * {@code Map}, booleans {@code Boolean}, and errors {@link ReplyError}.
 */
public final class RespReader {
  /** An error reply: its code, a blank, its text. */
  public record ReplyError(String message) {}

  private final byte[] bytes;
  private final int end;
  private int at;
  private boolean hasViews;

  public RespReader(byte[] bytes, int length) {
    this.bytes = bytes;
    end = length;
  }

  public boolean hasNext() {
    return at < end;
  }

  /** Whether the next item is a RESP3 push, which is not the reply to a command. */
  public boolean isPush() {
    return bytes[at] == '>';
  }

  /** Makes bulk strings views of the array, as {@link ByteBuffer}s, instead of copies. */
  public RespReader withViews() {
    hasViews = true;
    return this;
  }

  /** The next reply. */
  public @Nullable Object next() {
    char type = (char) bytes[at++];
    return switch (type) {
      case '+' -> line();
      case '-', '!' -> new ReplyError(type == '-' ? line() : Bytes.string(bulk(count())));
      case ':' -> Long.valueOf(line());
      case '$', '=' -> string(type);
      case '_' -> nothing();
      case '#' -> line().equals("t");
      case ',' -> real(line());
      case '(' -> new java.math.BigInteger(line());
      case '*', '~', '>' -> list();
      case '%' -> map();
      default -> throw new IllegalStateException("not a reply: " + type);
    };
  }

  private @Nullable Object nothing() {
    line();
    return null;
  }

  private static Double real(String text) {
    return switch (text) {
      case "inf" -> Double.POSITIVE_INFINITY;
      case "-inf" -> Double.NEGATIVE_INFINITY;
      case "nan" -> Double.NaN;
      default -> Double.valueOf(text);
    };
  }

  private String line() {
    int start = at;
    while (bytes[at] != '\r') {
      at++;
    }
    at += 2;
    return Bytes.string(bytes, start, at - 2 - start);
  }

  private int count() {
    return Integer.parseInt(line());
  }

  private byte[] bulk(int length) {
    byte[] value = Bytes.copy(bytes, at, length);
    at += length + 2;
    return value;
  }

  private @Nullable Object string(char type) {
    int length = count();
    if (length < 0) {
      return null;
    }
    int start = at + (type == '=' ? 4 : 0);
    int size = at + length - start;
    at += length + 2;
    return hasViews ? ByteBuffer.wrap(bytes, start, size) : Bytes.copy(bytes, start, size);
  }

  private @Nullable List<@Nullable Object> list() {
    int count = count();
    if (count < 0) {
      return null;
    }
    List<@Nullable Object> list = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      list.add(next());
    }
    return list;
  }

  private Map<@Nullable Object, @Nullable Object> map() {
    int count = count();
    Map<@Nullable Object, @Nullable Object> map = new LinkedHashMap<>();
    for (int i = 0; i < count; i++) {
      Object key = next();
      map.put(key instanceof byte[] name ? Bytes.string(name) : key, next());
    }
    return map;
  }
}
