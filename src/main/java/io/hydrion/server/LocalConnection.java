package io.hydrion.server;

import static java.util.Objects.requireNonNull;

import io.hydrion.durability.AppendLogService;
import io.hydrion.execution.Worker;
import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.Departure;
import io.hydrion.execution.session.OutputBufferLimiter;
import io.hydrion.execution.session.PendingReplies;
import io.hydrion.execution.session.ReplyBarrier;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.memory.Span;
import io.hydrion.persistence.log.LogFailure;
import io.hydrion.persistence.log.LogWaiter;
import io.hydrion.protocol.Replies;
import io.hydrion.protocol.ReplySink;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A client without a socket: any thread may pass it commands, and gets the replies once they may be
 * sent, without blocking a thread. Like a connection it has its own database, transaction and
 * subscriptions. Thread-safe.
 */
public final class LocalConnection implements ClientOutput, AutoCloseable {
  /**
   * The callbacks of the component that owns an in-process connection. Any thread may call them.
   */
  public interface User {
    /** Takes push messages, such as published ones, as RESP. */
    void send(byte[] messages);

    /**
     * Returns the number of output bytes that the connection's owner is buffering for the client.
     */
    default long pendingBytes() {
      return 0;
    }

    /**
     * Returns whether the client is being served without running commands, so that it does not
     * count as idle.
     */
    default boolean isBusy() {
      return false;
    }

    /**
     * Returns whether the owner's connection has been evicted. Its calls must not run then, because
     * their replies would no longer be counted.
     */
    default boolean isCutOff() {
      return false;
    }

    /** The server has closed the client. */
    default void closed() {}

    /** Like {@link #closed}, but the owner had already closed the client itself. */
    default void closedAgain() {
      closed();
    }
  }

  /*
   * Everything but the queue of calls belongs to the executor, which runs one task at a time: the
   * session, the worker, the current call. A blocked or postponed call releases the thread; its
   * output is told when to resume.
   *
   * The replies of a remote client are its memory, as on a RESP connection: none is refused, but a
   * client that holds too much is closed. Those of an embedded client are the application's.
   */
  /** Up to this size, replies are not counted as the client's memory. */
  private static final int UNCOUNTED_MAX = 64 * 1024;

  private static final int ARRAY_MAX = Integer.MAX_VALUE - 128;

  /** The extra buffer space reserved after a large value, for the rest of its reply. */
  private static final int TRAILING_BYTES = 120;

  private final Backend backend;
  private final AppendLogService durability;
  private Worker worker;
  private final Executor executor;
  private final Session session;
  private final User user;
  private final boolean isRemote;
  private final OutputBufferLimiter outputLimiter;
  private final Deque<Call> calls = new ArrayDeque<>();
  private final List<OwnedBytes> served = new ArrayList<>();

  /**
   * The replies that wait for the append log or for replicas, by the result that they complete. A
   * wait for the log cannot be cancelled, so it refers only to the result.
   */
  private final Map<CompletableFuture<OwnedBytes>, OwnedBytes> unconfirmed =
      new ConcurrentHashMap<>();

  private boolean isDisconnected;
  private ReplyBarrier servedBarrier = ReplyBarrier.NONE;

  private boolean isSuspended;

  /** Whether the owner has called {@link #close()}. */
  private volatile boolean isClosed;

  /** The size of the current call's replies so far. Tracked only for a remote client. */
  private volatile int repliesBytes;

  private volatile int servedBytes;
  private volatile long heldBytes;

  /** The size of the requests that still wait after {@link #close()}. Their owner has gone. */
  private volatile long orphanedBytes;

  /** Commands passed in one call, and their replies so far. */
  private static final class Call {
    final byte[] request;
    final int length;
    final IntConsumer onWait;
    final CompletableFuture<OwnedBytes> result = new CompletableFuture<>();
    byte[] replies = Bytes.EMPTY;
    int repliesLength;
    int at;
    ReplyBarrier barrier = ReplyBarrier.NONE;

    /** The number of evicted clients when this call last yielded to their cleanup. */
    long evictionsSeen = -1;

    Call(byte[] request, int length, IntConsumer onWait) {
      this.onWait = onWait;
      this.length = length;
      this.request = request;
    }
  }

  /**
   * @param worker runs the commands; may be shared by all connections of the same executor
   * @param executor runs one task at a time, in order
   * @param address the client's address, as CLIENT LIST shows it
   * @param localAddress the address it has connected to
   * @param isLocal whether the client is on this machine
   */
  public LocalConnection(
      Backend backend,
      Worker worker,
      Executor executor,
      String address,
      String localAddress,
      boolean isLocal,
      User user) {
    this.backend = backend;
    this.worker = worker;
    this.executor = executor;
    this.user = user;
    durability = backend.durability();
    session =
        new Session(
            backend.context().sessions().nextId(),
            this,
            new SessionAddresses(address, localAddress, isLocal, false),
            backend.context().clock().millis());
    isRemote = !session.isInProcess();
    outputLimiter =
        new OutputBufferLimiter(
            session, backend.context().sessions(), backend.settings(), backend.clock());
    session.auth().setAuthenticated(true);
    backend.context().sessions().add(session);
  }

  /** Sets how many bytes wait elsewhere to be sent to the client; they count as its memory. */
  public void setHeldBytes(long bytes) {
    heldBytes = bytes;
  }

  /** Whether the owner or the server has closed the client. */
  public boolean isClosed() {
    return isClosed || session.isClosing();
  }

  public Session session() {
    return session;
  }

  /**
   * Runs commands, after those of earlier calls.
   *
   * @param request whole commands in RESP
   * @return the replies in RESP, once the append log and the configured number of replicas have the
   *     commands' changes; fails with an {@link UncheckedIOException} when the log does, and with
   *     an {@link IllegalStateException} when the connection is closed before the commands have run
   */
  public CompletableFuture<byte[]> call(byte[] request) {
    return call(request, request.length).thenApply(OwnedBytes::toBytes);
  }

  /**
   * Runs the RESP commands in the first {@code length} bytes of an array, like {@link
   * #call(byte[])}, but returns the replies without copying them.
   */
  public CompletableFuture<OwnedBytes> call(byte[] request, int length) {
    return call(request, length, bytes -> {});
  }

  /**
   * Like {@link #call(byte[], int)}, for a caller that accounts for the replies while they wait.
   *
   * @param onWait is called on the executor whenever the call has to wait, with the bytes of its
   *     replies so far that the session does not count
   */
  public CompletableFuture<OwnedBytes> call(byte[] request, int length, IntConsumer onWait) {
    Call call = new Call(request, length, onWait);
    executor.execute(() -> begin(call));
    return call.result;
  }

  /**
   * Like {@link #call(byte[], int)}, but on the calling thread and with its worker, until a command
   * has to wait. The executor must have no task of this connection, and run none meanwhile.
   */
  CompletableFuture<OwnedBytes> callHere(byte[] request, int length, Worker own) {
    Worker usual = worker;
    worker = own;
    try {
      Call call = new Call(request, length, bytes -> {});
      begin(call);
      return call.result;
    } finally {
      worker = usual;
    }
  }

  private void begin(Call call) {
    session.activity().inputBytes += call.length;
    calls.add(call);
    if (calls.size() == 1) {
      run();
    }
  }

  /** Runs calls until one has to wait or none are left. */
  private void run() {
    for (Call call; !isSuspended && (call = calls.peek()) != null; ) {
      if (user.isCutOff()) {
        session.cutOff();
      }
      if (session.isClosing()) {
        calls.remove();
        fail(call.result);
      } else if (!mustYield(call) && run(call)) {
        calls.remove();
        completeWhenSafe(call);
      } else {
        call.onWait.accept(Math.max(0, call.replies.length - repliesBytes));
        if (!isSuspended) {
          executor.execute(this::run); // requeue, so that the executor's other clients run first
          return;
        }
      }
    }
    if (isClosed && calls.isEmpty()) {
      end();
    }
  }

  /**
   * Whether a call should first let the executor close evicted clients. Those tasks are queued
   * behind all other calls, whose replies would fill the heap meanwhile. A call yields once for
   * each round of evictions, so that it does not spin while another thread is slow to close them.
   */
  private boolean mustYield(Call call) {
    ClientMemory clients = backend.context().clientMemory();
    if (!clients.isBacklogged() || call.evictionsSeen == clients.evictedClients()) {
      return false;
    }
    call.evictionsSeen = clients.evictedClients();
    return true;
  }

  /**
   * Runs the commands of a call. Returns false if a command has to wait or the time slice has
   * ended.
   */
  private boolean run(Call call) {
    RespWriter out = worker.out();
    out.clear();
    out.setSink(isRemote ? new Sink(call) : null);
    worker.watch().busy();
    try {
      call.at = backend.dispatcher().process(session, worker, call.request, call.at, call.length);
    } finally {
      worker.watch().idle();
    }
    append(call, out.bytes(), out.length(), worker.takeBarrier());
    out.clear();
    out.setSink(null);
    isSuspended = session.isSuspended();
    boolean isTimeSliceOver =
        worker.isTimeSliceOver() && call.at < call.length && !session.isClosing();
    return !isSuspended && !isTimeSliceOver;
  }

  private final class Sink implements ReplySink {
    private final Call call;

    Sink(Call call) {
      this.call = call;
    }

    @Override
    public void take(byte[] bytes, int length) {
      append(call, bytes, length, worker.takeBarrier());
    }

    @Override
    public boolean takeWith(byte[] bytes, int length, ByteBuffer value, @Nullable Span span) {
      if (!worker.mayReplyDirectly()) {
        return false;
      }
      take(bytes, length);
      append(call, value, 0, value.remaining(), ReplyBarrier.NONE);
      return true;
    }
  }

  /** Adds replies to a call. */
  private void append(Call call, byte[] bytes, int length, ReplyBarrier barrier) {
    append(call, ByteBuffer.wrap(bytes), 0, length, barrier);
  }

  private void append(Call call, ByteBuffer bytes, int offset, int length, ReplyBarrier barrier) {
    long needed = (long) call.repliesLength + length;
    call.barrier = call.barrier.followedBy(barrier, call.repliesLength);
    if (reserve(call, needed)) {
      Buffers.copy(bytes, offset, call.replies, call.repliesLength, length);
      call.repliesLength += length;
    }
  }

  /** Makes room for a call's replies to reach a length. Returns false if the client is cut off. */
  private boolean reserve(Call call, long length) {
    if (length > ARRAY_MAX || (isRemote && outputLimiter.cutsOff(length))) {
      cutOff();
    } else if (isRemote && length > Math.max(repliesBytes, UNCOUNTED_MAX)) {
      repliesBytes = (int) length;
      backend.context().clientMemory().update(session);
    }
    if (length > call.replies.length && !session.isCutOff()) {
      long padded = length > UNCOUNTED_MAX ? length + TRAILING_BYTES : length;
      int size = (int) Math.max(padded, Math.min(2L * call.replies.length, ARRAY_MAX));
      byte[] array = BufferPool.reuse(size);
      if (array == null) {
        array = isRemote ? BufferPool.tryTake(size) : new byte[size];
      }
      if (array == null) {
        backend.context().clientMemory().evict(session, "there is no memory for its replies");
      } else {
        System.arraycopy(call.replies, 0, array, 0, call.repliesLength);
        BufferPool.release(call.replies);
        call.replies = array;
      }
    }
    return !session.isCutOff();
  }

  private void cutOff() {
    session.cutOff();
    close(false);
  }

  /** Completes a call once the append log and any required replicas have its changes. */
  private void completeWhenSafe(Call call) {
    if (repliesBytes > 0) {
      repliesBytes = 0;
      outputLimiter.cutsOff(0); // restarts the time of the soft limit
      // Stop charging the finished replies to the client's memory; otherwise it would look like a
      // client that is slow to read its output.
      backend.context().clientMemory().update(session);
    }
    session.activity().outputBytes += call.repliesLength;
    OwnedBytes replies = new OwnedBytes(call.replies, call.repliesLength, true);
    PendingReplies pending = call.barrier.replicas();
    long position = call.barrier.logPosition();
    if (session.isCutOff() || (session.isClosing() && isTruncated(replies))) {
      fail(call.result);
    } else if (pending == null && position == 0) {
      call.result.complete(replies);
    } else {
      unconfirmed.put(call.result, replies);
      call.onWait.accept(call.replies.length);
      if (pending == null) {
        completeWhenLogged(call.result, position);
      } else {
        completeWhenReplicated(call.result, pending, position);
      }
    }
  }

  private void completeWhenReplicated(
      CompletableFuture<OwnedBytes> result, PendingReplies pending, long position) {
    Runnable cancel =
        backend
            .replication()
            .ackTracker()
            .await(
                pending,
                isConfirmed -> {
                  if (!isConfirmed) {
                    unconfirmed.computeIfPresent(
                        result, (any, replies) -> refuse(pending, replies));
                  }
                  completeWhenLogged(result, position);
                });
    result.whenComplete((replies, failure) -> cancel.run());
  }

  /**
   * Returns whether the replies are incomplete. A command may fail after writing part of its reply,
   * and the buffer has stale bytes after that part.
   */
  private static boolean isTruncated(OwnedBytes replies) {
    return replies.length() == 0 || !Replies.areWhole(replies.array(), 0, replies.length(), true);
  }

  private static OwnedBytes refuse(PendingReplies pending, OwnedBytes replies) {
    byte[] refused = pending.refuse(replies.toBytes());
    return new OwnedBytes(refused, refused.length, true);
  }

  private void completeWhenLogged(CompletableFuture<OwnedBytes> result, long position) {
    Acknowledgement acknowledgement = new Acknowledgement(result, unconfirmed);
    if (position == 0 || durability.whenAcknowledged(position, acknowledgement)) {
      acknowledgement.reached(position);
    }
  }

  private static void fail(CompletableFuture<OwnedBytes> result) {
    result.completeExceptionally(new IllegalStateException("the client has been closed"));
  }

  @SuppressWarnings("CollectionUndefinedEquality") // the results are compared by identity
  private record Acknowledgement(
      CompletableFuture<OwnedBytes> result,
      Map<CompletableFuture<OwnedBytes>, OwnedBytes> unconfirmed)
      implements LogWaiter {
    @Override
    public void reached(long position) {
      OwnedBytes replies = unconfirmed.remove(result);
      if (replies != null) {
        result.complete(replies);
      }
    }

    @Override
    public void failed(long position, LogFailure why) {
      unconfirmed.remove(result);
      IOException cause = new IOException("the append log has failed: " + why.text());
      result.completeExceptionally(new UncheckedIOException(cause));
    }
  }

  // ---- ClientOutput methods, called by other threads

  @Override
  public void reply(OwnedBytes bytes, ReplyBarrier barrier) {
    synchronized (this) {
      if (isDisconnected) {
        return;
      }
      int before = servedBytes;
      servedBarrier = servedBarrier.followedBy(barrier, before);
      served.add(bytes);
      servedBytes = Math.addExact(before, bytes.length());
    }
  }

  @Override
  public void resume() {
    executor.execute(
        () -> {
          Call call = calls.peek();
          if (isSuspended && call != null) {
            takeServed(call);
            isSuspended = false;
            boolean wasDropped = requireNonNull(session.currentWait()).wasDropped();
            if (session.resume(backend.clock().millis()) && !wasDropped && call.at < call.length) {
              run();
              return;
            }
            calls.remove();
            completeWhenSafe(call);
          }
          run();
        });
  }

  private synchronized void takeServed(Call call) {
    long length = (long) call.repliesLength + servedBytes;
    servedBytes = 0;
    reserve(call, length); // grows once, instead of by repeated doubling
    for (OwnedBytes part : served) {
      append(call, part.array(), part.length(), servedBarrier);
      servedBarrier = ReplyBarrier.NONE; // the barrier of the first part covers all of them
      part.release();
    }
    served.clear();
  }

  @Override
  public void send(byte[] bytes) {
    session.activity().addOutputBytes(bytes.length);
    user.send(bytes);
  }

  @Override
  public long pendingBytes() {
    return heldBytes
        + repliesBytes
        + (isRemote ? servedBytes + orphanedBytes : 0)
        + user.pendingBytes();
  }

  @Override
  public boolean isBusy() {
    return user.isBusy();
  }

  @Override
  public void execute(Runnable task) {
    executor.execute(task);
  }

  @Override
  public void schedule(Runnable task, long delayNanos) {
    CompletableFuture.delayedExecutor(delayNanos, TimeUnit.NANOSECONDS, executor).execute(task);
  }

  @Override
  public void close(boolean gently) {
    session.closeAfterReply();
    try {
      executor.execute(() -> backend.clients().disconnected(session));
      resume();
      if (isClosed) {
        user.closedAgain();
      } else {
        user.closed();
      }
    } catch (RejectedExecutionException loopHasEnded) {
      backend.clients().disconnected(session);
    }
  }

  /**
   * Reports that the client has disconnected. Its session ends once its calls have completed or
   * have been cancelled; later calls fail.
   */
  @Override
  public void close() {
    isClosed = true;
    executor.execute(
        () -> {
          session.leave(Departure.DISCONNECT);
          isSuspended &= !session.isClosing();
          orphanedBytes = calls.stream().mapToLong(call -> call.request.length).sum();
          run();
          if (orphanedBytes > UNCOUNTED_MAX) {
            backend.context().clientMemory().update(session);
          }
        });
  }

  private void end() {
    backend.clients().disconnected(session);
    dropServed();
    dropUnconfirmed();
  }

  /**
   * Fails the calls of a remote client that wait for the log or for replicas, because their memory
   * is no longer counted. The calls of an embedded client still get their replies.
   */
  private void dropUnconfirmed() {
    if (isRemote) {
      unconfirmed.keySet().forEach(LocalConnection::fail);
      unconfirmed.clear();
    }
  }

  /**
   * Drops undelivered replies. Idle workers still refer to the session, and would otherwise keep
   * those replies in memory.
   */
  private synchronized void dropServed() {
    isDisconnected = true;
    served.clear();
    servedBytes = 0;
  }
}
