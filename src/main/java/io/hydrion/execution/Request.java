package io.hydrion.execution;

import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;

import io.hydrion.config.Settings;
import io.hydrion.execution.session.InternalSession;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Transaction;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.CommandTrait;
import io.hydrion.protocol.spec.KeyFinder;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.time.Clock;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Predicate;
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
  private final RequestLocks locks;
  private final Propagation propagation;
  private final Suspension suspension = new Suspension(this);
  private int[] slots = {};
  private int[] hashes = {};
  private boolean hashed;
  private int flags;
  private CommandSpec command;
  private Session session;

  Request(Worker worker) {
    this.worker = worker;
    database = new Database(this, worker);
    memory = new RequestMemory(this);
    locks = new RequestLocks(this);
    propagation = new Propagation(this);
    command = CommandDefinition.NONE;
    session = InternalSession.SESSION;
  }

  /** Points this flyweight at a queued command. */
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

  /** Points this flyweight at a command in the receive buffer. */
  public void point(
      Session toSession,
      CommandSpec toCommand,
      byte[] a,
      int[] argOffsets,
      int[] argLengths,
      int at,
      int n) {
    // Assign only if changed: storing a reference in an old-generation object costs a GC write
    // barrier.
    if (session != toSession) {
      session = toSession;
    }
    if (command != toCommand) {
      command = toCommand;
    }
    pointAt(a, argOffsets, argLengths, at, n);
    hashed = false;
    flags = UNKNOWN;
    suspension.begin();
    database.select(toSession.database());
  }

  /**
   * Supplies the precomputed slots and hashes of the command's keys, indexed like the argument
   * offsets. They are used only for commands whose keys are all at fixed positions.
   */
  public void pointHashes(int[] keySlots, int[] keyHashes) {
    if (slots != keySlots) {
      slots = keySlots;
    }
    if (hashes != keyHashes) {
      hashes = keyHashes;
    }
    // Precomputed hashes cover only keys at fixed positions, so commands with movable keys cannot
    // use them.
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

  /**
   * Returns to the state of a new request, which stands for changes that no client has asked for.
   */
  void recycle() {
    clear();
    suspension.begin();
    command = CommandDefinition.NONE;
    session = InternalSession.SESSION;
    argc = 0;
    flags = 0;
    hashed = false;
    database.select(0);
  }

  /** Drops this request's references to stored values; see {@link Worker#forgetValues}. */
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
      // Discard the precomputed key hashes, which were for the parent command's key positions.
      hashed = false;
    }
    return subcommand;
  }

  /** The keys of the client's current database. */
  public Database db() {
    return database;
  }

  /** Returns the views for accessing collection values in the client's current database. */
  public CollectionViews values() {
    return database.values();
  }

  /** The memory that this command may use. All of it is released when its handler returns. */
  public Budget budget() {
    return memory.budget();
  }

  /** Returns the helper that checks this command's memory use against its limits. */
  public RequestMemory memory() {
    return memory;
  }

  /**
   * Returns the handle with which a handler makes its client wait for keys or for background work.
   */
  public Suspension suspension() {
    return suspension;
  }

  public RequestLocks locks() {
    return locks;
  }

  public Propagation propagation() {
    return propagation;
  }

  @Override
  void checkText(int length) {
    memory.checkName(length);
  }

  /** Releases the handler's temporary values and reserved memory after it has returned. */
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

  /**
   * Whether a timestamp is in the future. Always false if the command {@linkplain #ignoresExpiry
   * ignores expiry}.
   */
  public boolean isFuture(long millis) {
    return millis > now() && !ignoresExpiry();
  }

  /**
   * Whether the command treats expired keys as still existing, because it is being replayed or its
   * client is importing keys from another server.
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

  /**
   * Returns the length in bytes up to which the command may grow a string. A replayed command has
   * already passed the limit of the server that first ran it.
   */
  public long stringLengthMax() {
    return isReplaying() ? Integer.MAX_VALUE : settings().get(PROTO_MAX_BULK_LEN);
  }

  /**
   * Whether the command rebuilds what another server had: in a replay, a restore or an import. It
   * may then have any form that a primary propagates.
   */
  public boolean isCopying() {
    return isReplaying() || session.isRestoring();
  }

  /** Whether the command means the same whichever database is selected. */
  public boolean isGlobal() {
    return command.keySpecs().isEmpty()
        && !command.has(CommandFlags.READONLY)
        && !command.has(CommandTrait.USES_DATABASE);
  }

  /** Runs a task after the command: what it sends to the client follows the reply. */
  public void afterReply(Runnable task) {
    worker.changes().addTask(task);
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

  /**
   * Like {@link #key}, but uses a second reusable entry, so that a command can access two keys at
   * once.
   */
  public Entry otherKey(int i) {
    return key(i, entries[1]);
  }

  /** Points the caller's entry at the key at argument {@code i}, and returns it. */
  public Entry key(int i, Entry into) {
    int at = first + i;
    return hashed
        ? into.key(bytes, offsets[at], lengths[at], slots[at], hashes[at])
        : into.key(bytes(i), offsets[at], lengths[at], keyspace().seed());
  }

  /** Returns a reusable {@link Entry} for commands that iterate over keys. */
  public Entry walker() {
    return entries[2];
  }

  /** The slot of the key at an argument. */
  public int slot(int i) {
    int at = first + i;
    return hashed ? slots[at] : Slots.of(bytes(i), offsets[at], lengths[at]);
  }

  /**
   * Returns a request for the command embedded in this one's arguments, starting at index {@code
   * from}.
   */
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
     * Receives one key or shard channel that is used for routing.
     *
     * @param request the command, or for EXEC a queued command
     * @param argument the position of the key or channel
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

  /** Passes this command to the consumer or, for EXEC, each of the queued commands. */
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

  /** Whether this command or, for EXEC, one of the queued commands passes a test. */
  public boolean anyCommand(Predicate<Request> test) {
    boolean[] found = {false};
    forEachCommand(each -> found[0] = found[0] || test.test(each));
    return found[0];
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
   * Returns a copy of this command that outlives the receive buffer, for MULTI to queue.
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
