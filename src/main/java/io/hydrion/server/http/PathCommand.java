package io.hydrion.server.http;

import io.hydrion.util.Bytes;
import io.vertx.ext.web.handler.HttpException;
import org.jspecify.annotations.Nullable;

/**
 * Parses a command given as a URL path, such as {@code /set/key/value?EX=100}. The arguments are
 * the path segments, then the body if any, then the query's names and values.
 */
public final class PathCommand {
  private final OutputBuffer command = new OutputBuffer(256);
  private int count;

  private PathCommand() {}

  /**
   * Returns the command in RESP.
   *
   * @param path starts with a slash; percent-encoded, as is the query
   */
  public static OutputBuffer parse(String path, @Nullable String query, OutputBuffer body) {
    PathCommand parsed = new PathCommand();
    // Presize the buffer, so that a large one need not grow for the last few bytes.
    if (body.length() > 0) {
      parsed.command.resize(
          body.length() + 8L * (path.length() + (query == null ? 0 : query.length()) + 8));
    }
    int start = parsed.command.beginArray();
    parsed.addSplit(path.substring(1), '/');
    if (body.length() > 0) {
      parsed.command.bulk(body.array(), 0, body.length());
      parsed.count++;
    }
    if (query != null) {
      parsed.addQuery(query);
    }
    parsed.command.endArray(start, parsed.count);
    return parsed.command;
  }

  private void add(byte[] argument) {
    command.bulk(argument);
    count++;
  }

  private void addSplit(String text, char separator) {
    int from = 0;
    for (int to; (to = text.indexOf(separator, from)) >= 0; from = to + 1) {
      add(decode(text.substring(from, to), false));
    }
    add(decode(text.substring(from), false));
  }

  /** An option without a value, such as {@code ?NX}, is one argument. */
  private void addQuery(String query) {
    for (String parameter : query.split("&")) {
      int equals = parameter.indexOf('=');
      byte[] option = decode(equals < 0 ? parameter : parameter.substring(0, equals), true);
      String name = Bytes.string(option);
      // Vert.x finds the password under any spelling of its parameter's name.
      if (!name.isEmpty() && !name.equalsIgnoreCase("_token") && !name.equals("store")) {
        add(option);
        if (equals >= 0 && equals < parameter.length() - 1) {
          add(decode(parameter.substring(equals + 1), true));
        }
      }
    }
  }

  /**
   * Refuses malformed escapes, and what Vert.x would misread: it takes bytes beyond ASCII for
   * Latin-1, and a semicolon for the end of a parameter.
   */
  static void requireEscaped(String path, @Nullable String query) {
    String target = query == null ? path : path + "?" + query;
    if (target.chars().anyMatch(c -> c > 127) || target.indexOf(';', path.length()) >= 0) {
      throw new HttpException(
          400, "ERR characters beyond ASCII, and semicolons in a query, must be percent-encoded");
    }
    decode(target, false);
  }

  /** Decodes percent escapes to bytes, which need not be UTF-8. */
  public static byte[] decode(String text, boolean plusIsBlank) {
    if (text.indexOf('%') < 0 && !(plusIsBlank && text.indexOf('+') >= 0)) {
      return Bytes.utf8(text);
    }
    byte[] raw = Bytes.utf8(text);
    int length = 0;
    for (int i = 0; i < raw.length; i++) {
      byte b = raw[i];
      if (b == '%') {
        int high = raw.length - i > 2 ? Character.digit(raw[i + 1], 16) : -1;
        int low = raw.length - i > 2 ? Character.digit(raw[i + 2], 16) : -1;
        if (high < 0 || low < 0) {
          throw new HttpException(400, "ERR malformed percent escape in the path");
        }
        b = (byte) (high << 4 | low);
        i += 2;
      } else if (b == '+' && plusIsBlank) {
        b = ' ';
      }
      raw[length++] = b;
    }
    return Bytes.copy(raw, 0, length);
  }
}
