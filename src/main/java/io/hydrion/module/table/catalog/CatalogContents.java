package io.hydrion.module.table.catalog;

import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What the system catalogs show to one client.
 *
 * @param databases the names of the databases to list beside the current one
 * @param settings see {@link CatalogCall}
 * @param relations lists the tables and views; called at most once, and only if the query needs
 *     them
 */
public record CatalogContents(
    String user,
    Instant now,
    List<String> databases,
    Map<String, String> settings,
    Supplier<List<Relation>> relations) {
  /**
   * A table or a view.
   *
   * @param definition a view's query, or null for a table
   * @param rows the number of rows, or -1 if it is unknown
   */
  public record Relation(
      String name,
      @Nullable String definition,
      long rows,
      long bytes,
      boolean isWritable,
      List<Attribute> columns,
      List<Key> keys) {}

  /**
   * A PRIMARY KEY or UNIQUE constraint.
   *
   * @param columns the positions of its columns, from 1
   */
  public record Key(String name, boolean isPrimary, List<Long> columns) {}

  /**
   * A column, with the object identifier and the modifier of its PostgreSQL type.
   *
   * @param defaultValue in PostgreSQL's text format, or null if there is none
   */
  public record Attribute(
      String name,
      int type,
      int modifier,
      boolean isNullable,
      boolean isIndexed,
      @Nullable String defaultValue) {}
}
