package io.hydrion.module.table.service;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.cluster.topology.Node;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.sql.text.SqlChange.IfExists;
import io.hydrion.module.table.sql.text.ViewChange;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.store.Partition;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Creates and drops views. The user needs the permission to read and write a key with the view's
 * name. Each change is propagated as TABLE.APPLYVIEW, so that a replay needs neither the planner
 * nor the data.
 */
record ViewChanges(TableService tables) {
  /** The limit on the arguments of one TABLE.APPLYVIEW, in bytes. */
  private static final int BYTES_MAX = 8 << 20;

  /** The error for a view whose name may belong to a table that cannot be looked up now. */
  private static final String MOVING =
      "TRYAGAIN The slot of the view's name is moving, or not served";

  /** Runs a TABLE.SQL with CREATE VIEW or DROP VIEW. */
  void run(Request request, RespWriter out) {
    int keys = (int) request.longAt(1);
    TableStages options = TableStages.parseSql(request, 2 + keys);
    ViewChange change = ViewChange.parse(options.changeText());
    options.parameters().checkCount(0);
    TableAccess.require(Authorization.keys(request, true), change.name());
    Workspace workspace = options.workspace(tables);
    workspace.checkViewChange(request);
    boolean exists = workspace.view(request, change.name()) != null;
    if (options.describes()) {
      TableReplies.describe(List.of(), options.parameters(), out);
      return;
    }
    switch (change) {
      case ViewChange.Create create when isKept(request, workspace, create) -> out.nil();
      case ViewChange.Create create -> create(request, keys, create, options);
      case ViewChange.Drop drop when exists -> drop(request, out, workspace, drop);
      case ViewChange.Drop drop when drop.mayBeMissing() -> out.nil();
      case ViewChange.Drop drop ->
          throw SqlState.UNDEFINED_TABLE.error("there is no view '%s'", drop.name());
    }
  }

  private void drop(Request request, RespWriter out, Workspace workspace, ViewChange.Drop drop) {
    if (drop.mustBeUnused()
        && workspace.views(request).stream()
            .anyMatch(view -> Dependencies.names(view.query()).contains(drop.name()))) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "other views read '%s': drop them first, or omit CASCADE and RESTRICT to keep them",
          drop.name());
    }
    workspace.setView(request, out, drop.name(), null, IfExists.REPLACE);
  }

  private void create(Request request, int keys, ViewChange.Create create, TableStages options) {
    tables.stored.checkViewFormat();
    Query query = options.newQuery(tables);
    String name = create.name();
    Workspace workspace = options.workspace(tables);
    SqlScope scope = new SqlScope(tables, workspace, request, create.query(), query);
    if (scope.reads(name)) {
      throw SqlScope.readsItself(name);
    }
    List<Plan.Scan> scans = new ArrayList<>();
    for (int key = 2; key < 2 + keys; key++) {
      String table = TableArguments.tableName(request, key);
      if (!table.equals(name) && !workspace.isView(request, key)) {
        scans.add(new Plan.Scan(table, workspace.require(request, key, false).version()));
      }
    }
    int database = request.db().index();
    Boolean isOwnTable = workspace.hasTable(name);
    BooleanSupplier isTable =
        isOwnTable == null
            ? isTable(request, Bytes.utf8(name), query.budget())
            : isOwnTable::booleanValue;
    tables.await(
        request,
        query,
        () -> {
          if (isTable.getAsBoolean()) {
            throw SqlState.DUPLICATE_TABLE.error("there is already a table '%s'", name);
          }
          return scope.define(database, name, create.query(), scans, options.parameters());
        },
        (again, to, view) -> {
          if (isKept(again, workspace, create)) {
            to.nil();
          } else {
            workspace.setView(again, to, name, view, create.ifExists());
          }
        });
  }

  private static boolean isKept(Request request, Workspace workspace, ViewChange.Create create) {
    return create.ifExists() == IfExists.KEEP && workspace.view(request, create.name()) != null;
  }

  /**
   * Finds out whether a key holds a table. In a cluster, getting the answer waits for the key's
   * owner.
   */
  private BooleanSupplier isTable(Request request, byte[] key, Budget budget) {
    Entry entry = new Entry().key(key, 0, key.length, request.keyspace().seed());
    Cluster cluster = tables.sources.cluster();
    Node owner = cluster == null ? null : cluster.view().topology().owner(entry.slot());
    if (cluster == null || owner == null || cluster.view().isSelf(owner)) {
      Partition partition =
          request.keyspace().shardOfSlot(entry.slot()).partition(request.db().index());
      Entry found = partition == null ? null : partition.peek(entry);
      boolean isTable =
          found != null
              && found.expireAt() > request.now()
              && found.typeName().equals(TableValue.TYPE.name());
      return () -> isTable;
    }
    RespWriter info = new RespWriter();
    info.array(2);
    info.bulk("TABLE.INFO");
    info.bulk(key);
    var sender = cluster.proxy().senderFor(request.session());
    return () -> {
      byte[] reply = FanOut.await(sender.apply(owner, info.toBytes()), budget);
      String error = Replies.errorText(reply, reply.length);
      if (error != null && !error.matches("(?s)(ERR|WRONGTYPE|NOPERM) .*")) {
        throw new CommandError(MOVING);
      }
      return error == null;
    };
  }

  /** Implements TABLE.APPLYVIEW, which stores a view, or drops it if only a name is given. */
  void apply(Request request, RespWriter out) {
    int argc = request.argc();
    long bytes = request.byteCount() + 64L * argc;
    if (bytes > BYTES_MAX) {
      throw new CommandError(Errors.SYNTAX);
    }
    request.budget().reserve(4 * bytes);
    String name = TableArguments.text(request, 1);
    TableAccess.require(Authorization.keys(request, true), name);
    List<String> words = new ArrayList<>(List.of(View.KIND));
    for (int i = 1; i < argc; i++) {
      words.add(View.encode(TableArguments.text(request, i)));
    }
    View view = argc == 2 ? null : View.of(request.db().index(), words);
    tables.stored.setView(request, out, name, view, IfExists.REPLACE);
  }

  static TableException exists(String name) {
    return SqlState.DUPLICATE_TABLE.error("there is already a view '%s'", name);
  }

  /** Propagates a view, or its removal if it is null. */
  static void log(Request request, String name, @Nullable View view) {
    log(request, view == null ? List.of(View.KIND, View.encode(name)) : view.words());
  }

  /** Propagates a TABLE.APPLYVIEW. */
  static void log(Request request, List<String> words) {
    Effects effect = request.propagation().effect(words.size());
    words.forEach(word -> effect.bytes(Bytes.of(word)));
  }
}
