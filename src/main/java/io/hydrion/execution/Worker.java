package io.hydrion.execution;

import io.hydrion.execution.change.KeyspaceEventCollector;
import io.hydrion.execution.change.PendingChanges;
import io.hydrion.execution.change.PostCommandTasks;
import io.hydrion.execution.metrics.CommandTimer;
import io.hydrion.execution.metrics.LoopWatch;
import io.hydrion.execution.metrics.WorkerStats;
import io.hydrion.execution.pubsub.MessageSender;
import io.hydrion.execution.session.PendingReplies;
import io.hydrion.execution.session.ReplyBarrier;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.Usage;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.protocol.CommandBatch;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.security.audit.LogTags;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * What one thread needs to run commands: the parsed batch, the current request, the replies, the
 * locks, and the counters. Belongs to that thread; others only read the counters.
 */
public final class Worker implements MessageSender {
  /**
   * A subscriber with more than this many unsent bytes applies backpressure to publishers of large
   * messages.
   */
  private static final int BACKLOG_BYTES = 1 << 20;

  /** How often to call {@link #forgetValues} for an idle worker. */
  public static final long FORGET_MILLIS = 1000;

  /**
   * How often a busy worker calls {@link #forgetValues} itself, since another thread may be waiting
   * for a slab to be freed.
   */
  private static final long BUSY_FORGET_MILLIS = 5;

  private final ServerContext context;
  private final CommandBatch batch = new CommandBatch();
  private final Prefetch prefetch;
  private final RespWriter out;
  private final WorkerStats stats;
  private final CommandTimer timer;
  private final LoopWatch watch;
  private final HeldLocks locks;
  private final OptimisticReader optimisticReader;
  private final PostCommandTasks changes;
  private final PendingChanges keyChanges;
  private final KeyspaceEventCollector events;
  private final KeyspaceNotifier notifier;
  private final Effects effects;
  private final JournalAppender appender;
  private final boolean replaying;
  private boolean offloadsScripts;
  private final Request request;

  /** The requests of nested commands, by depth; created on first use. */
  private final List<Request> nested = new ArrayList<>();

  private int depth;
  private @Nullable Request servingRequest;
  private @Nullable RespWriter servingOut;
  private long nowMillis;

  /**
   * The time in microseconds that all commands of the current script or transaction see, or 0 until
   * one of them reads it.
   */
  private long nestedMicros;

  /** How long the queries within the current command have taken. */
  private long nestedQueryNanos;

  private @Nullable Session current;

  /** The client whose command runs here because it may take long, or null. */
  private @Nullable Session offloaded;

  /** The reply that another server owes to the {@link #offloaded} client's command, or null. */
  @Nullable CompletableFuture<OwnedBytes> forwardedReply;

  /** Messages to the running command's own client, which must follow the command's reply. */
  private final List<OwnedBytes> ownMessages = new ArrayList<>();

  /** Whether a message to the current client has been queued behind those of other threads. */
  private boolean hasQueuedOwnMessage;

  /**
   * The replies in {@link #out} that must wait for replica acknowledgement, or null if there are
   * none.
   */
  private @Nullable PendingReplies pendingReplies;

  /** The replica acknowledgement that the reply in {@link #servingOut} must wait for, or null. */
  private @Nullable PendingReplies servedUnconfirmed;

  /** Whether messages to the current client are held until its reply has been written. */
  private boolean holdsMessages;

  private int inputBytes;
  private int inputFree;
  private long commandsBeforeBatch;
  private long errorsBeforeBatch;

  private @Nullable EvictionPool evictionPool;
  private @Nullable StoreRules storeRules;
  private long forgotMillis;
  private LogTags.Holder logTags = LogTags.holder();

  /**
   * The cluster state captured when the running script or transaction began. Null if there is none,
   * e.g. outside a cluster or if the cluster was down.
   */
  public CommandInterceptor.@Nullable Admission admission;

  /**
   * Whether the running command, or one nested in it, has read the data of a cluster's primary. Its
   * reply may then show a write that a failover would lose.
   */
  boolean hasReadAsPrimary;

  /**
   * Whether the running command, or one nested in it, has changed data or may have done so. A
   * successful write or script that changes nothing counts, because it may be the retry of an
   * unconfirmed one.
   */
  boolean hasWritten;

  /** Whether the nested command may run again after an eviction, if it is refused for memory. */
  boolean mayEvictAndRetry;

  /**
   * The current client's batch of long-running commands that is about to be handed to another
   * thread, or null.
   */
  private LongCommands.@Nullable Batch longBatch;

  /** A worker for a thread that runs commands of clients. */
  public Worker(ServerContext context) {
    this(context, false);
  }

  private Worker(ServerContext context, boolean replaying) {
    this.context = context;
    this.replaying = replaying;
    changes = new PostCommandTasks(context.budget().work());
    out = newWriter();
    stats = context.telemetry().counters().newStats();
    timer = new CommandTimer(context.clock(), context.flags(), stats);
    keyChanges = new PendingChanges(context.keyspace(), context.keyListeners());
    events = new KeyspaceEventCollector(context.flags(), changes, context.budget().work());
    notifier = new KeyspaceNotifier(context.flags(), context.pubSub());
    locks = new HeldLocks(context.keyspace(), this);
    appender = new JournalAppender(context.journal());
    effects = new Effects(context, appender, replaying);
    optimisticReader = new OptimisticReader(context.keyspace(), stats);
    prefetch = new Prefetch(context.commands(), context.keyspace());
    request = new Request(this);
    watch =
        new LoopWatch(
            context.telemetry().pauses(),
            System::nanoTime,
            () -> current == null ? null : running());
    readClock();
  }

  /**
   * A worker that replays logged commands: keys do not expire meanwhile, and nothing is logged or
   * published.
   */
  public static Worker replaying(ServerContext context) {
    return new Worker(context, true);
  }

  private RespWriter newWriter() {
    RespWriter writer = new RespWriter();
    writer.setErrorListener(context.telemetry().errors()::count);
    return writer;
  }

  /** Retires the worker, whose thread has ended; its counts are kept. */
  public void retire() {
    context.telemetry().counters().retire(stats);
  }

  /** Whether logged commands are being replayed. */
  public boolean isReplaying() {
    return replaying;
  }

  public ServerContext context() {
    return context;
  }

  public LongCommands.@Nullable Batch longBatch() {
    return longBatch;
  }

  public void setLongBatch(LongCommands.@Nullable Batch value) {
    longBatch = value;
  }

  public CommandBatch batch() {
    return batch;
  }

  /** Returns the prefetcher, which scans a batch of commands before it runs. */
  public Prefetch prefetch() {
    return prefetch;
  }

  /** Returns the writer that buffers the replies to the running commands. */
  public RespWriter out() {
    return out;
  }

  public WorkerStats stats() {
    return stats;
  }

  CommandTimer timer() {
    return timer;
  }

  /** Returns the watch to which an event loop that has this worker reports its progress. */
  public LoopWatch watch() {
    return watch;
  }

  public HeldLocks locks() {
    return locks;
  }

  OptimisticReader optimisticReader() {
    return optimisticReader;
  }

  public PostCommandTasks changes() {
    return changes;
  }

  public PendingChanges keyChanges() {
    return keyChanges;
  }

  KeyspaceEventCollector events() {
    return events;
  }

  /** Returns the collector of this worker's changes for the append log and the replicas. */
  public Effects effects() {
    return effects;
  }

  public JournalAppender appender() {
    return appender;
  }

  /** Returns the log tags of the calling thread. A pooled worker moves between threads. */
  public LogTags.Holder logTags() {
    if (!logTags.isOfCurrentThread()) {
      logTags = LogTags.holder();
    }
    return logTags;
  }

  /** The request of the client's current command. */
  public Request request() {
    return request;
  }

  /** The time of the last {@link #readClock}, in ms since the epoch. */
  public long nowMillis() {
    return nowMillis;
  }

  /**
   * Returns the time in microseconds since the epoch. The time is frozen within a script or
   * transaction until the server becomes BUSY, since the script may be looping until a deadline.
   */
  public long nowMicros() {
    if (depth == 0 || (context.flags().restrictions() & ServerFlags.BUSY) != 0) {
      return context.clock().micros();
    } else if (nestedMicros == 0) {
      nestedMicros = context.clock().micros();
    }
    return nestedMicros;
  }

  /** Reads the clock; the time stands still during nested commands. */
  public void readClock() {
    if (depth == 0) {
      nowMillis = context.clock().millis();
    }
  }

  // ---- running a client's batch

  /**
   * Starts running a client's commands; {@link #end} must follow.
   *
   * @param bytes how many bytes of commands have been received
   * @param free how many more bytes their buffer has space for
   */
  public void begin(Session session, int bytes, int free) {
    reset();
    current = session;
    inputBytes = bytes;
    inputFree = free;
    readClock();
    timer.beginTimeSlice();
    session.activity().setActive(nowMillis);
  }

  /**
   * Starts finishing the command of a waiting client; {@link #end} must follow.
   *
   * @param sinceNanos when the command began to run
   */
  public void begin(long sinceNanos) {
    reset();
    readClock();
    timer.begin(sinceNanos);
  }

  /** Starts running a client's long command on this thread; {@link #end} must follow. */
  void beginOffloaded(Session session) {
    begin(context.clock().nanos());
    offloaded = session;
  }

  /**
   * Gives each script and transaction a thread of its own, so that none can occupy this worker's.
   */
  public void offloadScripts() {
    offloadsScripts = true;
  }

  /** Whether a command should run on a thread of its own. */
  boolean offloads(Request call) {
    return call.hasFlag(CommandFlags.LONG)
        || (offloadsScripts
            && (call.command().runsScript() || call.command().has(CommandFlags.LOCKS_QUEUED)));
  }

  boolean isOffloaded() {
    return offloaded != null;
  }

  /** Returns the number of commands that have run in the current client's batch. */
  public long commandsInBatch() {
    return stats.commands - commandsBeforeBatch;
  }

  /** Returns how long those commands have taken. That is complete only after {@link #end}. */
  public long nanosInBatch() {
    return timer.elapsedNanos();
  }

  /** Returns the number of errors that the current client's batch has replied. */
  public long errorsInBatch() {
    return out.errors() - errorsBeforeBatch;
  }

  /** Returns what the current client's batch has used so far. */
  public Usage usageInBatch() {
    return new Usage(commandsInBatch(), nanosInBatch(), 0, 0, errorsInBatch());
  }

  /** Clears the state left by a client whose commands ended in an internal failure. */
  private void reset() {
    commandsBeforeBatch = stats.commands;
    errorsBeforeBatch = out.errors();
    out.clear();
    out.setMuted(false);
    changes.clear();
    effects.forget();
    if (!ownMessages.isEmpty()) {
      ownMessages.clear();
    }
    depth = 0;
    holdsMessages = false;
    offloaded = null;
    pendingReplies = null;
  }

  /**
   * Forgets the last client and its commands, before the worker returns to its pool. Background
   * work looks up keys through {@link #request}, whose command decides what a lookup does.
   */
  void recycle() {
    reset();
    out.setResp3(false);
    request.recycle();
    nested.forEach(Request::recycle);
    if (servingRequest != null) {
      servingRequest.recycle();
    }
    if (storeRules != null) {
      storeRules.recycle();
    }
    current = null;
    admission = null;
    longBatch = null;
    servedUnconfirmed = null;
    hasQueuedOwnMessage = false;
    hasReadAsPrimary = false;
    hasWritten = false;
    nestedMicros = 0;
    nestedQueryNanos = 0;
  }

  /**
   * Ends the batch started by {@link #begin}: releases the locks and commits staged journal
   * records.
   */
  public void end() {
    try {
      timer.end();
    } finally {
      locks.release();
      request.clear();
      if (nowMillis - forgotMillis >= BUSY_FORGET_MILLIS) {
        forgetValues();
      }
      current = null;
      offloaded = null;
      appender.endStaging();
    }
  }

  /** Drops the flyweights' references into the store, which would keep freed slabs in memory. */
  public void forgetValues() {
    forgotMillis = nowMillis;
    request.forgetValues();
    nested.forEach(Request::forgetValues);
    if (servingRequest != null) {
      servingRequest.forgetValues();
    }
    if (evictionPool != null) {
      evictionPool.sampled.clear();
    }
  }

  public StoreRules storeRules() {
    if (storeRules == null) {
      storeRules = new StoreRules(this);
    }
    return storeRules;
  }

  public EvictionPool evictionPool() {
    if (evictionPool == null) {
      evictionPool = new EvictionPool(context.keyspace(), context.random().nextLong());
    }
    return evictionPool;
  }

  /**
   * Sets how long one client's commands may run before the thread serves other clients. Unlimited
   * by default.
   */
  public void setTimeSliceNanos(long ns) {
    timer.setTimeSliceNanos(ns);
  }

  /**
   * Ends the current client's time slice: the commands after the running one are left for later.
   */
  public void endTimeSlice() {
    timer.endTimeSlice();
  }

  /** Returns when the last time slice ended, on the nanosecond clock. */
  public long timeSliceEndedNanos() {
    return timer.lastNanos();
  }

  /** Whether the client's remaining commands have to wait for its next time slice. */
  public boolean isTimeSliceOver() {
    return timer.isTimeSliceOver();
  }

  /** The client whose commands are running. */
  public @Nullable Session current() {
    return current;
  }

  /** The client's latest command, which may still be running; null: none yet. */
  public @Nullable CommandSpec running() {
    CommandSpec command = request.command();
    return command == CommandDefinition.NONE ? null : command;
  }

  /**
   * Whether a large value may be written straight to the connection: the command is read-only, and
   * the server does not hold back replies.
   */
  public boolean mayReplyDirectly() {
    CommandSpec command = running();
    return command != null && command.has(CommandFlags.READONLY) && !context.flags().holdsReplies();
  }

  /** How many bytes of commands the current client has in its buffer. */
  public int inputBytes() {
    return inputBytes;
  }

  /** Returns the free space in the current client's input buffer, in bytes. */
  public int inputFree() {
    return inputFree;
  }

  // ---- nested commands, and commands of waiting clients

  /** Whether the running command is nested in another one, whose locks and record it shares. */
  public boolean isNested() {
    return depth > 0;
  }

  /** Whether a script calls the running command, not a client or a transaction. */
  boolean isCalledByScript() {
    return depth > (request.command().has(CommandFlags.LOCKS_QUEUED) ? 1 : 0);
  }

  /** Starts running nested commands; {@link #endNested} must follow. */
  public Request beginNested() {
    if (nested.size() == depth) {
      nested.add(new Request(this));
    }
    return nested.get(depth++);
  }

  /** Leaves the nesting level entered by {@link #beginNested}. */
  public void endNested() {
    nested.get(--depth).clear();
    if (depth == 0) {
      nestedMicros = 0;
      nestedQueryNanos = 0;
    }
    writeHeldMessages();
  }

  /** How long the queries of the running transaction or script have taken so far. */
  public long nestedQueryNanos() {
    return nestedQueryNanos;
  }

  public void addNestedQueryNanos(long nanos) {
    nestedQueryNanos += depth == 0 ? 0 : nanos;
  }

  /** The request for retrying commands of waiting clients. */
  Request servingRequest() {
    Request serving = servingRequest;
    if (serving == null) {
      serving = new Request(this);
      servingRequest = serving;
    }
    return serving;
  }

  /** Returns the writer for the replies of blocked clients' retried commands. */
  RespWriter servingOut() {
    RespWriter writer = servingOut;
    if (writer == null) {
      writer = newWriter();
      servingOut = writer;
    }
    return writer;
  }

  // ---- replies that wait for the append log or for replicas

  /**
   * Marks the latest reply as held until replicas have acknowledged all changes so far.
   *
   * @param written where the reply begins, counted from the writer's first byte
   */
  void holdReply(RespWriter to, long written, boolean isChange, boolean needsAll) {
    boolean isServed = to == servingOut;
    PendingReplies held = isServed ? servedUnconfirmed : pendingReplies;
    if (held == null) {
      held = new PendingReplies();
      if (isServed) {
        servedUnconfirmed = held;
      } else {
        pendingReplies = held;
      }
    }
    held.add((int) (written - to.drained()), to.length(), 0, isChange, needsAll);
  }

  /** Returns what the replies in {@link #out} must wait for, and forgets it. */
  public ReplyBarrier takeBarrier() {
    PendingReplies taken = pendingReplies;
    if (taken != null) {
      pendingReplies = null;
    }
    return ReplyBarrier.of(appender.takeAwaitsLog() ? appender.position() : 0, withOffset(taken));
  }

  /**
   * Returns what the reply in {@link #servingOut} must wait for. That includes the write that has
   * ended its client's wait, whose own reply keeps its barrier.
   */
  ReplyBarrier takeServedBarrier() {
    PendingReplies taken = servedUnconfirmed;
    servedUnconfirmed = null;
    return ReplyBarrier.of(appender.awaitsLog() ? appender.position() : 0, withOffset(taken));
  }

  /**
   * Sets the replication offset that held replies wait for. Reading it flushes the journal, so this
   * is done once for all replies of a pipeline, and not after each command.
   */
  private @Nullable PendingReplies withOffset(@Nullable PendingReplies replies) {
    if (replies != null) {
      replies.include(context.journal().changedOffset());
    }
    return replies;
  }

  // ---- messages

  /**
   * Tells the key listeners of the pending changes, and gives the pending keyspace events and
   * messages their places in the subscribers' queues. Call this before the keys are unlocked, so
   * that subscribers learn of a key's changes in the order of the journal.
   */
  public void publishChanges() {
    keyChanges.deliver();

    if (changes.hasNotices() && !replaying) {
      boolean wasHolding = holdsMessages;
      holdsMessages = true;
      try {
        notifier.publish(this, changes.takeNotices());
      } finally {
        holdsMessages = wasHolding;
      }
    }
  }

  /**
   * Runs a command that sends messages and then replies; messages to its own client follow the
   * reply.
   */
  public void replyFirst(Runnable command) {
    holdsMessages = true;
    command.run();
    holdsMessages = false;
    writeHeldMessages();
  }

  /** Whether messages to the running command's own client are waiting for its reply. */
  boolean hasHeldMessages() {
    return !ownMessages.isEmpty() || hasQueuedOwnMessage;
  }

  /** Sends the messages that had to wait for the reply, which must be complete by now. */
  void writeHeldMessages() {
    if (isNested() || !hasHeldMessages()) {
      return;
    }
    try {
      ownMessages.forEach(this::writeMessage);
      if (hasQueuedOwnMessage && current != null) {
        current.output().writeQueuedMessages();
      }
    } finally {
      // Clear the list even if writing failed, so that no message buffer is released twice.
      ownMessages.clear();
      hasQueuedOwnMessage = false;
    }
  }

  /** Sends a message; one to the current client goes between its replies, never inside one. */
  @Override
  public void deliver(Session to, OwnedBytes bytes, BooleanSupplier wanted) {
    if (to != current && to != offloaded) {
      to.output().send(bytes, wanted);
      if (bytes.isPooled() && current != null && to.output().pendingBytes() > BACKLOG_BYTES) {
        // Slow the publisher down: its reply waits until the subscriber's I/O thread has caught up,
        // but not until the subscriber has read the message.
        current.output().flushAfter(CompletableFuture.runAsync(() -> {}, to.output()::execute));
      }
      return;
    }
    if (to == current && to.output().hasQueuedMessages()) {
      to.output().send(bytes, wanted);
      hasQueuedOwnMessage = true;
    } else {
      ownMessages.add(bytes);
    }
    if (!holdsMessages && to == current) {
      writeHeldMessages();
    }
  }

  /** Messages are sent even to a client that has turned replies off. */
  private void writeMessage(OwnedBytes bytes) {
    if (offloaded != null) {
      offloaded.output().send(bytes, () -> true);
      return;
    }
    boolean muted = out.isMuted();
    out.setMuted(false);
    out.raw(bytes.array(), 0, bytes.length());
    bytes.release();
    out.setMuted(muted);
  }
}
