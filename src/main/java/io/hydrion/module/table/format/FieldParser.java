package io.hydrion.module.table.format;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.ParsedTime;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.util.Bytes;
import java.time.ZoneOffset;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Parses the texts of one column of a file into the values of a table's column. */
final class FieldParser {
  /** The kinds of value that have a fast path. */
  private enum Shortcut {
    INTEGER,
    DOUBLE,
    DECIMAL,
    DATE,
    TIMESTAMP,
    STRING,
    NONE
  }

  private final Column column;
  private final ColumnBuilder to;
  private final LoadOptions options;
  private final List<byte[]> nulls;
  private final DecimalMark mark;
  private final List<DatePattern> patterns;
  private final boolean isString;
  private final long min;
  private final long max;
  private final Shortcut shortcut;

  /** The length of the longest text that means NULL by the options. */
  private final int nullLengthMax;

  private @Nullable DatePattern pattern;

  /**
   * @param patterns the formats that the column's dates may have
   */
  FieldParser(
      Column column,
      ColumnBuilder to,
      LoadOptions options,
      DecimalMark mark,
      List<DatePattern> patterns) {
    this.column = column;
    this.to = to;
    this.options = options;
    this.mark = mark;
    this.patterns = patterns;
    nulls = options.csv().nulls().stream().map(Bytes::utf8).toList();
    nullLengthMax = nulls.stream().mapToInt(text -> text.length).max().orElse(0);
    Type type = column.type();
    isString = type.isString();
    min = type.min();
    max = type.max();
    if (isString || type.isInteger()) {
      shortcut = isString ? Shortcut.STRING : Shortcut.INTEGER;
    } else if (type.isNumber() && mark == DecimalMark.POINT) {
      shortcut = type.equals(Type.F64) ? Shortcut.DOUBLE : Shortcut.DECIMAL;
    } else if (type.isTime() && patterns.size() == 1 && patterns.contains(DatePattern.ISO)) {
      shortcut = type.equals(Type.DATE) ? Shortcut.DATE : Shortcut.TIMESTAMP;
    } else {
      shortcut = Shortcut.NONE;
    }
  }

  /** Whether a field is empty or one of the given texts, and not in quotes. */
  static boolean isNull(CsvScanner.Value value, List<byte[]> nulls) {
    if (value.isQuoted()) {
      return false;
    }
    for (int i = 0; i < nulls.size(); i++) {
      if (value.is(nulls.get(i))) {
        return true;
      }
    }
    return value.length() == 0;
  }

  /** Appends a field of the scanner's record. An error names its line and column. */
  void append(CsvScanner in, int field) {
    try {
      if (field >= in.size() || !tryShortcut(in, field)) {
        append(in.value(field));
      }
    } catch (TableException e) {
      if (e.reason() != TableException.Reason.VALUE) {
        throw e;
      }
      throw e.withMessage(
          "line %d, column %d (%s): %s",
          in.line(field), field + 1, column.name(), String.valueOf(e.getMessage()));
    }
  }

  private boolean tryShortcut(CsvScanner in, int field) {
    byte[] text = in.text();
    int start = in.start(field);
    int end = in.end(field);
    if (start == end || (end - start <= nullLengthMax && isNull(in.value(field), nulls))) {
      return false;
    }
    long value = PlainValues.NONE;
    switch (shortcut) {
      case INTEGER -> value = PlainValues.integer(text, start, end);
      case DATE -> value = PlainValues.day(text, start, end);
      case TIMESTAMP -> value = PlainValues.micros(text, start, end);
      case DOUBLE -> {
        double number = PlainValues.toDouble(text, start, end);
        if (Double.isNaN(number)) {
          return tryDecimal(text, start, end);
        }
        to.append(number);
        return true;
      }
      case DECIMAL -> {
        return tryDecimal(text, start, end);
      }
      case STRING -> {
        if (!in.isEscaped(field) && Utf8.isAscii(text, start, end - start)) {
          to.append(text, start, end - start);
          return true;
        }
      }
      case NONE -> {}
    }
    if (value == PlainValues.NONE || value < min || value > max) {
      return false;
    }
    to.append(value);
    return true;
  }

  private boolean tryDecimal(byte[] text, int start, int end) {
    boolean isPlain = PlainValues.isDecimal(text, start, end);
    if (isPlain) {
      ValueText.append(to, text, start, end - start);
    }
    return isPlain;
  }

  /** Appends any value. Outside of string columns, a marker such as NA is NULL. */
  void append(CsvScanner.Value raw) {
    CsvScanner.Value value = isString ? raw : raw.strip();
    if (isNull(raw, nulls)
        || (!isString
            && (value.length() == 0
                || (nulls.isEmpty() && ColumnProfile.nullMarker(value) != null)))) {
      appendNull();
    } else if (column.type().isTime()) {
      appendTime(value);
    } else if (column.type().isNumber() && !options.csv().isStrict()) {
      appendNumber(value);
    } else if (column.type().equals(Type.TEXT)
        && !Utf8.isValid(value.bytes(), value.start(), value.length())) {
      throw options.notUtf8();
    } else if (isString) {
      to.append(value.bytes(), value.start(), value.length());
    } else {
      ValueText.append(to, value.bytes(), value.start(), value.length());
    }
  }

  void appendNull() {
    if (!column.nullable()) {
      throw SqlState.NOT_NULL_VIOLATION.error("the column can't be NULL");
    }
    to.appendNull();
  }

  private void appendNumber(CsvScanner.Value value) {
    CsvScanner.Value plain = mark.toPlain(value);
    if (plain == null) {
      throw SqlState.INVALID_TEXT_REPRESENTATION.error(
          "'%s' is not a valid %s with the decimal mark '%s'", value.shown(), column.type(), mark);
    }
    ValueText.append(to, plain.bytes(), plain.start(), plain.length());
  }

  private void appendTime(CsvScanner.Value value) {
    if (pattern == null) {
      List<DatePattern> fitting = patterns.stream().filter(one -> value.time(one) != null).toList();
      if (fitting.size() > 1 && options.csv().dateFormat() == null) {
        throw TableException.value(
            "the dates may be %s or %s: give the date format", fitting.get(0), fitting.get(1));
      }
      pattern = (fitting.isEmpty() ? patterns : fitting).getFirst();
    }
    ParsedTime time = value.time(pattern);
    if (time == null || !time.fits(column.type())) {
      throw SqlState.INVALID_TEXT_REPRESENTATION.error(
          "'%s' is not a valid %s like %s", value.shown(), column.type(), pattern);
    }
    to.append(time.as(column.type(), ZoneOffset.UTC));
  }
}
