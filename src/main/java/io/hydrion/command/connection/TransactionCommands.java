package io.hydrion.command.connection;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.Transactions;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandTrait;
import java.util.List;

/** Transactions: MULTI, EXEC, DISCARD and WATCH. */
public final class TransactionCommands {
  private final Transactions transactions;

  public TransactionCommands(Transactions transactions) {
    this.transactions = transactions;
  }

  /** Returns the definitions of the commands that this class implements. */
  public List<CommandDefinition> table() {
    return List.of(
        row(
                "DISCARD",
                1,
                "transactions",
                "2.0.0",
                NOSCRIPT | LOADING | STALE | FAST | ALLOW_BUSY | NOT_QUEUED)
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .complexity("O(N), N = queued commands")
            .summary("Discards the queued commands and ends the transaction.")
            .run(this::discard),
        row(
                "EXEC",
                1,
                "transactions",
                "1.2.0",
                NOSCRIPT | LOADING | STALE | SKIP_SLOWLOG | NOT_QUEUED | LOCKS_QUEUED)
            .complexity("the sum of the queued commands")
            .summary("Runs the queued commands as a transaction.")
            .run((request, out) -> transactions.exec(request, out)),
        row(
                "MULTI",
                1,
                "transactions",
                "1.2.0",
                NOSCRIPT | LOADING | STALE | FAST | ALLOW_BUSY | NOT_QUEUED)
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .trait(CommandTrait.SENT_BY_PROXY)
            .complexity("O(1)")
            .summary("Starts a transaction: further commands are queued until EXEC.")
            .run(this::multi),
        row("UNWATCH", 1, "transactions", "2.2.0", NOSCRIPT | LOADING | STALE | FAST | ALLOW_BUSY)
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .complexity("O(1)")
            .summary("Removes all watches of this connection.")
            .run(this::unwatch),
        row(
                "WATCH",
                -2,
                "transactions",
                "2.2.0",
                NOSCRIPT | LOADING | STALE | FAST | ALLOW_BUSY | NOT_QUEUED)
            .syntax("key [key ...]")
            .keys(1, -1, 1, "RO")
            .ignoresValues()
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .complexity("O(1) per key")
            .summary("Makes the next EXEC fail if one of the keys changes before.")
            .run(this::watch));
  }

  private void discard(Request request, RespWriter out) {
    if (!request.session().isInTransaction()) {
      throw new CommandError("ERR DISCARD without MULTI");
    }
    transactions.discard(request.session());
    out.ok();
  }

  private void multi(Request request, RespWriter out) {
    if (request.session().isInTransaction()) {
      throw new CommandError("ERR MULTI calls can not be nested");
    }
    transactions.begin(request.session());
    out.ok();
  }

  private void unwatch(Request request, RespWriter out) {
    transactions.unwatch(request.session());
    out.ok();
  }

  private void watch(Request request, RespWriter out) {
    if (request.session().isInTransaction()) {
      throw new CommandError("ERR WATCH inside MULTI is not allowed");
    }
    transactions.watch(request, 1);
    out.ok();
  }
}
