package io.hydrion.module.table.catalog;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.catalog.CatalogContents.Attribute;
import io.hydrion.module.table.catalog.CatalogContents.Relation;
import io.hydrion.module.table.catalog.CatalogSyntax.RelationName;
import io.hydrion.module.table.data.TimeZones;
import io.hydrion.module.table.data.Times;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The rows of the tables in the schema {@code hydrion}, from which all catalogs are derived. */
final class BaseTables {
  /** As in PostgreSQL, the object identifiers below this one belong to the system. */
  private static final int FIRST_USER_OID = 16384;

  private final CatalogContents contents;
  private final Budget budget;
  private final Set<Long> usedOids = new HashSet<>();
  private final Supplier<Map<Long, Relation>> relations = CatalogCompiler.once(this::list);
  private final Supplier<List<Object[]>> indexes = CatalogCompiler.once(this::listIndexes);

  BaseTables(CatalogContents contents, Budget budget) {
    this.contents = contents;
    this.budget = budget;
  }

  /** Returns a table's rows. The tables of other schemas describe things that Hydrion lacks. */
  List<Object[]> rows(RelationName table) {
    String database = contents.settings().getOrDefault("database", "default");
    Stream<Object[]> rows =
        switch (table.schema() + "." + table.name()) {
          case "hydrion.session" ->
              Stream.<Object[]>of(
                  row(
                      contents.user(),
                      database,
                      Times.formatInstant(
                          ChronoUnit.MICROS.between(Instant.EPOCH, contents.now()),
                          TimeZones.ofSetting(
                              contents.settings().getOrDefault("TimeZone", "UTC")))));
          case "hydrion.settings" ->
              contents.settings().entrySet().stream()
                  .map(each -> row(each.getKey(), each.getValue()));
          case "hydrion.databases" ->
              Stream.concat(Stream.of(database), contents.databases().stream())
                  .distinct()
                  .map(name -> row(hash(name), name));
          case "hydrion.keywords" -> CatalogTokens.RESERVED.stream().map(this::row);
          case "hydrion.catalogs" ->
              CatalogDefinitions.get().relations.keySet().stream()
                  .map(name -> row(name.schema(), name.name()));
          case "hydrion.types" -> CatalogType.ALL.stream().map(this::type);
          case "hydrion.relations" ->
              relations.get().entrySet().stream()
                  .map(each -> relation(each.getKey(), each.getValue()));
          case "hydrion.columns" ->
              relations.get().entrySet().stream()
                  .flatMap(each -> columns(each.getKey(), each.getValue()));
          case "hydrion.indexes" -> indexes.get().stream();
          default -> Stream.empty();
        };
    return rows.toList();
  }

  private Map<Long, Relation> list() {
    Map<Long, Relation> byOid = new LinkedHashMap<>();
    contents.relations().get().stream()
        .sorted(Comparator.comparing(Relation::name))
        .forEach(relation -> byOid.put(newOid(relation.name()), relation));
    return byOid;
  }

  /** Derives an identifier from a name, so that it is the same in each query and on each node. */
  private long newOid(String name) {
    long oid = hash(name);
    while (!usedOids.add(oid)) {
      budget.spend(1);
      oid++;
    }
    return oid;
  }

  private static long hash(String name) {
    byte[] bytes = Bytes.utf8(name);
    return FIRST_USER_OID + (SeededHash.of(bytes, 0, bytes.length, 1) >>> 34);
  }

  private Object[] type(CatalogType type) {
    return row(
        type.oid(),
        type.name(),
        type.sqlName(),
        type.length(),
        type.kind().name(),
        type.elementOid(),
        type.arrayOid());
  }

  private Object[] relation(long oid, Relation relation) {
    return row(
        oid,
        relation.name(),
        relation.definition() == null ? "r" : "v",
        relation.definition(),
        relation.rows(),
        relation.bytes(),
        relation.isWritable(),
        relation.columns().size());
  }

  private Stream<Object[]> columns(long oid, Relation relation) {
    List<Object[]> rows = new ArrayList<>();
    for (Attribute column : relation.columns()) {

      rows.add(
          row(
              oid,
              rows.size() + 1,
              column.name(),
              column.type(),
              column.modifier(),
              column.isNullable(),
              column.defaultValue()));
    }
    return rows.stream();
  }

  private List<Object[]> listIndexes() {
    List<Object[]> rows = new ArrayList<>();
    relations
        .get()
        .forEach(
            (oid, table) -> {
              for (CatalogContents.Key key : table.keys()) {
                rows.add(
                    row(
                        newOid(oid + ":" + key.name()),
                        key.name(),
                        oid,
                        table.name(),
                        table.rows(),
                        key.isPrimary() ? "p" : "u",
                        key.columns().toArray()));
              }
              for (int i = 0; i < table.columns().size(); i++) {
                String column = table.columns().get(i).name();
                if (table.columns().get(i).isIndexed()) {
                  rows.add(
                      row(
                          newOid(oid + "." + column),
                          table.name() + "_" + column + "_idx",
                          oid,
                          table.name(),
                          table.rows(),
                          "i",
                          new Object[] {i + 1L}));
                }
              }
            });
    return rows;
  }

  private Object[] row(@Nullable Object... values) {
    budget.reserve(CatalogValues.bytes(values));
    return CatalogValues.map(
        values, value -> value instanceof Integer number ? (Object) number.longValue() : value);
  }
}
