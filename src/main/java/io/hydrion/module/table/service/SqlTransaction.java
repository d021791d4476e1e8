package io.hydrion.module.table.service;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.execution.Request;
import io.hydrion.execution.query.Cursors;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.Budget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.postgres.TransactionTicket;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The private changes of an open SQL transaction, on the node that has its tables (decision 25). It
 * holds no lock between commands, and its memory counts as that of queries. Thread-safe: other
 * clients' writes tell it of their changes, and a timer measures it.
 */
final class SqlTransaction implements Cursors.Cursor {
  /** The limit on the changed tables and views. Each change copies the list of them. */
  private static final int CHANGED_MAX = 1000;

  /** The estimated memory of a map's entry, and of the objects that describe a row group. */
  private static final int ENTRY_BYTES = 64;

  /** A view as it was stored, and as the transaction sees it. Null stands for none. */
  record ViewDraft(@Nullable View base, @Nullable View view) {}

  /** All changes up to a step. Immutable. */
  record Changes(long step, Map<ByteKey, Draft> tables, Map<String, ViewDraft> views) {
    static final Changes NONE = new Changes(0, Map.of(), Map.of());

    Changes with(long nextStep, ByteKey key, Draft draft) {
      Map<ByteKey, Draft> all = new HashMap<>(tables);
      all.put(key, draft);
      return new Changes(nextStep, all, views);
    }

    Changes with(long nextStep, String name, ViewDraft draft) {
      Map<String, ViewDraft> all = new HashMap<>(views);
      all.put(name, draft);
      return new Changes(nextStep, tables, all);
    }

    /** Applies the changes of views to a list of stored ones. */
    List<View> applyTo(List<View> stored) {
      return Stream.concat(
              stored.stream().filter(view -> !views.containsKey(view.name())),
              views.values().stream().map(ViewDraft::view).filter(Objects::nonNull))
          .sorted(Comparator.comparing(View::name))
          .toList();
    }
  }

  /**
   * Changes that the transaction has, or may return to.
   *
   * @param bytes the memory of these changes and of those in earlier states, without indexes
   * @param bases the stored tables on which its drafts are based, except those of the previous
   *     state
   */
  private record State(Changes changes, long bytes, Map<ByteKey, TableValue> bases) {}

  /**
   * A compaction: the rows that it has kept, and the numbering in which they are counted from 0.
   */
  private record Renumbering(TableSnapshot kept, long next) {}

  final int database;
  private final Keyspace keyspace;
  private final Budget budget;
  private final Consumer<SqlTransaction> onClose;

  /** The client, or null if it is connected to another node. */
  final @Nullable Session client;

  final boolean hasSnapshot;

  /** The states of the savepoints, and last the current one. */
  @GuardedBy("this")
  private final List<State> states = new ArrayList<>(List.of(new State(Changes.NONE, 0, Map.of())));

  /** With a snapshot, its tables as far as they have been looked up, or have changed since. */
  @GuardedBy("this")
  private final Map<ByteKey, TableValue> snapshot = new HashMap<>();

  /** The tables of the snapshot on whose rows a statement has depended. */
  @GuardedBy("this")
  private final Set<ByteKey> read = new HashSet<>();

  /**
   * For each numbering in which the transaction may delete rows, the compaction that has ended it,
   * or null.
   */
  @GuardedBy("this")
  private final Map<Long, @Nullable Renumbering> numberings = new HashMap<>();

  /** The number of the latest command. An earlier one, whose reply was lost, changes nothing. */
  @GuardedBy("this")
  private long command;

  /** The memory of stored versions that only this transaction may still need. */
  @GuardedBy("this")
  private long retainedBytes;

  @GuardedBy("this")
  private long reservedBytes;

  @GuardedBy("this")
  private boolean isClosed;

  SqlTransaction(
      Request request, boolean hasSnapshot, Budget budget, Consumer<SqlTransaction> onClose) {
    database = request.db().index();
    keyspace = request.keyspace();
    client = request.session().peer() == Session.Peer.CLIENT ? request.session() : null;
    this.hasSnapshot = hasSnapshot;
    this.budget = budget;
    this.onClose = onClose;
  }

  static TableException lost() {
    return SqlState.SERIALIZATION_FAILURE.error(
        "the transaction has been rolled back, after a failover, a move of its slot, a lack of"
            + " memory or a long pause: run it again");
  }

  // ---- commands

  /**
   * Returns to a ticket's step, drops the states that no savepoint needs, and returns the command's
   * number.
   */
  synchronized long beginCommand(TransactionTicket ticket) {
    if (isClosed) {
      throw lost();
    }
    while (states.getLast().changes.step > ticket.step()) {
      states.removeLast();
    }
    if (states.size() > 2 && states.get(states.size() - 2).changes.step > ticket.savepoint()) {
      Changes current = states.removeLast().changes;
      while (states.getLast().changes.step > ticket.savepoint()) {
        states.removeLast();
      }
      states.add(measure(current));
    }
    return ++command;
  }

  /** Returns the changes that are in effect at a step. */
  synchronized Changes changesAt(long step) {
    return states.reversed().stream()
        .map(State::changes)
        .filter(each -> each.step <= step)
        .findFirst()
        .orElse(Changes.NONE);
  }

  /**
   * Records the changes after a command. They replace those of the same step.
   *
   * @throws NoMemoryException if work-memory cannot hold them
   */
  synchronized void update(long ofCommand, Changes next) {
    if (isClosed || ofCommand != command) {
      throw lost();
    } else if (next.tables.size() + next.views.size() > CHANGED_MAX) {
      throw TableException.invalid(
          "a transaction changes at most %d tables and views", CHANGED_MAX);
    }
    boolean isRebase = states.getLast().changes.step == next.step;
    if (isRebase) {
      states.removeLast();
    }
    states.add(measure(next));
    try {
      reserve();
    } catch (NoMemoryException e) {
      if (!isRebase) {
        states.removeLast();
      }
      throw e;
    }
  }

  /** Creates the state that follows the last one. */
  @GuardedBy("this")
  private State measure(Changes changes) {
    State previous = states.getLast();
    long bytes =
        previous.bytes + (long) ENTRY_BYTES * (changes.tables.size() + changes.views.size());
    Map<ByteKey, TableValue> bases = new HashMap<>();
    for (Map.Entry<ByteKey, Draft> table : changes.tables.entrySet()) {
      Draft draft = table.getValue();
      Draft earlier = previous.changes.tables.get(table.getKey());
      if (!draft.equals(earlier)) {
        bytes += table.getKey().bytes().length + draft.bytesBeyond(earlier);
        if (draft.base() != null) {
          bases.put(table.getKey(), draft.base());
        }
      }
    }
    for (Map.Entry<String, ViewDraft> each : changes.views.entrySet()) {
      View view = each.getValue().view;
      if (view != null && !each.getValue().equals(previous.changes.views.get(each.getKey()))) {
        bytes += view.entry().bytes();
      }
    }
    return new State(changes, bytes, bases);
  }

  @GuardedBy("this")
  private void reserve() {
    long bytes = states.getLast().bytes + retainedBytes;
    for (Draft draft : states.getLast().changes.tables.values()) {
      bytes += draft.table() == null ? 0 : draft.table().version().indexBytes();
    }
    if (bytes <= reservedBytes) {
      budget.release(reservedBytes - bytes);
      reservedBytes = bytes;
    } else {
      budget.reserve(bytes - reservedBytes);
      reservedBytes = bytes;
      budget.requireReservation();
    }
  }

  // ---- the snapshot

  /**
   * Returns the snapshot's version of a table. It is the stored one, unless that has been changed.
   */
  synchronized @Nullable TableValue inSnapshot(ByteKey key, Supplier<@Nullable TableValue> stored) {
    TableValue table = snapshot.get(key);
    if (table == null && (table = stored.get()) != null) {
      keep(key, table);
    }
    return table;
  }

  /** Adds a table to the snapshot, unless that has an earlier version. */
  synchronized void keep(ByteKey key, TableValue table) {
    if (!isClosed && snapshot.putIfAbsent(key, table) == null) {
      follow(table);
    }
  }

  synchronized void noteRead(ByteKey key) {
    if (snapshot.containsKey(key)) {
      read.add(key);
    }
  }

  /** Fails if a table that has been read differs from the snapshot. All shards must be locked. */
  synchronized void checkReadsUnchanged() {
    if (isClosed) {
      throw lost();
    }
    for (ByteKey key : read) {
      if (!Objects.equals(snapshot.get(key), stored(key))) {
        throw Draft.conflict();
      }
    }
  }

  // ---- compactions

  /** Asks for the compactions of a table, from this version on. */
  synchronized void follow(TableValue table) {
    if (!numberings.containsKey(table.numbering())) {
      numberings.put(table.numbering(), null);
    }
  }

  /**
   * Records that a table has been compacted.
   *
   * @param kept returns the rows of the old version that the new one has
   */
  synchronized void renumbered(TableValue before, Supplier<TableSnapshot> kept, TableValue after) {
    if (numberings.containsKey(before.numbering())) {
      numberings.put(before.numbering(), new Renumbering(kept.get(), after.numbering()));
      follow(after);
    }
  }

  /** Returns the numbers that some rows have in a later version. Fails if that cannot be known. */
  long[] renumber(long[] rows, TableValue from, TableValue to) {
    long[] now = rows;
    for (long numbering = from.numbering(); numbering != to.numbering(); ) {
      Renumbering compaction;
      synchronized (this) {
        compaction = numberings.get(numbering);
      }
      if (compaction == null || (now = compaction.kept.positions(now)) == null) {
        throw Draft.conflict();
      }
      numbering = compaction.next;
    }
    return now;
  }

  // ---- memory

  /**
   * Counts the old versions of tables that the transaction keeps alive. It ends if they do not fit,
   * or if its client has left.
   */
  @Override
  public synchronized boolean isValid() {
    if (isClosed || (client != null && client.isClosing())) {
      return false;
    }
    Map<List<?>, Long> byVersion = new HashMap<>();
    BiConsumer<ByteKey, TableValue> count =
        (key, table) ->
            byVersion.merge(List.of(key, table.numbering()), retainedBytes(key, table), Math::max);
    snapshot.forEach(count);
    states.forEach(state -> state.bases.forEach(count));
    retainedBytes = byVersion.values().stream().mapToLong(Long::longValue).sum();
    for (Renumbering compaction : numberings.values()) {
      retainedBytes += ENTRY_BYTES;
      for (RowGroup group : compaction == null ? List.<RowGroup>of() : compaction.kept.groups()) {
        retainedBytes += ENTRY_BYTES + group.memoryBytes();
      }
    }
    try {
      reserve();
      return true;
    } catch (NoMemoryException e) {
      return false;
    }
  }

  /**
   * Returns the memory that a version does not share with the stored one. It never waits for a
   * lock.
   */
  private long retainedBytes(ByteKey key, TableValue table) {
    Shard shard = keyspace.shardOfSlot(Slots.of(key.bytes(), 0, key.bytes().length));
    long bytes = ENTRY_BYTES + key.bytes().length;
    if (!shard.tryLock()) {
      return bytes; // the next check counts it
    }
    try {
      TableValue stored = stored(key);
      return bytes
          + (stored == null || stored.numbering() != table.numbering()
              ? table.bytes()
              : table.version().snapshot().bytesBeyond(stored.version().snapshot()));
    } finally {
      shard.unlock();
    }
  }

  /** Returns the table that a key has in memory, or null. Its shard must be locked. */
  private @Nullable TableValue stored(ByteKey key) {
    Entry name = new Entry().key(key.bytes(), 0, key.bytes().length, keyspace.seed());
    Partition partition = keyspace.shardOfSlot(name.slot()).partition(database);
    Entry record = partition == null ? null : partition.peek(name);
    return partition == null || record == null || record.isCold()
        ? null
        : TableValue.in(partition, record);
  }

  @Override
  public void closed() {
    synchronized (this) {
      isClosed = true;
      states.subList(1, states.size()).clear();
      snapshot.clear();
      numberings.clear();
    }
    onClose.accept(this);
  }
}
