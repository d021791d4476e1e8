package io.hydrion.execution;

import io.hydrion.execution.session.BlockedClient;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.InternalSession;
import io.hydrion.execution.session.QueuedCommand;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.Span;
import io.hydrion.protocol.LargeArgument;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/** How a running command makes its client wait: for keys, or for work on another thread. */
public final class Suspension {
  /**
   * The keys, command and timeout of a client that is about to block.
   *
   * @param condition ends the wait like its timeout, once it holds
   */
  record Wait(
      List<DatabaseKey> keys,
      QueuedCommand command,
      long timeoutMillis,
      Consumer<RespWriter> timeoutReply,
      @Nullable Signal signal,
      @Nullable BooleanSupplier condition) {}

  /** What ends a wait in place of a key that becomes ready, and how the command then continues. */
  record Signal(CompletableFuture<?> future, Work work) {}

  /** How a command continues after its background work. */
  enum Continuation {
    /** It only replies. */
    REPLIES,
    /** It completes a write, if the server still takes writes. */
    WRITES,
    /** It has done nothing yet, so it passes all checks again. */
    STARTS_OVER
  }

  /**
   * Work to do without locks before a command can be finished.
   *
   * @param cancel stops a task that only reads; null if the task completes without its client too
   * @param outcome completes what the task has only begun; null if the task does all of the work
   */
  record Work(
      Runnable task,
      CommandHandler then,
      Runnable last,
      Continuation continuation,
      @Nullable Runnable cancel,
      @Nullable CompletableFuture<?> outcome) {
    Work(
        Runnable task,
        CommandHandler then,
        Runnable last,
        Continuation continuation,
        @Nullable Runnable cancel) {
      this(task, then, last, continuation, cancel, null);
    }
  }

  private final Request request;
  private Map<DatabaseKey, Long> attempts = new HashMap<>();
  private boolean waits;
  private boolean retried;

  private @Nullable Wait wait;
  private @Nullable Work work;
  private @Nullable QueuedCommand retained;
  private BackgroundWork.@Nullable Pipeline unstarted;

  Suspension(Request request) {
    this.request = request;
  }

  /**
   * Whether the client may be blocked. Not within a transaction, whose commands reply as if they
   * had timed out.
   */
  public boolean mayBlock() {
    return !request.session().isInTransaction()
        && !request.worker().isOffloaded()
        && !request.worker().isNested()
        && request.session() != InternalSession.SESSION
        && !request.isReplaying();
  }

  /** Whether the command may run on another thread while its client waits. */
  public boolean mayOffload() {
    return !request.worker().isNested()
        && request.worker().current() == request.session()
        && request.session() != InternalSession.SESSION
        && !request.isReplaying();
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

  /** Whether this is the last retry of a command with the trait {@code RETRIED_AT_TIMEOUT}. */
  public boolean hasTimedOut() {
    BlockedClient waiter = request.session().waiting().waiter();
    return retried && waiter != null && waiter.hasTimedOut;
  }

  /** Resets the state for a new command, which is not a retry. */
  void begin() {
    if (retried) {
      retried = false;
    }
    reset();
  }

  void reset() {
    retained = null;
    if (waits) {
      waits = false;
      wait = null;
      work = null;
      unstarted = null;
    }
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
   * Blocks the client on a range of keys, and replaces some arguments for the retry.
   *
   * @param rewritten returns an argument's new value for the retry, or null to keep it
   */
  public void block(
      int firstKey,
      int lastKey,
      long timeoutMillis,
      Consumer<RespWriter> timeoutReply,
      IntFunction<byte @Nullable []> rewritten) {
    if (!isRetry()) {
      request.budget().reserve(BlockedClient.memory(lastKey - firstKey + 1, request.byteCount()));
    }
    waits = true;
    if (isRetry()) {
      return;
    }
    Set<DatabaseKey> keys = new LinkedHashSet<>();
    for (int i = firstKey; i <= lastKey; i++) {
      keys.add(key(i));
    }
    wait =
        new Wait(
            List.copyOf(keys), request.queue(rewritten), timeoutMillis, timeoutReply, null, null);
  }

  /**
   * Blocks the client until {@link Blocking#checkConditions} finds that a condition holds, or until
   * the timeout. The reply is the same in both cases. The handler must not reply.
   *
   * @param timeoutMillis 0: no timeout
   */
  public void blockUntil(
      BooleanSupplier condition, long timeoutMillis, Consumer<RespWriter> reply) {
    request.budget().reserve(BlockedClient.memory(0, request.byteCount()));
    wait = new Wait(List.of(), request.queue(i -> null), timeoutMillis, reply, null, condition);
    waits = true;
  }

  /**
   * Blocks the client until a future completes, for data outside the keyspace. The wait can also
   * end like any other: by its timeout, CLIENT UNBLOCK, a disconnection, or a change of the
   * server's role. This may also be called after background work or an earlier signal. The handler
   * must not reply.
   *
   * @param key the position of the key whose slot the client follows in a cluster, or 0. A change
   *     of that key does not end the wait.
   * @param timeoutMillis 0: no timeout
   * @param rewritten returns an argument's new value, or null to keep it
   * @param then continues the command, if it may still run
   * @param last runs once, however the wait ends; it must not block
   */
  public void blockUntil(
      CompletableFuture<?> signal,
      int key,
      long timeoutMillis,
      Consumer<RespWriter> timeoutReply,
      IntFunction<byte @Nullable []> rewritten,
      CommandHandler then,
      Runnable last) {
    Work rest = new Work(() -> {}, then, last, Continuation.STARTS_OVER, null);
    try {
      request.budget().reserve(BlockedClient.memory(1, request.byteCount()));
      List<DatabaseKey> keys = key == 0 ? List.of() : List.of(key(key));
      wait =
          new Wait(
              keys,
              request.queue(rewritten),
              timeoutMillis,
              timeoutReply,
              new Signal(signal, rest),
              null);
      waits = true;
    } catch (RuntimeException e) {
      last.run();
      throw e;
    }
  }

  private DatabaseKey key(int i) {
    return new DatabaseKey(request.db().index(), new ByteKey(request.copy(i)));
  }

  /**
   * Makes clients blocked on a key retry at a time, in ms since the epoch, whether or not the key
   * has changed by then.
   */
  public void tryAgainAt(int key, long millis) {
    attempts.merge(key(key), millis, Math::min);
  }

  /**
   * Returns and clears the per-key retry times for blocked clients that were set with {@link
   * #tryAgainAt}.
   */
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

  /**
   * Makes the client wait for a background task, then finishes the command with {@code then}.
   * {@code last} always runs, after the reply has been charged to the client's memory.
   */
  public void await(Runnable task, CommandHandler then, Runnable last) {
    waits = true;
    work = new Work(task, then, last, Continuation.REPLIES, null);
  }

  /**
   * Like {@link #await}, for a task that only submits work, which {@code outcome} completes. If the
   * client has pipelined further calls of the same command, their tasks run in order before any
   * outcome is awaited. The handler must do nothing but check its arguments and call this.
   */
  public void awaitPipelined(Runnable task, CompletableFuture<?> outcome, CommandHandler then) {
    waits = true;
    work = new Work(task, then, () -> {}, Continuation.REPLIES, null, outcome);
  }

  void setUnstarted(BackgroundWork.Pipeline pipeline) {
    unstarted = pipeline;
  }

  /** Returns and forgets the work of {@link #awaitPipelined}, which the caller has to start. */
  public BackgroundWork.@Nullable Pipeline takeUnstarted() {
    BackgroundWork.Pipeline taken = unstarted;
    unstarted = null;
    return taken;
  }

  /**
   * Like {@link #await}, for a task that only reads. {@code cancel} makes it end soon, once its
   * client has left; it must not block.
   */
  public void awaitQuery(Runnable task, CommandHandler then, Runnable last, Runnable cancel) {
    waits = true;
    work = new Work(task, then, last, writesOrReplies(), cancel);
  }

  /**
   * Makes the client wait for a background task, after which {@code then} performs a write. {@code
   * then} waits while writes are paused, and is skipped if they are no longer allowed, e.g. because
   * the server has become a replica.
   */
  public void awaitToWrite(Runnable task, CommandHandler then, Runnable last) {
    waits = true;
    work = new Work(task, then, last, writesOrReplies(), null);
  }

  private Continuation writesOrReplies() {
    return request.isWrite() ? Continuation.WRITES : Continuation.REPLIES;
  }

  /** Makes the client wait for a background task, after which the command starts over. */
  void awaitToStartOver(Runnable task, CommandHandler handler, Runnable last) {
    waits = true;
    work = new Work(task, handler, last, Continuation.STARTS_OVER, null);
  }

  /**
   * Gives up a command that has taken too long for its event loop, and runs it again on a thread of
   * its own. It must have had no effects, and {@link #mayOffload} must hold. The handler must not
   * reply.
   */
  public void offload() {
    waits = true;
  }

  /** Whether the handler has called {@link #offload}. */
  boolean wantsThread() {
    return waits && wait == null && work == null && !retried;
  }

  /** An argument that stays valid until {@link #release} is called, once. */
  public record Retained(ByteBuffer bytes, @Nullable Span span) {
    public void release() {
      if (span != null) {
        span.release();
      }
    }
  }

  /**
   * Keeps an argument for the task of {@link #await}, which must not modify it. A large one stays
   * in its span, and is empty when the command continues. Any other is a view into the copy of the
   * command that is kept while the client waits.
   *
   * @throws NoMemoryException when there is no memory for the copy
   */
  public Retained retain(int i) {
    LargeArgument large = request.largeArgument(i);
    QueuedCommand copy = request.queue(at -> at == i && large != null ? Bytes.EMPTY : null);
    retained = copy;
    return large != null
        ? new Retained(large.bytes().slice(), large.span().retain())
        : new Retained(
            ByteBuffer.wrap(copy.bytes()).slice(copy.offsets()[i], request.length(i)), null);
  }

  /** Returns the copy of the command made by {@link #retain}, or null if there is none. */
  @Nullable QueuedCommand retained() {
    return retained;
  }

  /** Whether the command makes its client wait and has not replied. */
  public boolean waits() {
    return waits;
  }

  /**
   * Returns the keys and timeout to block on, or null if the client is already blocked or waits for
   * background work.
   */
  @Nullable Wait waitForKeys() {
    return wait;
  }

  /** Returns the background work that the client must wait for, or null if there is none. */
  @Nullable Work work() {
    return work;
  }
}
