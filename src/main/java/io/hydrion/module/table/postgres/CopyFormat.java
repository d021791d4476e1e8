package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.INVALID_SETTING;
import static io.hydrion.module.table.postgres.PostgresException.NOT_SUPPORTED;

import io.hydrion.module.table.sql.text.SqlLexer;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.charset.Charset;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The options of a COPY (https://www.postgresql.org/docs/15/sql-copy.html).
 *
 * @param nullText stands for NULL; it has one character for each byte
 * @param encoding UTF-8, or for COPY FROM also an encoding with one byte for each character
 */
record CopyFormat(
    Kind kind,
    boolean hasHeader,
    char delimiter,
    char quote,
    char escape,
    String nullText,
    Charset encoding) {
  /** The value of the option FORMAT. TEXT has backslash escapes where CSV has quotes. */
  enum Kind {
    TEXT,
    CSV,
    BINARY
  }

  /** The first bytes of the binary format. */
  static final String SIGNATURE = "PGCOPY\n\377\r\n\0";

  /** The length of the binary header: the signature, flags, and the length of an extension. */
  static final int HEADER_BYTES = SIGNATURE.length() + 2 * Integer.BYTES;

  /** The line that ends the data. */
  static final String END_MARKER = "\\.";

  /** The control characters that the text format escapes, and the letters that stand for them. */
  static final String CONTROLS = "\b\f\n\r\t\13";

  static final String CONTROL_LETTERS = "bfnrtv";

  private static final int NULL_LENGTH_MAX = 64;

  /** Reads the rest of a statement: options in parentheses, or in the older syntax without. */
  static CopyFormat parse(SqlLexer in) {
    Map<String, String> options = new HashMap<>();
    in.accept("with");
    boolean isList = in.accept("(");
    for (; !in.isAtEnd() && !in.isAt(")"); in.accept(",")) {
      String name = in.name();
      in.accept("as");
      switch (name) {
        case "csv", "binary" -> options.put("format", name);
        case "header", "freeze" ->
            options.put(name, !isList || in.isAt(",") || in.isAt(")") ? "on" : in.next().value());
        case "format", "delimiter", "quote", "escape", "null", "encoding" ->
            options.put(name, in.next().value());
        default ->
            throw new PostgresException(NOT_SUPPORTED, "COPY does not support \"" + name + "\"");
      }
    }
    if (isList != in.accept(")") || !in.isAtEnd()) {
      throw SessionStatement.unexpected(in);
    }
    return of(options);
  }

  private static CopyFormat of(Map<String, String> options) {
    String encoding =
        option(options, "encoding", "utf8", "utf-?8|latin-?[129]|win(dows)?-?125[0-8]");
    Kind kind = Kind.valueOf(Bytes.upper(option(options, "format", "text", "text|csv|binary")));
    boolean isCsv = kind == Kind.CSV;
    boolean hasHeader =
        option(options, "header", "off", "on|true|1|off|false|0").matches("(?i)on|true|1");
    if (kind == Kind.BINARY
        && (hasHeader
            || Stream.of("delimiter", "quote", "escape", "null").anyMatch(options::containsKey))) {
      throw new PostgresException(
          NOT_SUPPORTED, "the binary format has no HEADER, DELIMITER, QUOTE, ESCAPE or NULL");
    }
    String character = "[\\p{ASCII}&&[^\r\n\\p{Alnum}.]]";
    char delimiter = option(options, "delimiter", isCsv ? "," : "\t", character).charAt(0);
    String quote = option(options, "quote", "\"", character);
    char escape = option(options, "escape", quote, character).charAt(0);
    String nullText = option(options, "null", isCsv ? "" : "\\N", ".{0," + NULL_LENGTH_MAX + "}");
    if (delimiter == (isCsv ? quote.charAt(0) : '\\')
        || nullText.indexOf(delimiter) >= 0
        || (isCsv && nullText.contains(quote))) {
      throw new PostgresException(
          INVALID_SETTING, "the delimiter, the quote and the text for NULL must differ");
    }
    return new CopyFormat(
        kind,
        hasHeader,
        delimiter,
        quote.charAt(0),
        escape,
        Bytes.string(Bytes.utf8(nullText)),
        Charset.forName(
            Bytes.lower(encoding).replace("-", "").replaceFirst("win\\D*", "windows-")));
  }

  private static String option(
      Map<String, String> options, String name, String byDefault, String accepted) {
    String value = options.getOrDefault(name, byDefault);
    if (!value.matches("(?i)" + accepted)) {
      throw new PostgresException(
          NOT_SUPPORTED, "COPY does not support the " + name + " \"" + value + "\"");
    }
    return value;
  }

  boolean isCsv() {
    return kind == Kind.CSV;
  }

  boolean isBinary() {
    return kind == Kind.BINARY;
  }

  /** Returns the most bytes that {@link #encode} writes for so many bytes of rows. */
  long encodedBytesMax(int bytes) {
    return (long) bytes * Math.max(2, 1 + nullText.length() / Integer.BYTES);
  }

  /** Converts DataRow messages with text values into CopyData messages. */
  void encode(ByteBuffer rows, ByteBuffer out) {
    byte[] nullBytes = Bytes.of(nullText);
    boolean[] isSpecial = new boolean[256];
    (CONTROLS + delimiter + quote + '\\').chars().forEach(c -> isSpecial[c] = true);
    while (rows.hasRemaining()) {
      int start = out.put((byte) 'd').position();
      out.putInt(0);
      for (int left = rows.position(rows.position() + 1 + Integer.BYTES).getShort();
          left > 0;
          left--) {
        int length = rows.getInt();
        if (length < 0) {
          out.put(nullBytes);
        } else {
          int from = rows.arrayOffset() + rows.position();
          rows.position(rows.position() + length);
          if (length != nullBytes.length && isPlain(rows.array(), from, length, isSpecial)) {
            out.put(rows.array(), from, length);
          } else if (isCsv()) {
            encodeCsv(Bytes.string(rows.array(), from, length), out);
          } else {
            encodeText(Bytes.string(rows.array(), from, length), out);
          }
        }
        out.put((byte) (left > 1 ? delimiter : '\n'));
      }
      out.putInt(start, out.position() - start);
    }
  }

  private static boolean isPlain(byte[] bytes, int from, int length, boolean[] isSpecial) {
    for (int i = from; i < from + length; i++) {
      if (isSpecial[bytes[i] & 0xff]) {
        return false;
      }
    }
    return true;
  }

  private void encodeCsv(String value, ByteBuffer out) {
    boolean needsQuotes = value.equals(nullText) || value.equals(END_MARKER);
    for (int i = 0; i < value.length(); i++) {
      char c = value.charAt(i);
      needsQuotes |= c == delimiter || c == quote || c == '\n' || c == '\r';
    }
    if (!needsQuotes) {
      out.put(Bytes.of(value));
      return;
    }
    out.put((byte) quote);
    for (int i = 0; i < value.length(); i++) {
      char c = value.charAt(i);
      if (c == quote || c == escape) {
        out.put((byte) escape);
      }
      out.put((byte) c);
    }
    out.put((byte) quote);
  }

  private void encodeText(String value, ByteBuffer out) {
    for (int i = 0; i < value.length(); i++) {
      char c = value.charAt(i);
      int control = c < ' ' ? CONTROLS.indexOf(c) : -1;
      if (control >= 0 || c == '\\' || c == delimiter) {
        out.put((byte) '\\');
      }
      out.put((byte) (control >= 0 ? CONTROL_LETTERS.charAt(control) : c));
    }
  }
}
