package io.hydrion.module.table.format;

import static io.hydrion.module.table.format.CsvScanner.end;
import static io.hydrion.module.table.format.CsvScanner.length;
import static io.hydrion.module.table.format.CsvScanner.start;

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

  /** Where a batch's strings begin, and their lengths. */
  private int[] starts = {};

  private int[] lengths = {};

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

  /**
   * Appends a field of each record in the scanner's batch. An error names its line and column.
   *
   * @param isAscii whether the batch is known to be ASCII
   */
  void append(CsvScanner in, int field, boolean isAscii) {
    for (int record = 0; record < in.records(); record++) {
      record =
          switch (field < in.size() ? shortcut : Shortcut.NONE) {
            case INTEGER, DATE, TIMESTAMP -> appendLongs(in, field, record);
            case DOUBLE -> appendDoubles(in, field, record);
            case STRING -> appendStrings(in, field, record, isAscii);
            case DECIMAL, NONE -> record;
          };
      if (record < in.records()) {
        in.select(record);
        appendCurrent(in, field);
      }
    }
  }

  // Each of these loops stops at a value that has no fast path, and returns its record.

  private int appendLongs(CsvScanner in, int field, int from) {
    byte[] text = in.text();
    for (int record = from; record < in.records(); record++) {
      long span = in.span(record, field);
      long value = mayBeNull(text, span) ? PlainValues.NONE : plainLong(text, span);
      if (value == PlainValues.NONE || value < min || value > max) {
        return record;
      }
      to.append(value);
    }
    return in.records();
  }

  private long plainLong(byte[] text, long span) {
    if (shortcut == Shortcut.INTEGER) {
      return PlainValues.integer(text, start(span), end(span));
    }
    return shortcut == Shortcut.DATE
        ? PlainValues.day(text, start(span), end(span))
        : PlainValues.micros(text, start(span), end(span));
  }

  private int appendDoubles(CsvScanner in, int field, int from) {
    byte[] text = in.text();
    for (int record = from; record < in.records(); record++) {
      long span = in.span(record, field);
      double value =
          mayBeNull(text, span) ? Double.NaN : PlainValues.toDouble(text, start(span), end(span));
      if (Double.isNaN(value)) {
        return record;
      }
      to.append(value);
    }
    return in.records();
  }

  private int appendStrings(CsvScanner in, int field, int from, boolean isAscii) {
    if (starts.length < in.records()) {
      starts = new int[in.records()];
      lengths = new int[in.records()];
    }
    byte[] text = in.text();
    int count = 0;
    for (; from + count < in.records(); count++) {
      long span = in.span(from + count, field);
      if (mayBeNull(text, span)
          || CsvScanner.isEscaped(span)
          || !(isAscii || Utf8.isAscii(text, start(span), length(span)))) {
        break;
      }
      starts[count] = start(span);
      lengths[count] = length(span);
    }
    to.append(text, starts, lengths, count);
    return from + count;
  }

  private boolean mayBeNull(byte[] text, long span) {
    return length(span) <= nullLengthMax
        && isNull(new CsvScanner.Value(text, start(span), length(span), false), nulls);
  }

  private void appendCurrent(CsvScanner in, int field) {
    CsvScanner.Value value = in.value(field);
    try {
      if ((shortcut == Shortcut.DOUBLE || shortcut == Shortcut.DECIMAL)
          && value.length() > 0
          && !isNull(value, nulls)
          && PlainValues.isDecimal(value.bytes(), value.start(), value.start() + value.length())) {
        ValueText.append(to, value.bytes(), value.start(), value.length());
      } else {
        append(value);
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
