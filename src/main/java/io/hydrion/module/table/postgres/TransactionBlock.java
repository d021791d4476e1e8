package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.COMPLETION_UNKNOWN;
import static io.hydrion.module.table.postgres.PostgresException.LIMIT_EXCEEDED;
import static io.hydrion.module.table.postgres.PostgresException.NOT_SUPPORTED;
import static io.hydrion.module.table.postgres.PostgresException.NO_TRANSACTION;
import static io.hydrion.module.table.postgres.PostgresException.READ_ONLY;
import static io.hydrion.module.table.postgres.PostgresException.UNKNOWN_SAVEPOINT;

import io.hydrion.server.BlockingConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What is left of a transaction when each statement commits alone: its status, its settings, and
 * the knowledge whether a rollback would have to undo a change. If so, the rollback fails.
 */
final class TransactionBlock {
  private static final int SAVEPOINTS_MAX = 10_000;

  /** The estimated memory of a savepoint with its settings, without its name. */
  private static final int SAVEPOINT_BYTES = 1024;

  private record Savepoint(String name, long changes, SessionSettings.Assigned settings) {
    long bytes() {
      return SAVEPOINT_BYTES + 2L * name.length();
    }
  }

  private final BlockingConnection client;
  private final SqlExecutor executor;
  private final SessionSettings settings;

  /** The savepoints, of which the first stands for BEGIN. Empty outside a block. */
  private final List<Savepoint> savepoints = new ArrayList<>();

  /** The number of statements in this transaction that may have changed data. */
  private long changes;

  private boolean hasFailed;

  TransactionBlock(BlockingConnection client, SqlExecutor executor, SessionSettings settings) {
    this.client = client;
    this.executor = executor;
    this.settings = settings;
  }

  boolean isOpen() {
    return !savepoints.isEmpty();
  }

  boolean hasFailed() {
    return hasFailed;
  }

  boolean hasChanges() {
    return changes > 0;
  }

  /** Records an error. As in PostgreSQL, an open block then refuses statements until it ends. */
  void fail() {
    hasFailed = isOpen();
  }

  /**
   * Runs a command that changes data, and returns its reply.
   *
   * @param creates whether the command has an effect even if it reports no rows
   */
  @Nullable Object change(boolean creates, Supplier<@Nullable Object> command) {
    if (settings.get(SessionSettings.READ_ONLY_MODE).equals("on")) {
      throw new PostgresException(
          READ_ONLY, "cannot change data in a read-only transaction or on a replica");
    }
    try {
      Object reply = command.get();
      // The reply is null if IF EXISTS or IF NOT EXISTS has skipped the statement.
      changes += reply == null || (!creates && reply.equals(0L)) ? 0 : 1;
      return reply;
    } catch (PostgresException e) {
      changes += e.state().equals(COMPLETION_UNKNOWN) ? 1 : 0;
      throw e;
    }
  }

  void begin() {
    if (!isOpen()) {
      add("");
    }
  }

  /**
   * Ends the block, or the implicit transaction of statements that were sent together, and waits
   * until its changes are durable. It ends even if this throws.
   */
  void end() {
    boolean hadChanges = hasChanges();
    truncate(0);
    settings.endTransaction();
    changes = 0;
    hasFailed = false;
    if (hadChanges) {
      executor.sync();
    }
  }

  /** Ends the block, even if this throws. */
  void rollback() {
    boolean hadChanges = hasChanges();
    if (isOpen()) {
      settings.restore(savepoints.getFirst().settings);
    }
    end();
    if (hadChanges) {
      throw cannotRollBack();
    }
  }

  void savepoint(String name) {
    if (!isOpen()) {
      throw new PostgresException(
          NO_TRANSACTION, "SAVEPOINT can only be used in transaction blocks");
    } else if (savepoints.size() > SAVEPOINTS_MAX) {
      throw new PostgresException(
          LIMIT_EXCEEDED, "a transaction has at most " + SAVEPOINTS_MAX + " savepoints");
    }
    add(name);
  }

  void release(String name) {
    truncate(indexOf(name));
  }

  void rollbackTo(String name) {
    truncate(indexOf(name) + 1);
    if (changes > savepoints.getLast().changes) {
      throw cannotRollBack();
    }
    settings.restore(savepoints.getLast().settings);
    hasFailed = false;
  }

  private void add(String name) {
    Savepoint savepoint = new Savepoint(name, changes, settings.save());
    client.reserve(savepoint.bytes());
    savepoints.add(savepoint);
  }

  private void truncate(int size) {
    while (savepoints.size() > size) {
      client.release(savepoints.removeLast().bytes());
    }
  }

  private int indexOf(String name) {
    for (int i = savepoints.size() - 1; i > 0; i--) {
      if (savepoints.get(i).name.equals(name)) {
        return i;
      }
    }
    throw new PostgresException(UNKNOWN_SAVEPOINT, "savepoint \"" + name + "\" does not exist");
  }

  private static PostgresException cannotRollBack() {
    return new PostgresException(
        NOT_SUPPORTED,
        "cannot roll back: each statement commits alone, so the changes of this transaction"
            + " remain");
  }
}
