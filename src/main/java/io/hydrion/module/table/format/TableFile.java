package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.TableException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A CSV, Arrow or Parquet file to import into a table. All methods throw {@link TableException} if
 * the file is invalid.
 */
public interface TableFile {
  /** Returns the schema that the file declares, or one inferred from all its values. */
  Schema schema();

  /**
   * Reads all rows for a table. Columns are found by their names and converted; those that the file
   * lacks get their default.
   *
   * @param to receives up to a row group at a time, which is valid only during the call
   */
  void read(Schema schema, Consumer<Rows> to);

  /**
   * Returns a notice for the user about the rows read, or null if there is none.
   *
   * @param nullOption the user-facing name of the option for {@link LoadOptions#nulls}
   */
  default @Nullable String note(String nullOption) {
    return null;
  }

  /**
   * Opens a file.
   *
   * @param check called periodically; may throw to abort
   */
  static TableFile open(ByteSource source, LoadOptions options, Budget memory, Runnable check) {
    LoadOptions.Format format = options.format() == null ? formatOf(source) : options.format();
    if (format != LoadOptions.Format.CSV && options.isForCsv()) {
      throw TableException.invalid("the file is %s, but has options for CSV", format);
    }
    return switch (format) {
      case CSV -> new CsvReader(source, options, memory, check);
      case ARROW -> new ArrowReader(source, memory, check);
      case PARQUET -> new ParquetReader(source, memory, check);
    };
  }

  private static LoadOptions.Format formatOf(ByteSource source) {
    // A CSV header could also begin with "PAR1", so additionally require a Parquet page header
    // (0x15) or the trailing magic bytes.
    if (source.has(0, ParquetReader.MAGIC)
        && (source.has(4, "\25") || source.has(source.length() - 4, ParquetReader.MAGIC))) {
      return LoadOptions.Format.PARQUET;
    }
    return source.has(0, ArrowReader.FILE_MAGIC + "\0") || source.has(0, "\377\377\377\377")
        ? LoadOptions.Format.ARROW
        : LoadOptions.Format.CSV;
  }
}
