package io.hydrion.module.table.format;

import dev.hardwood.internal.EncryptedParquetException;
import dev.hardwood.internal.thrift.FileMetaDataReader;
import dev.hardwood.metadata.ColumnMetaData;
import dev.hardwood.metadata.FileMetaData;
import dev.hardwood.metadata.LogicalType;
import dev.hardwood.metadata.RepetitionType;
import dev.hardwood.metadata.RowGroup;
import dev.hardwood.metadata.SchemaElement;
import dev.hardwood.schema.FileSchema;
import dev.hardwood.schema.SchemaNode;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads Apache Parquet files. The Hardwood library parses the metadata; every length is validated
 * before that library allocates memory for it.
 *
 * <p>That takes Hardwood's internal classes. Its public reader starts threads, allocates whatever a
 * footer announces, and hides pages and dictionaries. parquet-java needs Hadoop.
 */
final class ParquetReader extends TableFile {
  static final String MAGIC = "PAR1";

  private static final int FOOTER_MAX = 64 << 20;

  /**
   * The maximum number of values per byte of a Parquet file, as a guard against decompression
   * bombs. Real writers stay far below it even for constant columns, because they start new pages
   * regularly.
   */
  private static final long VALUES_PER_BYTE_MAX = 10_000;

  private static final int TABLE_GROUP_ROWS = io.hydrion.module.table.RowGroup.ROWS;

  /** Row groups of the file are read together until they have this many rows. */
  private static final int RUN_ROWS_MIN = TABLE_GROUP_ROWS * 3 / 4;

  private final ByteSource source;
  private final FileMetaData metadata;

  /** The top-level fields, which become the table's columns. */
  private final List<SchemaNode> fields;

  /** The columns of the file, of which a nested field may have several. */
  private final List<ParquetColumn> columns;

  private final Schema schema;
  private final List<Run> runs;
  private byte @Nullable [] encodedSchema;

  /** A Parquet parsing action that may throw an IOException. */
  interface Step<T> {
    T run() throws IOException;
  }

  ParquetReader(ByteSource source, Query query) {
    super(query);
    this.source = source;
    metadata = guarded(() -> FileMetaDataReader.read(new ThriftReader(footer(), query.budget())));
    FileSchema tree = guarded(() -> tree(metadata.schema()));
    fields = tree.getRootNode().children();
    columns = guarded(() -> tree.getColumns().stream().map(ParquetColumn::new).toList());
    List<String> names = columnNames(fields.stream().map(SchemaNode::name).toList());
    Schema.Builder builder = Schema.builder();
    for (int i = 0; i < names.size(); i++) {
      ParquetColumn flat = flat(fields.get(i));
      boolean isNullable = fields.get(i).repetitionType() == RepetitionType.OPTIONAL;
      builder.add(names.get(i), flat == null ? Type.TEXT : flat.type(), isNullable);
    }
    schema = builder.build();
    runs = guarded(this::runs);
  }

  /**
   * Runs a parsing step, converting the various exceptions that the Parquet library throws for
   * damaged data into a format error.
   */
  static <T> T guarded(Step<T> step) {
    try {
      return step.run();
    } catch (TableException | NoMemoryException | BudgetException | UncheckedIOException e) {
      throw e;
    } catch (IOException | RuntimeException e) {
      throw TableException.format(
          "the Parquet file is %s",
          EncryptedParquetException.class.isInstance(e) ? "encrypted" : "damaged");
    }
  }

  private ByteBuffer footer() {
    long end = source.length() - MAGIC.length();
    TableException.checkFormat(
        source.has(0, MAGIC) && source.has(end, MAGIC),
        "not a Parquet file, or one that is encrypted or ends too early");
    int length = source.read(end - 4, 4).getInt();
    TableException.checkFormat(length <= FOOTER_MAX, "the Parquet footer exceeds 64 MiB");
    return source.read(end - 4 - length, length);
  }

  /** Checks the size and depth of the schema, whose elements are in preorder, and builds it. */
  private static FileSchema tree(List<SchemaElement> elements) throws IOException {
    if (elements.getFirst().numChildren() > Schema.COLUMNS_MAX) {
      throw TableException.invalid("a table has 1 to %d columns", Schema.COLUMNS_MAX);
    }
    Deque<Integer> childrenLeft = new ArrayDeque<>(List.of(1));
    for (SchemaElement element : elements) {
      if (element.logicalType() instanceof LogicalType.VariantType) {
        throw TableException.invalid(
            "column '%s' is a VARIANT of Parquet, which tables don't have", element.name());
      }
      childrenLeft.push(childrenLeft.pop() - 1);
      if (element.isGroup()) {
        ParquetChunk.require(element.numChildren() > 0);
        childrenLeft.push(element.numChildren());
      }
      JsonText.checkSchema(childrenLeft.size(), elements.size());
      while (Objects.equals(childrenLeft.peek(), 0)) {
        childrenLeft.pop();
      }
    }
    ParquetChunk.require(childrenLeft.isEmpty());
    return FileSchema.fromSchemaElements(elements);
  }

  /** Returns the column of a field, or null if the field is a list, a map or a struct. */
  private @Nullable ParquetColumn flat(SchemaNode field) {
    return field instanceof SchemaNode.PrimitiveNode leaf && leaf.maxRepetitionLevel() == 0
        ? columns.get(leaf.columnIndex())
        : null;
  }

  /** Checks the file's row groups, and combines small ones. */
  private List<Run> runs() {
    List<Run> all = new ArrayList<>();
    List<RowGroup> groups = metadata.rowGroups();
    long entriesLeft = VALUES_PER_BYTE_MAX * source.length();
    long rows = 0;
    long rowsBefore = 0;
    for (int i = 0, from = 0; i < groups.size(); i++) {
      entriesLeft -= countEntries(groups.get(i), entriesLeft);
      rows += groups.get(i).numRows();
      if (rows - rowsBefore >= RUN_ROWS_MIN || i == groups.size() - 1) {
        all.add(new Run(groups.subList(from, i + 1), rowsBefore, rows - rowsBefore));
        from = i + 1;
        rowsBefore = rows;
      }
    }
    // Some early writers left the total at zero.
    TableException.checkFormat(
        rows == metadata.numRows() || metadata.numRows() == 0,
        "the Parquet file does not have the number of rows that it declares");
    return all.isEmpty() ? List.of(new Run(groups, 0, 0)) : all;
  }

  private long countEntries(RowGroup group, long max) {
    TableException.checkFormat(
        group.columns().size() == columns.size(), "the Parquet file is damaged");
    long rows = group.numRows();
    long total = 0;
    for (int i = 0; i < columns.size(); i++) {
      ColumnMetaData chunk = group.columns().get(i).metaData();
      long entries = chunk.numValues();
      TableException.checkFormat(
          rows >= 0 && rows <= Integer.MAX_VALUE && entries <= max - total,
          "the Parquet file announces too many rows for its size");
      TableException.checkFormat(
          chunk.type() == columns.get(i).physicalType()
              && (columns.get(i).repetitionMax() == 0 ? entries == rows : entries >= rows),
          "a Parquet column does not match its row group");
      total += entries;
    }
    return total;
  }

  @Override
  public Schema schema() {
    List<@Nullable WideNumbers> wide = new ArrayList<>();
    for (SchemaNode field : fields) {
      ParquetColumn flat = flat(field);
      wide.add(flat == null ? null : flat.wide());
    }
    return WideNumbers.narrow(this, schema, wide);
  }

  @Override
  public List<Split> splits(Schema table) {
    return List.copyOf(runs);
  }

  @Override
  public Excerpt excerpt(int from, int to) {
    if (encodedSchema == null) {
      encodedSchema = guarded(() -> ParquetExcerpt.schema(footer()));
    }
    List<RowGroup> groups =
        runs.subList(from, to).stream().flatMap(run -> run.groups.stream()).toList();
    return new Excerpt(
        ParquetExcerpt.of(source, encodedSchema, groups), List.of("FORMAT", "PARQUET"));
  }

  /**
   * Adjacent row groups of the file, which become row groups of the table that are equally large.
   */
  private final class Run implements Split {
    private final List<RowGroup> groups;
    private final long rowsBefore;
    private final long size;

    Run(List<RowGroup> groups, long rowsBefore, long size) {
      this.groups = groups;
      this.rowsBefore = rowsBefore;
      this.size = size;
    }

    @Override
    public long bytes() {
      return groups.stream().mapToLong(ParquetExcerpt::bytes).sum();
    }

    @Override
    public void read(Rows rows, Consumer<Rows> to) {
      long count = Math.max(1, Math.ceilDiv(size, TABLE_GROUP_ROWS));
      int groupRows = (int) Math.ceilDiv(size, count * Scratch.ROWS) * Scratch.ROWS;
      RowAssembler assembler =
          new RowAssembler(ParquetReader.this, schema, rowsBefore, groupRows, rows, to);
      Budget pages = query.budget().child();
      try {
        for (RowGroup group : groups) {
          pages.releaseAll();
          read(group, assembler, pages);
        }
        assembler.flush();
      } finally {
        pages.releaseAll();
      }
    }

    private void read(RowGroup group, RowAssembler to, Budget pages) {
      List<ParquetChunk> chunks = new ArrayList<>();
      for (ParquetColumn column : columns) {
        chunks.add(new ParquetChunk(source, column, group.columns().get(chunks.size()), pages));
      }
      List<RowAssembler.Values> readers = new ArrayList<>();
      for (SchemaNode field : fields) {
        readers.add(
            flat(field) == null
                ? new ParquetNested(field, columns, chunks, pages)
                : chunks.get(((SchemaNode.PrimitiveNode) field).columnIndex()));
      }
      to.add(readers, (int) group.numRows());
      for (ParquetChunk chunk : chunks) {
        TableException.checkFormat(
            !guarded(chunk::hasNext), "a Parquet column does not match its row group");
        chunk.close();
      }
    }
  }
}
