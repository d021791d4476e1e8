package io.hydrion.module.table.service;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.UniqueKey;
import io.hydrion.module.table.catalog.CatalogContents;
import io.hydrion.module.table.catalog.CatalogContents.Attribute;
import io.hydrion.module.table.catalog.CatalogContents.Relation;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.postgres.TransactionTicket;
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
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Lists the tables of a database that a client may query, on all shards of a cluster. */
final class TableListing {
  /** The estimated heap size of a listed table or column, without its name. */
  static final int ENTRY_BYTES = 128;

  /**
   * The first argument of a request for a part. Cluster version 1 has no arguments, and no
   * constraints.
   */
  private static final String WITH_CONSTRAINTS = "CONSTRAINTS";

  /** No statement is long enough to name a longer key. */
  private static final int NAME_BYTES_MAX = 1 << 16;

  private final Keyspace keyspace;
  private final int database;
  private final long now;
  private final KeyPermission readable;
  private final KeyPermission writable;
  private final FanOut.@Nullable Part part;
  private final @Nullable FanOut fanOut;
  private final @Nullable TransactionTicket ticket;
  private final Map<ByteKey, Draft> drafts;
  private final boolean hasConstraints;

  /**
   * Prepares a listing in a command's handler.
   *
   * @param part the slots that another node asks for, or null to list everything
   * @param ticket the client's SQL transaction, or null
   * @param drafts the tables that it has changed on this node
   */
  TableListing(
      Request request,
      @Nullable Cluster cluster,
      FanOut.@Nullable Part part,
      @Nullable TransactionTicket ticket,
      Map<ByteKey, Draft> drafts) {
    this.ticket = ticket;
    this.drafts = drafts;
    keyspace = request.keyspace();
    database = request.db().index();
    now = request.now();
    readable = Authorization.keysOf(request, "table.sql_ro");
    writable = Authorization.writableKeys(request, "table.sql", "0", "");
    this.part = part;
    hasConstraints =
        cluster == null || cluster.view().topology().version() >= ClusterVersions.SECOND;
    fanOut = cluster == null || part != null ? null : new FanOut(cluster, request);
  }

  /** Returns the tables by name. This may block, and the caller must hold no lock. */
  Map<String, Relation> list(Budget budget) {
    Map<String, Relation> tables = new TreeMap<>();
    Consumer<Relation> to =
        table -> {
          budget.reserve(
              ENTRY_BYTES * (1L + table.columns().size() + table.keys().size())
                  + 2L * table.name().length());
          table
              .columns()
              .forEach(
                  column ->
                      budget.reserve(2L * Objects.toString(column.defaultValue(), "").length()));
          tables.put(table.name(), table);
        };
    if (fanOut != null) {
      List<byte[]> command =
          Stream.of("TABLE.CATALOG", WITH_CONSTRAINTS, ticket)
              .limit(hasConstraints ? 3 : 1)
              .filter(Objects::nonNull)
              .map(word -> Bytes.of(word.toString()))
              .toList();
      for (byte[] reply : fanOut.run(command, budget)) {
        budget.reserve(16L * reply.length);
        ((List<?>) requireNonNull(new RespReader(reply, reply.length).next()))
            .forEach(table -> to.accept(read((List<?>) table)));
      }
    } else {
      for (int i = 0; i < keyspace.shardCount(); i++) {
        list(keyspace.shard(i), budget, to);
      }
    }
    // Also after a fan-out: this node's own part may run as another user, who has no transaction.
    drafts.forEach(
        (key, draft) -> {
          String name = visibleName(key.bytes());
          TableValue table = draft.table();
          if (name != null && table == null) {
            tables.remove(name);
          } else if (name != null && table != null) {
            to.accept(describe(name, table.version(), draft.definition(table.version()).indexed()));
          }
        });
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
    String name = visibleName(key.copyKey());
    if (name != null) {
      partition.withValue(
          key,
          (in, whole) -> {
            Table table = ((TableValue) in.object(whole)).version();
            to.add(describe(name, table, table.indexed()));
          });
    }
  }

  /** Returns a table's name, or null if the client cannot query it. */
  private @Nullable String visibleName(byte[] key) {
    String name = new String(key, StandardCharsets.UTF_8);
    // A statement can name only a key that is text.
    return name.indexOf(0) < 0
            && Arrays.equals(key, Bytes.utf8(name))
            && readable.allows(key, 0, key.length)
        ? name
        : null;
  }

  private Relation describe(String name, Table table, Set<Integer> indexed) {
    byte[] bytes = Bytes.utf8(name);
    Schema schema = table.schema();
    List<CatalogContents.Key> keys = new ArrayList<>();
    for (UniqueKey key : schema.keys()) {
      List<Long> positions =
          schema.columns(key.columns()).stream()
              .map(column -> schema.columns().indexOf(column) + 1L)
              .toList();
      keys.add(new CatalogContents.Key(key.name(), key.isPrimary(), positions));
    }
    return new Relation(
        name,
        null,
        table.snapshot().rows(),
        table.memoryBytes(),
        writable.allows(bytes, 0, bytes.length),
        attributes(schema, indexed),
        keys);
  }

  static List<Attribute> attributes(Schema schema, Set<Integer> indexed) {
    return schema.columns().stream()
        .map(
            column ->
                new Attribute(
                    column.name(),
                    Field.of(column).postgresType().oid(),
                    Field.of(column).postgresModifier(),
                    column.nullable(),
                    indexed.contains(column.id()),
                    defaultText(column)))
        .toList();
  }

  private static @Nullable String defaultText(Column column) {
    if (column.defaultValue() == null) {
      return null;
    }
    byte[] text = ValueText.format(column.defaultVector(), 0);
    return column.type().equals(Type.BYTES)
        ? "\\x" + HexFormat.of().formatHex(text)
        : new String(text, StandardCharsets.UTF_8);
  }

  /**
   * Writes tables for the node that has asked for them.
   *
   * @param withConstraints whether the defaults and the keys follow a table's columns
   */
  static void write(Collection<Relation> tables, boolean withConstraints, RespWriter out) {
    out.array(tables.size());
    for (Relation table : tables) {
      out.array(4 + 5L * table.columns().size() + (withConstraints ? 2 : 0));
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
      if (withConstraints) {
        writeConstraints(table, out);
      }
    }
  }

  private static void writeConstraints(Relation table, RespWriter out) {
    out.array(table.columns().size());
    for (Attribute column : table.columns()) {
      if (column.defaultValue() == null) {
        out.nil();
      } else {
        out.bulk(Bytes.utf8(column.defaultValue()));
      }
    }
    out.array(table.keys().size());
    for (CatalogContents.Key key : table.keys()) {
      out.array(2L + key.columns().size());
      out.bulk(Bytes.utf8(key.name()));
      out.integer(key.isPrimary() ? 1 : 0);
      key.columns().forEach(out::integer);
    }
  }

  private static Relation read(List<?> fields) {
    boolean hasConstraints = fields.getLast() instanceof List;
    int end = fields.size() - (hasConstraints ? 2 : 0);
    Iterator<?> in = fields.subList(0, end).iterator();
    Relation table =
        new Relation(
            text(in),
            null,
            number(in),
            number(in),
            number(in) == 1,
            new ArrayList<>(),
            new ArrayList<>());
    while (in.hasNext()) {
      String defaultValue =
          hasConstraints
                  && ((List<?>) fields.get(end)).get(table.columns().size()) instanceof byte[] text
              ? new String(text, StandardCharsets.UTF_8)
              : null;
      table
          .columns()
          .add(
              new Attribute(
                  text(in),
                  (int) number(in),
                  (int) number(in),
                  number(in) == 1,
                  number(in) == 1,
                  defaultValue));
    }
    for (Object each : hasConstraints ? (List<?>) fields.getLast() : List.of()) {
      Iterator<?> words = ((List<?>) each).iterator();
      CatalogContents.Key key =
          new CatalogContents.Key(text(words), number(words) == 1, new ArrayList<>());
      words.forEachRemaining(position -> key.columns().add((Long) position));
      table.keys().add(key);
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
