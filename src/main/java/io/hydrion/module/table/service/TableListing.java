package io.hydrion.module.table.service;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.catalog.CatalogContents.Attribute;
import io.hydrion.module.table.catalog.CatalogContents.Relation;
import io.hydrion.module.table.data.PostgresType;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.store.Entry;
import io.hydrion.store.KeyDirectory;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** Lists the tables of a database that a client may query, on all shards of a cluster. */
final class TableListing {
  /** The estimated heap size of a listed table or column, without its name. */
  static final int ENTRY_BYTES = 128;

  /** No statement is long enough to name a longer key. */
  private static final int NAME_BYTES_MAX = 1 << 16;

  private final Keyspace keyspace;
  private final int database;
  private final long now;
  private final KeyPermission readable;
  private final KeyPermission writable;
  private final FanOut.@Nullable Part part;
  private final @Nullable FanOut fanOut;

  /**
   * Prepares a listing in a command's handler.
   *
   * @param part the slots that another node asks for, or null to list everything
   */
  TableListing(Request request, @Nullable Cluster cluster, FanOut.@Nullable Part part) {
    keyspace = request.keyspace();
    database = request.db().index();
    now = request.now();
    readable = Authorization.keysOf(request, "table.sql_ro");
    writable = Authorization.writableKeys(request, "table.sql", "0", "");
    this.part = part;
    fanOut = cluster == null || part != null ? null : new FanOut(cluster, request);
  }

  /** Returns the tables by name. This may block, and the caller must hold no lock. */
  Map<String, Relation> list(Budget budget) {
    Map<String, Relation> tables = new TreeMap<>();
    Consumer<Relation> to =
        table -> {
          budget.reserve(ENTRY_BYTES * (1L + table.columns().size()) + 2L * table.name().length());
          tables.put(table.name(), table);
        };
    if (fanOut != null) {
      for (byte[] reply : fanOut.run(List.of(Bytes.of("TABLE.CATALOG")), budget)) {
        budget.reserve(16L * reply.length);
        ((List<?>) requireNonNull(new RespReader(reply, reply.length).next()))
            .forEach(table -> to.accept(read((List<?>) table)));
      }
      return tables;
    }
    for (int i = 0; i < keyspace.shardCount(); i++) {
      list(keyspace.shard(i), budget, to);
    }
    if (part != null) {
      part.confirm();
    }
    return tables;
  }

  /** Holds the shard's lock for only one table at a time. */
  private void list(Shard shard, Budget budget, Consumer<Relation> to) {
    LongArrayList positions = new LongArrayList();
    withDirectory(shard, (partition, directory) -> positions.addElements(0, directory.positions()));
    for (int i = 0; i < positions.size(); i++) {
      budget.check();
      long position = positions.getLong(i);
      List<Relation> found = new ArrayList<>();
      withDirectory(
          shard,
          (partition, directory) ->
              directory.visit(position, key -> describe(partition, key, found)));
      found.forEach(to);
    }
  }

  private void withDirectory(Shard shard, BiConsumer<Partition, KeyDirectory> task) {
    Runnable locked =
        () -> {
          Partition partition = shard.partition(database);
          KeyDirectory directory = partition == null ? null : partition.directory(TableValue.TYPE);
          if (partition != null && directory != null) {
            task.accept(partition, directory);
          }
        };
    try {
      keyspace.underLocks(1L << shard.index(), locked);
    } catch (TierException e) {
      throw new CommandError(String.valueOf(e.getMessage()));
    }
  }

  private void describe(Partition partition, Entry key, List<Relation> to) {
    if (key.expireAt() <= now
        || key.keyLength() > NAME_BYTES_MAX
        || (part != null && !part.contains(key.slot()))) {
      return;
    }
    byte[] bytes = key.copyKey();
    String name = new String(bytes, StandardCharsets.UTF_8);
    // A statement can name only a key that is text.
    if (name.indexOf(0) < 0
        && Arrays.equals(bytes, Bytes.utf8(name))
        && readable.allows(bytes, 0, bytes.length)) {
      boolean isWritable = writable.allows(bytes, 0, bytes.length);
      partition.withValue(
          key,
          (in, whole) -> {
            Table table = ((TableValue) in.object(whole)).version();
            to.add(
                new Relation(
                    name,
                    null,
                    table.snapshot().rows(),
                    table.memoryBytes(),
                    isWritable,
                    attributes(table.schema(), table.indexedColumns())));
          });
    }
  }

  static List<Attribute> attributes(Schema schema, List<String> indexed) {
    return schema.columns().stream()
        .map(
            column ->
                new Attribute(
                    column.name(),
                    PostgresType.of(column.type()).oid(),
                    PostgresType.modifier(column.type()),
                    column.nullable(),
                    indexed.contains(column.name())))
        .toList();
  }

  /** Writes tables for the node that has asked for them. */
  static void write(Collection<Relation> tables, RespWriter out) {
    out.array(tables.size());
    for (Relation table : tables) {
      out.array(4 + 5L * table.columns().size());
      out.bulk(Bytes.utf8(table.name()));
      LongStream.of(table.rows(), table.bytes(), table.isWritable() ? 1 : 0).forEach(out::integer);
      for (Attribute column : table.columns()) {
        out.bulk(Bytes.utf8(column.name()));
        LongStream.of(
                column.type(),
                column.modifier(),
                column.isNullable() ? 1 : 0,
                column.isIndexed() ? 1 : 0)
            .forEach(out::integer);
      }
    }
  }

  private static Relation read(List<?> fields) {
    Iterator<?> in = fields.iterator();
    Relation table =
        new Relation(text(in), null, number(in), number(in), number(in) == 1, new ArrayList<>());
    while (in.hasNext()) {
      table
          .columns()
          .add(
              new Attribute(
                  text(in), (int) number(in), (int) number(in), number(in) == 1, number(in) == 1));
    }
    return table;
  }

  private static String text(Iterator<?> in) {
    return new String((byte[]) in.next(), StandardCharsets.UTF_8);
  }

  private static long number(Iterator<?> in) {
    return (Long) in.next();
  }
}
