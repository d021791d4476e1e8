package io.hydrion.module.table.format;

import dev.hardwood.internal.EncryptedParquetException;
import dev.hardwood.internal.thrift.FileMetaDataReader;
import dev.hardwood.metadata.FileMetaData;
import dev.hardwood.metadata.RepetitionType;
import dev.hardwood.metadata.RowGroup;
import dev.hardwood.metadata.SchemaElement;
import dev.hardwood.schema.FileSchema;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads Apache Parquet files with flat columns. The Hardwood library parses the metadata and
 * decodes numbers; every length is validated before that library allocates memory for it (decision
 * 145).
 */
final class ParquetReader implements TableFile {
  static final String MAGIC = "PAR1";

  private static final int FOOTER_MAX = 64 << 20;

  /**
   * The maximum number of values per byte of a Parquet file, as a guard against decompression
   * bombs. Real writers stay far below it even for constant columns, because they start new pages
   * regularly.
   */
  private static final long VALUES_PER_BYTE_MAX = 10_000;

  private final ByteSource source;
  private final Budget memory;
  private final Runnable check;
  private final FileMetaData metadata;
  private final List<ParquetColumn> columns;
  private final Schema schema;
  private final Scratch scratch = new Scratch();

  /** A Parquet parsing action that may throw an IOException. */
  interface Step<T> {
    T run() throws IOException;
  }

  ParquetReader(ByteSource source, Budget memory, Runnable check) {
    this.source = source;
    this.memory = memory;
    this.check = check;
    metadata = guarded(() -> readFooter(source, memory));
    columns = guarded(() -> columns(metadata.schema()));
    Schema.Builder builder = Schema.builder();
    columns.forEach(column -> builder.add(column.name(), column.type(), column.isNullable()));
    schema = builder.build();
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

  private static FileMetaData readFooter(ByteSource source, Budget memory) throws IOException {
    long end = source.length() - MAGIC.length();
    TableException.checkFormat(
        source.has(0, MAGIC) && source.has(end, MAGIC),
        "not a Parquet file, or one that is encrypted or ends too early");
    int length = source.read(end - 4, 4).getInt();
    TableException.checkFormat(length <= FOOTER_MAX, "the Parquet footer exceeds 64 MiB");
    return FileMetaDataReader.read(new ThriftReader(source.read(end - 4 - length, length), memory));
  }

  private static List<ParquetColumn> columns(List<SchemaElement> elements) {
    if (elements.size() - 1 > Schema.COLUMNS_MAX) {
      throw TableException.invalid("a table has 1 to %d columns", Schema.COLUMNS_MAX);
    }
    for (SchemaElement element : elements.subList(1, elements.size())) {
      if (element.isGroup() || element.repetitionType() == RepetitionType.REPEATED) {
        throw TableException.invalid(
            "column '%s' is a list, map or struct, which tables don't have", element.name());
      }
    }
    TableException.checkFormat(
        Objects.equals(elements.getFirst().numChildren(), elements.size() - 1),
        "the Parquet file is damaged");
    return FileSchema.fromSchemaElements(elements).getColumns().stream()
        .map(ParquetColumn::new)
        .toList();
  }

  @Override
  public Schema schema() {
    return WideNumbers.narrow(
        this, schema, columns.stream().<@Nullable WideNumbers>map(ParquetColumn::wide).toList());
  }

  @Override
  public void read(Schema table, Consumer<Rows> to) {
    long rowsLeft = VALUES_PER_BYTE_MAX * source.length() / columns.size();
    for (RowGroup group : metadata.rowGroups()) {
      TableException.checkFormat(
          group.numRows() >= 0 && group.numRows() <= Math.min(rowsLeft, Integer.MAX_VALUE),
          "the Parquet file announces too many rows for its size");
      TableException.checkFormat(
          group.columns().size() == columns.size(), "the Parquet file is damaged");
      rowsLeft -= group.numRows();
    }
    TableException.checkFormat(
        metadata.rowGroups().stream().mapToLong(RowGroup::numRows).sum() == metadata.numRows(),
        "the Parquet file does not have the number of rows that it declares");
    try (RowAssembler rows = new RowAssembler(schema, table, memory, to)) {
      for (RowGroup group : metadata.rowGroups()) {
        Budget pages = memory.child();
        int size = (int) group.numRows();
        rows.add(guarded(() -> chunks(group, size, pages)), size);
        pages.releaseAll();
      }
      rows.flush();
    }
  }

  private List<ParquetChunk> chunks(RowGroup group, int size, Budget pages) {
    return IntStream.range(0, columns.size())
        .mapToObj(
            i ->
                new ParquetChunk(
                    source, columns.get(i), group.columns().get(i), size, pages, scratch, check))
        .toList();
  }
}
