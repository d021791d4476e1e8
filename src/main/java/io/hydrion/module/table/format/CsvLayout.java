package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.format.CsvScanner.Dialect;
import io.hydrion.module.table.format.CsvScanner.Position;
import io.hydrion.module.table.format.CsvScanner.Value;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the table in a CSV file: its delimiter, the title above it, and its header. Whatever the
 * options leave open is inferred from the first records.
 */
final class CsvLayout {
  /**
   * The candidate delimiters, in order of preference. The comma is last, because it also occurs in
   * numbers and text.
   */
  private static final String DELIMITERS = "\t;|,";

  /** The line by which a file tells Excel its delimiter. */
  private static final Pattern SEPARATOR_LINE =
      Pattern.compile("\"?sep=([\\p{ASCII}&&[^\r\n]])\"?[,;\t]*[\r\n]");

  private static final Pattern YEAR = Pattern.compile("(19|20)\\d\\d");
  private static final Pattern NUMBER_WITH_UNIT =
      Pattern.compile(
          "[-+(\\u2212\\p{Sc}\\h]{0,4}\\p{Nd}[-+.,:/'eETZ\\p{Nd}\\h]*([%)\\p{Sc}]|\\h\\p{L}{1,3})?");

  private static final int SAMPLE_RECORDS = 100;
  private static final int SAMPLE_BYTES = 1 << 20;
  private static final int TITLE_RECORDS_MAX = 30;

  /** Longer values of the sample are cut. They are too long for a name or a number even so. */
  private static final int VALUE_BYTES_MAX = 4 * (Schema.NAME_MAX + 1);

  private final ByteSource source;
  private final LoadOptions options;
  private final CsvOptions csv;
  private final Budget memory;
  private final List<DatePattern> patterns;
  private final List<String> notes = new ArrayList<>();

  final Dialect dialect;

  /** The first records of the table that are not blank, including its header. */
  private final List<Line> sample;

  /** A record, which usually is one line. */
  private record Line(Position start, Position end, List<Value> fields) {
    int size() {
      return fields.size();
    }

    /** Returns a field without the spaces around it. Omitted trailing fields are empty. */
    Value field(int i) {
      return i < size() ? fields.get(i).strip() : Value.of(Bytes.EMPTY);
    }

    long filled() {
      return fields.stream().filter(field -> field.strip().length() > 0).count();
    }
  }

  CsvLayout(ByteSource source, LoadOptions options, Budget memory) {
    this.source = source;
    this.options = options;
    this.memory = memory;
    csv = options.csv();
    patterns = csv.datePatterns();
    Position start = new Position(FileContent.textStart(source), 1);
    Matcher hint = SEPARATOR_LINE.matcher(FileContent.head(source, start.offset()));
    boolean hasHint = csv.skippedLines() == null && !csv.isStrict() && hint.lookingAt();
    start = skip(start, hasHint ? 1 : Objects.requireNonNullElse(csv.skippedLines(), 0L));
    int quote = csv.quote() == null ? '"' : character(csv.quote(), "NONE", CsvScanner.NONE);
    int delimiter =
        csv.delimiter() != null
            ? character(csv.delimiter(), "TAB", '\t')
            : hasHint ? hint.group(1).charAt(0) : inferDelimiter(start, quote);
    if (delimiter == quote) {
      throw TableException.invalid("the delimiter and the quote are the same");
    }
    Dialect given = new Dialect(delimiter, quote, csv.flags().contains(CsvOptions.Flag.TRIM));
    List<Line> lines = sample(given, start);
    TableException.checkFormat(!lines.isEmpty(), "the file has no lines");
    Line first = lines.get(skipTitle(lines));
    if (first.size() == 1 && width(lines) > 1 && csv.delimiter() == null) {
      throw TableException.format(
          "line %d has one field, and the others more: skip it with %s, or give the %s",
          first.start.line(),
          options.spell("SKIP", Long.toString(first.start.line())),
          options.spell("DELIMITER"));
    }
    dialect = isSpaced(first) ? new Dialect(delimiter, quote, true) : given;
    sample = sample(dialect, first.start);
    TableException.checkFormat(!sample.isEmpty(), "the file has no lines");
  }

  private static int character(String option, String word, int meaning) {
    if (option.equalsIgnoreCase(word)) {
      return meaning;
    } else if (!option.matches("[\\p{ASCII}&&[^\r\n]]")) {
      throw TableException.invalid("one ASCII character or %s is expected", word);
    }
    return option.charAt(0);
  }

  private Position skip(Position start, long lines) {
    try (CsvScanner in = new CsvScanner(source, Dialect.LINES, start, source.length(), memory)) {
      for (long left = lines; left > 0 && in.next(); ) {
        left--;
      }
      return in.position();
    }
  }

  /** Reads the first records. An invalid one ends the sample, unless it is the first. */
  private List<Line> sample(Dialect by, Position start) {
    List<Line> lines = new ArrayList<>();
    try (CsvScanner in = new CsvScanner(source, by, start, source.length(), memory)) {
      for (Position at = start; lines.size() < SAMPLE_RECORDS && in.next(); at = in.position()) {
        if (!(csv.isStrict() ? in.isEmptyLine() : in.isBlank())) {
          List<Value> fields =
              IntStream.range(0, in.size()).mapToObj(i -> copy(in.value(i))).toList();
          lines.add(new Line(at, in.position(), fields));
          if (lines.size() > 2 && at.offset() - start.offset() > SAMPLE_BYTES) {
            break;
          }
        }
      }
    } catch (TableException e) {
      if (lines.isEmpty()) {
        throw e;
      }
    }
    return lines;
  }

  private static Value copy(Value value) {
    byte[] bytes =
        Bytes.copy(value.bytes(), value.start(), Math.min(value.length(), VALUE_BYTES_MAX));
    return new Value(bytes, 0, bytes.length, value.isQuoted());
  }

  // ---- the delimiter

  /** Returns the candidate that gives the most records the same number of fields. */
  private int inferDelimiter(Position start, int quote) {
    int best = ',';
    long countMax = 0;
    for (int candidate : DELIMITERS.chars().toArray()) {
      try {
        List<Line> lines = sample(new Dialect(candidate, quote, true), start);
        int width = width(lines);
        long count = lines.stream().filter(line -> line.size() == width).count();
        if (width > 1 && count > countMax) {
          best = candidate;
          countMax = count;
        }
      } catch (TableException e) {
        // The first record has invalid quotes with this candidate.
      }
    }
    return best;
  }

  /**
   * Returns the most frequent number of fields above one. It is 1 if the first record has a single
   * field, and so have most of those below the first that has more.
   */
  private static int width(List<Line> lines) {
    List<Integer> sizes = lines.stream().map(Line::size).dropWhile(size -> size == 1).toList();
    int width =
        sizes.stream()
            .filter(size -> size > 1)
            .max(Comparator.comparingInt(size -> Collections.frequency(sizes, size)))
            .orElse(1);
    int count = Collections.frequency(sizes, width);
    return sizes.size() == lines.size() || count > Math.max(1, Collections.frequency(sizes, 1))
        ? width
        : 1;
  }

  /** Whether the file has a space after each delimiter, judging by its first record. */
  private boolean isSpaced(Line first) {
    List<Value> unquoted =
        first.fields.stream().skip(1).filter(field -> !field.isQuoted()).toList();
    return csv.delimiter() == null
        && !csv.isStrict()
        && first.filled() > 1
        && unquoted.stream().anyMatch(field -> field.length() > 0)
        && unquoted.stream().allMatch(field -> field.length() == 0 || field.bytes()[0] == ' ');
  }

  // ---- the title

  /** Returns how many of the first records are a title or comments, and notes that. */
  private int skipTitle(List<Line> lines) {
    if (csv.skippedLines() != null || csv.hasHeader() != null || csv.isStrict()) {
      return 0;
    }
    int width = width(lines);
    int comments = 0;
    while (comments < lines.size() - 1 && isComment(lines.get(comments), width)) {
      comments++;
    }
    int title = comments + titleRecords(lines.subList(comments, lines.size()), width);
    if (title > 0) {
      notes.add(
          "the table begins in line %s, and '%s' above it is skipped: %s sets the number of such lines"
              .formatted(
                  lines.get(title).start.line(),
                  lines.getFirst().field(0).shown(),
                  options.spell("SKIP")));
    }
    return title;
  }

  private static boolean isComment(Line line, int width) {
    String text = line.field(0).text();
    return line.size() == width ? width == 1 && text.startsWith("# ") : text.startsWith("#");
  }

  /**
   * Looks for a header that has more names than any record above it has values. It must have a name
   * above numbers or dates, unless those records are single cells of a spreadsheet.
   */
  private int titleRecords(List<Line> lines, int width) {
    long filledMax = 0;
    boolean areCells = true;
    for (int i = 0; i < Math.min(lines.size(), TITLE_RECORDS_MAX); i++) {
      Line line = lines.get(i);
      List<Line> rest = lines.subList(i, lines.size());
      if (i > 0
          && line.filled() > filledMax
          && line.size() >= width - 1
          && line.fields.stream().allMatch(field -> !isData(field) || isYear(field))
          && (areCells || namesTypedColumn(rest) || namesYears(rest))) {
        return i;
      }
      filledMax = Math.max(filledMax, line.filled());
      areCells &= line.size() > 1 && line.filled() == 1 && line.field(0).length() > 0;
    }
    return 0;
  }

  // ---- the header

  /** Whether a value is a number, a date or a boolean, in any notation that is known here. */
  private boolean isData(Value field) {
    Value value = field.strip();
    ColumnProfile profile = new ColumnProfile(true, patterns, true);
    profile.add(value);
    return profile.isTyped() || value.text().matches("[-+]?[.,]?\\d[.,\\d]*");
  }

  /** Whether a value is a text that does not stand for NULL. */
  private boolean isWord(Value field) {
    Value value = field.strip();
    return value.length() > 0
        && !isData(value)
        && ColumnProfile.nullMarker(value) == null
        && !ColumnProfile.isNotFinite(value)
        && csv.nulls().stream().noneMatch(text -> value.is(Bytes.utf8(text)));
  }

  private static boolean isYear(Value field) {
    return YEAR.matcher(field.strip().text()).matches();
  }

  /** Whether the first record has a word above a column of numbers or dates. */
  private boolean namesTypedColumn(List<Line> lines) {
    return IntStream.range(0, lines.getFirst().size())
        .anyMatch(
            i ->
                isWord(lines.getFirst().field(i))
                    && below(lines, i).noneMatch(this::isWord)
                    && below(lines, i).anyMatch(this::isData));
  }

  /** Whether the first record has years above other values, and no further data. */
  private boolean namesYears(List<Line> lines) {
    int[] data = dataFields(lines.getFirst());
    return data.length > 0
        && lines.size() > 1
        && IntStream.of(data)
            .allMatch(
                i ->
                    isYear(lines.getFirst().field(i))
                        && below(lines, i).noneMatch(CsvLayout::isYear));
  }

  private int[] dataFields(Line line) {
    return IntStream.range(0, line.size()).filter(i -> isData(line.field(i))).toArray();
  }

  private static Stream<Value> below(List<Line> lines, int field) {
    return lines.stream().skip(1).map(line -> line.field(field));
  }

  /**
   * Decides whether the first record is a header, and notes a doubtful decision. It is one if it
   * names a column of the table, has a word above numbers or dates, or has no data other than years
   * above other values.
   *
   * @param table null for a new table
   */
  boolean hasHeader(@Nullable Schema table) {
    if (csv.hasHeader() != null) {
      return csv.hasHeader();
    }
    Line first = sample.getFirst();
    Set<String> columns = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    if (table != null) {
      table.columns().forEach(column -> columns.add(column.name()));
    }
    if (first.fields.stream().map(CsvLayout::name).anyMatch(columns::contains)
        || namesTypedColumn(sample)) {
      return true;
    }
    int[] data = dataFields(first);
    boolean isHeader = data.length == 0 || namesYears(sample);
    if (table == null && data.length > 0) {
      notes.add(
          "line %s, with '%s', is taken as %s: otherwise give %s"
              .formatted(
                  first.start.line(),
                  first.field(data[0]).shown(),
                  isHeader ? "the header" : "a row of data",
                  options.spell(isHeader ? "NOHEADER" : "HEADER")));
    }
    return isHeader;
  }

  private static String name(Value field) {
    return new String(field.bytes(), field.start(), field.length(), StandardCharsets.UTF_8).strip();
  }

  /** Returns the fields of the first record as names, which may be empty or repeated. */
  List<String> header() {
    for (Value field : sample.getFirst().fields) {
      if (field.length() < VALUE_BYTES_MAX && !Utf8.isValid(field.bytes(), 0, field.length())) {
        TableException e = options.notUtf8();
        throw e.withMessage("line %d: %s", start().line(), String.valueOf(e.getMessage()));
      }
    }
    return sample.getFirst().fields.stream().map(CsvLayout::name).toList();
  }

  /** Returns the number of fields of a file without a header. */
  int fields() {
    return csv.flags().contains(CsvOptions.Flag.PAD)
        ? sample.stream().mapToInt(Line::size).max().orElseThrow()
        : sample.getFirst().size();
  }

  /** Where the table's first record begins. */
  Position start() {
    return sample.getFirst().start;
  }

  /** Where the table's second record begins. */
  Position afterFirst() {
    return sample.getFirst().end;
  }

  /** Returns the values of a field in the first records, without those that are blank. */
  List<Value> values(int field, boolean hasHeader) {
    return sample.stream()
        .skip(hasHeader ? 1 : 0)
        .map(line -> line.field(field))
        .filter(value -> value.length() > 0 && ColumnProfile.nullMarker(value) == null)
        .toList();
  }

  /** Whether a value is, or resembles, a number or a date: also $5, (5), 5 % or 5 kg. */
  boolean resemblesData(Value value) {
    return isData(value) || NUMBER_WITH_UNIT.matcher(value.shown()).matches();
  }

  List<String> notes() {
    return notes;
  }
}
