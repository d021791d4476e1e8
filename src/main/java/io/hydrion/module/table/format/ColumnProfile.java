package io.hydrion.module.table.format;

import static io.hydrion.module.table.format.PlainValues.skipDigits;

import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.ParsedTime;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Infers the type of a CSV column, by tracking which types can represent all values seen so far
 * without loss.
 */
final class ColumnProfile {
  /**
   * Strings that other programs commonly write for NULL. In a text column, they are kept as
   * ordinary values.
   */
  static final List<byte[]> NULL_MARKERS =
      Stream.of("NA", "N/A", "n/a", "#N/A", "NULL", "null", "None", "\\N", "-", "?")
          .map(Bytes::of)
          .toList();

  private static final Set<String> NOT_FINITE =
      Set.of("nan", "inf", "+inf", "-inf", "infinity", "-infinity");

  /** A longer value is a text. */
  static final int LENGTH_MAX = 100;

  private final boolean infersNulls;
  private final boolean isPatternGiven;
  private byte @Nullable [] nullMarker;
  private boolean hasValue;
  private boolean isUtf8 = true;
  private boolean isBool = true;
  private boolean isInteger = true;
  private boolean isDouble = true;
  private boolean isDecimal = true;
  private int wholeDigits;
  private int scale;
  private boolean isDate = true;
  private boolean hasTime;
  private boolean hasZone;

  /**
   * The date formats that match all values so far or, if none does, the last ones to be ruled out.
   */
  private List<DatePattern> patterns;

  ColumnProfile(boolean infersNulls, List<DatePattern> patterns, boolean isPatternGiven) {
    this.infersNulls = infersNulls;
    this.patterns = patterns;
    this.isPatternGiven = isPatternGiven;
  }

  /** Returns the NULL marker, such as "NA", that a CSV value equals, or null if it is not one. */
  static byte @Nullable [] nullMarker(CsvScanner.Value value) {
    if (mayBeNullMarker(value.bytes(), value.start(), value.start() + value.length())) {
      for (byte[] marker : NULL_MARKERS) {
        if (value.is(marker)) {
          return marker;
        }
      }
    }
    return null;
  }

  /** A quick test that is true for each of the {@link #NULL_MARKERS}. */
  static boolean mayBeNullMarker(byte[] text, int start, int end) {
    if (end - start < 1 || end - start > 4) {
      return false;
    }
    byte b = text[start];
    return end - start == 1 ? b == '-' || b == '?' : b == 'N' || b == 'n' || b == '#' || b == '\\';
  }

  void add(CsvScanner.Value field) {
    isUtf8 = isUtf8 && Utf8.isValid(field.bytes(), field.start(), field.length());
    CsvScanner.Value value = field.strip();
    if (value.length() == 0 || !mayBeTyped()) {
      return;
    }
    byte[] marker = infersNulls ? nullMarker(value) : null;
    // Accept only one NULL marker per column, because a second marker may have a different meaning.
    if (marker != null && (nullMarker == null || value.is(nullMarker))) {
      nullMarker = marker;
    } else if (value.length() > LENGTH_MAX) {
      isBool = isInteger = isDouble = isDecimal = isDate = false;
    } else {
      isBool =
          isBool
              && (value.text().equalsIgnoreCase("true") || value.text().equalsIgnoreCase("false"));
      if (isDate) {
        addDate(value);
      }
      if (isInteger || isDouble || isDecimal) {
        addNumber(value);
      }
      hasValue = hasValue || !isNotFinite(value); // "Nan" may be a person's name, not a number
    }
  }

  /** Adds the values of a profile with the same settings. */
  void add(ColumnProfile other) {
    if (isDate) {
      List<DatePattern> left = patterns.stream().filter(other.patterns::contains).toList();
      isDate = other.isDate && !left.isEmpty();
      patterns = left.isEmpty() ? patterns : left;
    }
    hasValue |= other.hasValue;
    isUtf8 &= other.isUtf8;
    isBool &= other.isBool;
    isInteger &= other.isInteger;
    isDouble &= other.isDouble;
    wholeDigits = Math.max(wholeDigits, other.wholeDigits);
    scale = Math.max(scale, other.scale);
    isDecimal &= other.isDecimal;
    hasTime |= other.hasTime;
    hasZone |= other.hasZone;
    if (other.nullMarker != null) {
      add(CsvScanner.Value.of(other.nullMarker));
    }
  }

  /** Records that a value is no number, whatever it looks like. */
  void excludeNumbers() {
    isInteger = isDouble = isDecimal = false;
  }

  private void addDate(CsvScanner.Value value) {
    List<DatePattern> left = new ArrayList<>(2);
    for (DatePattern pattern : patterns) {
      ParsedTime time = value.time(pattern);
      if (time != null && !time.isRounded()) {
        hasZone = hasZone || time.zone() != null;
        left.add(pattern);
        hasTime = hasTime || time.micros() != 0 || value.text().contains(":");
      }
    }
    isDate = !left.isEmpty();
    patterns = isDate ? left : patterns;
  }

  private void addNumber(CsvScanner.Value value) {
    byte[] text = value.bytes();
    int start = value.start();
    int end = start + value.length();
    int first = text[start] == '-' || text[start] == '+' ? start + 1 : start;
    int point = skipDigits(text, first, end);
    int exponent = point < end && text[point] == '.' ? skipDigits(text, point + 1, end) : point;
    int whole = point - first;
    int fraction = Math.max(0, exponent - point - 1);
    if (ExactValues.isCode(value) || whole + fraction == 0 || !isExponent(text, exponent, end)) {
      isInteger = isDecimal = false;
      isDouble = isDouble && isNotFinite(value);
      return;
    }
    isInteger = isInteger && Bytes.isLong(text, start, value.length());
    wholeDigits = Math.max(wholeDigits, whole == 1 && text[first] == '0' ? 0 : whole);
    scale = Math.max(scale, fraction);
    isDecimal = isDecimal && exponent == end;
    boolean isShort = exponent == end && whole + fraction <= Decimals.digits(Type.F64);
    isDouble = isDouble && (isShort || (point < end && ExactValues.isKeptByDouble(value.text())));
  }

  /**
   * Returns whether a byte range is either empty, or a number's exponent suffix with up to three
   * digits.
   */
  private static boolean isExponent(byte[] text, int start, int end) {
    if (end - start < 2) {
      return start == end;
    }
    int first = text[start + 1] == '-' || text[start + 1] == '+' ? start + 2 : start + 1;
    return (text[start] == 'e' || text[start] == 'E')
        && first < end
        && end - first <= 3
        && skipDigits(text, first, end) == end;
  }

  static boolean isNotFinite(CsvScanner.Value value) {
    return NOT_FINITE.contains(Bytes.lower(value.text()));
  }

  List<DatePattern> patterns() {
    return patterns;
  }

  /** Whether the values are dates, but day and month can't be told apart. */
  boolean isAmbiguous() {
    return isDate && !isPatternGiven && patterns.size() > 1;
  }

  /** Returns whether the column has values, and they are all numbers, all dates or all booleans. */
  boolean isTyped() {
    return hasValue && mayBeTyped();
  }

  boolean mayBeTyped() {
    return isDate || isBool || mayBeNumbers();
  }

  boolean mayBeNumbers() {
    return isInteger || isDouble || isDecimal;
  }

  /** Returns whether the column has no values other than NULL, NaN or infinity. */
  boolean isEmpty() {
    return !hasValue;
  }

  Type type() {
    if (!isTyped() || isAmbiguous()) {
      return isUtf8 ? Type.TEXT : Type.BYTES;
    } else if (isDate) {
      return hasZone ? Type.TIMESTAMPTZ : hasTime ? Type.TIMESTAMP : Type.DATE;
    } else if (isBool) {
      return Type.BOOL;
    } else if (isInteger) {
      return Type.I64;
    } else if (isDouble) {
      return Type.F64;
    }
    return wholeDigits + scale > Type.MAX_PRECISION
        ? Type.NUMERIC
        : Type.decimal(Type.MAX_PRECISION, scale);
  }
}
