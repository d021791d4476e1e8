package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A saved query, with the columns that it and the relations that it reads had when it was created
 * (decision 245). A relation is a table or a view. The catalog entry is the command {@code
 * TABLE.APPLYVIEW name query relation column type ...}.
 */
public record View(CatalogEntry entry) {
  static final String KIND = "TABLE.APPLYVIEW";

  private static final int FIRST_COLUMN = 3;

  /**
   * @param columns those of the view, and of each relation that its query names
   */
  static View of(int database, String name, String query, Map<String, List<Field>> columns) {
    SourceText.checkLength(query);
    if (name.isEmpty() || name.length() > Schema.NAME_MAX) {
      throw TableException.invalid("a view's name has 1 to %d characters", Schema.NAME_MAX);
    }
    List<String> words = new ArrayList<>(List.of(KIND, encode(name), encode(query)));
    columns.forEach(
        (relation, fields) -> {
          for (Field field : fields) {
            Collections.addAll(
                words, encode(relation), encode(field.name()), field.type().toString());
          }
        });
    View view = new View(new CatalogEntry(database, encode(name), List.of(words)));
    view.schema(); // checks the names of the columns
    return view;
  }

  static @Nullable View find(Catalog catalog, int database, String name) {
    CatalogEntry entry =
        name.length() > Schema.NAME_MAX || catalog.entries().isEmpty()
            ? null
            : catalog.find(database, KIND, encode(name));
    return entry == null ? null : new View(entry);
  }

  /** Returns the view of the selected database that has a name, or null. */
  static @Nullable View find(Request request, String name) {
    return find(request.keyspace().catalog(), request.db().index(), name);
  }

  /** Returns the views among catalog entries. */
  static Stream<View> among(List<CatalogEntry> entries) {
    return entries.stream().filter(entry -> entry.kind().equals(KIND)).map(View::new);
  }

  public String name() {
    return decode(entry.name());
  }

  /** Returns the SQL text, in which every table function declares the fields that it reads. */
  public String query() {
    return decode(words().get(FIRST_COLUMN - 1));
  }

  /** Returns the columns, all of which are nullable. */
  public Schema schema() {
    return schemaOf(name());
  }

  /** Returns the saved columns of a relation, as nullable ones. */
  Schema schemaOf(String relation) {
    Schema.Builder schema = Schema.builder();
    columnsOf(relation).forEach(field -> schema.nullable(field.name(), field.type()));
    return schema.build();
  }

  /** Returns the saved columns of a relation, or of the view itself. */
  List<Field> columnsOf(String relation) {
    String wanted = encode(relation);
    List<String> words = words();
    List<Field> fields = new ArrayList<>();
    for (int i = FIRST_COLUMN; i + 2 < words.size(); i += 3) {
      if (words.get(i).equals(wanted)) {
        fields.add(new Field(decode(words.get(i + 1)), Type.parse(words.get(i + 2))));
      }
    }
    return fields;
  }

  List<String> words() {
    return entry.commands().getFirst();
  }

  /** Converts text to the catalog's form, which has one character per byte. */
  static String encode(String text) {
    return Bytes.string(Bytes.utf8(text));
  }

  private static String decode(String word) {
    return new String(Bytes.of(word), StandardCharsets.UTF_8);
  }
}
