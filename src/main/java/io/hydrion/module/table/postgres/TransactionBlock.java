package io.hydrion.module.table.postgres;

import static io.hydrion.module.table.postgres.PostgresException.LIMIT_EXCEEDED;
import static io.hydrion.module.table.postgres.PostgresException.NO_TRANSACTION;
import static io.hydrion.module.table.postgres.PostgresException.READ_ONLY;
import static io.hydrion.module.table.postgres.PostgresException.UNKNOWN_SAVEPOINT;

import io.hydrion.server.BlockingConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A session's transaction: a block from BEGIN on, or else the implicit one of the statements that
 * are sent together. A change that is alone in its transaction runs as an ordinary command, unless
 * it is serializable: only TABLE.COMMIT checks that what it has read is unchanged.
 */
final class TransactionBlock {
  private static final int SAVEPOINTS_MAX = 10_000;

  /** The estimated memory of a savepoint with its settings, without its name. */
  private static final int SAVEPOINT_BYTES = 1024;

  /**
   * @param earlierStep the highest step below its own that another savepoint has, or 0
   * @param portals the number of portals that the session had created
   */
  private record Savepoint(
      String name,
      PrivateChanges.Mark changes,
      long earlierStep,
      SessionSettings.Assigned settings,
      long portals) {
    long bytes() {
      return SAVEPOINT_BYTES + 2L * name.length();
    }
  }

  private final BlockingConnection client;
  private final SqlExecutor executor;
  private final SessionSettings settings;
  private final PrivateChanges changes;
  private final List<Savepoint> savepoints = new ArrayList<>();
  private BooleanSupplier isLast = () -> true;
  private boolean isOpen;
  private boolean hasFailed;

  /** Whether a change has been applied, and may not be on the disk yet. */
  private boolean needsSync;

  TransactionBlock(
      BlockingConnection client,
      SqlExecutor executor,
      SessionSettings settings,
      PrivateChanges changes) {
    this.client = client;
    this.executor = executor;
    this.settings = settings;
    this.changes = changes;
  }

  /** Whether a block has begun. */
  boolean isOpen() {
    return isOpen;
  }

  boolean hasFailed() {
    return hasFailed;
  }

  // ---- statements

  /**
   * Sets the test whether an implicit transaction ends with the current statement. It may wait for
   * the client's next message.
   */
  void setIsLast(BooleanSupplier test) {
    isLast = test;
  }

  private boolean isAlone() {
    return !isOpen && !changes.isActive() && isLast.getAsBoolean();
  }

  private boolean needsSnapshot() {
    return !settings.fixIsolation().startsWith("read ");
  }

  private boolean isSerializable() {
    return settings.fixIsolation().equals("serializable");
  }

  /** Returns the option with which a command sees the transaction, if it has anything to see. */
  List<Object> options() {
    if (!changes.isActive()) {
      return List.of();
    }
    return List.of(TransactionTicket.OPTION, changes.ticket(earlierStep()));
  }

  /** Like {@link #options()}, for a command with keys. */
  List<Object> options(List<String> keys) {
    return changes.reaches(keys) ? options() : List.of();
  }

  /** Returns the highest step below the current one that a savepoint has, or 0. */
  private long earlierStep() {
    if (savepoints.isEmpty()) {
      return 0;
    }
    Savepoint last = savepoints.getLast();
    return last.changes.step() < changes.mark().step() ? last.changes.step() : last.earlierStep;
  }

  boolean hasChangedViews() {
    return changes.hasViews();
  }

  /** Takes the snapshot before a query, if the isolation level needs one. */
  void beforeQuery(List<String> keys) {
    if (needsSnapshot() && !isAlone()) {
      changes.use(keys, true);
    }
  }

  void checkWritable() {
    if (settings.get(SessionSettings.READ_ONLY_MODE).equals("on")) {
      throw new PostgresException(
          READ_ONLY, "cannot change data in a read-only transaction or on a replica");
    }
  }

  /**
   * Runs a command that changes a view or the table at its first key, and returns its reply.
   *
   * @param command must have the {@link #options(List)}. Call {@link #checkWritable} first.
   */
  @Nullable Object change(List<String> keys, boolean isView, Supplier<@Nullable Object> command) {
    boolean needsSnapshot = needsSnapshot();
    if (isAlone() && (isView || !isSerializable())) {
      Object reply = command.get();
      // The reply is null if IF EXISTS or IF NOT EXISTS has skipped the statement.
      needsSync |= reply != null;
      return reply;
    } else if (isView && changes.isSharded()) {
      // The statement may have no key that leads to the transaction.
      throw TransactionTicket.noViews();
    }
    changes.use(keys, needsSnapshot);
    Object reply = command.get();
    changes.add(keys, isView);
    return reply;
  }

  // ---- the beginning and the end

  /** Begins a block, which includes the earlier statements of an implicit transaction. */
  void begin() {
    isOpen = true;
  }

  /** Records an error in a block. As in PostgreSQL, it then refuses statements until it ends. */
  void fail() {
    hasFailed = true;
  }

  /**
   * Applies the changes, and waits until they are durable. The transaction ends even if this
   * throws.
   */
  void commit() {
    boolean isApplied = false;
    try {
      needsSync |= changes.isActive() && changes.commit(isSerializable());
      isApplied = true;
    } finally {
      end(isApplied);
    }
    if (needsSync) {
      needsSync = false;
      executor.sync();
    }
  }

  void rollback() {
    end(false);
  }

  private void end(boolean commits) {
    truncate(0);
    settings.endTransaction(commits);
    isOpen = false;
    hasFailed = false;
    changes.end();
  }

  // ---- savepoints

  /**
   * @param portals the number of portals that the session has created
   */
  void savepoint(String name, long portals) {
    checkOpen("SAVEPOINT");
    if (savepoints.size() == SAVEPOINTS_MAX) {
      throw new PostgresException(
          LIMIT_EXCEEDED, "a transaction has at most " + SAVEPOINTS_MAX + " savepoints");
    }
    Savepoint savepoint =
        new Savepoint(name, changes.mark(), earlierStep(), settings.save(), portals);
    client.reserve(savepoint.bytes());
    savepoints.add(savepoint);
  }

  void release(String name) {
    checkOpen("RELEASE SAVEPOINT");
    truncate(indexOf(name));
  }

  /** Returns the number of portals that the session had created at the savepoint. */
  long rollbackTo(String name) {
    checkOpen("ROLLBACK TO SAVEPOINT");
    truncate(indexOf(name) + 1);
    Savepoint savepoint = savepoints.getLast();
    settings.restore(savepoint.settings);
    changes.rollBackTo(savepoint.changes);
    hasFailed = false;
    return savepoint.portals;
  }

  private void checkOpen(String statement) {
    if (!isOpen) {
      throw new PostgresException(
          NO_TRANSACTION, statement + " can only be used in transaction blocks");
    }
  }

  private void truncate(int size) {
    while (savepoints.size() > size) {
      client.release(savepoints.removeLast().bytes());
    }
  }

  private int indexOf(String name) {
    for (int i = savepoints.size() - 1; i >= 0; i--) {
      if (savepoints.get(i).name.equals(name)) {
        return i;
      }
    }
    throw new PostgresException(UNKNOWN_SAVEPOINT, "savepoint \"" + name + "\" does not exist");
  }
}
