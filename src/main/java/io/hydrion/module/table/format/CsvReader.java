package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.format.CsvRecords.Chunk;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads CSV, inferring any settings that the options do not specify. The types of a new table are
 * inferred from all rows rather than a sample.
 */
final class CsvReader extends TableFile {
  /** For an existing table, this many rows are looked at first to tell how values are written. */
  private static final int SAMPLE_ROWS = 1000;

  private final ByteSource source;
  private final LoadOptions options;
  private final CsvOptions csv;
  private final List<DatePattern> patterns;
  private final CsvLayout layout;
  private @Nullable Analysis analysis;
  private @Nullable Schema inferred;

  /** The column for each field of a record, in the table of the last {@link #splits}. */
  private List<@Nullable Column> targets = List.of();

  private DecimalMark mark = DecimalMark.POINT;
  private List<String> notes = List.of();

  /**
   * What a pass over the rows has found.
   *
   * @param given the names in the header, which are all empty if there is none
   * @param names the same as names of columns
   */
  private record Analysis(
      boolean hasHeader,
      List<String> given,
      List<String> names,
      CsvRecords records,
      List<FieldProfile> fields) {}

  CsvReader(ByteSource source, LoadOptions options, Query query) {
    super(query);
    this.source = source;
    this.options = options;
    csv = options.csv();
    patterns = csv.datePatterns();
    layout = new CsvLayout(source, options, query.budget());
  }

  // ---- inference

  /**
   * Analyzes the file, once.
   *
   * @param table null for a new table
   */
  private Analysis analyze(@Nullable Schema table) {
    if (analysis != null) {
      return analysis;
    }
    boolean hasHeader = layout.hasHeader(table);
    int fields = layout.fields();
    if (table != null && csv.flags().contains(CsvOptions.Flag.PAD)) {
      fields = Math.max(fields, table.columns().size());
    }
    List<String> given = hasHeader ? layout.header() : Collections.nCopies(fields, "");
    CsvRecords records =
        new CsvRecords(
            source,
            layout.dialect,
            hasHeader ? layout.afterFirst() : layout.start(),
            given.size(),
            csv.isStrict(),
            query.budget());
    List<FieldProfile> profiles = newProfiles(given.size());
    Analysis found = new Analysis(hasHeader, given, columnNames(given), records, profiles);
    List<Chunk> chunks = records.chunks();
    if (table != null && !chunks.isEmpty()) {
      profile(records, chunks.getFirst(), SAMPLE_ROWS, profiles);
    }
    if (table == null || !isNotationKnown(found, targets(found, table))) {
      profileAll(records, profiles);
    }
    analysis = found;
    return found;
  }

  private List<FieldProfile> newProfiles(int fields) {
    return Stream.generate(() -> new FieldProfile(csv, patterns)).limit(fields).toList();
  }

  /** Adds all rows to the profiles. Rows that they have seen already change nothing. */
  private void profileAll(CsvRecords records, List<FieldProfile> profiles) {
    List<Chunk> chunks = records.chunks();
    Map<Integer, List<FieldProfile>> waiting = new HashMap<>();
    int[] next = {0};
    forEach(
        chunks.size(),
        i -> {
          List<FieldProfile> own = newProfiles(profiles.size());
          profile(records, chunks.get(i), RowGroup.ROWS, own);
          // Merge in the order of the file, so that the first example of each kind is kept.
          synchronized (waiting) {
            waiting.put(i, own);
            for (List<FieldProfile> due; (due = waiting.remove(next[0])) != null; next[0]++) {
              for (int field = 0; field < due.size(); field++) {
                profiles.get(field).add(due.get(field));
              }
            }
          }
        });
  }

  private void profile(CsvRecords records, Chunk chunk, int rowsMax, List<FieldProfile> profiles) {
    FieldProfile[] to = profiles.toArray(FieldProfile[]::new);
    try (CsvScanner in = records.scan(chunk, query.budget())) {
      for (int left = rowsMax; left > 0 && records.nextBatch(in, left); left -= in.records()) {
        for (int field = 0; field < Math.min(to.length, in.size()); field++) {
          to[field].add(in, field);
        }
      }
    }
  }

  /** Whether the rows so far tell the decimal mark and the date formats for a table. */
  private boolean isNotationKnown(Analysis found, List<@Nullable Column> columns) {
    List<FieldProfile> numbers = fields(found, columns, Type::isNumber);
    return (csv.decimalMark() != null
            || csv.isStrict()
            || numbers.isEmpty()
            || numbers.stream().anyMatch(field -> field.decimalMark() != null))
        && fields(found, columns, Type::isTime).stream()
            .allMatch(field -> field.datePatterns().size() == 1);
  }

  private static List<FieldProfile> fields(
      Analysis found, List<@Nullable Column> columns, Predicate<Type> kind) {
    return IntStream.range(0, columns.size())
        .filter(i -> Optional.ofNullable(columns.get(i)).map(Column::type).filter(kind).isPresent())
        .mapToObj(found.fields::get)
        .toList();
  }

  /** Returns the decimal mark that the options give, or that most columns of numbers have. */
  private DecimalMark decimalMark(List<FieldProfile> numbers) {
    if (csv.decimalMark() != null || csv.isStrict()) {
      return DecimalMark.of(Objects.requireNonNullElse(csv.decimalMark(), "."));
    }
    List<@Nullable DecimalMark> votes =
        numbers.stream().<@Nullable DecimalMark>map(FieldProfile::decimalMark).toList();
    int points = Collections.frequency(votes, DecimalMark.POINT);
    int commas = Collections.frequency(votes, DecimalMark.COMMA);
    // Semicolons are the delimiter where the comma is the decimal mark, so a point is no safe
    // guess.
    if (points == 0 ? commas == 0 && layout.dialect.delimiter() == ';' : commas > 0) {
      for (FieldProfile field : numbers) {
        FieldProfile.Example number = field.ambiguousNumber();
        if (number != null) {
          throw TableException.value(
              "%s may have a decimal mark or a thousands separator: give %s or %s",
              number, options.spell("DECIMAL", "."), options.spell("DECIMAL", ","));
        }
      }
    }
    return commas > points ? DecimalMark.COMMA : DecimalMark.POINT;
  }

  /** Returns the fields that hold numbers, by their values or by the option TYPE. */
  private List<FieldProfile> numberFields(Analysis found) {
    Map<String, Type> chosen = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    chosen.putAll(options.types());
    return IntStream.range(0, found.names.size())
        .filter(
            i ->
                Optional.ofNullable(chosen.get(found.names.get(i)))
                    .map(Type::isNumber)
                    .orElse(found.fields.get(i).hasNumbers()))
        .mapToObj(found.fields::get)
        .toList();
  }

  @Override
  public Schema schema() {
    if (inferred != null) {
      return inferred;
    }
    Analysis found = analyze(null);
    int fields = found.names.size();
    TableException.checkFormat(
        options.format() != null || fields > 1 || !found.records.chunks().isEmpty(),
        "the data are one word: pass the content of a file, not its name");
    mark = decimalMark(numberFields(found));
    Schema.Builder schema = Schema.builder();
    for (int i = 0; i < fields; i++) {
      // A delimiter at the end of each line, or a spreadsheet's margin, makes no column.
      boolean isMargin =
          found.given.get(i).isEmpty()
              && found.fields.get(i).isBlank()
              && (found.hasHeader || i == fields - 1)
              && fields > 1
              && !csv.isStrict();
      if (!isMargin) {
        schema.nullable(found.names.get(i), found.fields.get(i).type(mark));
      }
    }
    inferred = schema.build();
    return inferred;
  }

  // ---- rows

  /** Returns the table's column for each field, or null for a field that must be blank. */
  private static List<@Nullable Column> targets(Analysis found, Schema table) {
    List<@Nullable Column> columns = new ArrayList<>();
    int fields = found.names.size();
    if (!found.hasHeader) {
      columns.addAll(table.columns());
      if (fields == columns.size() + 1 && found.fields.getLast().isBlank()) {
        columns.add(null);
      } else if (fields != columns.size()) {
        throw TableException.format(
            "the file has no header and %d columns, but the table has %d", fields, columns.size());
      }
      return columns;
    }
    for (int i = 0; i < fields; i++) {
      String name = found.names.get(i);
      boolean isMargin =
          found.given.get(i).isEmpty()
              && table.columns().stream().noneMatch(column -> column.name().equalsIgnoreCase(name));
      columns.add(isMargin ? null : table.column(name));
    }
    return columns;
  }

  @Override
  public List<Split> splits(Schema table) {
    Analysis found = analyze(table);
    targets = targets(found, table);
    List<FieldProfile> numbers =
        inferred == null ? fields(found, targets, Type::isNumber) : numberFields(found);
    mark = decimalMark(numbers);
    notes = new ArrayList<>(layout.notes());
    notes.addAll(found.records.notes(options, query.budget()));
    notes.addAll(
        new CsvNotes(options, layout, found.hasHeader, mark, inferred != null)
            .of(targets, found.fields));
    int[] missing =
        RowAssembler.missing(
            table, targets.stream().filter(Objects::nonNull).map(Column::name).toList());
    return found.records.chunks().stream()
        .<Split>map(chunk -> new ChunkReader(found, chunk, missing))
        .toList();
  }

  @Override
  public List<String> notes() {
    return notes;
  }

  /** The excerpt has the file's header, and options that leave nothing to a different guess. */
  @Override
  public @Nullable Excerpt excerpt(int from, int to) {
    Analysis found = Objects.requireNonNull(analysis);
    if (!found.hasHeader && found.names.size() == 1) {
      return null; // empty lines at its start would be skipped, although they are NULLs
    }
    List<String> dateFormats =
        fields(found, targets, Type::isTime).stream()
            .filter(field -> field.first() != null)
            .flatMap(field -> field.datePatterns().stream())
            .filter(pattern -> !pattern.equals(DatePattern.ISO))
            .map(DatePattern::toString)
            .distinct()
            .toList();
    if (dateFormats.size() > 1) {
      return null; // the option gives one format for all columns
    }
    List<Chunk> chunks = found.records.chunks();
    long start = chunks.get(from).start().offset();
    long header = layout.start().offset();
    List<ByteSource> parts =
        List.of(
            // A line to skip keeps the first row from being taken for the magic bytes of some
            // format.
            ByteSource.of(Bytes.of("excerpt\n")),
            source.slice(header, found.hasHeader ? layout.afterFirst().offset() - header : 0),
            source.slice(start, chunks.get(to - 1).end() - start));
    Set<CsvOptions.Flag> flags = new TreeSet<>(csv.flags());
    if (layout.dialect.trims()) {
      flags.add(CsvOptions.Flag.TRIM);
    }
    List<String> words = new ArrayList<>(List.of("FORMAT", "CSV"));
    words.addAll(
        new CsvOptions(
                Character.toString(layout.dialect.delimiter()),
                csv.quote(),
                found.hasHeader,
                1L,
                csv.nulls(),
                dateFormats.isEmpty() ? csv.dateFormat() : dateFormats.getFirst(),
                mark.toString(),
                flags)
            .arguments());
    return new Excerpt(parts, words);
  }

  /** Parses a chunk into one row group. */
  private final class ChunkReader implements Split {
    private final Analysis found;
    private final Chunk chunk;
    private final int[] missing;
    private final List<@Nullable Column> columns = targets;

    ChunkReader(Analysis found, Chunk chunk, int[] missing) {
      this.found = found;
      this.chunk = chunk;
      this.missing = missing;
    }

    @Override
    public long bytes() {
      return chunk.end() - chunk.start().offset();
    }

    @Override
    public void read(Rows rows, Consumer<Rows> to) {
      try {
        parse(rows, CsvScanner.BATCH_RECORDS_MAX);
      } catch (TableException e) {
        // A batch is parsed by columns, so an earlier line may have another error.
        rows.clear();
        parse(rows, 1);
        throw e;
      }
      if (rows.size() > 0) {
        to.accept(rows);
        rows.clear();
      }
    }

    private void parse(Rows rows, int batchRows) {
      @Nullable FieldParser[] parsers = parsers(rows);
      Budget memory = query.budget().child();
      try (CsvScanner in = found.records.scan(chunk, memory)) {
        while (found.records.nextBatch(in, batchRows)) {
          boolean isAscii = in.isAscii();
          for (int record = 0; in.size() != parsers.length && record < in.records(); record++) {
            in.select(record);
            checkSize(in);
          }
          for (int field = 0; field < parsers.length; field++) {
            FieldParser parser = parsers[field];
            if (parser != null) {
              parser.append(in, field, isAscii);
            } else if (field < in.size()) {
              checkBlank(in, field);
            }
          }
          for (int column : missing) {
            rows.appendDefault(column, in.records());
          }
          // Charge work for every column, even if the CSV line has fewer fields.
          memory.spend((long) in.records() * (parsers.length + missing.length));
        }
      }
    }

    private static void checkBlank(CsvScanner in, int field) {
      for (int record = 0; record < in.records(); record++) {
        in.select(record);
        if (!in.isBlank(field)) {
          throw TableException.format(
              "line %d, column %d: the table has no column for this value",
              in.line(field), field + 1);
        }
      }
    }

    private @Nullable FieldParser[] parsers(Rows rows) {
      @Nullable FieldParser[] parsers = new FieldParser[columns.size()];
      for (int i = 0; i < parsers.length; i++) {
        Column column = columns.get(i);
        if (column != null) {
          ColumnBuilder values = rows.column(rows.schema().indexOf(column.name()));
          values.reserve((int) Math.min(chunk.rows(), bytes() / parsers.length));
          parsers[i] =
              new FieldParser(column, values, options, mark, found.fields.get(i).datePatterns());
        }
      }
      return parsers;
    }

    /** Fails unless the fields that a record lacks, or has in excess, do not matter. */
    private void checkSize(CsvScanner in) {
      int fields = columns.size();
      for (int i = fields; i < in.size(); i++) {
        if (!in.isBlank(i) || csv.isStrict()) {
          throw TableException.format(
              "line %d, column %d: the first line has %d fields, and this one %d",
              in.line(0), i + 1, fields, in.size());
        }
      }
      for (int i = in.size(); i < fields && !csv.flags().contains(CsvOptions.Flag.PAD); i++) {
        if (columns.get(i) != null) {
          throw TableException.format(
              "line %d has only %d of %d fields: if the file is not cut off, %s makes the rest"
                  + " NULL",
              in.line(0), in.size(), fields, options.spell("PAD"));
        }
      }
    }
  }
}
