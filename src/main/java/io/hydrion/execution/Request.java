package io.hydrion.execution;

import io.hydrion.config.Settings;
import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.InternalSession;
import io.hydrion.execution.session.PubSub;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Transaction;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Copies;
import io.hydrion.memory.Heap;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.Reservation;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.LargeArgument;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.KeyFinder;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Stores;
import io.hydrion.util.Buffers;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.time.Clock;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A running command: its arguments, which stay in the bytes that were received, and its client. A
 * flyweight that belongs to a worker; nothing of it is valid after the handler returns.
 */
public final class Request implements Arguments {
  /** The maximum length of a subcommand's name. */
  private static final int NAME_MAX = 128;

  /** A command may use this much without asking: each thread runs only one. */
  private static final int UNRESERVED_MAX = 256 * 1024;

  /** Most commands arrive in the same short array. */
  private static final int VIEW_KEPT_MAX = 64 * 1024;

  /** Requests up to this size may always wait: they take no more than their clients do anyway. */
  private static final int WAITING_FREE = 4096;

  private static final Set<String> COLLECTIONS =
      Set.of("hash", "list", "set", "sorted-set", "geo", "stream", "array");

  private static final int UNKNOWN = -1;

  private final Worker worker;
  private final Entry[] entries = {new Entry(), new Entry(), new Entry()};
  private final Database database;
  private final Reservation reservation;
  private long neededBytes;
  private long handedOverBytes;
  private byte[] scratch = Bytes.EMPTY;
  private byte[] bytes = Bytes.EMPTY;

  /** The same bytes, as the store takes them. */
  private ByteBuffer view = Buffers.EMPTY;

  private byte[] viewed = Bytes.EMPTY;
  private @Nullable Detached detached;

  private int[] offsets = {};
  private int[] lengths = {};
  private int[] slots = {};
  private int[] hashes = {};
  private int first;
  private int argc;
  private boolean hashed;
  private int flags;
  private long redacted;
  private boolean retried;
  private Map<DatabaseKey, Long> attempts = new HashMap<>();
  private boolean waits;
  private @Nullable Wait wait;
  private @Nullable Work work;
  private @Nullable QueuedCommand retained;
  private CommandSpec command;
  private Session session;

  /** What a client that found nothing to take is to wait for. */
  record Wait(
      List<DatabaseKey> keys,
      QueuedCommand command,
      long timeoutMillis,
      Consumer<RespWriter> timeoutReply) {}

  /** Work to do without locks before a command can be finished. */
  record Work(Runnable task, CommandHandler then, Runnable last, boolean thenWrites) {}

  Request(Worker worker) {
    this.worker = worker;
    database = new Database(this, worker);
    reservation = worker.context().budget().work().reservation(MemoryBudget.Part.COMMANDS);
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
    if (bytes != a) {
      bytes = a;
    }
    if (offsets != argOffsets) {
      offsets = argOffsets;
    }
    if (lengths != argLengths) {
      lengths = argLengths;
    }
    forgetDetached();
    first = at;
    argc = n;
    hashed = false;
    flags = UNKNOWN;
    redacted = 0;
    if (retried) {
      retried = false;
    }
    forgetWait();
    database.select(toSession.database());
  }

  private void forgetWait() {
    retained = null;
    if (waits) {
      waits = false;
      wait = null;
      work = null;
    }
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

  /** Adds the detached arguments of a command that is alone in its batch. */
  public void pointDetached(RespDecoder decoder) {
    detached = new Detached(decoder);
    for (int i = 1; i < argc; i++) {
      if (largeArgument(i) != null) {
        offsets[first + i] = 0;
      }
    }
  }

  /** They are about to be released. */
  public void forgetDetached() {
    if (detached != null) {
      detached.copies.values().forEach(BufferPool::release);
      detached = null;
    }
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
    bytes = Bytes.EMPTY;
    forgetDetached();
    if (viewed.length > VIEW_KEPT_MAX) {
      viewed = Bytes.EMPTY;
      view = Buffers.EMPTY;
    }
    forgetWait();
    for (Entry entry : entries) {
      entry.clear();
    }
  }

  /** See {@link Worker#forgetValues}. */
  void forgetValues() {
    for (Entry entry : entries) {
      entry.clear();
    }
    db().forgetValues();
  }

  /**
   * Resolves the subcommand that the first argument names, if the command has any.
   *
   * @return the command to run; null when there is no such subcommand
   */
  public @Nullable CommandSpec resolve(CommandSpec row) {
    if (row.subcommands().isEmpty() || argc == 1) {
      return row;
    }
    CommandSpec subcommand =
        length(1) > NAME_MAX ? null : row.subcommands().get(text(1).toLowerCase(Locale.ROOT));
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
    return isReplaying() || (session.isImportSource() && worker.context().flags().isImporting());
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
        && !command.name().equals("flushdb");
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
    Effects unused = effect(2).word(lazily ? "UNLINK" : "DEL").argument(this, key);
  }

  /** Logs the command as it was sent, even if it has changed nothing here. */
  public void logAsSent() {
    worker.effects().asSent(this);
  }

  /** Logs only the named effects of the command, whatever else it changes. */
  public void logOnlyNamed() {
    Effects unused = worker.effects().named();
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
    reserve(length(i));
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

  /** The number of arguments, including the command's name. */
  @Override
  public int argc() {
    return argc;
  }

  /**
   * {@inheritDoc}
   *
   * @throws NoMemoryException when work-memory has no room for that copy
   */
  @Override
  public byte[] bytes(int i) {
    return detached == null ? bytes : detached.bytes(first + i, bytes);
  }

  @Override
  public ByteBuffer buffer(int i) {
    if (largeArgument(i) instanceof LargeArgument large) {
      return large.bytes();
    } else if (viewed != bytes) {
      viewed = bytes;
      view = ByteBuffer.wrap(bytes);
    }
    return view;
  }

  /** An argument that has a span of its own; null for any other. */
  public @Nullable LargeArgument largeArgument(int i) {
    return detached == null ? null : detached.decoder.detached(first + i);
  }

  /** The arguments of a client's command that are not among its bytes. */
  private static final class Detached {
    final RespDecoder decoder;
    private final Map<Integer, byte[]> copies = new HashMap<>();

    Detached(RespDecoder decoder) {
      this.decoder = decoder;
    }

    byte[] bytes(int position, byte[] otherwise) {
      if (!(decoder.detached(position) instanceof LargeArgument large)) {
        return otherwise;
      }
      return copies.computeIfAbsent(position, any -> copy(large.bytes()));
    }

    private static byte[] copy(ByteBuffer argument) {
      byte[] copy = BufferPool.tryTakeTight(argument.capacity());
      if (copy == null) {
        throw NoMemoryException.forWork(argument.capacity());
      }
      argument.get(0, copy, 0, argument.capacity());
      return copy;
    }
  }

  /** The length from the first byte of the name to the last byte of the last argument. */
  public int byteCount() {
    if (detached != null) {
      return (int) Math.min(respLength(), Integer.MAX_VALUE);
    }
    int last = first + argc - 1;
    return argc == 0 ? 0 : offsets[last] + lengths[last] - offsets[first];
  }

  /**
   * Reserves work-memory until the command ends. Call it before the first change.
   *
   * @throws NoMemoryException when that much is not free
   */
  public void reserve(long moreBytes) {
    neededBytes += moreBytes;
    if (neededBytes - reservation.bytes() >= UNRESERVED_MAX) {
      long missing = neededBytes - reservation.bytes();
      if (isReplaying()
          && Heap.fits(neededBytes, missing)) { // it must not be refused for others' work
        reservation.add(missing);
      } else if (!reservation.tryGrow(missing)) {
        neededBytes -= moreBytes;
        throw NoMemoryException.forWork(missing);
      }
    }
  }

  /**
   * Returns a zeroed array, which is {@linkplain #reserve reserved}.
   *
   * @throws NoMemoryException when that much is not free
   */
  public byte[] allocate(int length) {
    return grow(Bytes.EMPTY, length);
  }

  /** As {@link #allocate}, for a longer copy of an array, which it replaces. */
  public byte[] grow(byte[] array, int length) {
    reserve(length - array.length);
    return Copies.of(array, 0, length);
  }

  /**
   * Copies a range to the start of an array, which is valid until the next call.
   *
   * @throws NoMemoryException when there is no memory for it
   */
  public byte[] scratchCopy(ByteBuffer from, int offset, int length) {
    if (scratch.length < length) {
      scratch = grow(scratch, Math.max(length, 2 * Math.min(scratch.length, UNRESERVED_MAX)));
    }
    Buffers.copy(from, offset, scratch, 0, length);
    return scratch;
  }

  /** As {@link #reserve}; false instead of the exception. */
  public boolean tryReserve(long moreBytes) {
    try {
      reserve(moreBytes);
      return true;
    } catch (NoMemoryException e) {
      return false;
    }
  }

  /**
   * Checks that the command can wait for {@linkplain #await work}, during which it is kept as a
   * copy.
   *
   * @throws NoMemoryException when it is large, and work-memory is used up
   */
  public void reserveToWait() {
    if (!isRetry() && byteCount() > WAITING_FREE) {
      reserve(Math.max(byteCount(), UNRESERVED_MAX));
      unreserve(Math.max(0, UNRESERVED_MAX - byteCount()));
    }
  }

  /** Gives back a part of what it has reserved. */
  public void unreserve(long fewerBytes) {
    neededBytes -= fewerBytes;
    reservation.add(Math.min(0, neededBytes - reservation.bytes()));
  }

  /** What the handler had reserved when it made its client wait. */
  long takeHandedOver() {
    long taken = handedOverBytes;
    handedOverBytes = 0;
    return taken;
  }

  /** Frees what the handler has needed, once it has returned. */
  void finish() {
    database.closeDrafts();
    if (neededBytes != 0) {
      handedOverBytes = work == null ? 0 : neededBytes;
      neededBytes = 0;
      scratch = Bytes.EMPTY;
      reservation.close();
    }
  }

  /**
   * Refuses a command before it begins if it might run out of memory half-way.
   *
   * @throws NoMemoryException in that case
   */
  void checkMemory() {
    if (command.has(CommandFlags.DENYOOM) && (worker.isNested() || keyspace().slabs().isFull())) {
      checkDataLimit();
    }
    if (worker.isNested() && worker.changes().isFull() && isCalledByScript() && !isReplaying()) {
      throw NoMemoryException.forWork(0);
    }
    if (byteCount() > UNRESERVED_MAX) { // its keys are copied for watchers, events and the like
      boolean unused = keys((i, flags) -> checkName(length(i)));
      if (command.has(CommandFlags.DENYOOM) && COLLECTIONS.contains(command.group())) {
        checkElements();
      }
    }
  }

  private void checkElements() {
    for (int i = 1; i < argc; i++) {
      if (length(i) > elementLengthMax()) {
        throw NoMemoryException.forWork(length(i));
      }
    }
  }

  /** An element is loaded through a buffer, also when the server has filled up since. In bytes. */
  public long elementLengthMax() {
    return isCopying() ? Long.MAX_VALUE : worker.context().budget().work().limit() / 2;
  }

  /**
   * Refuses a command that may grow the data beyond maxmemory, as in Redis, when it would not load
   * again. The margin lets consumers drain a full server.
   *
   * @throws NoMemoryException in that case
   */
  public void checkDataLimit() {
    MemoryBudget budget = worker.context().budget();
    if (keyspace().slabs().isFull()
        || (!isReplaying() && budget.machineExcess() > budget.capacity() / 32)) {
      throw NoMemoryException.forData(byteCount());
    }
  }

  /**
   * Refuses a key, a field that expires or an option of this length if it takes more than an eighth
   * of work-memory. Such names are copied where nothing may fail any more.
   *
   * @throws NoMemoryException in that case
   */
  public void checkName(int length) {
    if (length > Heap.UNCHECKED_MAX
        && length > worker.context().budget().work().limit() / 8
        && !isReplaying()) {
      throw NoMemoryException.forWork(length);
    }
  }

  /** Writes the command as an array of bulk strings, which is how clients send it. */
  public void writeTo(RespWriter out) {
    out.array(argc);
    for (int i = 0; i < argc; i++) {
      out.bulk(buffer(i), offset(i), length(i));
    }
  }

  /** The length of what {@link #writeTo} writes. */
  public long respLength() {
    long sum = bulkHeader(argc);
    for (int i = 0; i < argc; i++) {
      sum += bulkHeader(length(i)) + length(i) + 2;
    }
    return sum;
  }

  private static int bulkHeader(int number) {
    return Bytes.decimalLength(number) + 3;
  }

  @Override
  public int offset(int i) {
    return offsets[first + i];
  }

  @Override
  public int length(int i) {
    return lengths[first + i];
  }

  /** Whether an argument is this lower-case word, ignoring case. */
  @Override
  public boolean is(int i, String word) {
    return length(i) == word.length()
        && Bytes.equalIgnoreCase(bytes(i), offset(i), length(i), word);
  }

  /** An argument as a Latin-1 string. */
  public String text(int i) {
    checkName(length(i));
    return Bytes.string(bytes(i), offset(i), length(i));
  }

  /** An argument up to its first zero byte, which is what Redis shows in most errors. */
  public String textOfC(int i) {
    int end = offset(i) + length(i);
    int zero = Bytes.indexOf(bytes(i), offset(i), end, '\0');
    checkName(length(i));
    return Bytes.string(bytes(i), offset(i), (zero < 0 ? end : zero) - offset(i));
  }

  /** At most this many bytes of an argument, as a Latin-1 string. */
  public String text(int i, int most) {
    return Buffers.string(buffer(i), offset(i), Math.min(length(i), most));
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

  /**
   * Blocks the client until one of the keys becomes ready and the command, run again, finds what it
   * needs, or until the timeout. The handler must not reply.
   *
   * @param firstKey the position of the first key to wait for
   * @param lastKey the position of the last one; less than the first: no keys
   * @param timeoutMillis 0: no timeout
   */
  public void block(
      int firstKey, int lastKey, long timeoutMillis, Consumer<RespWriter> timeoutReply) {
    block(firstKey, lastKey, timeoutMillis, timeoutReply, i -> null);
  }

  /**
   * As above.
   *
   * @param rewritten gives a new value for an argument when the command is run again; null:
   *     unchanged
   */
  public void block(
      int firstKey,
      int lastKey,
      long timeoutMillis,
      Consumer<RespWriter> timeoutReply,
      IntFunction<byte @Nullable []> rewritten) {
    if (!isRetry()) {
      reserve(BlockedClient.memory(lastKey - firstKey + 1, byteCount()));
    }
    waits = true;
    if (isRetry()) {
      return;
    }
    Set<DatabaseKey> keys = new LinkedHashSet<>();
    for (int i = firstKey; i <= lastKey; i++) {
      keys.add(new DatabaseKey(database.index(), new ByteKey(copy(i))));
    }
    wait = new Wait(List.copyOf(keys), queue(rewritten), timeoutMillis, timeoutReply);
  }

  /**
   * Makes clients blocked on a key retry at a time, in ms since the epoch, whether or not the key
   * has changed by then.
   */
  public void tryAgainAt(int key, long millis) {
    DatabaseKey waitedFor = new DatabaseKey(database.index(), new ByteKey(copy(key)));
    attempts.merge(waitedFor, millis, Math::min);
  }

  /** Removes and returns what was passed to {@link #tryAgainAt}. */
  Map<DatabaseKey, Long> takeAttempts() {
    if (attempts.isEmpty()) {
      return Map.of();
    }
    Map<DatabaseKey, Long> taken = attempts;
    attempts = new HashMap<>();
    return taken;
  }

  /**
   * Makes the client wait while a separate thread does work that needs no lock and may take long.
   * Then the command is finished under the locks of its keys, which may have changed meanwhile. The
   * handler must not reply.
   *
   * @param then runs in place of the command's handler; it may make the client wait again
   */
  public void await(Runnable task, CommandHandler then) {
    await(task, then, () -> {});
  }

  /** As above; {@code last} runs in any case, once the reply counts as the client's memory. */
  public void await(Runnable task, CommandHandler then, Runnable last) {
    waits = true;
    work = new Work(task, then, last, false);
  }

  /**
   * As above, where {@code then} makes the change of a write command. It waits while writes are
   * paused, and does not run if they have been refused meanwhile, as on a new replica.
   */
  public void awaitToWrite(Runnable task, CommandHandler then, Runnable last) {
    waits = true;
    work = new Work(task, then, last, isWrite());
  }

  /**
   * An argument for the task of {@link #await}, which must not change it. It lies in the copy that
   * a waiting command needs anyway.
   *
   * @throws NoMemoryException when there is no memory for that
   */
  public ByteBuffer retain(int i) {
    QueuedCommand copy = queue();
    retained = copy;
    return ByteBuffer.wrap(copy.bytes()).slice(copy.offsets()[i], length(i));
  }

  /** The copy that {@link #retain} has made. */
  @Nullable QueuedCommand retained() {
    return retained;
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

  /** Whether the command makes its client wait and has not replied. */
  public boolean waits() {
    return waits;
  }

  /** What the client is to wait for; null when it is already waiting, or waits for work. */
  @Nullable Wait waitForKeys() {
    return wait;
  }

  /** The work that the client is to wait for; null: none. */
  @Nullable Work work() {
    return work;
  }

  /** Hides an argument (among the first 64) from SLOWLOG and MONITOR because it is secret. */
  public void redact(int i) {
    if (i < Long.SIZE) {
      redacted |= 1L << i;
    }
  }

  /** The arguments hidden by {@link #redact}, one bit each. */
  long redacted() {
    return redacted;
  }

  void setRedacted(long arguments) {
    redacted = arguments;
  }

  @Override
  public boolean isRedacted(int i) {
    return i < Long.SIZE && (redacted & 1L << i) != 0;
  }

  public byte[] copy(int i) {
    return Copies.of(buffer(i), offset(i), length(i));
  }

  /** Whether an argument is a signed 64-bit integer in canonical decimal form. */
  @Override
  public boolean isLong(int i) {
    return length(i) <= Bytes.LONG_TEXT_MAX && Bytes.isLong(bytes(i), offset(i), length(i));
  }

  /** The value of an argument for which {@link #isLong} holds. */
  @Override
  public long longAt(int i) {
    return Bytes.parseLong(bytes(i), offset(i), length(i));
  }

  /**
   * An argument as a signed 64-bit integer.
   *
   * @throws CommandError when it is none
   */
  public long integer(int i) {
    return integer(i, Errors.NOT_INTEGER);
  }

  /** As above, with another error. */
  public long integer(int i, String error) {
    if (!isLong(i)) {
      throw new CommandError(error);
    }
    return longAt(i);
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
      boolean unused = command.route(this, (i, keyFlags) -> to.add(this, i));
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
  private QueuedCommand queue(IntFunction<byte @Nullable []> rewritten) {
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

  /** An argument as text; null if it is not valid UTF-8. */
  public @Nullable String utf8(int i) {
    checkName(length(i));
    String text = new String(bytes(i), offset(i), length(i), StandardCharsets.UTF_8);
    return Arrays.equals(Bytes.utf8(text), copy(i)) ? text : null;
  }
}
