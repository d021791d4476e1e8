package io.hydrion.module.table.service;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.module.table.service.TableAccess.refusing;
import static io.hydrion.protocol.spec.CommandFlags.ALL_SHARDS;
import static io.hydrion.protocol.spec.CommandFlags.MOVABLEKEYS;
import static io.hydrion.protocol.spec.CommandFlags.NOSCRIPT;
import static io.hydrion.protocol.spec.CommandFlags.NO_MULTI;
import static io.hydrion.protocol.spec.CommandFlags.READONLY;
import static io.hydrion.protocol.spec.CommandFlags.WRITE;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.module.table.postgres.TransactionTicket;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.KeySpec;
import java.util.List;

/** The commands with which the PostgreSQL port begins and ends SQL transactions. */
record SqlTransactionCommands(TableService tables) {
  private static final String SINCE = "0.1.0";
  private static final String SYNTAX = "numkeys [key [key ...]] ticket";
  private static final int TOP_LEVEL_ONLY = NOSCRIPT | NO_MULTI;

  /** The keys of TABLE.BEGIN and TABLE.ROLLBACK only lead to the transaction's node. */
  List<CommandDefinition> table() {
    return List.of(
        row("TABLE.BEGIN", -3, "table", SINCE, READONLY | ALL_SHARDS | TOP_LEVEL_ONLY, SYNTAX)
            .keys(KeySpec.keyNum(1, "RO"))
            .complexity("O(1)")
            .trait(CommandTrait.HAS_SIDE_EFFECTS)
            .syscmd()
            .summary("An internal command that takes the snapshot of an SQL transaction.")
            .run(refusing(this::begin)),
        // Without DENYOOM, since each of its statements has been admitted.
        row("TABLE.COMMIT", -3, "table", SINCE, WRITE | TOP_LEVEL_ONLY)
            .syntax(SYNTAX + " [VIEWS | SERIALIZABLE]")
            .keys(KeySpec.keyNum(1, "RW ACCESS UPDATE"))
            .complexity("O(N), N = changed rows")
            .trait(CommandTrait.USES_DATABASE)
            .syscmd()
            .summary("An internal command that applies all changes of an SQL transaction, or none.")
            .event("table.sql")
            .flagsBy(
                call -> WRITE | MOVABLEKEYS | TOP_LEVEL_ONLY | (locksAll(call) ? ALL_SHARDS : 0))
            .run(refusing(this::commit)),
        row("TABLE.ROLLBACK", -3, "table", SINCE, READONLY | TOP_LEVEL_ONLY, SYNTAX)
            .keys(KeySpec.keyNum(1, "RO"))
            .complexity("O(1)")
            .trait(CommandTrait.HAS_SIDE_EFFECTS)
            .trait(CommandTrait.NOT_RATE_LIMITED)
            .syscmd()
            .summary("An internal command that discards an SQL transaction.")
            .run(refusing(this::rollback)));
  }

  private static boolean locksAll(Arguments call) {
    return call.is(call.argc() - 1, "views") || call.is(call.argc() - 1, "serializable");
  }

  /** Reads the ticket after the keys, which must be followed by so many arguments. */
  private static TransactionTicket ticket(Request request, int following) {
    int at = 2 + (int) TableArguments.number(request, 1, 0, request.argc() - 3);
    if (at + 1 + following != request.argc()) {
      throw new CommandError(Errors.SYNTAX);
    }
    return TableArguments.ticket(request, at);
  }

  private void begin(Request request, RespWriter out) {
    tables.transactions.begin(request, ticket(request, 0));
    out.ok();
  }

  private void commit(Request request, RespWriter out) {
    TransactionTicket ticket = ticket(request, locksAll(request) ? 1 : 0);
    new Commit(tables, request, ticket, request.is(request.argc() - 1, "serializable"))
        .start(request);
  }

  private void rollback(Request request, RespWriter out) {
    tables.transactions.end(request, ticket(request, 0));
    out.ok();
  }
}
