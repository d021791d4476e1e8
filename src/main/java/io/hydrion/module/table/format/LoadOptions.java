package io.hydrion.module.table.format;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The user's options for importing a file. Options that are null or empty are inferred.
 *
 * @param delimiter one ASCII character, or {@code TAB}
 * @param quote one ASCII character, or {@code NONE}
 * @param skippedLines how many lines come before the table
 * @param nulls the texts that mean NULL
 * @param dateFormat a pattern of strftime
 * @param types types by the names of columns
 */
public record LoadOptions(
    @Nullable Format format,
    @Nullable String delimiter,
    @Nullable String quote,
    @Nullable Boolean hasHeader,
    long skippedLines,
    List<String> nulls,
    @Nullable String dateFormat,
    Map<String, Type> types) {
  /** The empty set of import options, with which every setting is inferred from the file. */
  public static final LoadOptions NONE =
      new LoadOptions(null, null, null, null, 0, List.of(), null, Map.of());

  public static final int NULLS_MAX = 16;

  /** The file formats that can be imported. */
  public enum Format {
    CSV,
    ARROW,
    PARQUET
  }

  public LoadOptions {
    if (nulls.size() > NULLS_MAX) {
      throw TableException.invalid("up to %d texts may mean NULL", NULLS_MAX);
    }
  }

  boolean isForCsv() {
    return delimiter != null
        || quote != null
        || hasHeader != null
        || skippedLines > 0
        || !nulls.isEmpty()
        || dateFormat != null;
  }

  /** Returns the schema of a new table for a file, applying the user's type overrides. */
  public Schema schemaFor(TableFile file) {
    Schema found = file.schema();
    Map<Integer, Type> chosen = new HashMap<>();
    types.forEach((name, type) -> chosen.put(found.indexOf(name), type));
    Schema.Builder schema = Schema.builder();
    for (int i = 0; i < found.columns().size(); i++) {
      Column column = found.columns().get(i);
      schema.add(column.name(), chosen.getOrDefault(i, column.type()), column.nullable());
    }
    return schema.build();
  }

  /** Fails if an existing table's column types differ from the types given in these options. */
  public void checkTypes(Schema schema) {
    types.forEach(
        (name, type) -> {
          if (!schema.column(name).type().equals(type)) {
            throw TableException.invalid(
                "the table exists, and its column '%s' is not of type %s", name, type);
          }
        });
  }
}
