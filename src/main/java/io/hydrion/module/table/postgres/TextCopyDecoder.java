package io.hydrion.module.table.postgres;

import io.hydrion.module.table.data.PostgresType;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.util.ByteOrderMark;
import io.hydrion.util.Bytes;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Reads the text and CSV formats of COPY FROM. */
final class TextCopyDecoder extends CopyDecoder {
  private static final Pattern ESCAPE =
      Pattern.compile("\\\\(?:([0-7]{1,3})|x(\\p{XDigit}{1,2})|(.))", Pattern.DOTALL);

  private final CopyFormat format;
  private final TimeSettings settings;
  private Charset encoding;
  private int column;
  private boolean isInQuotes;
  private boolean hasQuotes;
  private boolean isAfterEscape;
  private boolean isAfterReturn;
  private boolean hasEnded;

  TextCopyDecoder(CopyFormat format, List<ResultColumn> columns, TimeSettings settings) {
    super(columns);
    this.settings = settings;
    this.format = format;
    encoding = format.encoding();
  }

  @Override
  void add(byte[] data) {
    for (int i = 0; i < data.length && !hasEnded; i++) {
      char c = (char) (data[i] & 0xff);
      boolean endsCrLf = isAfterReturn && c == '\n';
      isAfterReturn = false;
      if (endsCrLf || (format.isCsv() ? takeQuoted(c) : takeEscaped(c))) {
        continue;
      } else if (c == format.delimiter() || c == '\n' || c == '\r') {
        endField(c != format.delimiter());
        isAfterReturn = c == '\r';
      } else {
        field.append(c);
        if (line == 1 && column == 0 && !hasQuotes && field.length() <= ByteOrderMark.LENGTH_MAX) {
          skipByteOrderMark();
        }
      }
    }
  }

  private void skipByteOrderMark() {
    ByteOrderMark mark = ByteOrderMark.of(Bytes.of(field.toString()));
    if (mark == ByteOrderMark.UTF8) {
      field.setLength(0);
      encoding = mark.charset();
    } else if (mark != null) {
      throw new PostgresException(
          PostgresException.NOT_UTF8,
          "the data are UTF-16 or UTF-32: convert them to UTF-8, or use hydrion table load");
    }
  }

  /** Takes a character of CSV if it is a quote or is between quotes. */
  private boolean takeQuoted(char c) {
    if (isAfterEscape) {
      isAfterEscape = false;
      if (c == format.quote() || c == format.escape()) {
        field.append(c);
        return true;
      } else if (format.escape() == format.quote()) {
        isInQuotes = false;
      } else {
        field.append(format.escape());
      }
    }
    if (isInQuotes && c == format.escape()) {
      isAfterEscape = true;
    } else if (c == format.quote()) {
      isInQuotes = !isInQuotes;
      hasQuotes = true;
    } else if (isInQuotes) {
      field.append(c);
    } else {
      return false;
    }
    return true;
  }

  /** Takes a character of the text format if it is a backslash or follows one. */
  private boolean takeEscaped(char c) {
    if (!isAfterEscape && c != '\\') {
      return false;
    }
    isAfterEscape = !isAfterEscape;
    field.append(c);
    return true;
  }

  private void endField(boolean endsLine) {
    String text = field.toString();
    if (!encoding.equals(StandardCharsets.UTF_8)) {
      text = Bytes.string(Bytes.utf8(new String(Bytes.of(text), encoding)));
    }
    if (endsLine && column == 0 && !hasQuotes && text.equals(CopyFormat.END_MARKER)) {
      hasEnded = true;
    } else if (line > 1 || !format.hasHeader()) {
      if (endsLine != (column == columns.size() - 1)) {
        throw invalid(
            endsLine
                ? "missing data for column \"" + columns.get(column + 1).name() + "\""
                : "extra data after last expected column");
      }
      writeValue(column, !hasQuotes && text.equals(format.nullText()) ? null : decode(text));
    }
    field.setLength(0);
    hasQuotes = false;
    column = endsLine ? 0 : column + 1;
    line += endsLine ? 1 : 0;
  }

  private String decode(String text) {
    String value =
        format.isCsv() || text.indexOf('\\') < 0
            ? text
            : ESCAPE
                .matcher(text)
                .replaceAll(
                    escape -> Matcher.quoteReplacement(Character.toString(unescape(escape))));
    ResultColumn target = columns.get(column);
    if (target.oid() == PostgresType.BYTEA.oid()) {
      return Bytes.string(BoundValue.parseBytea(Bytes.of(value)));
    } else if (!target.isText() && value.isBlank()) {
      // TABLE.LOAD would take it for NULL.
      throw invalid("an empty text is not a valid value for column \"" + target.name() + "\"");
    }
    return withoutSettings(value, Objects.requireNonNull(PostgresType.find(target.oid())).kind());
  }

  /** Rewrites a date or time so that its meaning does not depend on the session's settings. */
  private String withoutSettings(String value, Type.Kind kind) {
    if (kind == Type.Kind.DECIMAL || !new Type(kind, 0, 0).isTime()) {
      return value;
    }
    Type type = new Type(kind, 0, 0);
    try {
      return ValueText.format(
          type, Times.parse(Bytes.of(value), 0, value.length(), type, settings));
    } catch (TableException e) {
      throw e.withMessage(
          "line %d, column '%s': %s",
          line, columns.get(column).name(), String.valueOf(e.getMessage()));
    }
  }

  private static int unescape(MatchResult escape) {
    if (escape.group(1) != null) {
      return Integer.parseInt(escape.group(1), 8) & 0xff;
    } else if (escape.group(2) != null) {
      return Integer.parseInt(escape.group(2), 16);
    }
    int control = CopyFormat.CONTROL_LETTERS.indexOf(escape.group(3));
    return control < 0 ? escape.group(3).charAt(0) : CopyFormat.CONTROLS.charAt(control);
  }

  @Override
  void end() {
    if (column > 0 || hasQuotes || !field.isEmpty()) {
      add(Bytes.of("\n"));
    }
    if (!field.isEmpty()) {
      throw invalid("the data end within quotes, or after a backslash");
    }
  }
}
