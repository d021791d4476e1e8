package io.hydrion.module.table.format;

import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.Type;
import io.hydrion.util.Bytes;
import java.util.EnumMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What the values of one CSV column allow it to be, with each of the two decimal marks. It
 * remembers the values that explain this to the user.
 */
final class FieldProfile {
  /** A value of the file, shortened for a message. */
  record Example(String text, long line) {
    @Override
    public String toString() {
      return "'" + text + "' in line " + line;
    }
  }

  private final List<byte[]> nulls;
  private final boolean isStrict;
  private final ColumnProfile withPoint;

  /** Knows only numbers, since other values do not depend on the decimal mark. */
  private final ColumnProfile withComma;

  /** The {@link PlainValues#shape shapes} so far. Another value of one of them adds nothing. */
  private final long[] shapes = new long[PlainValues.SHAPES / Long.SIZE];

  private final Set<String> nullMarkers = new LinkedHashSet<>();
  private boolean isText;
  private boolean isBlank = true;
  private @Nullable Example first;

  /** The values that have ruled out the last type of each profile. */
  private @Nullable Example againstPoint;

  private @Nullable Example againstComma;

  /** The first number that has another value with each decimal mark. */
  private @Nullable Example ambiguous;

  /** For each mark, the first number from which it has removed thousands separators. */
  private final Map<DecimalMark, Example> grouped = new EnumMap<>(DecimalMark.class);

  private @Nullable Example padded;

  FieldProfile(CsvOptions options, List<DatePattern> patterns) {
    nulls = options.nulls().stream().map(Bytes::utf8).toList();
    withPoint = new ColumnProfile(nulls.isEmpty(), patterns, options.dateFormat() != null);
    withComma = new ColumnProfile(nulls.isEmpty(), List.of(), false);
    isStrict = options.isStrict();
  }

  /** Adds a field of each record in the scanner's batch. */
  void add(CsvScanner in, int field) {
    for (int record = 0; record < in.records(); record++) {
      record = isText ? skipTexts(in, field, record) : skipKnownShapes(in, field, record);
      if (record < in.records()) {
        in.select(record);
        int shape = shape(in, record, field);
        if (addValue(in, field) && shape != 0) {
          shapes[shape >>> 6] |= 1L << shape;
        }
      }
    }
  }

  /** Returns the next record whose text may need a note, or the end of the batch. */
  private int skipTexts(CsvScanner in, int field, int from) {
    byte[] text = in.text();
    for (int record = from; record < in.records(); record++) {
      int start = CsvScanner.start(in.span(record, field));
      int end = CsvScanner.end(in.span(record, field));
      if (ColumnProfile.mayBeNullMarker(text, start, end)
          || (padded == null && start < end && (text[start] == ' ' || text[end - 1] == ' '))) {
        return record;
      }
    }
    return in.records();
  }

  private int skipKnownShapes(CsvScanner in, int field, int from) {
    for (int record = from; record < in.records(); record++) {
      int shape = shape(in, record, field);
      if ((shapes[shape >>> 6] >>> shape & 1) == 0) {
        return record;
      }
    }
    return in.records();
  }

  private static int shape(CsvScanner in, int record, int field) {
    long span = in.span(record, field);
    return PlainValues.shape(in.text(), CsvScanner.start(span), CsvScanner.end(span));
  }

  /** Returns false if the value is NULL by the options. */
  private boolean addValue(CsvScanner in, int field) {
    CsvScanner.Value raw = in.value(field);
    isBlank = isBlank && in.isBlank(field);
    if (FieldParser.isNull(raw, nulls)) {
      return false;
    }
    CsvScanner.Value value = raw.strip();
    Supplier<Example> example = () -> new Example(value.shown(), in.line(field));
    if (padded == null && !raw.isQuoted() && value.length() < raw.length()) {
      padded = new Example(raw.shown(), in.line(field));
    }
    byte[] marker = nulls.isEmpty() && !raw.isQuoted() ? ColumnProfile.nullMarker(value) : null;
    if (marker != null) {
      nullMarkers.add(Bytes.string(marker));
    }
    if (first == null && marker == null && value.length() > 0) {
      first = example.get();
    }
    if (!isText && value.length() > 0) {
      addTyped(value, example);
    }
    return true;
  }

  private void addTyped(CsvScanner.Value value, Supplier<Example> example) {
    CsvScanner.Value point = add(value, DecimalMark.POINT, withPoint, example);
    if (againstPoint == null && !withPoint.mayBeTyped()) {
      againstPoint = example.get();
    }
    if (againstComma == null) {
      CsvScanner.Value comma = add(value, DecimalMark.COMMA, withComma, example);
      if (!withComma.mayBeNumbers()) {
        againstComma = example.get();
      } else if (ambiguous == null
          && withPoint.mayBeNumbers()
          && point.length() != comma.length()) {
        ambiguous = example.get();
      }
    }
    isText = againstPoint != null && againstComma != null;
  }

  /** Adds a value as it reads with a decimal mark, and returns it so. */
  private CsvScanner.Value add(
      CsvScanner.Value value, DecimalMark mark, ColumnProfile to, Supplier<Example> example) {
    CsvScanner.Value plain = isStrict || !to.mayBeNumbers() ? value : mark.toPlain(value);
    // Groups with ordinary spaces between them may well be a phone number.
    if (plain == null || (plain.length() < value.length() && value.text().contains(" "))) {
      to.excludeNumbers();
      to.add(value);
      return value;
    }
    to.add(plain);
    if (plain.length() < value.length() && !grouped.containsKey(mark)) {
      grouped.put(mark, example.get());
    }
    return plain;
  }

  /** Adds the values of a later part of the file. */
  void add(FieldProfile later) {
    // The later part's first value may not fit these, although it has begun a type of its own.
    Example example = later.first;
    if (example != null && later.againstPoint != null) {
      addTyped(CsvScanner.Value.of(Bytes.utf8(example.text)), () -> example);
    }
    withPoint.add(later.withPoint);
    withComma.add(later.withComma);
    if (againstPoint == null && !withPoint.mayBeTyped()) {
      againstPoint = either(later.againstPoint, later.first);
    }
    if (againstComma == null && !withComma.mayBeNumbers()) {
      againstComma = either(later.againstComma, later.first);
    }
    isBlank &= later.isBlank;
    first = either(first, later.first);
    ambiguous = either(ambiguous, later.ambiguous);
    padded = either(padded, later.padded);
    later.grouped.forEach(grouped::putIfAbsent);
    nullMarkers.addAll(later.nullMarkers);
  }

  private static @Nullable Example either(@Nullable Example one, @Nullable Example otherwise) {
    return one == null ? otherwise : one;
  }

  /** Returns TEXT also for values that are not UTF-8, so that reading them fails. */
  Type type(DecimalMark mark) {
    Type type = (mark == DecimalMark.COMMA && hasNumbers() ? withComma : withPoint).type();
    return type.equals(Type.BYTES) ? Type.TEXT : type;
  }

  /** Whether there are values, and they are all numbers with one of the decimal marks. */
  boolean hasNumbers() {
    return (withPoint.isTyped() && withPoint.mayBeNumbers())
        || (withComma.isTyped() && withComma.mayBeNumbers());
  }

  /** Returns the decimal mark that fits more of the values than the other, if one does. */
  @Nullable DecimalMark decimalMark() {
    int order = Long.compare(line(againstPoint), line(againstComma));
    return order == 0 ? null : order > 0 ? DecimalMark.POINT : DecimalMark.COMMA;
  }

  private static long line(@Nullable Example example) {
    return example == null ? Long.MAX_VALUE : example.line;
  }

  /** Returns the value that has ruled out the column's last type, if one has. */
  @Nullable Example againstType(DecimalMark mark) {
    return mark == DecimalMark.COMMA && (hasNumbers() || line(againstComma) > line(againstPoint))
        ? againstComma
        : againstPoint;
  }

  /** Returns a number such as 1.200, unless other values of the column tell how to read it. */
  @Nullable Example ambiguousNumber() {
    return decimalMark() == null ? ambiguous : null;
  }

  /** Returns the first number that has thousands separators or a typographic minus. */
  @Nullable Example groupedNumber(DecimalMark mark) {
    return grouped.get(mark);
  }

  /** Returns the first value with spaces around it that is not in quotes. */
  @Nullable Example padded() {
    return padded;
  }

  /** Whether all fields have nothing but white space. */
  boolean isBlank() {
    return isBlank;
  }

  /** Returns the first value that does not stand for NULL. */
  @Nullable Example first() {
    return first;
  }

  /** See {@link ColumnProfile#NULL_MARKERS}. */
  Set<String> nullMarkers() {
    return nullMarkers;
  }

  /** Returns the date formats that fit all values or, if none does, the last to be ruled out. */
  List<DatePattern> datePatterns() {
    return withPoint.patterns();
  }

  boolean hasAmbiguousDates() {
    return withPoint.isTyped() && withPoint.isAmbiguous();
  }
}
