package io.hydrion.execution.tracking;

import static io.hydrion.config.Directives.TRACKING_TABLE_MAX_KEYS;

import io.hydrion.config.Settings;
import io.hydrion.execution.change.ChangeOrigin;
import io.hydrion.execution.change.KeyChange;
import io.hydrion.execution.change.KeyListener;
import io.hydrion.execution.change.KeyListeners;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.execution.tracking.Tracker.Mode;
import io.hydrion.execution.tracking.Tracker.Options;
import io.hydrion.execution.tracking.Tracker.Scope;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.util.Bytes;
import io.hydrion.util.Scheduler;
import io.hydrion.util.SeededHash;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** Knows which clients may have cached which keys, and tells them of changes. Thread-safe. */
public final class Tracking implements KeyListener {
  /*
   * Reads are recorded, and changes reported, under the lock of the key's shard. So a change either
   * precedes a read or finds the reader in the table. A read forwarded to another node is recorded
   * before it is sent. When a limit is reached, clients get extra invalidations but never miss one.
   *
   * A writer's reply waits for the readers' event loops, because clients expect to find the
   * invalidation of a write that another of their connections has just made. It does not wait for
   * their sockets, or one slow reader would stop all writers of its keys.
   */

  /**
   * The longest key name that is tracked or sent, in bytes. A longer one invalidates the client's
   * whole cache.
   */
  public static final int NAME_MAX = 256 * 1024;

  private static final long TICK_MILLIS = 100;
  private static final int EVICTIONS_PER_TICK = 10_000;

  /** The tracking table may use this many bytes however small maxmemory is, if the heap allows. */
  private static final long TABLE_BYTES_MIN = 16 << 20;

  private final Settings settings;
  private final ServerFlags flags;
  private final MemoryBudget budget;
  private final Scheduler timers;
  private final KeyListeners listeners;

  /** The clients that have tracking on, by ID. */
  private final Map<Long, Tracker> trackers = new ConcurrentHashMap<>();

  private final TrackingTable table = new TrackingTable(id -> !trackers.containsKey(id));
  private final PrefixIndex prefixes = new PrefixIndex();
  private final InvalidationQueue.Account queues = new InvalidationQueue.Account();
  private final AtomicLong evictedKeys = new AtomicLong();
  private volatile boolean isActive;
  private volatile long keysMax;
  private volatile long tableBytesMax;

  // Whether the periodic tick is scheduled. Guarded by this.
  private boolean isTicking;

  public Tracking(
      Settings settings,
      MemoryBudget budget,
      Scheduler timers,
      KeyListeners listeners,
      ServerFlags flags) {
    this.flags = flags;
    this.listeners = listeners;
    this.settings = settings;
    this.budget = budget;
    this.timers = timers;
    budget.register(MemoryBudget.Part.TRACKING, () -> table.bytes() + queues.bytes.get());
    settings.addListener(this::applyLimits, TRACKING_TABLE_MAX_KEYS);
  }

  /** Whether any client tracks keys. If not, neither reads nor changes need to be reported. */
  public boolean isActive() {
    return isActive;
  }

  // ---- clients

  /** Turns a client's tracking on, or changes its options. */
  public synchronized void enable(Session session, Options options) {
    Session target = options.redirect();
    if (target != null) {
      attach(target);
    }
    Tracker tracker = attach(session);
    if (session.isClosing()) {
      return; // do not track a closing session: its cleanup may already have run
    }
    tracker.setOptions(options);
    trackers.put(session.id(), tracker);
    if (!isActive) {
      listeners.add(this);
      flags.enableCommandHooks();
      isActive = true;
    }
    if (!isTicking) {
      isTicking = true;
      tick(0);
    }
  }

  /** Adds a prefix of at most {@link #NAME_MAX} bytes to a client in broadcasting mode. */
  public synchronized void addPrefix(Session session, byte[] prefix) {
    Tracker tracker = trackers.get(session.id());
    if (tracker != null) {
      tracker.addPrefix(prefix);
      prefixes.add(prefix, tracker);
    }
  }

  /**
   * Subscribes another node to invalidations for all changes that originate here. That node handles
   * them in {@link #receive}.
   */
  public synchronized void addRelay(Session node) {
    attach(node).queue.setForNode();
    enable(node, new Options(Mode.BCAST, Scope.RELAY, false, null));
    addPrefix(node, Bytes.EMPTY);
  }

  private Tracker attach(Session session) {
    Tracker known = Tracker.of(session);
    if (known != null) {
      return known;
    }
    Tracker tracker = new Tracker(session, queues, SeededHash.newSeed() >>> 1 | 1);
    session.setTracking(tracker);
    return tracker;
  }

  /** Turns a client's tracking off. */
  public synchronized void disable(Session session) {
    Tracker tracker = trackers.remove(session.id());
    if (tracker != null) {
      tracker.prefixes().forEach(prefix -> prefixes.remove(prefix, tracker));
      tracker.setOptions(Options.OFF);
      if (trackers.isEmpty()) {
        isActive = false;
        listeners.remove(this);
        table.clear();
      }
    }
  }

  /** Removes a client whose connection has ended. */
  public void forget(Session session) {
    Tracker tracker = Tracker.of(session);
    if (tracker != null) {
      disable(session);
      tracker.queue.close();
    }
  }

  // ---- commands

  /** Records a command that has run for a client; the locks of its keys are still held. */
  public void ran(Session client, CommandSpec command, Arguments arguments) {
    // Do not track a script's declared keys as read: each command that it calls is tracked
    // separately.
    record(client, command, arguments, command.has(CommandFlags.READONLY) && !command.runsScript());
  }

  /** Records a command that is about to be sent to another node, and does not block there. */
  public void forwards(Session client, CommandSpec command, Arguments arguments) {
    record(client, command, arguments, command.has(CommandFlags.READONLY) || command.runsScript());
    if (command.has(CommandFlags.WRITE)) {
      // Invalidate the written keys now. The other node's invalidation may arrive after its reply,
      // and clients expect to read their own writes.
      Cause cause = new Cause(Cause.Kind.REMOTE, Tracker.writerId(client), Cause.NOW);
      forEachKey(command, arguments, key -> tellReaders(client.database(), key, cause));
    }
  }

  /**
   * Records a command that is about to block, possibly after background work. Invalidations cannot
   * be held until it replies, so keys that another node may read for it, or whose data is not
   * tracked, are invalidated right after the reply.
   */
  public void blocks(Session client, CommandSpec command, Arguments arguments) {
    Tracker tracker = Tracker.of(client);
    if (tracker == null) {
      return;
    }
    tracker.queue.setHeld(false);
    tracker.queue.wake();
    if (!tracker.cachesReads() || !command.has(CommandFlags.READONLY)) {
      return;
    } else if (tracker.options().scope() == Scope.CLUSTER
        || readsMoreThanItsKeys(command, arguments)) {
      forEachKey(command, arguments, tracker::invalidateAfterReply);
    } else if (tracker.options().mode() != Mode.BCAST) {
      forEachKey(command, arguments, key -> remember(tracker, key)); // it may time out
    }
  }

  private void record(Session client, CommandSpec command, Arguments arguments, boolean reads) {
    Tracker tracker = Tracker.of(client);
    if (tracker != null && tracker.options().mode() != Mode.OFF && !command.keySpecs().isEmpty()) {
      tracker.queue.setHeld(true);
      if (!reads || !tracker.cachesReads()) {
        return;
      } else if (readsMoreThanItsKeys(command, arguments)) {
        forEachKey(command, arguments, key -> tracker.invalidate(key, Cause.NOW));
      } else if (tracker.options().mode() != Mode.BCAST) {
        forEachKey(command, arguments, key -> remember(tracker, key));
      }
    }
  }

  /**
   * Whether a command's reply depends on data that cannot be tracked by its declared keys: event
   * streams, SORT_RO patterns, undeclared reads of a forwarded script, or keys that a value links
   * to.
   */
  private static boolean readsMoreThanItsKeys(CommandSpec command, Arguments arguments) {
    if (command.runsScript()) {
      return (command.flags(arguments) & CommandFlags.UNDECLARED_KEYS) != 0;
    } else if (command.readsUnknownKeys()) {
      for (int i = 2; i < arguments.argc(); i++) {
        for (int at = 0; at < arguments.length(i); at++) {
          if (arguments.bytes(i)[arguments.offset(i) + at] == '*') {
            return true;
          }
        }
      }
    }
    return command.has(CommandTrait.EXTERNAL_STATE)
        || (command.flags(arguments) & CommandFlags.FOLLOWS_LINKS) != 0;
  }

  private static void forEachKey(CommandSpec command, Arguments arguments, Consumer<byte[]> to) {
    command.keys(
        arguments,
        (i, flags) ->
            to.accept(name(arguments.bytes(i), arguments.offset(i), arguments.length(i))));
  }

  /**
   * Copies a key name, truncating an overlong one to just above the limit so that it is still
   * recognized as too long.
   */
  private static byte[] name(byte[] a, int off, int len) {
    return Bytes.copy(a, off, Math.min(len, NAME_MAX + 1));
  }

  private void remember(Tracker tracker, byte[] key) {
    if (key.length > NAME_MAX) {
      tracker.invalidateAll(Cause.NOW);
    } else {
      table.add(key, tracker.session.id());
      // If the tracking table is full, evict more bytes than the new key adds.
      evict(2 + key.length / 64);
    }
  }

  // ---- changes

  @Override
  public void keyChanged(KeyChange change, ChangeOrigin origin) {
    long writer = change.reason().isRequested() ? Tracker.writerId(origin.client()) : 0;
    boolean isOnlyHere = change.reason() == KeyChange.Reason.SLOT_MOVE;
    invalidate(change.database(), change.key().bytes(), cause(origin, isOnlyHere, writer));
  }

  @Override
  public void keysReplaced(Replacement why, ChangeOrigin origin) {
    invalidateAll(cause(origin, why == Replacement.FULL_SYNC, 0));
  }

  /**
   * Creates a cause whose invalidations are sent before the writer's reply, since the writer and
   * the caching client may be in the same application.
   */
  private static Cause cause(ChangeOrigin origin, boolean isOnlyHere, long writer) {
    Cause.Kind kind = isOnlyHere || origin.isReplaying() ? Cause.Kind.COPY : Cause.Kind.LOCAL;
    return new Cause(kind, writer, sending -> origin.beforeReply(sending::start));
  }

  private void invalidate(int database, byte[] changed, Cause cause) {
    byte[] key = changed.length <= NAME_MAX ? changed : name(changed, 0, changed.length);
    tellReaders(database, key, cause);
    prefixes.forEachMatch(
        key,
        (prefix, tracker) -> {
          if (tracker.hears(cause.kind())
              && !tracker.hasWritten(cause)
              && tracker.maySee(database, key)) {
            tracker.broadcast(prefix, database, key, cause);
          }
        });
  }

  private void tellReaders(int database, byte[] key, Cause cause) {
    table.removeIf(
        key,
        id -> {
          Tracker tracker = trackers.get(id);
          if (tracker == null || tracker.options().mode() == Mode.BCAST) {
            return true;
          } else if (!tracker.hears(cause.kind()) || !tracker.maySee(database, key)) {
            return false;
          } else if (tracker.hasWritten(cause)) {
            // Keep tracking the key for a cluster client that wrote it: by the time another node
            // reports that write, the client may have cached the key again.
            return tracker.options().scope() != Scope.CLUSTER;
          }
          tracker.invalidate(key, cause.afterCommand());
          return true;
        });
  }

  /** Reports that any key may have changed. */
  public void invalidateAll(Cause cause) {
    // Do not clear the table for a remote change: some clients are not notified of it, and must
    // stay tracked.
    boolean isForAll = cause.kind() != Cause.Kind.REMOTE;
    if (isActive && isForAll) {
      table.clear();
    }
    for (Tracker tracker : trackers.values()) {
      if (tracker.hears(cause.kind()) || (isForAll && tracker.options().scope() != Scope.RELAY)) {
        tracker.invalidateAll(cause.afterCommand());
      }
    }
  }

  /** Reports that any key of some slots may have changed. */
  public void invalidateSlots(BitSet slots, Cause.Kind kind) {
    if (isActive && !slots.isEmpty()) {
      table.removeSlots(slots, this::untrack);
      for (Tracker tracker : trackers.values()) {
        if (tracker.options().mode() == Mode.BCAST && tracker.hears(kind)) {
          tracker.invalidateAll(Cause.NOW);
        }
      }
    }
  }

  /** Applies a push message of a node for which this one is a {@linkplain #addRelay relay}. */
  public void receive(byte[] push) {
    if (Invalidation.Relayed.read(push) instanceof Invalidation.Relayed message) {
      List<Cause.Sending> afterAll = new ArrayList<>();
      Cause cause = new Cause(Cause.Kind.REMOTE, message.writer(), afterAll::add);
      message.keys().forEach(key -> invalidate(message.database(), key, cause));
      afterAll.forEach(Cause.Sending::start);
    } else {
      invalidateAll(Cause.of(Cause.Kind.REMOTE));
    }
  }

  /** Sends a client an invalidation for a key that was removed from the tracking table. */
  private void untrack(byte[] key, long id) {
    Tracker tracker = trackers.get(id);
    if (tracker != null && tracker.options().mode() != Mode.BCAST) {
      tracker.invalidate(key, Cause.NOW);
    }
  }

  // ---- limits

  private boolean isTableFull() {
    return table.keys() > keysMax || table.bytes() > tableBytesMax;
  }

  private void evict(int most) {
    for (int i = 0; i < most && isTableFull(); i++) {
      // Recheck the size under the lock, so that concurrent threads do not evict too many keys.
      synchronized (table) {
        if (isTableFull()) {
          evictedKeys.incrementAndGet();
          table.evict(this::untrack);
        }
      }
    }
  }

  private void applyLimits() {
    long wanted = settings.get(TRACKING_TABLE_MAX_KEYS);
    keysMax = wanted == 0 ? Long.MAX_VALUE : wanted;
    tableBytesMax =
        Math.min(Math.max(budget.smallShare(), TABLE_BYTES_MIN), budget.capacity() / 32);
    queues.limit = tableBytesMax / 2;
    evict(EVICTIONS_PER_TICK);
  }

  private void tick(long number) {
    synchronized (this) {
      isTicking = isActive;
      if (isTicking) {
        timers.after(TICK_MILLIS, () -> tick(number + 1));
      }
    }
    applyLimits();
    trackers.values().forEach(tracker -> tracker.tick(number));
  }

  // ---- statistics

  /** How many clients have tracking on. */
  public long clients() {
    return trackers.values().stream().filter(each -> each.options().scope() != Scope.RELAY).count();
  }

  /** Whether any client needs to hear of the changes on other nodes. */
  public boolean hasClusterClients() {
    return trackers.values().stream().anyMatch(each -> each.options().scope() == Scope.CLUSTER);
  }

  public long keys() {
    return table.keys();
  }

  /** The number of pairs of a key and a client that has read it. */
  public long items() {
    return table.items();
  }

  public int prefixes() {
    return prefixes.size();
  }

  /** How many keys have been invalidated because the table was full. */
  public long evictedKeys() {
    return evictedKeys.get();
  }

  /**
   * Returns how often a client's whole cache was invalidated because its invalidation queue
   * overflowed.
   */
  public long overflows() {
    return queues.overflows.get();
  }

  public void resetCounts() {
    evictedKeys.set(0);
    queues.overflows.set(0);
  }
}
