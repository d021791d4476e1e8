package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.store.catalog.Catalog;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.FormatVersion;
import io.hydrion.util.io.NewerFormatException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A saved query, with the columns that it and the relations that it reads had when it was created.
 * A relation is a table or a view. The catalog entry is the command {@code TABLE.APPLYVIEW name
 * query "" version I32 relation column type ...}.
 *
 * <p>The version has the shape of a column of a nameless relation, so builds that know no versions
 * keep it and ignore it. Their own views lack these three words.
 *
 * <p>A view is no key, because a key could be evicted, and would have to share a slot with the
 * view's tables. Its text is never rewritten for a newer dialect, since a wrong guess could not be
 * undone.
 */
public record View(CatalogEntry entry) {
  /** The version is also that of the SQL dialect in which the query is written. */
  public static final FormatVersion FORMAT = new FormatVersion("SQL view", 3);

  /** The version of a view that may be written in dialect 1 or 2. */
  static final int UNKNOWN = 0;

  static final String KIND = "TABLE.APPLYVIEW";

  static final int NAME_BYTES_MAX = 4 * Schema.NAME_MAX;

  private static final int QUERY = 2;
  private static final int AFTER_QUERY = 3;
  private static final int COLUMN_WORDS = 3;

  private static final Pattern VERSION = Pattern.compile("[1-9]\\d{0,8}");

  /** The types that dialect 2 has introduced. */
  private static final Set<String> ZONE_OR_NUMERIC = Set.of("TIMESTAMPTZ", "NUMERIC");

  /**
   * Creates a view of the current version.
   *
   * @param columns those of the view, and of each relation that its query names
   */
  static View of(int database, String name, String query, Map<String, List<Field>> columns) {
    List<String> words = new ArrayList<>(List.of(KIND, encode(name), encode(query)));
    columns.forEach(
        (relation, fields) -> {
          for (Field field : fields) {
            Collections.addAll(words, encode(relation), encode(field.name()), field.typeName());
          }
        });
    return of(database, words).inVersion(FORMAT.current());
  }

  /** Checks the words of a TABLE.APPLYVIEW. Those of a newer version are taken as they are. */
  static View of(int database, List<String> words) {
    View view = new View(new CatalogEntry(database, words.get(1), List.of(words)));
    if (view.name().isEmpty() || view.name().length() > Schema.NAME_MAX) {
      throw TableException.invalid("a view's name has 1 to %d characters", Schema.NAME_MAX);
    }
    if (!view.isNewer()) {
      if (words.size() % COLUMN_WORDS != 0) {
        throw new CommandError(Errors.SYNTAX);
      }
      SourceText.checkLength(view.query());
      view.types().forEach(type -> Field.parse("", type));
      view.schema(); // checks the names of the columns
    }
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

  private boolean hasVersion() {
    List<String> words = words();
    return words.size() > AFTER_QUERY + 1
        && words.get(AFTER_QUERY).isEmpty()
        && VERSION.matcher(words.get(AFTER_QUERY + 1)).matches();
  }

  private int firstColumn() {
    return AFTER_QUERY + (hasVersion() ? COLUMN_WORDS : 0);
  }

  /**
   * Returns the stored version, or else the one that the saved types prove, or {@link #UNKNOWN}.
   */
  int version() {
    if (hasVersion()) {
      return Integer.parseInt(words().get(AFTER_QUERY + 1));
    }
    return types().anyMatch(ZONE_OR_NUMERIC::contains) ? 2 : UNKNOWN;
  }

  private Stream<String> types() {
    return IntStream.iterate(firstColumn() + 2, i -> i < words().size(), i -> i + COLUMN_WORDS)
        .mapToObj(words()::get);
  }

  /** Whether a later build has stored the view. Then only its name and version can be read. */
  boolean isNewer() {
    return hasVersion() && version() > FORMAT.current();
  }

  /** Throws a {@link TableException} if the view {@link #isNewer}. */
  void checkVersion() {
    try {
      FORMAT.check(hasVersion() ? version() : UNKNOWN);
    } catch (NewerFormatException e) {
      throw TableException.of(e);
    }
  }

  /** Returns the same query and columns with another version. */
  View inVersion(int version) {
    List<String> words = new ArrayList<>(words().subList(0, AFTER_QUERY));
    Collections.addAll(words, "", Integer.toString(version), Type.I32.toString());
    words.addAll(words().subList(firstColumn(), words().size()));
    return new View(new CatalogEntry(entry.database(), entry.name(), List.of(words)));
  }

  /** Returns the SQL text, in which every table function declares the fields that it reads. */
  public String query() {
    checkVersion();
    return decode(words().get(QUERY));
  }

  /** Returns the columns, all of which are nullable. */
  public Schema schema() {
    return schemaOf(name());
  }

  /** Returns the saved columns of a relation, as nullable ones. */
  Schema schemaOf(String relation) {
    return Field.schemaOf(columnsOf(relation));
  }

  /** Returns the saved columns of a relation, or of the view itself. */
  List<Field> columnsOf(String relation) {
    checkVersion();
    String wanted = encode(relation);
    List<String> words = words();
    List<Field> fields = new ArrayList<>();
    for (int i = firstColumn(); i + 2 < words.size(); i += COLUMN_WORDS) {
      if (words.get(i).equals(wanted)) {
        fields.add(Field.parse(decode(words.get(i + 1)), words.get(i + 2)));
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
