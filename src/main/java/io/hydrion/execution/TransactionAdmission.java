package io.hydrion.execution;

import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.execution.session.Transaction;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.DatabaseSpec;
import io.hydrion.store.Entry;
import io.hydrion.store.NamedStore;
import io.hydrion.store.Partition;
import io.hydrion.store.arena.Arena;
import io.hydrion.util.ByteKey;
import java.util.HashMap;
import java.util.Map;

/** Refuses a transaction that may not fit into memory, before any of its commands has run. */
final class TransactionAdmission {
  /** The most bytes that a record has beside its key and value. */
  private static final int HEADER_MAX = 32;

  private final Request exec;

  /** The predicted sizes of the values that the commands so far have written. */
  private final Map<DatabaseKey, Long> sizes = new HashMap<>();

  // What those values have grown by beyond the commands' arguments: in the end, and at most.
  private long grown;
  private long peak;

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
        needsKeys |= command.command().sizeAfter() != null;
      }
    }
    if (stored == 0) {
      return;
    }
    try {
      if (needsKeys && !exec.isReplaying()) {
        stored += new TransactionAdmission(exec).examine(transaction);
      }
      admitEvicting(exec, transaction, stored);
    } catch (NoMemoryException e) {
      throw exec.isReplaying() ? e : new CommandError(Errors.execAborted(Errors.of(e)));
    }
  }

  /** A short command such as SETRANGE may store far more than a cache has evicted for it. */
  private static void admitEvicting(Request exec, Transaction transaction, long stored) {
    RequestMemory memory = exec.memory();
    for (long evicted = 0; ; ) {
      try {
        memory.admitTransaction(transaction, stored);
        return;
      } catch (NoMemoryException e) {
        if (evicted < 0 || exec.isReplaying() || !memory.isShortOfFreeMemory(e)) {
          throw e;
        }
        evicted = memory.reclaimMore(e.bytes() - exec.keyspace().slabs().availableBytes(), evicted);
      }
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
          database = Transactions.databaseAt(request, 1, database);
        } else if (command.command().has(CommandFlags.DENYOOM)) {
          byDatabase.merge(database, storedBytes(command), Long::sum);
          request.db().select(database);
          predict(request);
        }
      }
    } finally {
      exec.worker().endNested();
    }
    byDatabase.forEach(this::checkStore);
    return peak;
  }

  private void predict(Request request) {
    CommandSpec.SizePrediction prediction = request.command().sizeAfter();
    if (prediction == null) {
      if (request.command().hasOneKey()) {
        sizes.put(name(request, 1), sizeOf(request, 1) + request.byteCount());
      }
      return;
    }
    try {
      long after = prediction.bytes(request, key -> sizeOf(request, key));
      request.db().select(target(request));
      request.keys(
          (key, flags) -> {
            if (!flags.startsWith("RO")) {
              resize(request, key, after, flags.startsWith("OW"));
            }
          });
    } catch (CommandError e) {
      // The command will fail in the same way.
    }
  }

  /** The database that a command writes to: the selected one, or that of an option such as DB. */
  private static int target(Request request) {
    int database = request.db().index();
    if (request.command().databases() instanceof DatabaseSpec.Keyword option) {
      for (int i = option.from(); i < request.argc() - 1; i++) {
        if (request.is(i, option.word())) {
          database = Transactions.databaseAt(request, ++i, database);
        }
      }
    }
    return database;
  }

  /** Counts a value's new block, which exists beside its old one for a moment. */
  private void resize(Request request, int key, long after, boolean isOverwritten) {
    long before = sizeOf(request, key);
    long name = request.length(key);
    long block = blockBytes(name + HEADER_MAX + after);
    if (isOverwritten || block > blockBytes(name + before)) {
      peak = Math.max(peak, grown + block);
      grown += after - before;
      byDatabase.merge(request.db().index(), after - before, Long::sum);
    }
    sizes.put(name(request, key), after);
  }

  private static long blockBytes(long bytes) {
    return bytes < Arena.BLOCK_MAX ? Arena.blockBytes((int) bytes) : bytes;
  }

  private long sizeOf(Request request, int key) {
    Long predicted = sizes.get(name(request, key));
    if (predicted != null) {
      return predicted;
    }
    Entry entry = request.key(key);
    Partition partition = request.db().partition(entry);
    if (!partition.findInMemory(entry)) {
      return 0;
    }
    return entry.isString() ? entry.valueLength() : partition.bytesOf(entry);
  }

  private static DatabaseKey name(Request request, int key) {
    return new DatabaseKey(request.db().index(), new ByteKey(request.copy(key)));
  }

  private void checkStore(int database, long bytes) {
    NamedStore store = exec.keyspace().stores().of(database);
    if (store != null && store.isOverrunBy(bytes)) {
      store.count(NamedStore.Count.REJECTED_WRITES);
      throw new CommandError(Errors.execAborted(store.tooLarge()));
    }
  }
}
