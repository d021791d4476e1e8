package io.hydrion.execution.dispatch;

import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Database;
import io.hydrion.execution.Effects;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.change.PostCommandTasks;
import io.hydrion.execution.eviction.Eviction;
import io.hydrion.execution.eviction.Reclaimer;
import io.hydrion.execution.session.InternalSession;
import io.hydrion.execution.session.ReplyBarrier;
import io.hydrion.execution.state.Pause;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import io.hydrion.util.Slots;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Reads and writes keys of database 0 for threads of the embedding application. Thread-safe. */
public final class DirectAccess {
  /*
   * Each shard has its own worker for these calls, used only under the shard's lock: calls on
   * different shards share nothing, and the number of workers does not depend on that of threads.
   * One additional worker runs the post-command tasks, after the lock is released.
   */
  private static final int KEY_BYTES = 256;

  private static final CommandSpec SET =
      CommandDefinition.row("set", -3, "string", "1.0.0", CommandFlags.WRITE | CommandFlags.DENYOOM)
          .syntax("key value")
          .summary("Sets a string.")
          .run((request, out) -> {})
          .command();

  private final ServerContext context;
  private final CommandExecutor executor;
  private final Eviction eviction;
  private final Reclaimer reclaimer;
  private final Pause pause;

  private final Consumer<ReplyBarrier> awaitBarrier;
  private final Keyspace keyspace;
  private final AtomicReferenceArray<@Nullable Caller> callers;

  /** The worker that serves blocked clients after a call. Guarded by its own monitor. */
  private final Worker settler;

  /**
   * @param awaitBarrier waits until a result has passed its barrier; throws when that fails
   */
  public DirectAccess(
      ServerContext context,
      CommandExecutor executor,
      Eviction eviction,
      Reclaimer reclaimer,
      Consumer<ReplyBarrier> awaitBarrier) {
    pause = context.pause();
    this.context = context;
    this.executor = executor;
    this.eviction = eviction;
    this.reclaimer = reclaimer;
    this.awaitBarrier = awaitBarrier;
    keyspace = context.keyspace();
    settler = new Worker(context);
    callers = new AtomicReferenceArray<>(keyspace.shardCount());
  }

  /** Per-shard state for direct calls, guarded by the shard's lock. */
  private static final class Caller {
    final Shard shard;
    final Worker worker;
    final Database db;
    final Entry entry = new Entry();
    final byte[] keyBytes = new byte[KEY_BYTES];

    Caller(Shard shard, Worker worker) {
      this.shard = shard;
      this.worker = worker;
      db = worker.request().db();
      int[] nothing = {};
      worker.request().point(InternalSession.SESSION, SET, Bytes.EMPTY, nothing, nothing, 0, 0);
    }

    /** Points the entry at a key, and refreshes the worker's clock. */
    void point(byte[] key, int slot, long seed) {
      worker.readClock();
      worker.effects().begin();
      int hash = (int) (SeededHash.of(key, 0, key.length, seed) >>> 32);
      if (key.length > KEY_BYTES) {
        entry.key(key, 0, key.length, slot, hash);
        return;
      }
      // Copy a short key into a reusable buffer. Storing a reference to the caller's array would
      // cost more (a GC write barrier) and keep that array alive.
      System.arraycopy(key, 0, keyBytes, 0, key.length);
      entry.key(keyBytes, 0, key.length, slot, hash);
    }
  }

  /** Drops references into the store, which would keep freed slabs in memory. Never waits. */
  public void forgetValues() {
    for (int i = 0; i < callers.length(); i++) {
      Caller caller = callers.get(i);
      if (caller != null && keyspace.shard(i).tryLock()) {
        try {
          caller.entry.clear();
          caller.worker.forgetValues();
        } finally {
          caller.shard.unlock();
        }
      }
    }
  }

  /**
   * Locks a key's shard, and returns the shard's call state with its entry set to that key. The
   * caller must then call {@link #end}.
   */
  private Caller begin(byte[] key) {
    int slot = Slots.of(key, 0, key.length);
    Shard shard = keyspace.shardOfSlot(slot);
    shard.lock();
    Caller caller = callers.getPlain(shard.index());
    if (caller == null) {
      caller = new Caller(shard, new Worker(context));
      callers.setPlain(shard.index(), caller);
    }
    caller.point(key, slot, keyspace.seed());
    return caller;
  }

  /** Like {@link #begin(byte[])}, once the server may run a command with these flags. */
  private Caller begin(byte[] key, int commandFlags) {
    while (true) {
      admit(commandFlags);
      Caller caller = begin(key);
      if (context.flags().refusal(commandFlags, 0) == null && !pause.holdsBack(commandFlags)) {
        return caller;
      }
      end(caller);
    }
  }

  /**
   * Waits for the end of a pause that applies to a command with these flags.
   *
   * @throws CommandError if the server's state refuses the command
   */
  private void admit(int commandFlags) {
    String error = context.flags().refusal(commandFlags, 0);
    if (error != null) {
      throw new CommandError(error);
    }
    for (long round = pause.round(); pause.holdsBack(commandFlags); round = pause.round()) {
      pause.awaitNextRound(round);
    }
  }

  /** Ends a call that has changed nothing. */
  private void end(Caller caller) {
    end(caller, false);
  }

  /**
   * Ends a call, and waits until the append log and, if required, the replicas have its changes.
   */
  private void end(Caller caller, boolean isChange) {
    Worker worker = caller.worker;
    PostCommandTasks changes = null;
    ReplyBarrier barrier;
    try {
      if (keyspace.stores().isUsed()) {
        worker.storeRules().finish(worker.request());
      }
      worker.effects().append();
      worker.keyChanges().deliver();
      if (keyspace.stores().isUsed()) {
        worker.storeRules().demote(worker.request());
      }
      worker.publishChanges();
      barrier =
          worker
              .takeBarrier()
              .followedBy(executor.barrier(InternalSession.SESSION, isChange, 0), 0);
      if (!worker.changes().isEmpty()) {
        changes = new PostCommandTasks(context.budget().work());
        changes.takeOver(worker.changes());
      }
    } finally {
      if (caller.entry.valueLength() > Heap.UNCHECKED_MAX) {
        caller.entry.clear(); // drop the large value now, so its memory can be reused
      }
      caller.shard.unlock();
    }
    if (changes != null) {
      settle(changes);
    }
    awaitBarrier.accept(barrier);
  }

  private void settle(PostCommandTasks changes) {
    synchronized (settler) {
      settler.begin(context.clock().nanos());
      try {
        settler.changes().takeOver(changes);
        executor.settle(settler);
      } finally {
        settler.end();
      }
    }
  }

  private void evictFor(int bytes) {
    if (eviction.isWithinLimit(0, bytes) && !reclaimer.needsAssistance()) {
      return;
    }
    Worker worker = executor.workers().take();
    try {
      reclaimer.assist(worker, bytes);
      if (!eviction.evictToLimit(worker, 0, bytes)) {
        throw new NoMemoryException("used memory is above maxmemory");
      }
    } finally {
      executor.workers().release(worker);
    }
  }

  public byte @Nullable [] get(byte[] key) {
    Caller caller = begin(key, CommandFlags.READONLY);
    try {
      return findString(caller) ? caller.entry.copyValue() : null;
    } finally {
      end(caller);
    }
  }

  public int get(byte[] key, byte[] into) {
    Caller caller = begin(key, CommandFlags.READONLY);
    try {
      if (!findString(caller)) {
        return -1;
      }
      Entry entry = caller.entry;
      int n = entry.valueLength();
      Buffers.copy(entry.bytes(), entry.valueOffset(), into, 0, Math.min(n, into.length));
      return n;
    } finally {
      end(caller);
    }
  }

  private static boolean findString(Caller caller) {
    Entry entry = caller.entry;
    if (!caller.db.read(entry)) {
      return false;
    }
    if (!entry.isString()) {
      throw new CommandError(Errors.WRONG_TYPE);
    }
    return true;
  }

  /** Sets a key; {@code ttlMillis} 0 means no expiry. */
  public void set(byte[] key, byte[] value, long ttlMillis) {
    admit(CommandFlags.WRITE); // before evicting, which a pause prevents
    evictFor(value.length);
    Caller caller = begin(key, CommandFlags.WRITE);
    try {
      Entry entry = caller.entry;
      long expireAt = ttlMillis == 0 ? Partition.NEVER : caller.worker.nowMillis() + ttlMillis;
      if (ttlMillis != 0 && expireAt <= 0) {
        throw new CommandError(Errors.invalidExpire("set"));
      }
      caller.db.write(entry);
      caller.db.strings().set(entry, value, 0, value.length, expireAt);
      Effects effects = caller.worker.effects();
      effects.named().begin(0, ttlMillis == 0 ? 3 : 5).word("SET").bytes(key).bytes(value);
      if (ttlMillis != 0) {
        effects.word("PXAT").number(expireAt);
        caller.db.signals().signalChange(entry, KeyspaceEvents.GENERIC, "expire");
      }
    } finally {
      end(caller, true);
    }
  }

  public boolean delete(byte[] key) {
    Caller caller = begin(key, CommandFlags.WRITE);
    try {
      boolean found = caller.db.write(caller.entry);
      if (found) {
        caller.db.delete(caller.entry, "del");
        caller.worker.effects().named().begin(0, 2).word("DEL").bytes(key);
      } else {
        caller.db.deleteMissing(caller.entry);
      }
      return found;
    } finally {
      end(caller, true);
    }
  }

  public boolean exists(byte[] key) {
    Caller caller = begin(key, CommandFlags.READONLY);
    try {
      return caller.db.readQuietly(caller.entry);
    } finally {
      end(caller);
    }
  }

  public long size() {
    admit(CommandFlags.READONLY);
    long size;
    keyspace.locks().lock(keyspace.allShards());
    try {
      size = keyspace.countKeys(0);
    } finally {
      keyspace.locks().unlock(keyspace.allShards());
    }
    awaitBarrier.accept(executor.barrier(InternalSession.SESSION, false, 0));
    return size;
  }
}
