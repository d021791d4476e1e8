package io.hydrion.execution;

import static io.hydrion.config.Directives.MAXMEMORY;

import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.execution.session.Transaction;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.store.NamedStore;
import io.hydrion.util.ByteKey;
import java.util.HashMap;
import java.util.Map;
import java.util.function.ToLongFunction;

/** Refuses a transaction that may not fit into memory, before any of its commands has run. */
final class TransactionAdmission {
  private final Request exec;

  /** What the commands allocate for each key, beyond their arguments. */
  private final Map<DatabaseKey, Long> byKey = new HashMap<>();

  /** What the commands that maxmemory limits add to each database. */
  private final Map<Integer, Long> byDatabase = new HashMap<>();

  private TransactionAdmission(Request exec) {
    this.exec = exec;
  }

  /**
   * Admits a transaction whose locks are held.
   *
   * @throws CommandError EXECABORT, if it is refused
   */
  static void admit(Request exec, Transaction transaction) {
    long stored = 0;
    boolean needsKeys = exec.keyspace().stores().isUsed();
    for (QueuedCommand command : transaction.commands()) {
      if (command.command().mayGrow()) {
        stored += storedBytes(command);
        needsKeys |= command.command().allocation() != null;
      }
    }
    if (stored == 0) {
      return;
    }
    try {
      stored += needsKeys ? new TransactionAdmission(exec).examine(transaction) : 0;
      exec.memory().admitTransaction(stored, transaction.memory());
    } catch (NoMemoryException e) {
      throw exec.isReplaying() ? e : new CommandError(Errors.execAborted(Errors.of(e)));
    }
  }

  private static long storedBytes(QueuedCommand command) {
    int last = command.offsets().length - 1;
    return RequestMemory.storedBytes(command.offsets()[last] + command.lengths()[last], last);
  }

  /**
   * Checks the limits of named stores, and returns the memory that the commands need at one time
   * beyond their arguments.
   */
  private long examine(Transaction transaction) {
    int database = exec.session().database();
    Request request = exec.worker().beginNested();
    try {
      for (QueuedCommand command : transaction.commands()) {
        request.point(command, exec.session());
        if (command.command().has(CommandTrait.SELECTS_DATABASE)) {
          database = Transactions.selected(request, database);
        } else if (command.command().has(CommandFlags.DENYOOM)) {
          byDatabase.merge(database, storedBytes(command), Long::sum);
          addAllocation(request, database);
        }
      }
    } finally {
      exec.worker().endNested();
    }
    byKey.forEach((key, bytes) -> byDatabase.merge(key.database(), bytes, Long::sum));
    byDatabase.forEach(this::checkStore);
    // A cache evicts other keys between the commands.
    boolean evicts = exec.settings().get(MAXMEMORY) != 0 && exec.keyspace().hasEvictable(database);
    return byKey.values().stream().reduce(0L, evicts ? Math::max : Long::sum);
  }

  private void addAllocation(Request request, int database) {
    CommandSpec command = request.command();
    ToLongFunction<Arguments> allocation = command.allocation();
    if (allocation != null) {
      request.db().select(database);
      DatabaseKey key = new DatabaseKey(database, new ByteKey(request.copy(command.lastKey())));
      try {
        byKey.merge(key, allocation.applyAsLong(request), Math::max);
      } catch (CommandError e) {
        // The command will fail in the same way.
      }
    }
  }

  private void checkStore(int database, long bytes) {
    NamedStore store = exec.keyspace().stores().of(database);
    if (store != null && !exec.isReplaying() && store.isOverrunBy(bytes)) {
      store.count(NamedStore.Count.REJECTED_WRITES);
      throw new CommandError(Errors.execAborted(store.tooLarge()));
    }
  }
}
