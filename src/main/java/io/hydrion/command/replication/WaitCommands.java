package io.hydrion.command.replication;

import static io.hydrion.config.Directives.APPENDONLY;
import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.BlockingOptions;
import io.hydrion.config.Settings;
import io.hydrion.durability.AppendLogService;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.persistence.log.AppendLog;
import io.hydrion.persistence.log.FsyncPolicy;
import io.hydrion.persistence.log.LogFailure;
import io.hydrion.persistence.log.LogWaiter;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.ScatterPolicy.Merge;
import io.hydrion.protocol.spec.ScatterPolicy.Target;
import io.hydrion.replication.Replica;
import io.hydrion.replication.Replicas;
import io.hydrion.replication.Replication;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * WAIT and WAITAOF, which block a client until its writes have reached replicas or have been
 * fsynced.
 */
public final class WaitCommands {
  private final Settings settings;
  private final Replication replication;
  private final AppendLogService durability;

  public WaitCommands(Settings settings, Replication replication, AppendLogService durability) {
    this.settings = settings;
    this.replication = replication;
    this.durability = durability;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row("WAIT", 3, "generic", "3.0.0", BLOCKING, "numreplicas timeout")
            .acl("connection")
            .tips("request_policy:all_shards", "response_policy:agg_min")
            .scatter(Target.PRIMARIES_AFTER_WRITES, Merge.MIN)
            .complexity("O(1)")
            .summary("Waits until enough replicas have received this connection's writes.")
            .run(this::waitForReplicas),
        row("WAITAOF", 4, "generic", "7.2.0", BLOCKING, "numlocal numreplicas timeout")
            .acl("connection")
            .tips("request_policy:all_shards", "response_policy:agg_min")
            .scatter(Target.PRIMARIES_AFTER_WRITES, Merge.MIN)
            .complexity("O(1)")
            .summary(
                "Waits until this connection's writes are fsynced to the AOF on enough servers.")
            .run(this::waitForLogs));
  }

  private void waitForReplicas(Request request, RespWriter out) {
    if (replication.link() != null) {
      throw new CommandError(
          "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if"
              + " a replica is configured to be writable (which is not the default) writes to"
              + " replicas are just local and are not propagated.");
    }
    if (!request.isLong(1)) {
      throw new CommandError(Errors.NOT_INTEGER);
    }
    long timeoutMillis = BlockingOptions.millis(request, 2);
    Replicas replicas = replication.replicas();
    long offset = replication.history().offset();
    int reached = replicas.count(offset, Replica::acknowledged);
    if (reached >= request.longAt(1) || !request.suspension().mayBlock()) {
      out.integer(reached);
      return;
    }
    long wanted = request.longAt(1);
    block(
        request,
        () -> replicas.count(offset, Replica::acknowledged) >= wanted,
        timeoutMillis,
        late -> late.integer(replicas.count(offset, Replica::acknowledged)));
  }

  private void block(
      Request request, BooleanSupplier isReached, long timeoutMillis, Consumer<RespWriter> reply) {
    request.suspension().blockUntil(isReached, timeoutMillis, reply);
    // Ask in a later task, so that the request follows the writes of the client's current batch.
    request.session().output().execute(replication.replicas()::askAll);
  }

  private void waitForLogs(Request request, RespWriter out) {
    if (replication.link() != null) {
      throw new CommandError(
          "ERR WAITAOF cannot be used with replica instances. Please also note that writes to"
              + " replicas are just local and are not propagated.");
    }
    if (request.integer(1) < 0 || request.longAt(1) > 1) {
      throw new CommandError("ERR value is out of range, value must between 0 and 1");
    }
    if (!request.isLong(2) || request.longAt(2) < 0) {
      throw new CommandError(Errors.NOT_POSITIVE);
    }
    long timeoutMillis = BlockingOptions.millis(request, 3);
    long local = request.longAt(1);
    if (local > 0 && !isLogged()) {
      throw new CommandError(NOT_LOGGED);
    }
    waitForLogs(request, out, local, request.longAt(2), timeoutMillis);
  }

  private void waitForLogs(
      Request request, RespWriter out, long local, long others, long timeoutMillis) {
    Replicas replicas = replication.replicas();
    long offset = replication.history().offset();
    AppendLog log = durability.log();
    long position = log == null ? 0 : log.appendedPosition();
    BooleanSupplier isReached =
        () ->
            (local > 0 && !isLogged())
                || ((local == 0 || isSynced(position))
                    && replicas.count(offset, Replica::synced) >= others);
    Consumer<RespWriter> reply =
        to -> {
          if (local > 0 && !isLogged()) { // appendonly was turned off during the wait
            to.error(NOT_LOGGED);
            return;
          }
          to.array(2);
          to.integer(isSynced(position) ? 1 : 0);
          to.integer(replicas.count(offset, Replica::synced));
        };
    if (isReached.getAsBoolean() || !request.suspension().mayBlock()) {
      reply.accept(out);
      return;
    }
    if (log != null && local > 0 && log.policy() != FsyncPolicy.NO) {
      log.whenSynced(position, new Notice(replicas));
    }
    block(request, isReached, timeoutMillis, reply);
  }

  private static final String NOT_LOGGED =
      "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.";

  private boolean isLogged() {
    return settings.get(APPENDONLY);
  }

  /**
   * Whether the append log has finished its initial rewrite and is fsynced up to the given
   * position.
   */
  private boolean isSynced(long position) {
    AppendLog log = durability.log();
    return log != null && !durability.isIncomplete() && log.syncedPosition() >= position;
  }

  /** Rechecks the clients blocked in WAITAOF once the append log has been fsynced. */
  private record Notice(Replicas replicas) implements LogWaiter {
    @Override
    public void reached(long position) {
      replicas.serveWaiting();
    }

    @Override
    public void failed(long position, LogFailure why) {
      // Clients in WAITAOF keep waiting, because the append log may recover.
    }
  }
}
