package io.hydrion.module.table.postgres;

import io.hydrion.server.BlockingConnection;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.SequencedSet;
import java.util.random.RandomGenerator;

/**
 * The port's side of what a transaction keeps on the node with its tables: its changes, and its
 * snapshot. A transaction that needs neither sends no additional command.
 */
final class PrivateChanges {
  private static final long ID_LIMIT = 1_000_000_000_000_000_000L;

  /** How far the changes had got at some moment. */
  record Mark(long step, int keys, boolean hasViews) {}

  private final SqlExecutor executor;
  private final BlockingConnection client;
  private final RandomGenerator random;
  private final boolean isSharded;

  /** The keys of the changed tables, in the order of their first change. */
  private final SequencedSet<String> changed = new LinkedHashSet<>();

  /** 0 while the node keeps nothing. */
  private long id;

  /** In a sharded cluster, a key of the transaction's slot; otherwise empty. */
  private List<String> route = List.of();

  private boolean hasSnapshot;
  private boolean hasViews;
  private long step;

  PrivateChanges(
      SqlExecutor executor, BlockingConnection client, RandomGenerator random, boolean isSharded) {
    this.executor = executor;
    this.client = client;
    this.random = random;
    this.isSharded = isSharded;
  }

  boolean isActive() {
    return id != 0;
  }

  boolean isSharded() {
    return isSharded;
  }

  boolean hasViews() {
    return hasViews;
  }

  /** Whether a command with some keys runs where the transaction is kept. */
  boolean reaches(List<String> keys) {
    return isActive() && (!isSharded || (!keys.isEmpty() && slot(keys) == slot(route)));
  }

  private static int slot(List<String> keys) {
    byte[] key = Bytes.utf8(keys.getFirst());
    return Slots.of(key, 0, key.length);
  }

  TransactionTicket ticket(long savepoint) {
    return new TransactionTicket(id, step, savepoint, hasSnapshot);
  }

  /**
   * Prepares for a statement that changes a table or needs the snapshot. In a sharded cluster, the
   * first one with keys chooses the slot.
   */
  void use(List<String> keys, boolean needsSnapshot) {
    if (isSharded && keys.isEmpty()) {
      return;
    } else if (!isActive()) {
      id = random.nextLong(1, ID_LIMIT);
      route = isSharded ? List.of(keys.getFirst()) : List.of();
      hasSnapshot = needsSnapshot;
      if (needsSnapshot) {
        executor.call(command("TABLE.BEGIN", route));
      }
    } else if (!reaches(keys)) {
      throw new PostgresException(
          PostgresException.NOT_SUPPORTED,
          "CROSSSLOT The tables that a transaction %s must share a hash tag, as \"{shop}a\" and \"{shop}b\" do"
              .formatted(hasSnapshot ? "with a snapshot uses" : "changes"));
    }
  }

  /** Records a successful change of the table at the first key, or of a view. */
  void add(List<String> keys, boolean isView) {
    step++;
    hasViews |= isView;
    if (!isView && changed.add(keys.getFirst())) {
      client.count(bytes(keys.getFirst()));
    }
  }

  private static long bytes(String key) {
    return 64 + 2L * key.length();
  }

  Mark mark() {
    return new Mark(step, changed.size(), hasViews);
  }

  /** Undoes the changes after a mark. The node learns of it with the next ticket. */
  void rollBackTo(Mark mark) {
    step = mark.step;
    hasViews = mark.hasViews;
    while (changed.size() > mark.keys) {
      client.release(bytes(changed.removeLast()));
    }
    if (step == 0 && !hasSnapshot) {
      discard(); // the transaction may yet choose another slot
    }
  }

  /** Applies the changes. Returns false if there are none. */
  boolean commit(boolean isSerializable) {
    if (step == 0) {
      return false;
    }
    List<Object> command = command("TABLE.COMMIT", changed);
    if (isSerializable || hasViews) {
      command.add(isSerializable ? "SERIALIZABLE" : "VIEWS");
    }
    executor.change(command);
    id = 0;
    return true;
  }

  /** Forgets the transaction, and has the node drop what it still keeps. */
  void end() {
    hasSnapshot = false;
    rollBackTo(new Mark(0, 0, false));
  }

  private void discard() {
    if (isActive()) {
      List<Object> command = command("TABLE.ROLLBACK", route);
      id = 0;
      try {
        executor.call(command);
      } catch (PostgresException e) {
        // The changes are private, and the node drops them by itself.
      }
    }
  }

  private List<Object> command(String name, Collection<String> keys) {
    List<Object> command = new ArrayList<>(List.of(name, keys.size()));
    command.addAll(keys);
    command.add(ticket(0));
    return command;
  }
}
