package io.hydrion.execution;

import io.hydrion.config.Settings;
import io.hydrion.execution.change.PostCommandTasks;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.InternalSession;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Transaction;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.KeyFinder;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.store.Stores;
import io.hydrion.util.Buffers;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.time.Clock;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A running command: its arguments, which stay in the bytes that were received, and its client. A
 * flyweight that belongs to a worker; nothing of it is valid after the handler returns.
 */
public final class Request extends RequestArguments {
  /** The maximum length of a subcommand's name. */
  private static final int NAME_MAX = 128;

  private static final int UNKNOWN = -1;

  private final Worker worker;
  private final Entry[] entries = {new Entry(), new Entry(), new Entry()};
  private final Database database;
  private final RequestMemory memory;
  private final Suspension suspension = new Suspension(this);
  private int[] slots = {};
  private int[] hashes = {};
  private boolean hashed;
  private int flags;
  private boolean retried;
  private CommandSpec command;
  private Session session;

  Request(Worker worker) {
    this.worker = worker;
    database = new Database(this, worker);
    memory = new RequestMemory(this);
    command = CommandDefinition.NONE;
    session = InternalSession.SESSION;
  }

  /** Points at a command that is kept elsewhere. */
  void point(QueuedCommand queued, Session toSession) {
    int[] argOffsets = queued.offsets();
    point(
        toSession,
        queued.command(),
        queued.bytes(),
        argOffsets,
        queued.lengths(),
        0,
        argOffsets.length);
  }

  /** Points at a command among the received bytes. */
  public void point(
      Session toSession,
      CommandSpec toCommand,
      byte[] a,
      int[] argOffsets,
      int[] argLengths,
      int at,
      int n) {
    // Storing a reference into an old object costs a write barrier, and most stay the same.
    if (session != toSession) {
      session = toSession;
    }
    if (command != toCommand) {
      command = toCommand;
    }
    pointAt(a, argOffsets, argLengths, at, n);
    hashed = false;
    flags = UNKNOWN;
    if (retried) {
      retried = false;
    }
    suspension.reset();
    database.select(toSession.database());
  }

  /**
   * Marks the slots and hashes of the row's keys as known, indexed like the offsets. Only keys at
   * fixed positions have been hashed, and no keys of rows that have others too.
   */
  public void pointHashes(int[] keySlots, int[] keyHashes) {
    if (slots != keySlots) {
      slots = keySlots;
    }
    if (hashes != keyHashes) {
      hashes = keyHashes;
    }
    // Only the keys at fixed positions have been hashed, and they cannot be told from the others.
    hashed = command.firstKey() > 0 && !command.has(CommandFlags.MOVABLEKEYS);
  }

  /** The flags of this call; for EXEC also those of all queued commands. */
  public int flags() {
    int known = flags;
    if (known == UNKNOWN) {
      known = command.flags(this);
      Transaction transaction = session.transaction();
      if (transaction != null && command.has(CommandFlags.LOCKS_QUEUED)) {
        known = transaction.flagsOfExec(known);
      }
      if ((known & CommandFlags.FOLLOWS_LINKS) != 0 && keyspace().hasDistantLinks()) {
        known |= CommandFlags.UNDECLARED_KEYS;
      }
      flags = known;
    }
    return known;
  }

  /** Whether this call has any of these flags. */
  public boolean hasFlag(int anyOf) {
    return (flags() & anyOf) != 0;
  }

  /**
   * Drops references to all arrays: they may be large, and the next command may take long to
   * arrive.
   */
  void clear() {
    clearArguments();
    suspension.reset();
    for (Entry entry : entries) {
      entry.clear();
    }
  }

  /** See {@link Worker#forgetValues}. */
  void forgetValues() {
    for (Entry entry : entries) {
      entry.clear();
    }
    values().forgetValues();
  }

  /**
   * Resolves the subcommand that the first argument names, if the command has any.
   *
   * @return the command to run; null when there is no such subcommand
   */
  public @Nullable CommandSpec resolve(CommandSpec row) {
    if (!row.hasSubcommands() || argc == 1) {
      return row;
    }
    CommandSpec subcommand =
        length(1) > NAME_MAX ? null : row.subcommands().get(Bytes.lower(text(1)));
    if (subcommand != null) {
      command = subcommand;
      flags = UNKNOWN;
      hashed = false; // only the keys of the container's own row have been hashed
    }
    return subcommand;
  }

  /** The index of the shard of the key at an argument. */
  public int shardOfKey(int i) {
    return keyspace().shardIndexOfSlot(slot(i));
  }

  /** The keys of the client's current database. */
  public Database db() {
    return database;
  }

  /** The collections of that database. */
  public CollectionViews values() {
    return database.values();
  }

  /** The memory that this command may use. All of it is released when its handler returns. */
  public Budget budget() {
    return memory.budget();
  }

  /** The checks of what this command may take. */
  public RequestMemory memory() {
    return memory;
  }

  /** Makes the client wait. */
  public Suspension suspension() {
    return suspension;
  }

  @Override
  void checkText(int length) {
    memory.checkName(length);
  }

  /** Frees what the handler has needed, once it has returned. */
  void finish() {
    values().closeDrafts();
    memory.release();
  }

  public Settings settings() {
    return worker.context().settings();
  }

  public Clock clock() {
    return worker.context().clock();
  }

  public RandomGenerator random() {
    return worker.context().random();
  }

  public Keyspace keyspace() {
    return worker.context().keyspace();
  }

  public Worker worker() {
    return worker;
  }

  public Session session() {
    return session;
  }

  /** The client for which the command runs. A script's commands have a session of their own. */
  Session client() {
    return worker.isNested() ? worker.request().session : session;
  }

  public CommandSpec command() {
    return command;
  }

  /** The time at which the command began, in ms since the epoch. */
  public long now() {
    return worker.nowMillis();
  }

  /** Whether an expiry time has been reached; always false in a replay and in import-mode. */
  public boolean isPast(long millis) {
    return millis <= now() && !isReplaying() && !worker.context().flags().isImporting();
  }

  /** Whether a time is still ahead; always false when {@link #ignoresExpiry}. */
  public boolean isFuture(long millis) {
    return millis > now() && !ignoresExpiry();
  }

  /**
   * Whether expired keys exist for the command: it is being replayed, or its client copies keys
   * from another server.
   */
  boolean ignoresExpiry() {
    return isReplaying()
        || (session.modes().isImportSource && worker.context().flags().isImporting());
  }

  /**
   * Whether the command has already run elsewhere, so that time must not expire anything: it comes
   * from a log or from this server's primary.
   */
  public boolean isReplaying() {
    return worker.isReplaying() || session.isPrimary();
  }

  /** Whether the command rebuilds what another server had: in a replay, or from a backup. */
  public boolean isCopying() {
    return isReplaying() || session.isRestoring();
  }

  /**
   * Begins to name an effect of the command, which is logged in place of the command itself. The
   * given number of arguments, including the name, must follow. May be called again for more.
   */
  public Effects effect(int arguments) {
    return worker.effects().named().begin(effectDatabase(), arguments);
  }

  /** Whether the command means the same whichever database is selected. */
  public boolean isGlobal() {
    return command.keySpecs().isEmpty()
        && !command.has(CommandFlags.READONLY)
        && !command.has(CommandTrait.USES_DATABASE);
  }

  /** The database that the command is logged in. Its store may be gone, or not be persisted. */
  int effectDatabase() {
    Stores stores = keyspace().stores();
    int selected = database.index();
    boolean isPlain = !stores.isUsed() || (stores.of(selected) == null && stores.exists(selected));
    return isPlain || !isGlobal() ? selected : 0;
  }

  /**
   * Logs the deletion of a key as an effect of the command.
   *
   * @param lazily whether its value is freed in the background
   */
  public void deletionEffect(int key, boolean lazily) {
    effect(2).word(lazily ? "UNLINK" : "DEL").argument(this, key);
  }

  /** Logs the command as it was sent, even if it has changed nothing here. */
  public void logAsSent() {
    worker.effects().asSent(this);
  }

  /** Logs only the named effects of the command, whatever else it changes. */
  public void logOnlyNamed() {
    worker.effects().named();
  }

  /** Runs the command on replicas too, although it changes no key. */
  public void runOnReplicas() {
    worker.effects().propagateToReplicas(this);
  }

  /** Whether the command's effects are logged. */
  public boolean isLogged() {
    return worker.effects().isKept();
  }

  /** Counts changes without signalling them. */
  public void countChanges(long changes) {
    worker.stats().dirty += changes;
  }

  /**
   * Runs a task under the locks of all shards, for a command that has no keys and is not nested.
   */
  public @Nullable String underAllLocks(Supplier<@Nullable String> task) {
    assert !isNested();
    if (!worker.locks().holdAll(keyspace().allShards(), false)) {
      throw new CommandError(Errors.BUSY);
    }
    try {
      return task.get();
    } finally {
      worker.locks().release();
    }
  }

  /**
   * Locks one shard for one step of a command that names no keys but scans many. {@link #endStep}
   * must follow.
   */
  public void beginStep(int shard) {
    if (worker.isNested()) {
      worker.locks().holdMore(1L << shard);
    } else {
      keyspace().shard(shard).lock();
    }
  }

  /** Ends a step: keys that expired in it are logged, each as its own record. */
  public void endStep(int shard) {
    if (!worker.isNested()) {
      try {
        worker.effects().appendEach();
      } finally {
        worker.keyChanges().deliver();
        keyspace().shard(shard).unlock();
      }
    }
  }

  /**
   * An argument as a message for {@link #publish}. It is copied only if it has to wait.
   *
   * @throws NoMemoryException when there is no memory for that
   */
  public ByteBuffer message(int i) {
    if (!worker.isNested()) {
      return buffer(i).slice(offset(i), length(i));
    }
    budget().reserve(length(i));
    byte[] copy = BufferPool.tryTakeTight(length(i));
    if (copy == null) {
      throw NoMemoryException.forWork(length(i));
    }
    Buffers.copy(buffer(i), offset(i), copy, 0, length(i));
    return ByteBuffer.wrap(copy, 0, length(i));
  }

  /**
   * Publishes a {@link #message}, at once or when the transaction's locks are released.
   *
   * @return how many clients get it
   */
  public int publish(PubSub.Kind kind, byte[] channel, ByteBuffer message) {
    PubSub pubSub = worker.context().pubSub();
    if (!worker.isNested()) {
      return pubSub.publish(worker, kind, channel, message);
    }
    worker.changes().add(new PostCommandTasks.Message(kind, channel, message));
    return pubSub.receivers(kind, channel);
  }

  /** Runs a task after the command: what it sends to the client follows the reply. */
  public void afterReply(Runnable task) {
    worker.changes().add(new PostCommandTasks.AfterReplyTask(task));
  }

  /**
   * Whether the client may be blocked. Not within a transaction, whose commands reply as if they
   * had timed out.
   */
  public boolean mayBlock() {
    return !session.isInTransaction()
        && !worker.isNested()
        && session != InternalSession.SESSION
        && !isReplaying();
  }

  /** Whether the command may run on another thread while its client waits. */
  public boolean mayOffload() {
    return !worker.isNested()
        && worker.current() == session
        && session != InternalSession.SESSION
        && !isReplaying();
  }

  /** Marks the command as a retry or continuation: the client is already waiting. */
  void setRetry() {
    retried = true;
  }

  /**
   * Whether this is a retry for a waiting client, because one of its keys may be ready. A key of
   * the wrong type then counts as not ready: the handler blocks again.
   */
  public boolean isRetry() {
    return retried;
  }

  /** The key at an argument, not yet looked up. Valid until the next call. */
  public Entry key(int i) {
    return key(i, entries[0]);
  }

  /** As {@link #key}, looked up by {@link Database#read}. */
  public Entry readKey(int i) {
    Entry entry = key(i);
    database.read(entry);
    return entry;
  }

  /** As {@link #key}, looked up by {@link Database#write}. */
  public Entry writeKey(int i) {
    Entry entry = key(i);
    database.write(entry);
    return entry;
  }

  /** A second key, usable at the same time as {@link #key}. */
  public Entry otherKey(int i) {
    return key(i, entries[1]);
  }

  /** The key at an argument, in the caller's entry. */
  public Entry key(int i, Entry into) {
    int at = first + i;
    return hashed
        ? into.key(bytes, offsets[at], lengths[at], slots[at], hashes[at])
        : into.key(bytes(i), offsets[at], lengths[at], keyspace().seed());
  }

  /**
   * A key that a value links to, locked but not yet looked up. Call it before the first change.
   *
   * @throws CommandError if the server's first link between slots has appeared since the command
   *     took its locks
   */
  public Entry linkedKey(ByteKey name) {
    Entry entry = new Entry().key(name.bytes(), 0, name.bytes().length, keyspace().seed());
    Shard shard = keyspace().shardOfSlot(entry.slot());
    if (!shard.isHeld()) {
      if (!keyspace().locks().hasUndeclaredAccess()) {
        throw new CommandError("TRYAGAIN The key has just been linked to another one");
      }
      worker.locks().holdMore(1L << shard.index());
    }
    return entry;
  }

  /** Whether a command with one key, whose lock is held, may need that of another shard. */
  boolean mayFollowDistantLinks() {
    if (!keyspace().hasDistantLinks() || !hasFlag(CommandFlags.FOLLOWS_LINKS)) {
      return false;
    }
    Entry entry = key(1);
    Partition partition = keyspace().shardOfSlot(entry.slot()).partition(database.index());
    return partition != null
        && (partition.cold() != null
            || (partition.find(entry)
                && entry.isObject()
                && partition.object(entry).linksBeyond(entry.slot())));
  }

  /** An entry for iterating over keys. */
  public Entry walker() {
    return entries[2];
  }

  /** The shards of the command's keys; all shards if it demands them. */
  public long shardSet() {
    if (command.has(CommandFlags.ALL_SHARDS)) {
      return keyspace().allShards();
    }
    ShardSet set = new ShardSet();
    command.keys(this, (i, flags) -> set.bits |= 1L << keyspace().shardIndexOfSlot(slot(i)));
    return set.bits;
  }

  private static final class ShardSet {
    long bits;
  }

  /** The slot of the key at an argument. */
  public int slot(int i) {
    int at = first + i;
    return hashed ? slots[at] : Slots.of(bytes(i), offsets[at], lengths[at]);
  }

  /** A command contained in the arguments of this one, from the given argument to the last. */
  public Request tail(CommandSpec toCommand, int from) {
    Request tail = new Request(worker);
    tail.point(session, toCommand, bytes, offsets, lengths, first + from, argc - from);
    tail.detached = detached;
    return tail;
  }

  /**
   * Reports the positions of the command's keys, and how it uses each.
   *
   * @return false when the arguments are wrong and their keys are not known
   */
  public boolean keys(KeyFinder.Keys to) {
    return command.keys(this, to);
  }

  /** Receives the keys that decide where a command runs. */
  public interface Route {
    /**
     * Takes one key.
     *
     * @param request the command, or one that it has queued
     * @param argument the position of the key, or channel
     */
    void add(Request request, int argument);
  }

  /**
   * Reports what decides where in a cluster the command runs: its keys and shard channels, for EXEC
   * those of all queued commands.
   */
  public void route(Route to) {
    Transaction transaction = session.transaction();
    if (transaction == null || !command.has(CommandFlags.LOCKS_QUEUED)) {
      command.route(this, (i, keyFlags) -> to.add(this, i));
    } else {
      forEachCommand(queued -> queued.route(to));
    }
  }

  /** Passes on this command; for EXEC, each of the queued ones instead. */
  public void forEachCommand(Consumer<Request> to) {
    Transaction transaction = session.transaction();
    if (transaction == null || !command.has(CommandFlags.LOCKS_QUEUED)) {
      to.accept(this);
      return;
    }
    Request queued = worker.beginNested();
    try {
      for (QueuedCommand next : transaction.commands()) {
        queued.point(next, session);
        to.accept(queued);
      }
    } finally {
      worker.endNested();
    }
  }

  /** Whether the command is part of a transaction or script that is running. */
  public boolean isNested() {
    return worker.isNested();
  }

  /** Whether a script calls the command. */
  public boolean isCalledByScript() {
    return worker.isNested() && worker.isCalledByScript();
  }

  /** Whether this call writes; for EXEC whether any queued command does. */
  public boolean isWrite() {
    return hasFlag(CommandFlags.WRITE);
  }

  /**
   * A copy that outlives the read, for MULTI to queue.
   *
   * @throws NoMemoryException when there is no memory for it
   */
  QueuedCommand queue() {
    return queue(i -> null);
  }

  /**
   * As {@link #queue()}, with some arguments replaced.
   *
   * @param rewritten gives a new value for an argument; null: unchanged
   */
  QueuedCommand queue(IntFunction<byte @Nullable []> rewritten) {
    byte[] @Nullable [] others = new byte[argc][];
    int[] copyOffsets = new int[argc];
    int[] copyLengths = new int[argc];
    int size = 0;
    for (int i = 0; i < argc; i++) {
      byte[] other = rewritten.apply(i);
      others[i] = other;
      copyOffsets[i] = size;
      copyLengths[i] = other == null ? length(i) : other.length;
      size += copyLengths[i];
    }
    byte[] copy = BufferPool.tryTakeTight(size);
    if (copy == null) {
      throw NoMemoryException.forWork(size);
    }
    for (int i = 0; i < argc; i++) {
      byte[] other = others[i];
      Buffers.copy(
          other == null ? buffer(i) : ByteBuffer.wrap(other),
          other == null ? offset(i) : 0,
          copy,
          copyOffsets[i],
          copyLengths[i]);
    }
    return new QueuedCommand(command, flags(), copy, copyOffsets, copyLengths);
  }
}
