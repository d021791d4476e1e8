package io.hydrion.module.table.format;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.format.FieldProfile.Example;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Tells the user what was assumed about the values of a CSV file, and why columns are TEXT. */
final class CsvNotes {
  /** The number of notes on single columns is limited, since a table may have a thousand. */
  private static final int COLUMN_NOTES_MAX = 20;

  private final LoadOptions options;
  private final CsvLayout layout;
  private final boolean hasHeader;
  private final DecimalMark mark;
  private final boolean isNewTable;

  /** A column of the table, and the values of its field. */
  private record Loaded(int field, Column column, FieldProfile values) {
    boolean isText() {
      return column.type().equals(Type.TEXT);
    }

    @Override
    public String toString() {
      return "column " + column.name();
    }
  }

  CsvNotes(
      LoadOptions options,
      CsvLayout layout,
      boolean hasHeader,
      DecimalMark mark,
      boolean isNewTable) {
    this.options = options;
    this.layout = layout;
    this.hasHeader = hasHeader;
    this.mark = mark;
    this.isNewTable = isNewTable;
  }

  /** Returns the notes, given the column and the profile of each field. */
  List<String> of(List<@Nullable Column> targets, List<FieldProfile> fields) {
    List<Loaded> columns = new ArrayList<>();
    for (int i = 0; i < targets.size(); i++) {
      Column column = targets.get(i);
      if (column != null) {
        columns.add(new Loaded(i, column, fields.get(i)));
      }
    }
    List<String> own = columns.stream().flatMap(column -> onColumn(column).stream()).toList();
    return Stream.of(
            onNumbers(columns).stream(),
            own.stream().limit(COLUMN_NOTES_MAX),
            Stream.of(
                    "there are such notes on %s more columns"
                        .formatted(own.size() - COLUMN_NOTES_MAX))
                .filter(note -> own.size() > COLUMN_NOTES_MAX),
            onNullMarkers(columns).stream(),
            onSpaces(columns).stream())
        .flatMap(notes -> notes)
        .toList();
  }

  private Optional<String> onNumbers(List<Loaded> columns) {
    if (options.csv().decimalMark() != null || options.csv().isStrict()) {
      return Optional.empty();
    }
    List<Loaded> numbers = columns.stream().filter(one -> one.column.type().isNumber()).toList();
    boolean isComma = mark == DecimalMark.COMMA;
    String other = options.spell("DECIMAL", isComma ? "." : ",");
    for (Loaded column : numbers) {
      Example grouped = column.values.groupedNumber(mark);
      if (grouped != null) {
        return Optional.of(
            "%s, %s, is read as a number with the decimal mark '%s': otherwise give %s, or %s"
                .formatted(grouped, column, mark, other, asType(column, "TEXT")));
      }
    }
    if (isComma) {
      return Optional.of("numbers are read with a decimal comma: otherwise give " + other);
    }
    // Where commas separate the fields, a point needs no mention.
    boolean isSure =
        (layout.dialect.delimiter() == ',' && columns.size() > 1)
            || numbers.stream().anyMatch(column -> column.values.decimalMark() != null);
    for (Loaded column : numbers) {
      Example ambiguous = column.values.ambiguousNumber();
      if (!isSure && ambiguous != null) {
        return Optional.of(
            "%s, %s, is read with a decimal point: otherwise give %s"
                .formatted(ambiguous, column, other));
      }
    }
    return Optional.empty();
  }

  private Optional<String> onColumn(Loaded column) {
    List<DatePattern> patterns = column.values.datePatterns();
    Example first = column.values.first();
    if (first == null || options.csv().isStrict()) {
      return Optional.empty();
    } else if (column.column.type().isTime()) {
      // All other formats are either unambiguous, or follow from the values.
      return options.csv().dateFormat() == null
              && patterns.getFirst().toString().startsWith("%d.")
              && first.text().matches("(0?\\d|1[0-2])\\..*")
          ? Optional.of("%s, %s, is read with the day first".formatted(first, column))
          : Optional.empty();
    } else if (!isNewTable
        || !column.isText()
        || options.types().keySet().stream().anyMatch(column.column.name()::equalsIgnoreCase)) {
      return Optional.empty();
    } else if (column.values.hasAmbiguousDates()) {
      return Optional.of(
          "%s is TEXT, because the day and the month of %s can't be told apart: give %s or %s"
              .formatted(
                  column,
                  first,
                  options.spell("DATEFORMAT", patterns.get(0).toString()),
                  options.spell("DATEFORMAT", patterns.get(1).toString())));
    }
    Example cause = column.values.againstType(mark);
    List<CsvScanner.Value> sample = layout.values(column.field, hasHeader);
    long data = sample.stream().filter(layout::resemblesData).count();
    return cause == null || data == 0 || 2 * data < sample.size()
        ? Optional.empty()
        : Optional.of(
            "%s is TEXT because of %s: %s".formatted(column, cause, advice(column, cause)));
  }

  private String advice(Loaded column, Example cause) {
    String text = cause.text();
    if (column.values.hasNumbers()) {
      return options.spell("DECIMAL", mark == DecimalMark.COMMA ? "." : ",")
          + " reads it as a number";
    } else if (text.matches("[-+]?\\d[ \\d]*(\\.\\d+)?([eE][-+]?\\d+)?")) {
      return asType(column, text.matches("[-+ \\d]{1,18}") ? "I64" : "F64")
          + " makes it a number, which is not written the same";
    } else if (text.matches("\\d+([-/.])\\d+\\1\\d+.*")) {
      return "if it is a valid date, give its " + options.spell("DATEFORMAT");
    } else if (text.matches("[^#]*\\p{Nd}.*")) {
      return "it is no plain number or date";
    }
    // The option replaces the inference of markers, so it must list those of all columns.
    return "if it stands for no value, give "
        + options.spell("NULL", text)
        + " and any other marker";
  }

  private String asType(Loaded column, String type) {
    return options.spell("TYPE", column.column.name(), type);
  }

  private Optional<String> onNullMarkers(List<Loaded> columns) {
    for (byte[] bytes : ColumnProfile.NULL_MARKERS) {
      String marker = Bytes.string(bytes);
      List<Loaded> seen =
          columns.stream().filter(column -> column.values.nullMarkers().contains(marker)).toList();
      List<String> texts =
          seen.stream()
              .filter(one -> one.column.type().isString())
              .map(one -> one.column.name())
              .toList();
      if (!texts.isEmpty() && texts.size() < seen.size()) {
        return Optional.of(
            "'%s' is NULL in the other columns, but stays a text in %s; the option %s makes it NULL in all"
                .formatted(
                    marker,
                    Printable.abbreviate(String.join(", ", texts), 200),
                    options.spell("NULL", marker)));
      }
    }
    return Optional.empty();
  }

  private Optional<String> onSpaces(List<Loaded> columns) {
    return columns.stream()
        .filter(column -> column.isText() && column.values.padded() != null)
        .filter(column -> !options.csv().isStrict())
        .findFirst()
        .map(
            column ->
                "%s, %s, keeps the spaces around it: %s removes them"
                    .formatted(column.values.padded(), column, options.spell("TRIM")));
  }
}
