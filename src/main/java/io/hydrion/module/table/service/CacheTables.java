package io.hydrion.module.table.service;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.command.KeyWalk;
import io.hydrion.execution.Request;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.format.FieldRows;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.format.TableLog.Definition;
import io.hydrion.module.table.service.KeyScan.Page;
import io.hydrion.module.table.service.KeyScan.Source;
import io.hydrion.module.table.service.TableChanges.Loaded;
import io.hydrion.module.timeseries.command.LabelIndex;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Loads tables from the Redis keys of a server or cluster (decision 150). */
final class CacheTables {

  private final TableService tables;
  private final Supplier<@Nullable Cluster> cluster;
  private final LabelIndex labels;

  CacheTables(TableService tables, Supplier<@Nullable Cluster> cluster, LabelIndex labels) {
    this.labels = labels;
    this.tables = tables;
    this.cluster = cluster;
  }

  /**
   * Implements TABLE.SCAN, with which another cluster node fetches a page of this node's keys as
   * rows.
   */
  void scan(Request request, RespWriter out) {
    long cursor = TableArguments.number(request, 1, 0, Long.MAX_VALUE);
    if (request.argc() - 4 > Schema.COLUMNS_MAX) {
      throw new CommandError(Errors.SYNTAX);
    }
    List<byte[]> fields = new ArrayList<>();
    for (int i = 4; i < request.argc(); i++) {
      fields.add(request.copy(i));
    }
    KeyScan scan =
        new KeyScan(request, KeyScan.source(request, 2), request.copy(3), fields, cluster.get());
    Page page = scan.read(cursor, request.budget());
    out.array(2);
    out.integer(page.cursor());
    out.array(page.rows().size());
    for (List<byte[]> row : page.rows()) {
      out.array(row.size());
      row.forEach(out::bulk);
    }
  }

  /** Implements TABLE.LOAD with FROM, which loads rows from keys instead of a file. */
  void load(Request request) {
    int last = request.argc() - 1;
    boolean replaces = last > 4 && request.is(last, "replace");
    int end = replaces || (last > 4 && request.is(last, "append")) ? last : last + 1;
    if (end < 5 || (end > 5 && !request.is(3, "series"))) {
      throw new CommandError(Errors.SYNTAX);
    }
    Entry entry = request.key(1);
    Definition old =
        request.db().write(entry)
            ? Definition.of(TableAccess.table(request, entry).version())
            : null;
    if (request.is(3, "series")) {
      Query query = tables.query(TableChanges.MILLIS_MAX);
      SeriesTable series = new SeriesTable(labels, request, end, query);
      await(request, query, () -> series.load(old, replaces), old, true);
    } else {
      Load load = new Load(request, old);
      Supplier<Loaded> task = () -> old == null ? load.intoNewTable() : load.into(old, replaces);
      await(request, load.query, task, old, load.source.hasFields());
    }
  }

  /**
   * Runs a table load in the background, and then stores its result.
   *
   * @param hasFields whether a new table's columns are inferred from the values loaded
   */
  private void await(
      Request request,
      Query query,
      Supplier<Loaded> task,
      @Nullable Definition old,
      boolean hasFields) {
    tables.await(
        request,
        query,
        QueryRunner.Mode.PARALLEL,
        task,
        (again, to, loaded) -> {
          if (old == null && loaded.rows() == 0 && hasFields) {
            // No rows were loaded, so create no table: it would lack the inferred columns that
            // later loads need.
            to.integer(0);
          } else {
            TableChanges.finishLoad(again, to, loaded, old);
          }
        });
  }

  /** The state of one TABLE.LOAD from keys. Used by one thread at a time. */
  private final class Load {
    final Query query = tables.query(TableChanges.MILLIS_MAX);
    private final Source source;
    private final byte[] pattern;
    private final List<byte[]> fields;
    private final KeyScan scan;
    private final @Nullable Cluster nodes = cluster.get();
    private final @Nullable BiFunction<Node, byte[], CompletableFuture<byte[]>> sender;
    private final FieldRows.Inference inference = new FieldRows.Inference();
    private boolean hasBinaryKey;

    Load(Request request, @Nullable Definition old) {
      source = KeyScan.source(request, 3);
      pattern = request.copy(4);
      fields =
          old == null
              ? List.of()
              : old.schema().columns().stream().map(column -> Bytes.utf8(column.name())).toList();
      scan = new KeyScan(request, source, pattern, fields, nodes);
      sender = nodes == null ? null : nodes.proxy().senderFor(request.session());
    }

    Loaded into(Definition old, boolean replaces) {
      return Loaded.of(old, insertion(old.schema(), row -> {}), replaces, query);
    }

    /**
     * Loads keys into a new table. A first pass infers the columns without keeping any rows. If the
     * second pass changes the inferred schema, the load starts over.
     */
    Loaded intoNewTable() {
      if (source.hasFields()) {
        forEachRow(this::infer);
      }
      while (true) {
        Schema schema = inferred();
        try {
          TableLog.Insertion rows = insertion(schema, this::infer);
          if (schema.equals(inferred())) {
            return Loaded.of(new Definition(schema), rows, true, query);
          }
        } catch (TableException e) {
          if (e.reason() != TableException.Reason.VALUE || schema.equals(inferred())) {
            throw e;
          }
        }
        query.budget().releaseAll();
      }
    }

    private void infer(List<byte[]> row) {
      hasBinaryKey = hasBinaryKey || !Utf8.isValid(row.getFirst(), 0, row.getFirst().length);
      if (source.hasFields()) {
        inference.add(row);
      }
    }

    private Schema inferred() {
      Schema.Builder schema =
          Schema.builder().column(source.keyColumn, hasBinaryKey ? Type.BYTES : Type.TEXT);
      return source.hasFields()
          ? inference.complete(schema)
          : schema
              .column("type", Type.TEXT)
              .column("bytes", Type.I64)
              .nullable("ttl", Type.I64)
              .nullable("idle", Type.I64)
              .build();
    }

    private TableLog.Insertion insertion(Schema schema, Consumer<List<byte[]>> observer) {
      return TableLog.Insertion.of(
          query,
          insertion -> {
            Budget batch = query.budget().child();
            FieldRows rows = new FieldRows(schema, source.keyColumn, batch, insertion::add);
            forEachRow(observer.andThen(rows::add));
            rows.flush();
            batch.releaseAll();
          });
    }

    /**
     * Reads the matching keys as rows. It visits the hash slots in order, on whichever node owns
     * them, so that each slot is read exactly once.
     */
    private void forEachRow(Consumer<List<byte[]>> to) {
      checkSlots();
      Budget memory = query.budget().child();
      long cursor = 0;
      do {
        query.check();
        Node other = otherOwner(scan.walk.slotOf(cursor));
        Page page = other == null ? scan.read(cursor, memory) : ask(other, cursor, memory);
        page.rows().forEach(to);
        memory.releaseAll();
        cursor = page.cursor();
      } while (cursor != 0);
    }

    /**
     * Fails up front if a slot is unavailable or migrating. Failing later would waste work, because
     * a forwarding node retries the command after TRYAGAIN.
     */
    private void checkSlots() {
      for (int slot = scan.walk.firstSlot();
          nodes != null && slot <= scan.walk.lastSlot();
          slot++) {
        Topology topology = nodes.view().topology();
        Node owner = topology.owner(slot);
        if (owner == null || owner.hasFailed()) {
          throw new CommandError(Errors.CLUSTER_DOWN);
        } else if (topology.target(slot) != null) {
          throw new CommandError(KeyWalk.MOVING);
        }
      }
    }

    private @Nullable Node otherOwner(int slot) {
      Node owner = nodes == null ? null : nodes.view().topology().owner(slot);
      return nodes == null || nodes.view().isSelf(owner) ? null : owner;
    }

    private Page ask(Node node, long cursor, Budget memory) {
      RespWriter command = new RespWriter();
      command.array(4 + fields.size());
      List.of("TABLE.SCAN", Long.toString(cursor), source.name()).forEach(command::bulk);
      command.bulk(pattern);
      fields.forEach(command::bulk);
      byte[] reply =
          FanOut.await(Objects.requireNonNull(sender).apply(node, command.toBytes()), memory);
      String error = Replies.errorText(reply, reply.length);
      if (error != null) {
        throw new CommandError(error);
      }
      memory.reserve(2L * reply.length);
      RespReader reader = new RespReader(reply, reply.length);
      List<?> parts =
          Heap.allocate(reply.length, () -> (List<?>) Objects.requireNonNull(reader.next()));
      return new Page(
          (Long) parts.getFirst(),
          ((List<?>) parts.getLast())
              .stream()
                  .map(row -> ((List<?>) row).stream().map(byte[].class::cast).toList())
                  .toList());
    }
  }
}
