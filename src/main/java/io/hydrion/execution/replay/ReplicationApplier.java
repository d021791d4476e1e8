package io.hydrion.execution.replay;

import static io.hydrion.config.Directives.RDB_SKIP_UNKNOWN_TYPES;

import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.Database;
import io.hydrion.execution.Databases;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Transactions;
import io.hydrion.execution.Worker;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Transaction;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.Span;
import io.hydrion.memory.WorkMemory;
import io.hydrion.persistence.log.Inserts;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.LargeArgument;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.Keyspace;
import io.hydrion.store.LockWaiter;
import io.hydrion.store.ShardBusyException;
import io.hydrion.store.Stores;
import io.hydrion.store.tier.TierException;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies the replication stream from this server's primary. Its commands bypass all checks, and
 * run as they did on the primary regardless of the current time. The first command that fails ends
 * the stream before it is acknowledged. Belongs to one thread.
 */
public final class ReplicationApplier implements RecordedCommands.Target {
  /*
   * The buffer holds the bytes from `start` on, which have not yet been forwarded to this server's
   * own replicas. A command's bytes are forwarded under the locks of the keys it changed, and a
   * transaction's all at once. A snapshot therefore always sees data that matches the replication
   * offset.
   *
   * A long transaction moves from the buffer into the slabs, piece by piece. Its queued commands
   * and then the backlog refer to those pieces, so it takes its own size once, as on the primary.
   */
  private static final Logger LOG = LoggerFactory.getLogger(ReplicationApplier.class);
  private static final int BUFFER_MIN = 64 * 1024;
  private static final int BUFFER_MAX = Integer.MAX_VALUE - 128;
  private static final int KEPT_MAX = 1024 * 1024;
  private static final int SPILLED_MIN = 256 * 1024;

  /** A shorter command takes less memory as a copy than as a reference. */
  private static final int REFERRED_MIN = 256;

  private static final int REASON_MAX = 300;
  private static final String NO_MEMORY = "no memory for a command of the primary";

  private final ServerContext context;
  private final CommandExecutor executor;
  private final Transactions transactions;
  private final Session session;
  private final IntSupplier database;
  private final Worker worker;
  private final RecordedCommands commands;

  /**
   * Whether the incoming replication stream is forwarded verbatim to this server's replicas, rather
   * than re-encoded from its effects.
   */
  private final boolean forwardsStream;

  private volatile boolean hasFailed;
  private final AtomicReference<@Nullable String> divergence = new AtomicReference<>();
  private volatile boolean isStopped;
  private volatile boolean isWaitingForLock;

  /** When the changes that arrived during the latest wait for a lock should have been applied. */
  private volatile long caughtUpNanos;

  private byte[] buffer = Bytes.EMPTY;
  private int start;

  /** The buffer offset up to which commands have been decoded. */
  private int decoded;

  private int end;

  /**
   * Large arguments that are part of the stream but held outside the buffer. Each holds a reference
   * to its memory span.
   */
  private final Inserts inserts = new Inserts();

  /** The pieces of the current transaction that have left the buffer. The inserts own them. */
  private final List<Span> spilled = new ArrayList<>();

  /** The part of the latest large argument that is still to be received. */
  private ByteBuffer unfilled = Buffers.EMPTY;

  /**
   * @param session represents the primary; keeps its selected database between connections
   * @param forwardsStream whether this server is a replica that forwards the stream verbatim to its
   *     own replicas. If false, the commands become part of this server's own replication stream.
   */
  public ReplicationApplier(
      ServerContext context,
      CommandExecutor executor,
      Transactions transactions,
      Session session,
      boolean forwardsStream) {
    this.forwardsStream = forwardsStream;
    caughtUpNanos = context.clock().nanos();
    this.context = context;
    context.flags().enableCommandHooks();
    this.executor = executor;
    this.transactions = transactions;
    this.session = session;
    database = session::database;
    worker = new Worker(context);
    worker.out().setErrorListener(text -> failed(worker.request(), text));
    commands = new RecordedCommands(context, worker, session);
    session.setPeer(Session.Peer.PRIMARY);
    session.decoder().setBulkLengthMax(Integer.MAX_VALUE);
  }

  private void failed(Request request, String text) {
    String name = request.command().fullName();
    // Most errors mean that the replica has diverged. The exceptions are REPLCONF, which changes no
    // key, and errors that local writes on a writable replica could have caused.
    if (Errors.isOutOfMemory(text)
        || text.equals(Errors.DB_INDEX)
        || text.startsWith(TierException.PREFIX)
        || !(name.equals("replconf") || context.flags().isWritableReplica())) {
      diverge("'" + name + "' has failed: " + text);
    }
    report(name, text);
  }

  private void report(String command, String error) {
    hasFailed = true;
    LOG.error(
        "== CRITICAL == This replica is sending an error to its master: '{}' after processing the"
            + " command '{}'",
        Printable.withoutQuotes(error),
        command);
    context.telemetry().errors().countUnexpected(error);
  }

  private void diverge(String reason) {
    String line = Printable.line(Printable.abbreviate(reason, REASON_MAX));
    if (divergence.compareAndSet(null, line) && forwardsStream) {
      // The offset is about to cover the lost change, so a restart must not resume there.
      context.journal().suspendMarkers();
    }
  }

  /** Forgets what has been received but not applied: the primary will send it again. */
  public void reset() {
    session.decoder().reset();
    session.decoder().releaseDetached();
    inserts.release();
    spilled.clear();
    unfilled = Buffers.EMPTY;
    transactions.forget(session);
    buffer = Bytes.EMPTY;
    start = 0;
    decoded = 0;
    end = 0;
  }

  /** Retires the worker; the applier is no longer used. */
  public void close() {
    reset();
    worker.retire();
  }

  /**
   * Receives bytes of the replication stream, and applies all complete commands.
   *
   * @throws IOException on a protocol error, or if a command cannot be applied
   */
  public void receive(byte[] a, int off, int len) throws IOException {
    session.activity().inputBytes += len;
    int ofArgument = Math.min(len, unfilled.remaining());
    if (ofArgument > 0) {
      unfilled.put(a, off, ofArgument);
    }
    if (ofArgument < len) {
      apply(a, off + ofArgument, len - ofArgument);
      spillTransaction();
      detachLargeArgument();
    }
  }

  private void spillTransaction() throws IOException {
    int length = decoded - start;
    if (length < SPILLED_MIN || session.decoder().hasDetached()) {
      return;
    } else if (inserts.length() + end - start > BUFFER_MAX || !Heap.fits(length, length)) {
      diverge(NO_MEMORY);
      checkNotDiverged();
    }
    Span piece = context.keyspace().slabs().copyArgument(ByteBuffer.wrap(buffer), start, length);
    inserts.spill(buffer, start, decoded, piece, 0);
    spilled.add(piece);
    piece.release();
    start = decoded;
    moveTo(buffer);
  }

  /**
   * Moves a partly received large argument into its own memory span, which the store can adopt
   * without copying.
   */
  private void detachLargeArgument() {
    RespDecoder decoder = session.decoder();
    int length = decoder.awaitedLength();
    int arrived = end - decoded - decoder.awaitedOffset();
    if (length >= WorkMemory.LARGE_BYTES
        && arrived < length
        && end - start + inserts.length() + length <= BUFFER_MAX) {
      LargeArgument large =
          LargeArgument.tryAllocate(context.keyspace().slabs(), decoder.awaitedOffset(), length);
      if (large != null) {
        end -= arrived;
        unfilled = large.bytes().duplicate().put(buffer, end, arrived);
        // Compact the buffer before recording the large argument's offset in it, because compacting
        // later would invalidate that offset.
        moveTo(buffer);
        inserts.add(end, large.bytes(), large.span());
        decoder.detach(large);
      }
    }
  }

  private void apply(byte[] a, int off, int len) throws IOException {
    reserve(len);
    System.arraycopy(a, off, buffer, end, len);
    end += len;
    worker.begin(session, end - decoded, buffer.length - end);
    worker.out().setMuted(true);
    try {
      decoded = commands.read(buffer, decoded, end, this);
      checkNotDiverged();
    } catch (RuntimeException | Error e) {
      diverge(e.toString());
      throw e;
    } finally {
      session.activity().commands += worker.commandsInBatch();
      worker.end();
    }
    // Help to defragment memory after applying writes, as writing threads do on the primary.
    if (forwardsStream) {
      executor.assistReclaim(worker, len);
    }
    String misuse = session.decoder().error();
    if (misuse != null) {
      throw new IOException("the primary has sent an invalid command: " + misuse);
    }
  }

  private void checkNotDiverged() throws IOException {
    String reason = divergence.get();
    if (reason != null) {
      throw new IOException("a change cannot be applied here: " + reason);
    }
  }

  private void reserve(int more) throws IOException {
    int kept = end - start;
    if (buffer.length - end >= more && kept > 0) {
      return;
    }
    byte[] target = buffer;
    if (buffer.length < kept + more || (buffer.length > KEPT_MAX && kept + more < KEPT_MAX / 2)) {
      long wanted =
          Math.max(BUFFER_MIN, session.decoder().bufferLength(decoded - start, (long) kept + more));
      byte[] larger = wanted > BUFFER_MAX ? null : BufferPool.tryTake((int) wanted);
      if (larger == null) {
        // A partial resync would send the same command again, whereas a full sync gets past it.
        diverge(NO_MEMORY);
        throw new IOException(NO_MEMORY);
      }
      target = larger;
    }
    moveTo(target);
  }

  /** Moves the bytes from {@link #start} on to the beginning of an array, which may be the same. */
  private void moveTo(byte[] target) {
    System.arraycopy(buffer, start, target, 0, end - start);
    if (target != buffer) {
      BufferPool.release(buffer);
      buffer = target;
    }
    decoded -= start;
    end -= start;
    start = 0;
  }

  @Override
  public void run(Request request, int after) throws IOException {
    Transaction transaction = session.transaction();
    if (transaction != null && !request.command().has(CommandFlags.NOT_QUEUED)) {
      queue(transaction, request);
      return;
    }
    if (context.keyspace().stores().tier() != null) {
      requireDisk();
      worker.locks().release();
      worker.storeRules().prefetch(request);
    }
    checkNotDiverged();
    boolean begins = request.command().name().equals("multi");
    // REPLCONF may carry event store records that cannot be applied while the disk is full, so
    // forward it to sub-replicas only after it succeeds.
    boolean mayBePutOff = request.command().name().equals("replconf");
    boolean isSignal = isSignal(request);
    if (!begins && !mayBePutOff && !isSignal && forwardsStream) {
      worker.appender().setSource(buffer, start, after - start, inserts, database);
    }
    execute(request);
    // The command could not be applied, so drop the replication link. The primary resends the
    // command after the reconnect.
    if (session.isClosing()) {
      throw new IOException("'" + request.command().fullName() + "' cannot be applied now");
    }
    if (isSignal && forwardsStream) {
      context.journal().passSignal(buffer, start, after - start);
    } else if (mayBePutOff && forwardsStream) {
      context.journal().pass(buffer, start, after - start, inserts, session.database());
    }
    if (!begins) {
      // Forward the command to sub-replicas now, in case it changed nothing and so has not been
      // forwarded yet.
      worker.appender().passSource();
      start = after;
      inserts.release();
      spilled.clear();
    }
    checkNotDiverged();
  }

  private void queue(Transaction transaction, Request request) throws IOException {
    int queued = transaction.size();
    boolean isLong = transaction.bytes() >= SPILLED_MIN;
    if (!transactions.add(session, transaction, request)) {
      diverge(NO_MEMORY);
      checkNotDiverged();
    }
    if (isLong && transaction.size() > queued && request.byteCount() >= REFERRED_MIN) {
      int piece = spilled.size();
      int[] offsets = new int[request.argc()];
      Arrays.setAll(offsets, i -> request.offset(i) - start);
      @Nullable LargeArgument[] large = new LargeArgument[offsets.length];
      Arrays.setAll(large, request::largeArgument);
      transaction.referToLast(i -> argument(large[i], piece, offsets[i]));
    }
  }

  /** Returns a view that begins at an argument of the transaction. Its last piece is the buffer. */
  private ByteBuffer argument(@Nullable LargeArgument large, int piece, int offset) {
    if (large != null) {
      return large.bytes().duplicate();
    } else if (piece == spilled.size()) {
      return ByteBuffer.wrap(buffer).position(start + offset);
    }
    Span span = spilled.get(piece);
    return span.buffer().slice(span.offset() + offset, span.length() - offset);
  }

  /** Whether a command is one that a primary sends only to keep in touch with its replicas. */
  private boolean isSignal(Request request) {
    String name = request.command().name();
    return inserts.isEmpty()
        && (name.equals("ping")
            || (name.equals("replconf") && request.argc() > 1 && request.is(1, "getack")));
  }

  /**
   * Ends the replication connection while the disk tier has failed, since tiered stores would
   * otherwise fill the heap.
   */
  private void requireDisk() throws IOException {
    Stores stores = context.keyspace().stores();
    TierException failure = stores.tierFailure();
    if (failure != null
        && stores.all().stream().anyMatch(store -> store.isTiered() && store.hasOutrunDisk())) {
      throw new IOException(failure.getMessage(), failure);
    }
  }

  /** Runs a command, once it has its locks. */
  private void execute(Request request) throws IOException {
    try {
      runChecked(request);
    } catch (ShardBusyException busy) {
      whenUnlocked(() -> runChecked(request));
    }
  }

  private void runChecked(Request request) {
    CommandExecutor.Outcome outcome;
    do {
      outcome = executor.run(worker, request, context.flags().restrictions());
    } while (outcome != CommandExecutor.Outcome.DONE);
  }

  /**
   * Repeats an attempt until it gets its locks.
   *
   * @throws IOException if the applier is stopped while it waits
   */
  private void whenUnlocked(Runnable attempt) throws IOException {
    try (LockWaiter waiter = new LockWaiter()) {
      while (true) {
        try {
          attempt.run();
          return;
        } catch (ShardBusyException busy) {
          awaitLock(waiter, busy);
          checkNotStopped();
          worker.readClock();
        }
      }
    }
  }

  private void awaitLock(LockWaiter waiter, ShardBusyException miss) {
    long began = context.clock().nanos();
    isWaitingForLock = true;
    waiter.await(miss, () -> isStopped);
    long now = context.clock().nanos();
    caughtUpNanos = now + Math.max(0, caughtUpNanos - began) + (now - began);
    isWaitingForLock = false;
  }

  /** Whether a change is waiting for a lock, for example behind a client's script. */
  public boolean isWaitingForLock() {
    return isWaitingForLock;
  }

  /** Whether a wait for a lock has ended so recently that changes may still be queued behind it. */
  public boolean isCatchingUp() {
    return context.clock().nanos() - caughtUpNanos < 0;
  }

  /** Whether a command could not run as it did at the primary. */
  public boolean hasFailed() {
    return hasFailed;
  }

  /**
   * Returns why a change was lost, so that only a full sync can restore the primary's data, or null
   * if none was lost. A replica's append log then gets no replication offsets, until the caller has
   * replaced the replication ID and {@linkplain io.hydrion.persistence.log.Journal#resumeMarkers
   * resumed} them.
   */
  public @Nullable String divergence() {
    return divergence.get();
  }

  @Override
  public void refuse(String why) throws IOException {
    report("<unknown>", "ERR " + why);
    diverge(why);
    checkNotDiverged();
  }

  /**
   * Skips an unknown command if rdb-skip-unknown-types is set, since skipping an unknown module's
   * values implies skipping its commands.
   */
  @Override
  public void refuseUnknown(String why) throws IOException {
    if (context.settings().get(RDB_SKIP_UNKNOWN_TYPES)) {

      report("<unknown>", "ERR " + why);
    } else {
      refuse(why);
    }
  }

  /**
   * Swaps all keys with those that a full sync has loaded into hidden databases.
   *
   * @param before runs first, while no command is running; if it throws, nothing is swapped
   */
  public void replaceKeys(Runnable before) throws IOException {
    Keyspace keyspace = context.keyspace();
    runAlone(
        () -> {
          before.run();
          Database db = worker.request().db();
          for (int i = 0; i < keyspace.databases(); i++) {
            Databases.swap(db, i, keyspace.stores().capacity() + i);
          }
          keyspace.stores().adoptLoaded();
        });
  }

  /**
   * Runs a task exclusively, while no command, script or function is running.
   *
   * @throws IOException if the applier is stopped while waiting for them to end
   */
  public void runAlone(Runnable task) throws IOException {
    whenUnlocked(() -> worker.locks().holdAll(context.keyspace().allShards()));
    try {
      worker.readClock();
      task.run();
    } finally {
      worker.locks().release();
    }
    executor.settle(worker);
  }

  /**
   * Makes the applier give up waiting for locks; any thread may call this. A transaction with
   * REPLICAOF holds its locks while it waits for the applier to end.
   */
  public void stop() {
    isStopped = true;
    context.keyspace().locks().wakeWaiters();
  }

  private void checkNotStopped() throws IOException {
    if (isStopped) {
      throw new IOException("replication has been stopped");
    }
  }
}
