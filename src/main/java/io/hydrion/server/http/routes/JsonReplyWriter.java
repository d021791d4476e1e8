package io.hydrion.server.http.routes;

import io.hydrion.server.http.OutputBuffer;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Turns replies in RESP into JSON, as Upstash's clients expect them: strings, numbers, null and
 * arrays; a map becomes a flat array.
 */
final class JsonReplyWriter {
  private final byte[] replies;
  private final int length;
  private final OutputBuffer out;
  private final boolean isBase64;
  private int at;

  /** The number of elements remaining in each open array. */
  private int[] open = new int[8];

  private int depth;

  /**
   * @param replies a buffer of complete RESP replies
   * @param isBase64 whether to encode strings in Base64; an OK status reply is never encoded
   */
  JsonReplyWriter(OutputBuffer replies, OutputBuffer out, boolean isBase64) {
    this.replies = replies.array();
    length = replies.length();
    this.out = out;
    this.isBase64 = isBase64;
  }

  boolean hasNext() {
    return at < length;
  }

  /** Whether the next reply is an error. */
  boolean isError() {
    return replies[at] == '-' || replies[at] == '!';
  }

  /** Whether the next reply is a RESP simple string with the given text. */
  boolean isStatus(String text) {
    int end = at + 1 + text.length();
    return replies[at] == '+'
        && end < length
        && replies[end] == '\r'
        && Bytes.equal(replies, at + 1, Bytes.of(text), 0, text.length());
  }

  /** Skips a one-line RESP reply, such as a status. */
  void skipLine() {
    line();
  }

  /** Skips a RESP array's header, so that its elements are read as the next replies. */
  void enterArray() {
    skipLine();
  }

  /** Writes the next reply as an object with the field {@code result} or {@code error}. */
  void writeNext() {
    if (isError()) {
      out.add("{\"error\":");
      errorText();
    } else {
      out.add("{\"result\":");
      writeValue();
    }
    out.add('}');
  }

  /** The text of the next reply, which is a one-line error. */
  String error() {
    int start = at + 1;
    return new String(replies, start, line() - start, StandardCharsets.UTF_8);
  }

  /** Writes the next reply as a bare JSON value. Nested arrays are handled without recursion. */
  void writeValue() {
    do {
      if (!beginsArray()) {
        scalar();
        endArrays();
      }
    } while (depth > 0);
  }

  /** Opens a JSON array if the next reply is a non-empty aggregate, and returns whether it did. */
  private boolean beginsArray() {
    int each =
        switch (replies[at]) {
          case '*', '~', '>' -> 1;
          case '%' -> 2;
          default -> 0;
        };
    if (each == 0) {
      return false;
    }
    int start = at;
    int count = count() * each;
    if (count <= 0) {
      at = start;
      return false;
    }
    if (depth == open.length) {
      open = Arrays.copyOf(open, depth * 2);
    }
    open[depth++] = count;
    out.add('[');
    return true;
  }

  /**
   * Finishes an element: closes the JSON arrays that are now complete, and writes a comma if more
   * elements follow.
   */
  private void endArrays() {
    while (depth > 0 && --open[depth - 1] == 0) {
      depth--;
      out.add(']');
    }
    if (depth > 0) {
      out.add(',');
    }
  }

  private void scalar() {
    switch (replies[at]) {
      case ':' -> {
        int start = at + 1;
        out.add(replies, start, line() - start);
      }
      case '$', '=' -> bulk();
      case '-', '!' -> errorText();
      case '_' -> {
        skipLine();
        out.add("null");
      }
      case '#' -> {
        out.add(replies[at + 1] == 't' ? "true" : "false");
        skipLine();
      }
      case '*', '~', '>', '%' -> out.add(count() < 0 ? "null" : "[]");
      default -> { // a RESP simple string, double or big number
        boolean isOk = depth == 0 && isStatus("OK");
        int start = at + 1;
        string(start, line() - start, isBase64 && !isOk);
      }
    }
  }

  private void bulk() {
    // Skip a verbatim string's format prefix, such as "txt:".
    int skipped = replies[at] == '=' ? 4 : 0;
    int n = count();
    if (n < 0) {
      out.add("null");
    } else {
      string(at + skipped, n - skipped, isBase64);
      at += n + 2;
    }
  }

  private void errorText() {
    if (replies[at] == '!') {
      int n = count();
      string(at, n, false);
      at += n + 2;
    } else {
      int start = at + 1;
      string(start, line() - start, false);
    }
  }

  private void string(int off, int len, boolean encoded) {
    if (encoded) {
      out.base64(replies, off, len);
    } else {
      out.string(replies, off, len);
    }
  }

  /** Reads the length or element count from a RESP header line. */
  private int count() {
    int start = at + 1;
    return (int) Bytes.parseLong(replies, start, line() - start);
  }

  /** Moves past a line; returns where its text ends. */
  private int line() {
    int end = at;
    while (replies[end] != '\r') {
      end++;
    }
    at = end + 2;
    return end;
  }
}
