package io.hydrion.command.server;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.Help;
import io.hydrion.command.ModuleList;
import io.hydrion.command.key.GenericCommands;
import io.hydrion.durability.RdbSaver;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Database;
import io.hydrion.execution.Databases;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.AuditPolicy;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.protocol.spec.ScatterPolicy.Merge;
import io.hydrion.protocol.spec.ScatterPolicy.Target;
import io.hydrion.util.Bytes;
import io.hydrion.util.Version;
import java.util.List;

/** Commands about the server as a whole, such as DBSIZE, FLUSHALL and TIME. */
public final class ServerCommands {
  private final RdbSaver rdbSaver;

  public ServerCommands(RdbSaver rdbSaver) {
    this.rdbSaver = rdbSaver;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row("DBSIZE", 1, "server", "1.0.0", READONLY | FAST | ALL_SHARDS)
            .acl("keyspace")
            .tips("request_policy:all_shards", "response_policy:agg_sum")
            .scatter(Target.PRIMARIES, Merge.SUM)
            .complexity("O(1)")
            .summary("Counts the keys of the current database.")
            .run(ServerCommands::size),
        row("FLUSHALL", -1, "server", "1.0.0", WRITE | ALL_SHARDS, "[ASYNC^4.0.0 | SYNC^6.2.0]")
            .acl("keyspace", "dangerous")
            .tips("request_policy:all_shards", "response_policy:all_succeeded")
            .scatter(Target.PRIMARIES, Merge.FIRST)
            .databases(new DatabaseSpec.All())
            .audit(AuditPolicy.COMMAND)
            .complexity("O(N), N = keys of all databases")
            .summary("Deletes all keys of all databases.")
            .history("4.0.0", "mode ASYNC")
            .history("6.2.0", "mode SYNC")
            .run(this::flushAll),
        row("FLUSHDB", -1, "server", "1.0.0", WRITE | ALL_SHARDS, "[ASYNC^4.0.0 | SYNC^6.2.0]")
            .acl("keyspace", "dangerous")
            .tips("request_policy:all_shards", "response_policy:all_succeeded")
            .trait(CommandTrait.USES_DATABASE)
            .scatter(Target.PRIMARIES, Merge.FIRST)
            .audit(AuditPolicy.COMMAND)
            .complexity("O(N), N = keys of the database")
            .summary("Deletes all keys of the current database.")
            .history("4.0.0", "mode ASYNC")
            .history("6.2.0", "mode SYNC")
            .run(ServerCommands::flush),
        row("LOLWUT", -1, "server", "5.0.0", READONLY | FAST, "[VERSION version]")
            .complexity("O(1)")
            .summary("Draws a picture and shows the server's version.")
            .run(ServerCommands::lolwut),
        module(),
        row("SWAPDB", 3, "server", "4.0.0", WRITE | FAST | ALL_SHARDS, "index1 index2")
            .acl("keyspace", "dangerous")
            .databases(new DatabaseSpec.Range(1, 2))
            .audit(AuditPolicy.COMMAND)
            .complexity("O(N), N = clients that watch or wait for keys in them")
            .summary("Swaps two databases.")
            .run(ServerCommands::swap),
        row("TIME", 1, "server", "2.6.0", LOADING | STALE | FAST)
            .tips("nondeterministic_output")
            .trait(CommandTrait.SAFE_FOR_HTTP_GET)
            .complexity("O(1)")
            .summary("Returns the server's time.")
            .run(ServerCommands::time));
  }

  private static final int MICROS = 1_000_000;

  private static CommandDefinition module() {
    CommandDefinition command =
        row("MODULE", -2, "server", "4.0.0", 0).summary("Lists loaded modules.").container();
    command.help("5.0.0").run(Help::subcommands);
    command
        .sub("LIST", 2, "4.0.0", ADMIN | NOSCRIPT)
        .tips("nondeterministic_output_order")
        .complexity("O(1)")
        .summary("Lists the modules of Redis that are built in.")
        .run((request, out) -> ModuleList.write(request.worker().context().commands(), out));
    return command;
  }

  private static void size(Request request, RespWriter out) {
    out.integer(request.keyspace().countVisibleKeys(request.db().index()));
  }

  private void flushAll(Request request, RespWriter out) {
    if (!isFlushMode(request)) {
      throw new CommandError(Errors.SYNTAX);
    }
    rdbSaver.drop();
    Database db = request.db();
    int current = db.index();
    for (int i = 0; i < request.keyspace().databases(); i++) {
      db.select(i);
      Databases.flush(db, isLazy(request));
    }
    db.select(current);
    rdbSaver.saveAfterFlush();
    request.propagation().logAsSent();
    out.ok();
  }

  private static void flush(Request request, RespWriter out) {
    if (!isFlushMode(request)) {
      throw new CommandError(Errors.SYNTAX);
    }
    Databases.flush(request.db(), isLazy(request));
    request.propagation().logAsSent();
    out.ok();
  }

  /**
   * Whether a flush has no option, SYNC or ASYNC. Both modes behave the same: the garbage collector
   * frees the memory in the background.
   */
  private static boolean isFlushMode(Request request) {
    return request.argc() == 1
        || (request.argc() == 2 && (request.is(1, "sync") || request.is(1, "async")));
  }

  /** Whether Redis frees the keys in the background: since 8.0 it does, except within EXEC. */
  private static boolean isLazy(Request request) {
    return request.suspension().mayBlock() || (request.argc() == 2 && request.is(1, "async"));
  }

  private static void lolwut(Request request, RespWriter out) {
    if (request.argc() >= 3 && request.is(1, "version") && !request.isLong(2)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    String picture = new HydraPicture(request.random()).draw();
    out.verbatim(
        "txt",
        Bytes.of(
            picture + "\nHydrion ver. " + Version.text() + ", Redis ver. " + Version.REDIS + "\n"));
  }

  private static void swap(Request request, RespWriter out) {
    if (request.settings().isSharded()) {
      out.error("ERR SWAPDB is not allowed in cluster mode");
    } else if (!isInt(request, 1)) {
      out.error("ERR invalid first DB index");
    } else if (!isInt(request, 2)) {
      out.error("ERR invalid second DB index");
    } else if (!isDatabase(request, 1) || !isDatabase(request, 2)) {
      out.error(Errors.DB_INDEX);
    } else {
      GenericCommands.requireCompatible(request, (int) request.longAt(1), (int) request.longAt(2));
      requireFit(request, (int) request.longAt(1), (int) request.longAt(2));
      requireFit(request, (int) request.longAt(2), (int) request.longAt(1));
      Databases.swap(request.db(), (int) request.longAt(1), (int) request.longAt(2));
      out.ok();
    }
  }

  /** Checks that a database's keys fit within the limit of the target store. */
  private static void requireFit(Request request, int from, int to) {
    if (from != to
        && !request.isReplaying()
        && !request.keyspace().stores().canTakeKeys(from, to)) {
      throw new CommandError(Errors.OUT_OF_MEMORY);
    }
  }

  private static boolean isInt(Request request, int i) {
    return request.isLong(i) && request.longAt(i) == (int) request.longAt(i);
  }

  private static boolean isDatabase(Request request, int i) {
    return request.keyspace().stores().exists(request.longAt(i));
  }

  private static void time(Request request, RespWriter out) {
    long micros = request.worker().nowMicros();
    out.array(2);
    out.bulkLong(micros / MICROS);
    out.bulkLong(micros % MICROS);
  }
}
