package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.TableException;
import io.hydrion.util.DeferredJars;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A file with the rows of a table. All methods throw {@link TableException} for a wrong one. */
public interface TableFile {
  /** The columns as the file declares them, or as all its values suggest. */
  Schema schema();

  /**
   * Reads all rows for a table. Columns are found by their names and converted; those that the file
   * lacks are NULL.
   *
   * @param to receives up to a row group at a time, which is valid only during the call
   */
  void read(Schema schema, Consumer<Rows> to);

  /**
   * What a user should know about the rows that have been read; null if nothing.
   *
   * @param nullOption how the user spells the option for {@link LoadOptions#nulls}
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
      case PARQUET -> {
        DeferredJars.load();
        yield new ParquetReader(source, memory, check);
      }
    };
  }

  private static LoadOptions.Format formatOf(ByteSource source) {
    // The name of a column may begin with the same letters; a page's header begins with 0x15.
    if (source.has(0, ParquetReader.MAGIC)
        && (source.has(4, "\25") || source.has(source.length() - 4, ParquetReader.MAGIC))) {
      return LoadOptions.Format.PARQUET;
    }
    return source.has(0, ArrowReader.FILE_MAGIC + "\0") || source.has(0, "\377\377\377\377")
        ? LoadOptions.Format.ARROW
        : LoadOptions.Format.CSV;
  }
}
