package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.ParsedTime;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.nio.charset.StandardCharsets;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads CSV, inferring any settings that the options do not specify. Column types are inferred from
 * all rows rather than a sample.
 */
final class CsvReader implements TableFile {
  private static final String YEAR = "(19|20)\\d\\d";

  /**
   * The candidate delimiters, in order of preference. The comma is last, because it also occurs in
   * numbers and text.
   */
  private static final String DELIMITERS = "\t;|,";

  private static final int SAMPLE_RECORDS = 100;

  /**
   * The number of input bytes after which a batch of rows is ended early, which bounds memory when
   * records are long.
   */
  private static final int BATCH_BYTES = 16 << 20;

  private final ByteSource source;
  private final LoadOptions options;
  private final Budget memory;
  private final Runnable check;
  private final List<byte[]> nulls;
  private final List<DatePattern> patterns;
  private final int quote;
  private final int delimiter;

  /** The column names that apply if the first CSV record is a header. */
  private final List<String> names;

  private @Nullable Inferred inferred;

  /** The target columns of the most recent read of the file. */
  private List<Target> targets = List.of();

  /**
   * The result of the inference pass over the whole file: whether it has a header, and each
   * column's possible types.
   */
  private record Inferred(boolean hasHeader, List<ColumnProfile> columns) {}

  CsvReader(ByteSource source, LoadOptions options, Budget memory, Runnable check) {
    this.source = source;
    this.options = options;
    this.memory = memory;
    this.check = check;
    TableException.checkFormat(
        !source.has(0, "\377\376") && !source.has(0, "\376\377"),
        "the file is UTF-16: convert it to UTF-8");
    TableException.checkFormat(
        Stream.of("\37\213", "\50\265\57\375", "PK\3\4").noneMatch(magic -> source.has(0, magic)),
        "the file is compressed or an archive: unpack it");
    nulls = options.nulls().stream().map(Bytes::utf8).toList();
    patterns =
        options.dateFormat() == null
            ? DatePattern.COMMON
            : List.of(new DatePattern(options.dateFormat()), DatePattern.ISO);
    quote = options.quote() == null ? '"' : character(options.quote(), "NONE", CsvScanner.NONE);
    delimiter =
        options.delimiter() == null
            ? inferDelimiter()
            : character(options.delimiter(), "TAB", '\t');
    if (delimiter == quote) {
      throw TableException.invalid("the delimiter and the quote are the same");
    }
    try (CsvScanner in = scan(delimiter)) {
      names = names(in);
      // Without a header, the first record may omit trailing fields, so sample more records to find
      // the column count.
      for (int i = 1;
          Boolean.FALSE.equals(options.hasHeader()) && i < SAMPLE_RECORDS && in.next(true);
          i++) {
        while (names.size() < in.size()) {
          names.add(numbered(names.size()));
        }
      }
    }
    if (names.size() == 1 && options.delimiter() == null) {
      refuseTitle();
    }
  }

  private static int character(String option, String word, int meaning) {
    if (option.equalsIgnoreCase(word)) {
      return meaning;
    } else if (!option.matches("[\\p{ASCII}&&[^\r\n]]")) {
      throw TableException.invalid("one ASCII character or %s is expected", word);
    }
    return option.charAt(0);
  }

  private CsvScanner scan(int by) {
    return new CsvScanner(source, by, quote, options.skippedLines(), memory, check);
  }

  /**
   * Rejects a file whose first line has one field while later lines have several. That line could
   * be either a title or the header of a single column.
   */
  private void refuseTitle() {
    for (int candidate : DELIMITERS.chars().toArray()) {
      TableException.checkFormat(
          !isRegular(candidate, 1),
          "the first line has one field, and the others more: skip it, or give the delimiter");
    }
  }

  /**
   * Returns whether a delimiter splits all sampled records, after the first {@code skipped}, into
   * the same number of fields (more than one).
   */
  private boolean isRegular(int candidate, int skipped) {
    try (CsvScanner in = scan(candidate)) {
      int width = skipped == 0 ? in.size() : 0;
      for (int i = 1; i < SAMPLE_RECORDS && in.next(true); i++) {
        if (i > skipped && in.size() != width) {
          return false;
        }
        width = in.size();
      }
      return width > 1;
    } catch (TableException e) {
      if (e.reason() != TableException.Reason.FORMAT) {
        throw e;
      }
      return false;
    }
  }

  /**
   * Infers the delimiter: the first candidate that gives all sampled records the same field count,
   * or else the one that gives the first record the most fields.
   */
  private int inferDelimiter() {
    int best = ',';
    int widthMax = 1;
    for (int candidate : DELIMITERS.chars().toArray()) {
      try (CsvScanner in = scan(candidate)) {
        int width = in.size();
        if (width > widthMax) {
          best = candidate;
          widthMax = width;
        }
        if (isRegular(candidate, 0)) {
          return candidate;
        }
      } catch (TableException e) {
        if (e.reason() != TableException.Reason.FORMAT) {
          throw e;
        }
      }
    }
    return best;
  }

  /** Converts a record's fields into column names, making empty and duplicate names unique. */
  private static List<String> names(CsvScanner in) {
    Set<String> taken = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    List<String> names = new ArrayList<>();
    for (int i = 0; i < in.size(); i++) {
      CsvScanner.Value value = in.value(i);
      int length = Math.min(value.length(), 4 * (Schema.NAME_MAX + 1));
      String text =
          Utf8.isValid(value.bytes(), value.start(), value.length())
              ? new String(value.bytes(), value.start(), length, StandardCharsets.UTF_8)
              : Bytes.string(value.bytes(), value.start(), length);
      String base = text.isBlank() ? numbered(i) : text.strip();
      String name = base;
      for (int n = 2; !taken.add(name); n++) {
        name = base + "_" + n;
      }
      names.add(name);
    }
    return names;
  }

  private static String numbered(int column) {
    return "column" + (column + 1);
  }

  /** Goes to the next record, which may leave out fields at its end. */
  private boolean next(CsvScanner in) {
    boolean isThere = in.next(names.size() > 1);
    if (isThere && in.size() > names.size()) {
      throw TableException.format(
          "line %d, column %d: the first line has %d fields, and this one %d",
          in.line(0), names.size() + 1, names.size(), in.size());
    }
    return isThere;
  }

  private boolean isNull(CsvScanner.Value value) {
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

  // ---- inference

  private Inferred inferred() {
    if (inferred != null) {
      return inferred;
    }
    List<ColumnProfile> columns = Stream.generate(this::profile).limit(names.size()).toList();
    try (CsvScanner first = scan(delimiter);
        CsvScanner in = scan(delimiter)) {
      while (next(in)) {
        add(in, columns);
      }
      boolean hasHeader =
          options.hasHeader() == null ? isHeader(first, columns) : options.hasHeader();
      if (!hasHeader) {
        add(first, columns);
      }
      inferred = new Inferred(hasHeader, columns);
      return inferred;
    }
  }

  private ColumnProfile profile() {
    return new ColumnProfile(nulls.isEmpty(), patterns, options.dateFormat() != null);
  }

  private void add(CsvScanner in, List<ColumnProfile> columns) {
    for (int i = 0; i < columns.size(); i++) {
      CsvScanner.Value value = in.value(i);
      if (!isNull(value)) {
        columns.get(i).add(value);
      }
    }
  }

  /**
   * Guesses whether the first record is a header. It is if it has text above a numeric or date
   * column, contains no numbers or dates, or names columns by year.
   */
  private boolean isHeader(CsvScanner first, List<ColumnProfile> below) {
    List<ColumnProfile> own = Stream.generate(this::profile).limit(names.size()).toList();
    add(first, own);
    boolean hasValue = false;
    boolean hasOnlyYears = true;
    for (int i = 0; i < own.size(); i++) {
      if (!own.get(i).isEmpty()) {
        boolean isWord = !own.get(i).isTyped() && !names.get(i).matches("[-+.\\d]+");
        if (isWord && below.get(i).isTyped()) {
          return true;
        }
        hasValue |= !isWord;
        hasOnlyYears &= isWord || names.get(i).matches(YEAR);
      }
    }
    return !hasValue || (hasOnlyYears && namesYears());
  }

  /**
   * Returns whether two adjacent fields of the first record are consecutive years, while the values
   * below them are not years.
   */
  private boolean namesYears() {
    try (CsvScanner second = scan(delimiter)) {
      return next(second)
          && IntStream.range(1, names.size())
              .anyMatch(
                  i ->
                      namesYear(i - 1, second)
                          && namesYear(i, second)
                          && Math.abs(
                                  Integer.parseInt(names.get(i))
                                      - Integer.parseInt(names.get(i - 1)))
                              == 1);
    }
  }

  private boolean namesYear(int column, CsvScanner second) {
    CsvScanner.Value below = second.value(column).strip();
    return names.get(column).matches(YEAR)
        && !(below.length() == 4 && below.text().matches("[12]\\d+"));
  }

  @Override
  public Schema schema() {
    Inferred found = inferred();
    if (options.format() == null && found.hasHeader && names.size() == 1) {
      try (CsvScanner in = scan(delimiter)) {
        TableException.checkFormat(
            in.next(false), "the data are one word: pass the content of a file, not its name");
      }
    }
    Schema.Builder schema = Schema.builder();
    for (int i = 0; i < names.size(); i++) {
      schema.nullable(found.hasHeader ? names.get(i) : numbered(i), found.columns.get(i).type());
    }
    return schema.build();
  }

  // ---- rows

  private boolean hasHeader(Schema schema) {
    if (options.hasHeader() != null) {
      return options.hasHeader();
    }
    // The first record is a header if it names a table column. Ignore generated names: they come
    // from empty fields, which data rows can have too.
    for (int i = 0; inferred == null && i < names.size(); i++) {
      String name = names.get(i);
      if (!name.equals(numbered(i))
          && schema.columns().stream().anyMatch(column -> column.name().equalsIgnoreCase(name))) {
        return true;
      }
    }
    return inferred().hasHeader;
  }

  @Override
  public void read(Schema schema, Consumer<Rows> to) {
    boolean hasHeader = hasHeader(schema);
    if (!hasHeader && names.size() != schema.columns().size()) {
      throw TableException.format(
          "the file has no header and %d columns, but the table has %d",
          names.size(), schema.columns().size());
    }
    Budget held = memory.child();
    Rows rows = new Rows(schema, held);
    targets = new ArrayList<>();
    for (int i = 0; i < names.size(); i++) {
      int column = hasHeader ? schema.indexOf(names.get(i)) : i;
      targets.add(new Target(i, schema.columns().get(column), rows.column(column)));
    }
    int[] missing = hasHeader ? RowAssembler.missing(schema, names) : new int[0];
    try (CsvScanner in = scan(delimiter)) {
      long batchStart = 0;
      for (boolean isThere = !hasHeader || next(in); isThere; ) {
        for (Target target : targets) {
          target.read(in);
        }
        for (int column : missing) {
          rows.appendDefault(column, 1);
        }
        // Charge work for every column, even if the CSV line has fewer fields.
        memory.spend(schema.columns().size());
        isThere = next(in);
        if (!isThere || rows.size() == RowGroup.ROWS || in.offset() - batchStart > BATCH_BYTES) {
          to.accept(rows);
          rows.clear();
          batchStart = in.offset();
        }
      }
    } finally {
      held.releaseAll();
    }
  }

  @Override
  public @Nullable String note(String nullOption) {
    for (byte[] marker : ColumnProfile.NULL_MARKERS) {
      List<Target> seen =
          targets.stream().filter(target -> target.markers.contains(marker)).toList();
      List<String> texts =
          seen.stream().filter(Target::isText).map(target -> target.column.name()).toList();
      if (!texts.isEmpty() && texts.size() < seen.size()) {
        String word = Bytes.string(marker, 0, marker.length);
        return "'%s' is NULL in the other columns, but stays a text in %s; the option %s %s makes it NULL in all"
            .formatted(word, Printable.abbreviate(String.join(", ", texts), 200), nullOption, word);
      }
    }
    return null;
  }

  /** Parses the values of one CSV field into its table column. */
  private final class Target {
    private final int field;
    private final Column column;
    private final ColumnBuilder to;

    /** The {@link ColumnProfile#NULL_MARKERS} seen in this CSV column so far. */
    private final Set<byte[]> markers = Collections.newSetFromMap(new IdentityHashMap<>());

    private @Nullable DatePattern pattern;

    Target(int field, Column column, ColumnBuilder to) {
      this.field = field;
      this.column = column;
      this.to = to;
    }

    void read(CsvScanner in) {
      try {
        append(in.value(field));
      } catch (TableException e) {
        if (e.reason() != TableException.Reason.VALUE) {
          throw e;
        }
        throw e.withMessage(
            "line %d, column %d (%s): %s",
            in.line(field), field + 1, column.name(), String.valueOf(e.getMessage()));
      }
    }

    boolean isText() {
      return to.type().isString();
    }

    private void append(CsvScanner.Value raw) {
      CsvScanner.Value value = isText() ? raw : raw.strip();
      byte[] marker =
          nulls.isEmpty() && !(isText() && raw.isQuoted()) ? ColumnProfile.nullMarker(value) : null;
      if (marker != null) {
        markers.add(marker);
      }
      if (isNull(raw) || (!isText() && (value.length() == 0 || marker != null))) {
        if (!column.nullable()) {
          throw SqlState.NOT_NULL_VIOLATION.error("the column can't be NULL");
        }
        to.appendNull();
        return;
      }
      boolean isTime = to.type().isTime();
      ParsedTime time = isTime ? parseTime(value) : null;
      if (time != null && time.fits(to.type())) {
        to.append(time.as(to.type(), ZoneOffset.UTC));
      } else if (isTime) {
        throw SqlState.INVALID_TEXT_REPRESENTATION.error(
            "'%s' is not a valid %s like %s", value.shown(), to.type(), String.valueOf(pattern));
      } else {
        ValueText.append(to, value.bytes(), value.start(), value.length());
      }
    }

    /**
     * Parses a date or timestamp. The column's first value determines the format; if that is
     * ambiguous, the remaining values decide.
     */
    private @Nullable ParsedTime parseTime(CsvScanner.Value value) {
      if (pattern == null) {
        ColumnProfile profile = profile();
        profile.add(value);
        if (profile.isAmbiguous()) {
          profile = inferred().columns.get(field);
        }
        if (profile.isAmbiguous()) {
          throw TableException.value(
              "the dates may be %s or %s: give the date format",
              profile.patterns().get(0), profile.patterns().get(1));
        }
        pattern = profile.patterns().getFirst();
      }
      return value.time(pattern);
    }
  }
}
