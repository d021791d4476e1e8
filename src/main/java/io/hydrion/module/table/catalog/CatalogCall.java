package io.hydrion.module.table.catalog;

import io.hydrion.module.table.catalog.CatalogSyntax.RelationName;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.sql.text.SqlLexer;
import io.hydrion.module.table.sql.text.SqlStatements;
import io.hydrion.module.table.sql.text.TableName;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A catalog query with its parameters, as the PostgreSQL port passes it to TABLE.CATALOG.
 *
 * @param types the object identifiers of the first parameters' types; 0 lets the query infer one
 * @param values the parameters in text format, or null to describe the query without running it
 * @param settings the session's configuration parameters, and its {@code database} and {@code pid}
 */
public record CatalogCall(
    String text,
    List<Integer> types,
    @Nullable List<@Nullable String> values,
    Map<String, String> settings,
    long timeoutMillis) {
  private static final Pattern SYSTEM_FUNCTION =
      Pattern.compile(
          "version|set_config|current_(database|schemas|setting)|pg_\\w+|has_\\w+_privilege|to_reg\\w+|\\w+_description|format_type|(quote|parse)_ident|quote_literal|getdatabaseencoding");
  private static final Pattern SYSTEM_WORD =
      Pattern.compile(
          "(current|session)_user|current_(role|schema|catalog)|reg(class|type|namespace)");

  /** Whether a query names a system catalog, or else uses a system function and no table. */
  public static boolean handles(String text) {
    List<TableName> tables = SqlStatements.tables(text);
    if (!tables.isEmpty()) {
      return tables.stream().anyMatch(CatalogCall::isCatalog);
    }
    SqlLexer in = new SqlLexer(text);
    boolean isFound = in.isAt("select", "user", "");
    while (!isFound && !in.isAtEnd()) {
      String word = Bytes.lower(in.next().text());
      isFound =
          SYSTEM_WORD.matcher(word).matches()
              || (in.isAt("(") && SYSTEM_FUNCTION.matcher(word).matches());
    }
    return isFound;
  }

  private static boolean isCatalog(TableName table) {
    return table.schema() == null
        ? table.name().startsWith("pg_")
            && CatalogDefinitions.get()
                .relations
                .containsKey(new RelationName("pg_catalog", table.name()))
        : table.schema().equals("pg_catalog") || table.schema().equals("information_schema");
  }

  /** Returns the command and its arguments. */
  public List<byte[]> command() {
    List<String> words =
        new ArrayList<>(List.of("TABLE.CATALOG", text, "TIMEOUT", Long.toString(timeoutMillis)));
    types.forEach(type -> words.addAll(List.of("TYPE", type.toString())));
    if (values == null) {
      words.add("DESCRIBE");
    } else {
      values.forEach(
          value -> words.addAll(value == null ? List.of("NULL") : List.of("VALUE", value)));
    }
    settings.forEach((name, value) -> words.addAll(List.of("SET", name, value)));
    return words.stream().map(Bytes::utf8).toList();
  }

  /**
   * Reads the arguments of a {@link #command}, after its name.
   *
   * @throws TableException if they are invalid
   */
  public static CatalogCall parse(Iterator<String> words) {
    String text = words.next();
    List<Integer> types = new ArrayList<>();
    List<@Nullable String> values = new ArrayList<>();
    Map<String, String> settings = new TreeMap<>();
    boolean describes = false;
    long timeoutMillis = Long.MAX_VALUE;
    try {
      while (words.hasNext()) {
        switch (Bytes.lower(words.next())) {
          case "type" -> types.add(Integer.valueOf(words.next()));
          case "value" -> values.add(words.next());
          case "timeout" -> timeoutMillis = Math.max(1, Long.parseLong(words.next()));
          case "null" -> values.add(null);
          case "describe" -> describes = true;
          case "set" -> settings.put(words.next(), words.next());
          default -> throw TableException.invalid("syntax error");
        }
      }
    } catch (NoSuchElementException | NumberFormatException e) {
      throw TableException.invalid("syntax error");
    }
    return new CatalogCall(text, types, describes ? null : values, settings, timeoutMillis);
  }
}
