package io.hydrion.module.table.format;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.util.Bytes;
import java.nio.charset.Charset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The user's options for importing a file. Options that are null or empty are inferred.
 *
 * @param encoding of a text file that has no byte order mark; the default is UTF-8
 * @param types types by the names of columns
 * @param syntax how messages spell an option
 */
public record LoadOptions(
    @Nullable Format format,
    @Nullable Charset encoding,
    CsvOptions csv,
    Map<String, Type> types,
    Syntax syntax) {
  /** The empty set of import options, with which every setting is inferred from the file. */
  public static final LoadOptions NONE =
      new LoadOptions(null, null, CsvOptions.NONE, Map.of(), Syntax.COMMAND);

  /** The file formats that can be imported. */
  public enum Format {
    CSV,
    JSONL,
    ARROW,
    PARQUET
  }

  /** The spelling of options in TABLE.LOAD, and in {@code hydrion table load}. */
  public enum Syntax {
    COMMAND,
    TOOL
  }

  /** Returns the encoding with a name such as windows-1252, latin1 or UTF-16LE. */
  public static Charset encoding(String name) {
    try {
      return Charset.forName(name);
    } catch (IllegalArgumentException e) {
      throw TableException.invalid("unknown encoding '%s'", name);
    }
  }

  /** Returns the arguments of TABLE.LOAD that stand for these options. */
  public List<String> arguments() {
    List<String> words = new ArrayList<>(csv.arguments());
    words.addAll(format == null ? List.of() : List.of("FORMAT", format.name()));
    words.addAll(encoding == null ? List.of() : List.of("ENCODING", encoding.name()));
    types.forEach((name, type) -> words.addAll(List.of("TYPE", name, type.toString())));
    words.addAll(syntax == Syntax.TOOL ? List.of("TOOL") : List.of());
    return words;
  }

  /** Spells an option of TABLE.LOAD as this user has to type it, for a message. */
  String spell(String option, String... values) {
    String name =
        syntax == Syntax.COMMAND
            ? option
            : "--" + Bytes.lower(option).replaceFirst("^(no|date)(?=header|format)", "$1-");
    List<String> words =
        Stream.of(values)
            .map(value -> value.matches("[\\w.,%/]+") ? value : "'" + value + "'")
            .toList();
    return (name + " " + String.join(syntax == Syntax.TOOL ? "=" : " ", words)).strip();
  }

  /** Returns the error for a text that is not UTF-8. */
  TableException notUtf8() {
    return TableException.value(
        "the text is not UTF-8: give the file's encoding, such as %s",
        spell("ENCODING", "windows-1252"));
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
