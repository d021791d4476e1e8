package io.hydrion.module.json;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Copies;
import io.hydrion.util.Bytes;
import java.io.Writer;
import java.nio.ByteBuffer;
import java.util.HexFormat;

/**
 * Strings and their canonical text, in which only quotes, backslashes and control characters are
 * escaped. So each escape stands for one byte.
 */
public final class JsonStrings {
  private static final String ESCAPED = "\"\\\b\f\n\r\t";
  private static final String ESCAPES = "\"\\bfnrt";
  private static final int ESCAPE_MAX = 6;

  /** The number of bytes of a string that the encoder buffers at a time. */
  private static final int PIECE = 128;

  private JsonStrings() {}

  /**
   * Converts a Java string to a JSON string.
   *
   * @throws JsonException if it contains an unpaired surrogate
   */
  public static Json of(String content, Budget budget) {
    Encoder encoder = new Encoder(budget);
    for (int i = 0; i < content.length(); i++) {
      encoder.write(content.charAt(i));
    }
    return encoder.finish();
  }

  /** Converts a Java string to the name of an object member, escaping it like {@link #of}. */
  public static FlatJson name(String content) {
    if (content.length() > Json.NAME_MAX) {
      throw new JsonException("the name of a member is too long");
    }
    for (int i = 0; i < content.length(); i++) {
      if (!isPlain(content.charAt(i))) {
        return new FlatJson(of(content, Budget.NONE).toBytes());
      }
    }
    return FlatJson.ascii('"' + content + '"');
  }

  /** Whether a text is a JSON string of ASCII without escapes that needs no {@link Rope}. */
  static boolean isShortAndPlain(byte[] a, int off, int len) {
    if (len < 2 || len > Rope.LEAF_MAX || a[off] != '"') {
      return false;
    }
    int last = off + len - 1;
    int at = off + 1;
    while (at < last && isPlain(a[at])) {
      at++;
    }
    return at == last && a[last] == '"';
  }

  private static boolean isPlain(int c) {
    return c >= ' ' && c < 0x80 && c != '"' && c != '\\';
  }

  /** Returns the offset just past the plain byte or escape sequence that starts at {@code at}. */
  static int endOfByte(byte[] text, int at) {
    return at + (text[at] != '\\' ? 1 : text[at + 1] == 'u' ? ESCAPE_MAX : 2);
  }

  /**
   * Returns the unescaped UTF-8 content of a JSON string, as a temporary copy that callers should
   * not retain.
   */
  public static byte[] content(Json string, Budget budget) {
    budget.spend(string.length());
    int size = string.size(budget);
    byte[] content = Copies.make(size, () -> new byte[size]);
    writeContent(string, ByteBuffer.wrap(content)::put);
    return content;
  }

  /** Writes the content of a string in UTF-8. */
  public static void writeContent(Json string, Json.Sink out) {
    switch (string) {
      case FlatJson flat -> unescape(flat.text, flat.start + 1, flat.end - 1, out);
      case LongJson rope ->
          rope.content().writeTo((a, off, len) -> unescape(a, off, off + len, out), 0);
    }
  }

  private static void unescape(byte[] text, int from, int to, Json.Sink out) {
    int at = from;
    for (int escape; (escape = Bytes.indexOf(text, at, to, '\\')) >= 0; ) {
      int c =
          text[escape + 1] == 'u'
              ? HexFormat.fromHexDigits(Bytes.string(text, escape + 2, 4))
              : ESCAPED.charAt(ESCAPES.indexOf(text[escape + 1]));
      out.write(text, at, escape - at);
      out.write(new byte[] {(byte) c}, 0, 1);
      at = endOfByte(text, escape);
    }
    out.write(text, at, to - at);
  }

  /**
   * A writer that builds JSON strings from the characters written to it. It never splits an escape
   * sequence across chunks.
   */
  static final class Encoder extends Writer {
    private final Budget budget;
    private final byte[] piece = new byte[PIECE + ESCAPE_MAX];
    private JsonBuilder string;
    private int length;

    /** The number of extra bytes that escaping has added to the buffered chunk. */
    private int escapeBytes;

    private char highSurrogate;

    Encoder(Budget budget) {
      this.budget = budget;
      string = new JsonBuilder(JsonKind.STRING, budget);
    }

    @Override
    public void write(char[] chars, int off, int len) {
      for (int i = off; i < off + len; i++) {
        write(chars[i]);
      }
    }

    @Override
    public void write(int unit) {
      char c = (char) unit;
      if ((highSurrogate != 0) != Character.isLowSurrogate(c)) {
        throw loneSurrogate();
      } else if (isPlain(c)) {
        piece[length++] = (byte) c;
      } else if (c < 0x80) {
        escape(c);
      } else if (Character.isHighSurrogate(c)) {
        highSurrogate = c;
      } else {
        putUtf8(highSurrogate == 0 ? c : Character.toCodePoint(highSurrogate, c));
        highSurrogate = 0;
      }
      if (length >= PIECE) {
        flush();
      }
    }

    private void escape(char c) {
      int known = ESCAPED.indexOf(c);
      String name =
          known >= 0 ? ESCAPES.substring(known, known + 1) : "u" + HexFormat.of().toHexDigits(c);
      piece[length++] = '\\';
      for (int i = 0; i < name.length(); i++) {
        piece[length++] = (byte) name.charAt(i);
      }
      escapeBytes += name.length();
    }

    private void putUtf8(int codePoint) {
      int following = codePoint < 0x800 ? 1 : codePoint < 0x10000 ? 2 : 3;
      piece[length++] = (byte) ((0xff80 >> following) | (codePoint >> (6 * following)));
      for (int i = following - 1; i >= 0; i--) {
        piece[length++] = (byte) (0x80 | ((codePoint >> (6 * i)) & 0x3f));
      }
    }

    private static JsonException loneSurrogate() {
      return new JsonException("a string has half of a surrogate pair");
    }

    /** Returns the finished JSON string, and resets the encoder for the next one. */
    Json finish() {
      if (highSurrogate != 0) {
        throw loneSurrogate();
      }
      flush();
      Json finished = string.build();
      string = new JsonBuilder(JsonKind.STRING, budget);
      return finished;
    }

    @Override
    public void flush() {
      string.addText(piece, 0, length, length - escapeBytes);
      length = 0;
      escapeBytes = 0;
    }

    @Override
    public void close() {}
  }
}
