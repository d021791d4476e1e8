package io.hydrion.server.resp;

import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.OutputBufferLimiter;
import io.hydrion.execution.session.PendingReplies;
import io.hydrion.execution.session.ReplyBarrier;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.execution.session.TrackingState;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.memory.Span;
import io.hydrion.protocol.ReplySink;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.server.Backend;
import io.hydrion.server.resp.MessageQueue.Message;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.buffer.UnpooledHeapByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.EventLoop;
import io.netty.channel.unix.Socket;
import io.netty.channel.unix.UnixChannel;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The sending side of a {@link Connection}. Confined to its event loop, except for the {@link
 * ClientOutput} methods.
 */
final class ConnectionOutput implements ClientOutput, ReplySink {
  /*
   * This class has the way of ordinary replies to the socket. The rarer jobs have objects of their
   * own, which are created at first use, so that most requests never touch their memory.
   *
   * Replies to writes are held until the append log has the changes, and so are all later replies,
   * which must stay in order; commands keep running until HELD_MAX bytes of replies are held.
   *
   * Replies that wait for replicas do so in the ReplyQueue, because they may still become errors.
   *
   * If nothing is waiting before them, short replies are staged in the loop's SharedBuffers, and
   * sent from there straight to the socket. They move to Netty's queue if they cannot be sent in
   * this cycle, or if other output has to follow them.
   */
  private static final Logger LOG = LoggerFactory.getLogger(Connection.class);

  /**
   * The number of reply bytes that may be buffered, until the flush after the current socket read,
   * without counting as client memory.
   */
  private static final int UNCOUNTED_MAX = 64 * 1024;

  /**
   * A client's commands do not run while this many bytes of its replies wait for the append log.
   */
  private static final int HELD_MAX = 1024 * 1024;

  /** A client's batch of commands ends once it has produced this many bytes of replies. */
  private static final int BATCH_REPLY_BYTES_MAX = 1024 * 1024;

  private final Backend backend;
  private LoopContext loop;
  private final Channel channel;
  private final Connection connection;
  private final Session session;
  private long batchReplyBytes;

  /** How many bytes the socket had taken at the last {@link #checkProgress}. */
  private long checkedSentBytes;

  /** Null until the client gets a message. Any thread may create it. */
  private volatile @Nullable MessageWriter messages;

  /** Null until the client gets a large value. */
  private volatile @Nullable LargeValueWriter largeValues;

  /** The append log position that unsent replies wait for, or 0 if none. */
  private long awaited;

  /** Whether unsent replies also wait for records whose log position is not known yet. */
  private boolean awaitsCommit;

  /** The channel's socket if replies may bypass the channel, or else null. */
  private @Nullable Socket socket;

  // The range of the loop's reply buffer that holds this client's staged replies.
  private int stagedFrom;
  private int stagedBytes;

  /** Whether Netty's queue may still hold output of this connection. */
  private boolean hasEnqueued = true;

  private boolean isFlushRequested;

  /** Whether the next flush has to recount the client's memory, even if it sends everything. */
  private boolean needsRecount;

  /**
   * The number of unfinished tasks that were passed to {@link #flushAfter} to delay the sending of
   * replies.
   */
  private final AtomicInteger awaitedTasks = new AtomicInteger();

  private boolean isFlushDeferred;

  /** Whether {@link #close} was called. Messages that were sent before it then still go out. */
  private volatile boolean isCloseOrdered;

  /**
   * Whether the client is a replica. It receives the replication stream, which must not contain
   * replies.
   */
  private boolean isReplica;

  private final OutputBufferLimiter outputGuard;

  /**
   * Keeps replies in order while some are still expected from other nodes or wait for replicas.
   * Null until first needed.
   */
  private volatile @Nullable ReplyQueue order;

  /** The task to run once most pending output has been sent. See {@link #whenDrained}. */
  private @Nullable Runnable onDrained;

  /** Creates a connection's output, together with the client's session. */
  ConnectionOutput(
      Backend backend,
      LoopContext loop,
      Channel channel,
      SessionAddresses addresses,
      Connection connection) {
    this.backend = backend;
    this.loop = loop;
    this.channel = channel;
    this.connection = connection;
    ServerContext context = backend.context();
    session = new Session(context.sessions().nextId(), this, addresses, context.clock().millis());
    outputGuard =
        new OutputBufferLimiter(session, context.sessions(), backend.settings(), context.clock());
  }

  Session session() {
    return session;
  }

  @Override
  public boolean isEncrypted() {
    return connection.isEncrypted();
  }

  /** Restarts the time after which the client counts as idle. */
  void markActive() {
    session.activity().setActive(backend.context().clock().millis());
  }

  /** Must be called before each batch of the client's commands. */
  void beginBatch() {
    batchReplyBytes = 0;
    isReplica = session.peer() == Session.Peer.REPLICA;
  }

  /** Whether the last batch of commands ended because its replies reached the size limit. */
  boolean isBatchFull() {
    return batchReplyBytes >= BATCH_REPLY_BYTES_MAX;
  }

  /**
   * Whether too many replies wait for the append log, for replicas, or for another node to read
   * them.
   */
  boolean isCongested() {
    ReplyQueue waiting = order;
    boolean waits = isHeld() || (waiting != null && waiting.isHeld());
    return (waits && (pendingBytes() > HELD_MAX || (waiting != null && waiting.isFull())))
        || isBackedUp();
  }

  /** Resumes the work that was waiting for the socket to become writable. */
  void onWritable() {
    checkOutput(); // the client may have got below its soft limit
    if (hasQueuedMessages()) {
      messages().schedule();
    }
    Runnable task = onDrained;
    if (task != null) {
      onDrained = null;
      execute(task);
    }
  }

  /** Discards all unsent output after the channel has closed. */
  void clear() {
    assert channel.eventLoop().inEventLoop();
    if (messages != null) {
      messages.clear();
    }
    if (order != null) {
      order.clear();
    }
  }

  /** Accepts the reply bytes produced so far, while commands may still be writing more. */
  @Override
  public void take(byte[] bytes, int length) {
    write(bytes, length);
    countReplies(length);
  }

  /**
   * Sends a large value without passing it through the reply buffer. Returns false if the reply may
   * still have to be replaced by an error.
   */
  @Override
  public boolean takeWith(byte[] bytes, int length, ByteBuffer value, @Nullable Span span) {
    if (!loop.worker.mayReplyDirectly() || isReplica || isExpecting()) {
      return false;
    }
    write(bytes, length);
    long total = (long) length + value.remaining();
    if (largeValues == null) {
      largeValues = new LargeValueWriter(this, channel);
    }
    largeValues.write(value, span);
    countReplies(total);
    return true;
  }

  private void countReplies(long bytes) {
    batchReplyBytes += bytes;
    if (isBatchFull()) {
      loop.worker.endTimeSlice();
    }
  }

  void write(byte[] bytes, int length) {
    if (session.isCutOff()) {
      return;
    }
    if (isReplica) {
      refuseReply(Bytes.copy(bytes, 0, length));
      return;
    }
    awaitsCommit |= loop.worker.appender().takeAwaitsLog();
    PendingReplies pending = loop.worker.takeBarrier().replicas();
    if (pending != null || !tryStage(bytes, length)) {
      ByteBuf buffer = channel.alloc().directBuffer(length);
      write(buffer.writeBytes(bytes, 0, length), channel.voidPromise(), pending);
    }
  }

  /** Sets the socket to which replies may go without passing through the channel. */
  void setSocket(@Nullable Socket value) {
    enqueueStaged();
    socket = value;
  }

  /** Copies output into the loop's reply buffer. Returns false if it needs a buffer of its own. */
  boolean tryStage(byte[] bytes, int length) {
    if (socket == null || isExpecting() || length > UNCOUNTED_MAX - stagedBytes) {
      return false;
    }
    assert loop.eventLoop.inEventLoop();
    int end = loop.buffers.repliesEnd();
    boolean isContiguous = stagedBytes == 0 || stagedFrom + stagedBytes == end;
    if (hasEnqueued || !isContiguous || !loop.buffers.tryAppend(bytes, length)) {
      return false;
    }
    stagedFrom = end - stagedBytes;
    stagedBytes += length;
    countOutput(length);
    requestFlush();
    if (outputGuard.cutsOff(stagedBytes + messageBytes())) {
      execute(channel::close);
    }
    return true;
  }

  /** Sends as much of the staged replies as the socket takes. */
  private void sendStaged() {
    // The descriptor of a closed socket may already belong to another client.
    if (stagedBytes == 0 || socket == null || !socket.isOpen()) {
      return;
    }
    try {
      int sent = loop.buffers.send(socket, stagedFrom, stagedBytes);
      if (stagedFrom + sent == loop.buffers.repliesEnd()) {
        loop.buffers.truncate(stagedFrom);
      }
      stagedFrom += sent;
      stagedBytes -= sent;
    } catch (IOException e) {
      stagedBytes = 0;
      channel.close();
    }
  }

  /** Moves the staged replies to Netty's queue, where they can wait beyond this cycle. */
  private void enqueueStaged() {
    int length = stagedBytes;
    if (length > 0) {
      stagedBytes = 0;
      hasEnqueued = true;
      channel.write(loop.buffers.copy(stagedFrom, length), channel.voidPromise());
    }
  }

  private void countOutput(int bytes) {
    loop.worker.stats().netOutputBytes += bytes;
    session.activity().outputBytes += bytes;
  }

  /** Writes output that must wait for the replicas' confirmation, unless that is null. */
  void write(ByteBuf buffer, ChannelPromise promise, @Nullable PendingReplies pending) {
    if (pending == null || backend.replication().ackTracker().isConfirmed(pending)) {
      write(buffer, promise);
    } else {
      order().hold(buffer, promise, pending);
      checkOutput(pendingBytes());
    }
  }

  /** Disconnects a replica that sent a command which produced a reply. */
  private void refuseReply(byte[] reply) {
    CommandSpec command = loop.worker.running();
    String name = command == null ? "?" : command.fullName();
    if (reply[0] == '-') {
      LOG.warn(
          "== CRITICAL == This master is sending an error to its replica: '{}' after processing the"
              + " command '{}'",
          Printable.withoutQuotes(Bytes.string(reply).strip()),
          name);
    }
    LOG.warn(
        "Replica generated a reply to command '{}', disconnecting it: addr={}",
        name,
        session.address());
    dropHeld();
  }

  private ReplyQueue order() {
    ReplyQueue current = order;
    if (current == null) {
      current = new ReplyQueue(backend, connection, this, channel);
      order = current;
    }
    return current;
  }

  /** Writes output behind the replies that are still expected. */
  void write(ByteBuf buffer, ChannelPromise promise) {
    if (order != null && !order.isEmpty()) {
      order.add(buffer, promise);
      checkOutput(pendingBytes());
    } else {
      writeNow(buffer, promise);
    }
  }

  /** Adds output to Netty's queue, without checking the output buffer limit. */
  void enqueue(ByteBuf buffer, ChannelPromise promise) {
    assert channel.eventLoop().inEventLoop();
    enqueueStaged();
    countOutput(buffer.readableBytes());
    hasEnqueued = true;
    channel.write(buffer, promise);
  }

  /** Writes output that waits for no other reply. */
  void writeNow(ByteBuf buffer, ChannelPromise promise) {
    enqueue(buffer, promise);
    long waiting = pendingBytes();
    checkOutput(waiting);
    if (waiting > UNCOUNTED_MAX) {
      if (outputGuard.limit().hardBytes() == 0) {
        flush();
      } else { // Send nothing until the whole reply is known to fit within the hard output limit.
        backend.context().clientMemory().update(session);
      }
      loop.closeOrdered();
    }
  }

  @Override
  public @Nullable Slot reserve() {
    assert channel.eventLoop().inEventLoop();
    ReplyQueue current = order();
    if (current.isFull()) {
      return null;
    }
    // Pass on the buffered replies of earlier commands first, so that they precede the placeholder
    // for this reply.
    loop.worker.out().drain();
    return current.reserve();
  }

  /** Whether replies are still to come from other nodes, or wait for replicas. */
  boolean isExpecting() {
    return order != null && !order.isEmpty();
  }

  /** Closes the connection once the replies written so far have been sent. */
  void finish() {
    if (session.isCutOff()) {
      channel.close();
      return;
    }
    if (isCloseOrdered) {
      writeMessages();
    }
    write(Unpooled.EMPTY_BUFFER, channel.newPromise().addListener(ChannelFutureListener.CLOSE));
    connection.updateReading();
    flush();
  }

  /** Requests a {@link #flush} together with the loop's other connections. */
  void flushLater() {
    needsRecount = true;
    requestFlush();
  }

  /** Like {@link #flushLater}, for a client whose memory has changed only by its new replies. */
  void requestFlush() {
    if (!isFlushRequested) {
      isFlushRequested = true;
      loop.sendLater(this);
    }
  }

  /** Does the requested flush, after which nothing of this connection is in the loop's buffer. */
  void flushIfRequested() {
    try {
      if (isFlushRequested) {
        sendOrHold();
      }
    } catch (RuntimeException | Error e) {
      stagedBytes = 0;
      connection.fail(e);
    }
  }

  /**
   * Sends the written replies, or holds them until the append log has the changes that they
   * acknowledge.
   */
  void flush() {
    needsRecount = true;
    sendOrHold();
  }

  private void sendOrHold() {
    assert channel.eventLoop().inEventLoop();
    if (session.isCutOff()) {
      stagedBytes = 0;
      return; // the client is about to be closed and gets no more output
    }
    if (awaitsCommit) {
      awaitLog(loop.worker.appender().position());
      awaitsCommit = false;
    }
    if (order != null && order.isHeld()) {
      order.awaitReplicas();
      connection.stall();
    }
    if (awaited != 0 && loop.isAcknowledged(this, awaited, loop.eventLoop)) {
      awaited = 0;
    }
    isFlushDeferred = awaitedTasks.get() > 0;
    isFlushRequested = false;
    if (!isHeld()) {
      sendStaged();
      enqueueStaged();
      if (hasEnqueued || socket == null) {
        channel.flush();
      }
      loop.worker.stats().writes++;
      if (isBackedUp()) {
        connection.stall();
      }
    } else {
      enqueueStaged();
      connection.stall();
    }
    if (needsRecount || hasEnqueued || order != null) {
      needsRecount = false;
      hasEnqueued = hasEnqueued && enqueuedBytes() > 0;
      backend.context().clientMemory().update(session);
    }
  }

  @Override
  public void flushAfter(CompletionStage<?> task) {
    // If a flush is already waiting for tasks, do not make it wait for this one too, or a busy
    // client might never get its replies. Connections from other nodes are exempt, because a node
    // sends only a limited number of commands before it waits for replies.
    boolean mayWait = !isFlushDeferred || session.peer() == Session.Peer.NODE;
    if (mayWait && !task.toCompletableFuture().isDone()) {
      awaitedTasks.incrementAndGet();
      task.thenRun(
          () -> {
            if (awaitedTasks.decrementAndGet() == 0) {
              execute(this::flushHeld);
            }
          });
    }
  }

  /** Holds the unsent output until the append log has reached a position. */
  void awaitLog(long position) {
    awaited = Math.max(awaited, position);
  }

  /** Whether {@link #flush} is holding back the latest replies instead of sending them. */
  boolean isHeld() {
    return awaited != 0 || awaitsCommit || isFlushDeferred;
  }

  /**
   * Sends the replies that were held back, and resumes the client's commands if they were stalled.
   */
  void flushHeld() {
    flush();
    if (!isHeld()) {
      markActive();
      connection.resumeStalled();
    }
  }

  /** Closes the connection without sending held replies: their changes may be lost. */
  void dropHeld() {
    session.cutOff();
    channel.close();
  }

  @Override
  public void whenDrained(Runnable task) {
    if (channel.isWritable()) {
      // Schedule the task instead of running it inline, so that the messages already queued are
      // written first.
      execute(task);
    } else {
      onDrained = task;
    }
  }

  /**
   * Closes the client if its unsent replies exceed the client-output-buffer-limit for its class.
   */
  void checkOutput() {
    checkOutput(pendingBytes());
  }

  /**
   * Checks a client with unsent replies, once a second. One that keeps reading them is not idle.
   */
  void checkProgress() {
    assert channel.eventLoop().inEventLoop();
    long sent = sentBytes();
    if (sent != checkedSentBytes) {
      checkedSentBytes = sent;
      markActive();
    }
    checkOutput();
  }

  @Override
  public boolean isBusy() {
    return isHeld() || isExpecting() || connection.isHeldUp();
  }

  private void checkOutput(long bytes) {
    if (channel.isActive() && outputGuard.cutsOff(bytes)) {
      channel.eventLoop().execute(channel::close);
    }
  }

  @Override
  public void send(byte[] bytes) {
    send(bytes, () -> true);
  }

  @Override
  public boolean takesPooled() {
    return true;
  }

  @Override
  public boolean takesPushes() {
    return true;
  }

  @Override
  public void sendNow(byte[] bytes) {
    writeMessages();
    if (channel.isActive() && !session.isCutOff()) {
      write(Unpooled.wrappedBuffer(bytes), channel.voidPromise());
      flush();
    }
  }

  @Override
  public boolean hasQueuedMessages() {
    return messages != null && messages.queue().peek() != null;
  }

  @Override
  public void writeQueuedMessages() {
    loop.worker.out().drain();
    writeMessages();
  }

  @Override
  public void sendCopy(byte[] bytes, int length) {
    if (!channel.eventLoop().inEventLoop()) {
      ClientOutput.super.sendCopy(bytes, length);
      return;
    }
    writeMessages();
    if (channel.isActive() && !session.isCutOff()) {
      write(
          channel.alloc().directBuffer(length).writeBytes(bytes, 0, length), channel.voidPromise());
      flushLater();
    }
  }

  @Override
  public void send(byte[] bytes, BooleanSupplier wanted) {
    send(OwnedBytes.wrap(bytes), wanted);
  }

  @Override
  public void send(OwnedBytes bytes, BooleanSupplier wanted) {
    TrackingState tracking = session.tracking();
    if (tracking != null) {
      tracking.beforeMessage();
    }
    messages().send(new Message(bytes, wanted, ReplyBarrier.NONE, null));
  }

  @Override
  public void send(byte[] bytes, BooleanSupplier wanted, Runnable sent) {
    messages().send(new Message(OwnedBytes.wrap(bytes), wanted, ReplyBarrier.NONE, sent));
  }

  @Override
  public void reply(OwnedBytes bytes, ReplyBarrier barrier) {
    messages().reply(new Message(bytes, () -> true, barrier, null));
  }

  @Override
  public void holdMessages() {
    messages().hold();
  }

  private MessageWriter messages() {
    MessageWriter current = messages;
    return current != null ? current : createMessages();
  }

  private synchronized MessageWriter createMessages() {
    if (messages == null) {
      messages = new MessageWriter(this, channel, backend.context().clientMemory());
    }
    return messages;
  }

  /** Writes the queued messages, which must precede any other output. */
  void writeMessages() {
    if (messages != null) {
      messages.writeAll();
    }
  }

  private long messageBytes() {
    return messages == null ? 0 : messages.queue().bytes();
  }

  /**
   * Wraps bytes in a Netty buffer with no spare capacity, because TLS could otherwise append to an
   * array that may be shared.
   */
  static ByteBuf wrap(OwnedBytes bytes) {
    return new UnpooledHeapByteBuf(
        UnpooledByteBufAllocator.DEFAULT, bytes.array(), bytes.array().length) {
      @Override
      protected void freeArray(byte[] array) {
        bytes.release();
      }
    }.slice(0, bytes.length());
  }

  @Override
  public void close(boolean gently) {
    isCloseOrdered = true; // first, since a running batch finishes once the client is closing
    session.closeAfterReply(); // more input may arrive before the event loop runs its next task
    if (gently) {
      execute(this::closeGently);
    } else if (channel.eventLoop().inEventLoop()) {
      connection.closeNow();
    } else {
      loop.orderClose(connection);
    }
  }

  private void closeGently() {
    finish();
    if (channel.isActive() && backend.context().sessions().find(session.id()) == null) {
      // A killed client is no longer listed, but keeps its replies for as long as it does not read.
      backend.context().clientMemory().track(session);
    }
    connection.endIfInactive();
  }

  @Override
  public void moveToReplicationLoop() {
    connection.moveTo(loop.replication.get());
  }

  @Override
  public void handOverTo(SessionAddresses client, List<String> userNames) {
    execute(() -> connection.handOverTo(client, userNames));
  }

  void setLoop(LoopContext next) {
    loop = next;
    backend.context().sessions().recount(session);
  }

  @Override
  public void resume() {
    execute(
        () -> {
          if (messages != null) {
            messages.release();
          }
          if (session.resume(backend.context().clock().millis())) {
            connection.resume();
          } else if (session.isClosing()) {
            // A command on another thread has decided to close this client.
            writeMessages();
            finish();
            connection.endIfInactive();
          }
        });
  }

  @Override
  public void watchForDeparture() {
    execute(connection::updateReading);
  }

  @Override
  public long pendingBytes() {
    ReplyQueue waiting = order;
    return stagedBytes + enqueuedBytes() + messageBytes() + (waiting == null ? 0 : waiting.bytes());
  }

  @Override
  public long sentBytes() {
    ChannelOutboundBuffer buffer = channel.unsafe().outboundBuffer();
    return session.activity().outputBytes
        - enqueuedBytes()
        + (buffer == null ? 0 : buffer.currentProgress());
  }

  private long enqueuedBytes() {
    ChannelOutboundBuffer buffer = channel.unsafe().outboundBuffer();
    return buffer == null ? 0 : buffer.totalPendingWriteBytes();
  }

  @Override
  public boolean isAccountedFor() {
    return !hasEnqueued && messages == null && order == null;
  }

  @Override
  public long chargedBytes() {
    long pending = pendingBytes();
    long ofOthers = messages == null ? 0 : messages.queue().bytesOfOthers();
    return Math.max(0, pending - ofOthers - (largeValues == null ? 0 : largeValues.sharedBytes()));
  }

  @Override
  public int pendingPieces() {
    ChannelOutboundBuffer buffer = channel.unsafe().outboundBuffer();
    return (buffer == null ? 0 : buffer.size()) + (messages == null ? 0 : messages.queue().size());
  }

  @Override
  public int descriptor() {
    return channel instanceof UnixChannel unix ? unix.fd().intValue() : -1;
  }

  @Override
  public int ioThread() {
    return loop.worker.stats().ioThread;
  }

  EventLoop eventLoop() {
    return channel.eventLoop();
  }

  @Override
  public void execute(Runnable task) {
    try {
      channel.eventLoop().execute(task);
    } catch (RejectedExecutionException e) {
      // The event loop rejected the task because the server has shut down, which also closed this
      // connection.
    }
  }

  @Override
  public void schedule(Runnable task, long delayNanos) {
    try {
      channel.eventLoop().schedule(task, delayNanos, TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      // The server has shut down, which also closed this connection.
    }
  }

  /**
   * Whether the peer is another node that is behind on reading its replies. A node always reads
   * them eventually, so its commands are paused instead of filling this node's memory.
   */
  private boolean isBackedUp() {
    return session.peer() == Session.Peer.NODE && !channel.isWritable();
  }
}
