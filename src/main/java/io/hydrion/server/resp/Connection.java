package io.hydrion.server.resp;

import static io.hydrion.config.Directives.CLIENT_QUERY_BUFFER_LIMIT;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_PROXY_PORT;
import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;

import io.hydrion.execution.Worker;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.ClusterState;
import io.hydrion.execution.session.OutputBufferLimiter;
import io.hydrion.execution.session.PendingReplies;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.memory.Span;
import io.hydrion.protocol.ReplySink;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.replication.ReplicaAckTracker;
import io.hydrion.security.acl.User;
import io.hydrion.security.tls.TlsPeer;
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
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.EventLoop;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.unix.UnixChannel;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/** One client's socket: passes received bytes to the dispatcher and sends replies. */
final class Connection extends ChannelInboundHandlerAdapter implements ClientOutput, ReplySink {
  /*
   * A read is copied once, from Netty's buffer into the loop's scratch array, and parsed and run
   * there. Only an incomplete command at its end moves to the QueryBuffer,
   * which then takes further reads until the command is complete. A large argument is read
   * straight into a span, and a large string is sent straight from the store.
   *
   * If a client's commands have run for long, or have produced large replies, the rest of its input
   * waits for the loop's next round, and nothing is read from it until then: so one client's
   * pipeline cannot keep the others waiting.
   *
   * Messages from other threads (publish, monitor, a served blocking command) are queued and
   * written by the connection's own loop, so that they never split a reply. A large one that
   * other subscribers share stays in the queue, and is copied only as fast as the socket takes it.
   * Whatever bypasses the queue calls writeMessages first, which copies the rest.
   *
   * Replies to writes are held until the append log has the changes, and so are all later replies,
   * which must stay in order; commands keep running until HELD_MAX bytes of replies are held.
   *
   * Replies that wait for replicas do so in the ReplyQueue, because they may still become errors.
   */
  private static final Logger LOG = LogManager.getLogger(Connection.class);

  /** A large value is sent in pieces of this size, which stay in the processor's cache. */
  private static final int PIECE_BYTES = 256 * 1024;

  /** What a piece takes that refers to a stored value. */
  private static final int PIECE_OVERHEAD = 256;

  /** Short messages are sent in buffers of up to this size. */
  private static final int BATCH_BYTES = 16 * 1024;

  /** Up to this size, replies waiting for the end of the current read are not counted. */
  private static final int UNCOUNTED_MAX = 64 * 1024;

  /** A client's turn ends once it has produced this many bytes of replies. */
  private static final int TURN_REPLIES_MAX = 1024 * 1024;

  /** A halted client is not read from once it has this much input waiting. */
  private static final int HALTED_MAX = 64 * 1024;

  /** A client's commands do not run while this many bytes of its replies wait for the log. */
  private static final int HELD_MAX = 1024 * 1024;

  private final Backend backend;
  private final LoopContext loop;
  private final Channel channel;
  private final Session session;
  private final MessageQueue messages = new MessageQueue();
  private final AtomicBoolean scheduled = new AtomicBoolean();
  private final QueryBuffer input;

  /** The part of the unsent replies that lies in the store, and costs nothing while it does. */
  private final AtomicLong sharedBytes = new AtomicLong();

  private long turnReplies;

  /** Commands have been received that run in the loop's next round. */
  private boolean unfinished;

  /** The client has closed its sending side. */
  private boolean ended;

  /** The log position that unsent replies wait for; 0: none. */
  private long awaited;

  /** How many tasks of {@link #flushAfter} have not ended, and whether a flush waits for them. */
  private final AtomicInteger awaitedTasks = new AtomicInteger();

  private boolean isFlushDeferred;

  /** The client gets this server's changes, among which there is no place for replies. */
  private boolean isReplica;

  /** No commands run and nothing is read until replies have been sent. */
  private boolean stalled;

  private volatile boolean isEncrypted;

  /** It needs no password, but counts as not logged in until its handshake has succeeded. */
  private boolean isPendingForTls;

  private final OutputBufferLimiter outputGuard;

  /**
   * Replies among which some are still to come from other nodes, or wait for replicas; null: there
   * never were any.
   */
  private volatile @Nullable ReplyQueue order;

  /** See {@link #whenDrained}. */
  private @Nullable Runnable onDrained;

  private Connection(
      Backend backend, LoopContext loop, Channel channel, SessionAddresses addresses) {
    this.backend = backend;
    this.loop = loop;
    this.channel = channel;
    session =
        new Session(
            backend.context().sessions().nextId(),
            this,
            addresses.remote(),
            addresses.local(),
            addresses.isLoopback(),
            addresses.isUnix(),
            backend.context().clock().millis());
    outputGuard =
        new OutputBufferLimiter(
            session, backend.context().sessions(), backend.settings(), backend.context().clock());
    session.limitBulkLength(backend.settings().get(PROTO_MAX_BULK_LEN));
    if (backend.settings().get(CLUSTER_ENABLED)) {
      int proxyPort = backend.settings().get(CLUSTER_PROXY_PORT);
      session.cluster().setDirect(proxyPort == 0 || !addresses.local().endsWith(":" + proxyPort));
    }
    backend.admission().begin(session);
    input = new QueryBuffer(backend.context(), session, channel, this::readOn);
  }

  /** Creates a connection whose client is counted until the channel becomes inactive. */
  static Connection begin(
      Backend backend, LoopContext loop, Channel channel, SessionAddresses addresses) {
    Connection connection = new Connection(backend, loop, channel, addresses);
    backend.context().sessions().add(connection.session);
    return connection;
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    // Another node closes its connection to stop large replies for a client that is gone.
    boolean isNode = session.peer() == Session.Peer.NODE;
    while (unfinished
        && session.halt() == Session.Halt.NONE
        && !(isNode && turnReplies >= TURN_REPLIES_MAX)) {
      runTurn(); // the input before the end has been processed
    }
    session.closeAfterReply();
    input.close();
    writeMessages(); // drops them
    if (order != null) {
      order.clear();
    }
    backend.clients().disconnected(session);
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == ChannelInputShutdownEvent.INSTANCE) {
      ended = true;
      closeIfEnded();
    } else if (event instanceof TlsPeer peer && !isEncrypted) {
      isEncrypted = true;
      if (isPendingForTls) {
        session.endPendingLogin();
      }
      User user = backend.context().users().loginByCertificate(peer.userNames(), session.address());
      if (user != null) {
        session.login(user);
        backend.context().logins().succeeded(session.actor(), "certificate");
      } else {
        backend.context().logins().failedByCertificate(session.actor(), peer.userNames());
      }
    }
  }

  /** Counts what the TLS layer holds; false if the connection is being closed. */
  boolean holdForTls(long bytes) {
    if (!isEncrypted && session.pendingLogin() == null && !session.isCutOff()) {
      isPendingForTls = true;
      backend.context().clientMemory().logins().begin(session, true);
    }
    if (session.buffers().tlsBytes != bytes) {
      session.buffers().tlsBytes = bytes;
      backend.context().clientMemory().update(session);
    }
    return !session.isCutOff();
  }

  @Override
  public boolean isEncrypted() {
    return isEncrypted;
  }

  /**
   * Closes the connection once the client has ended its input and all of that is processed; sends
   * as many replies as possible.
   */
  private void closeIfEnded() {
    if (ended && !unfinished) {
      writeMessages();
      flush();
      if (!isHeld() && !isExpecting() && !awaitsOtherNode() && !session.awaitsDisk()) {
        channel.close();
      }
    }
  }

  /** Whether the rest of the input waits for forwarded commands that will end by themselves. */
  private boolean awaitsOtherNode() {
    return (session.halt() == Session.Halt.BLOCKED || session.halt() == Session.Halt.POSTPONED)
        && session.waiter() == null
        && !session.isServedInBackground()
        && session.cluster().forwarding() instanceof ClusterState.Forwarding forwarding
        && !forwarding.isBlocked();
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object msg) {
    ByteBuf in = (ByteBuf) msg;
    int n = in.readableBytes();
    loop.worker.stats().netInputBytes += n;
    loop.worker.stats().reads++;
    boolean isInArgument = input.isInArgument();
    try {
      if (isInArgument) {
        input.fillArgument(in);
      }
      if (session.isClosing() || (in.isReadable() && !receive(in, in.readableBytes()))) {
        return;
      }
    } finally {
      in.release();
    }
    session.buffers().queryBytes = input.receivedBytes();
    input.endRead(n, isInArgument);
    checkQueryBuffer();
  }

  /** Runs the commands of a read, and keeps the rest; false when the client has been closed. */
  private boolean receive(ByteBuf in, int n) {
    if (input.length() == 0 && session.halt() == Session.Halt.NONE) {
      // Nothing is pending, so nothing is unfinished either.
      byte[] scratch = loop.scratch(n);
      in.getBytes(in.readerIndex(), scratch, 0, n);
      int rest = n - run(scratch, 0, n);
      if (rest > 0 && !session.isClosing() && !input.append(in, rest)) {
        return false;
      }
      input.prepare();
      if (unfinished) {
        continueLater();
      }
      return true;
    }
    if (input.append(in, n)) {
      checkQueryBuffer(); // a command that has become too long does not run either
    }
    if (session.isCutOff()) {
      return false;
    }
    runPending();
    return true;
  }

  /** Runs pending commands, unless they have to wait for the loop's next round. */
  private void runPending() {
    if (!unfinished) {
      runTurn();
      if (unfinished) {
        continueLater();
      }
    }
    input.prepare();
    session.buffers().queryBytes = input.receivedBytes();
  }

  private void continueLater() {
    channel.config().setAutoRead(false);
    loop.continueLater(this, channel.eventLoop());
  }

  /** Continues with what the loop's last round left. */
  void continueTurn() {
    if (!unfinished || session.isClosing() || stall()) {
      return;
    }
    unfinished = false;
    try {
      runPending();
      flush();
      readOn();
      closeIfEnded();
    } catch (RuntimeException | Error e) {
      channel.pipeline().fireExceptionCaught(e);
    }
  }

  private void readOn() {
    if (!unfinished && !ended && !stalled && !input.isWaiting()) {
      boolean waits = session.halt() != Session.Halt.NONE;
      channel.config().setAutoRead(!waits || input.length() <= HALTED_MAX);
    }
  }

  /**
   * Whether another node has yet to read its replies. It always does, so its commands wait instead
   * of filling this node's memory.
   */
  private boolean isBackedUp() {
    return session.peer() == Session.Peer.NODE && !channel.isWritable();
  }

  /** Suspends commands while too many replies wait for the log, or for another node. */
  private boolean stall() {
    ReplyQueue waiting = order;
    boolean waits = isHeld() || (waiting != null && waiting.isHeld());
    boolean isFull =
        waits && !stalled && (pendingBytes() > HELD_MAX || (waiting != null && waiting.isFull()));
    if (isFull || (!stalled && isBackedUp())) {
      stalled = true;
      channel.config().setAutoRead(false);
    }
    return stalled;
  }

  private void runTurn() {
    unfinished = false;
    if (session.halt() == Session.Halt.NONE && input.length() > 0) {
      input.consume(run(input.array(), input.from(), input.to()));
    }
  }

  private int run(byte[] bytes, int from, int to) {
    writeMessages();
    Worker worker = loop.worker;
    RespWriter out = worker.out();
    out.setSink(this);
    turnReplies = 0;
    isReplica = session.peer() == Session.Peer.REPLICA;
    int consumed;
    try {
      consumed = backend.dispatcher().process(session, worker, bytes, from, to);
    } finally {
      try {
        if (out.length() > 0) {
          write(out.bytes(), out.length());
        }
      } finally {
        out.clear(); // the next client's replies go there
      }
    }
    if (session.isClosing()) {
      finish();
    }
    unfinished = worker.isTimeSliceOver() && consumed < to && session.halt() == Session.Halt.NONE;
    return consumed;
  }

  /** Takes replies while more are being written. */
  @Override
  public void take(byte[] bytes, int length) {
    write(bytes, length);
    countReplies(length);
  }

  /** Declines when the reply may still have to be replaced by an error. */
  @Override
  public boolean takeWith(byte[] bytes, int length, ByteBuffer value, @Nullable Span span) {
    if (!loop.worker.mayReplyDirectly() || isReplica || isExpecting()) {
      return false;
    }
    write(bytes, length);
    int valueLength = value.remaining();
    boolean isShared = span != null && SpanByteBuf.canWrap(span);
    for (int done = 0; done < valueLength && !session.isCutOff(); done += PIECE_BYTES) {
      ByteBuffer range = value.slice(done, Math.min(PIECE_BYTES, valueLength - done));
      ByteBuf piece =
          span != null && isShared
              ? share(span, range)
              : channel.alloc().directBuffer(range.remaining()).writeBytes(range);
      if ((!isShared && done + PIECE_BYTES < valueLength) || isExpecting()) {
        write(piece, channel.voidPromise());
      } else { // checked and sent together with the line end that follows
        enqueue(piece, channel.voidPromise());
      }
    }
    countReplies((long) length + valueLength);
    return true;
  }

  private ByteBuf share(Span span, ByteBuffer range) {
    long bytes = range.remaining() - PIECE_OVERHEAD;
    sharedBytes.addAndGet(bytes);
    return new SpanByteBuf(span, range, () -> sharedBytes.addAndGet(-bytes));
  }

  private void countReplies(long bytes) {
    turnReplies += bytes;
    if (turnReplies >= TURN_REPLIES_MAX) {
      loop.worker.endTurn();
    }
  }

  private void write(byte[] bytes, int length) {
    if (session.isCutOff()) {
      return;
    }
    if (isReplica) {
      refuseReply(Bytes.copy(bytes, 0, length));
      return;
    }
    awaited = Math.max(awaited, loop.worker.effects().takePosition());
    ByteBuf buffer = channel.alloc().directBuffer(length);
    buffer.writeBytes(bytes, 0, length);
    write(buffer, channel.voidPromise(), loop.worker.takePendingReplies());
  }

  private void write(ByteBuf buffer, ChannelPromise promise, @Nullable PendingReplies pending) {
    if (pending == null || confirmations().isConfirmed(pending)) {
      write(buffer, promise);
    } else {
      order().hold(buffer, promise, pending);
      checkOutput(pendingBytes());
    }
  }

  /** Closes the connection of a replica that has sent a command with a reply. */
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

  private ReplicaAckTracker confirmations() {
    return backend.replication().ackTracker();
  }

  private ReplyQueue order() {
    ReplyQueue current = order;
    if (current == null) {
      current = new ReplyQueue();
      order = current;
    }
    return current;
  }

  /** Asks replicas to confirm what the latest replies tell of. */
  private void awaitReplicas() {
    PendingReplies newest = order == null ? null : order.takeHeld();
    if (newest != null) {
      confirmations()
          .await(newest, isConfirmed -> execute(() -> confirm(newest.offset(), isConfirmed)));
    }
  }

  private void confirm(long offset, boolean isConfirmed) {
    ReplyQueue current = order;
    if (current != null && channel.isActive()) {
      if (current.confirm(offset, isConfirmed, this::writeNow)) {
        loop.sendLater(this, channel.eventLoop());
        resumeStalled();
      } else {
        dropHeld();
      }
    }
  }

  /** What is told when a message has been sent. */
  private ChannelPromise promise(@Nullable Runnable sent) {
    return sent == null
        ? channel.voidPromise()
        : channel
            .newPromise()
            .addListener(
                done -> {
                  if (done.isSuccess()) {
                    sent.run();
                  }
                });
  }

  private void write(ByteBuf buffer, ChannelPromise promise) {
    if (order != null && !order.isEmpty()) {
      order.add(buffer, promise);
      checkOutput(pendingBytes());
    } else {
      writeNow(buffer, promise);
    }
  }

  private void enqueue(ByteBuf buffer, ChannelPromise promise) {
    loop.worker.stats().netOutputBytes += buffer.readableBytes();
    channel.write(buffer, promise);
  }

  private void writeNow(ByteBuf buffer, ChannelPromise promise) {
    enqueue(buffer, promise);
    long waiting = pendingBytes();
    checkOutput(waiting);
    if (waiting > UNCOUNTED_MAX) {
      if (outputGuard.limit().hardBytes() == 0) {
        flush();
      } else { // nothing is sent before it is known whether all of it may be
        backend.context().clientMemory().update(session);
      }
      loop.closeOrdered();
    }
  }

  @Override
  public @Nullable Slot reserve() {
    ReplyQueue current = order();
    if (current.isFull()) {
      return null;
    }
    loop.worker.out().drain(); // earlier replies come first
    ReplyQueue.Item item = current.reserve(channel.voidPromise());
    return reply -> {
      if (channel.eventLoop().inEventLoop()) {
        fill(item, reply);
      } else {
        execute(() -> fill(item, reply));
      }
    };
  }

  /** Sends a reply that has come from another node, and those that had to wait for it. */
  private void fill(ReplyQueue.Item item, OwnedBytes reply) {
    ReplyQueue current = order;
    if (current != null && channel.isActive()) {
      current.fill(item, wrap(reply), this::writeNow);
      loop.sendLater(this, channel.eventLoop());
      if (current.isEmpty()) {

        closeIfEnded();
      }
    }
  }

  /** Whether replies are still to come from other nodes, or wait for replicas. */
  private boolean isExpecting() {
    return order != null && !order.isEmpty();
  }

  /** Closes the connection once the replies written so far have been sent. */
  private void finish() {
    if (session.isCutOff()) {
      channel.close();
      return;
    }
    write(Unpooled.EMPTY_BUFFER, channel.newPromise().addListener(ChannelFutureListener.CLOSE));
    flush();
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    loop.sendLater(this, channel.eventLoop());
  }

  /**
   * Sends the written replies, or holds them until the log has the changes that they acknowledge.
   */
  void flush() {
    if (session.isCutOff()) {
      return; // it is about to be closed, and gets nothing more
    }
    if (order != null && order.isHeld()) {
      awaitReplicas();
      boolean unused = stall();
    }
    if (awaited != 0 && loop.isAcknowledged(this, awaited, channel.eventLoop())) {
      awaited = 0;
    }
    isFlushDeferred = awaitedTasks.get() > 0;
    if (!isHeld()) {
      channel.flush();
      loop.worker.stats().writes++;
      if (isBackedUp()) {
        boolean unused = stall();
      }
    } else {
      boolean unused = stall();
    }
    backend.context().clientMemory().update(session);
  }

  @Override
  public void flushAfter(CompletionStage<?> task) {
    // Another node sends only so much before it needs its replies.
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

  /** Whether {@link #flush} has held the latest replies. */
  private boolean isHeld() {
    return awaited != 0 || isFlushDeferred;
  }

  /** Sends held replies, and resumes what had to wait for that. */
  void flushHeld() {
    flush();
    if (!isHeld()) {
      resumeStalled();
    }
  }

  private void resumeStalled() {
    if (stalled) {
      stalled = false;
      if (unfinished) {
        continueLater();
      } else {
        readOn();
      }
    }
    closeIfEnded();
  }

  /** Closes the connection without sending held replies: their changes may be lost. */
  void dropHeld() {
    session.cutOff();
    channel.close();
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    backend.context().clientMemory().update(session);
    if (stalled && session.peer() == Session.Peer.NODE && channel.isWritable()) {
      execute(this::resumeStalled);
    }
    if (channel.isWritable() && messages.peek() != null) {
      scheduleMessages();
    }
    Runnable task = onDrained;
    if (task != null && channel.isWritable()) {
      onDrained = null;
      execute(task);
    }
  }

  @Override
  public void whenDrained(Runnable task) {
    if (channel.isWritable()) {
      execute(task); // after the messages that are still to be written
    } else {
      onDrained = task;
    }
  }

  private void checkQueryBuffer() {
    int waiting = input.length();
    if (input.receivedBytes() + session.queuedBytes()
        > backend.settings().get(CLIENT_QUERY_BUFFER_LIMIT)) {
      LOG.warn("Closing client {} that reached max query buffer length", session.address());
      backend.context().sessions().countClosedForInput();
      session.cutOff();
      channel.close();
    } else if (session.halt() != Session.Halt.NONE && waiting > HALTED_MAX) {
      channel.config().setAutoRead(false);
    }
  }

  /** Closes a client that does not read its replies, by the limits of its class. */
  void checkOutput() {
    checkOutput(pendingBytes());
  }

  private void checkOutput(long bytes) {
    if (channel.isActive() && outputGuard.cutsOff(bytes)) {
      channel.eventLoop().execute(channel::close);
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (!(cause instanceof IOException)) {
      LOG.error("connection {} failed", session.address(), cause);
    }
    ctx.close();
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
  public void sendFullSync(byte[] bytes, int length) {
    if (!channel.eventLoop().inEventLoop()) {
      ClientOutput.super.sendFullSync(bytes, length);
      return;
    }
    writeMessages();
    if (channel.isActive() && !session.isCutOff()) {
      write(
          channel.alloc().directBuffer(length).writeBytes(bytes, 0, length), channel.voidPromise());
      loop.sendLater(this, channel.eventLoop());
    }
  }

  @Override
  public void send(byte[] bytes, BooleanSupplier wanted) {
    send(OwnedBytes.wrap(bytes), wanted);
  }

  @Override
  public void send(OwnedBytes bytes, BooleanSupplier wanted) {
    send(new Message(bytes, wanted, 0, null, null));
  }

  @Override
  public void send(byte[] bytes, BooleanSupplier wanted, Runnable sent) {
    send(new Message(OwnedBytes.wrap(bytes), wanted, 0, null, sent));
  }

  @Override
  public void reply(OwnedBytes bytes, long position, @Nullable PendingReplies pending) {
    send(new Message(bytes, () -> true, position, pending, null));
  }

  @Override
  public void whenSent(Runnable task) {
    execute(
        () -> {
          if (!channel.isActive() || session.isCutOff()) {
            task.run();
            return;
          }
          writeMessages();
          write(Unpooled.EMPTY_BUFFER, channel.newPromise().addListener(any -> task.run()));
          flush();
        });
  }

  private void send(Message message) {
    if (session.isCutOff()) {
      message.bytes().release();
      return;
    }
    messages.add(message);
    scheduleMessages();
  }

  private void scheduleMessages() {
    if (scheduled.compareAndSet(false, true)) {
      execute(this::sendMessages);
    }
  }

  private void sendMessages() {
    scheduled.set(false);
    writeMessages(true);
    flush();
  }

  private void writeMessages() {
    writeMessages(false);
  }

  /**
   * Writes the messages that have come so far. Those that come meanwhile have their own turn, or a
   * fast publisher would keep the loop here. Short ones share a buffer.
   *
   * @param mayWait whether a shared one may wait for the socket
   */
  private void writeMessages(boolean mayWait) {
    ByteBuf batch = null;
    long left = messages.bytes();
    // A write may run listeners that come here too, so each one is followed by a new peek.
    for (Message message; left >= 0 && (message = messages.peek()) != null; ) {
      int length = message.bytes().length();
      int written = messages.offset();
      if (!channel.isActive()
          || session.isCutOff()
          || (written == 0 && !message.wanted().getAsBoolean())) {
        left -= length;
        messages.remove().release();
        continue;
      }
      awaited = Math.max(awaited, message.position());
      boolean isPlain = message.sent() == null && message.pendingReplies() == null;
      if (batch != null && (!isPlain || length > batch.writableBytes())) {
        write(batch, channel.voidPromise());
        batch = null;
        continue;
      }
      if (mayWait && batch == null && !isExpecting() && message.bytes().owners() > 1) {
        if (!channel.isWritable() && !messages.isLong()) {
          checkOutput();
          flush(); // one piece for each round of the loop would let publishers outrun it
          if (channel.isWritable()) {
            continue;
          }
          return;
        } else if (channel.isWritable()
            && messages.takePiece(channel.alloc()) instanceof ByteBuf piece) {
          write(piece, channel.voidPromise());
          continue;
        }
      }
      left -= length;
      if (batch == null && isPlain && left > 0 && length < BATCH_BYTES / 2) {
        batch = channel.alloc().directBuffer((int) Math.min(BATCH_BYTES, length + left));
      }
      OwnedBytes bytes = messages.remove();
      if (batch != null) {
        batch.writeBytes(bytes.array(), 0, length);
        bytes.release();
      } else {
        write(wrap(bytes).skipBytes(written), promise(message.sent()), message.pendingReplies());
      }
    }
    if (batch != null) {
      write(batch, channel.voidPromise());
    }
  }

  /** The buffer has no spare room: TLS could append to it, and the array may be shared. */
  private static ByteBuf wrap(OwnedBytes bytes) {
    return new UnpooledHeapByteBuf(
        UnpooledByteBufAllocator.DEFAULT, bytes.array(), bytes.array().length) {
      @Override
      protected void freeArray(byte[] array) {
        bytes.release();
      }
    }.slice(0, bytes.length());
  }

  /** Closes at once; called by the connection's own loop. */
  void closeNow() {
    session.closeAfterReply();
    channel.close();
  }

  @Override
  public void close(boolean gently) {
    if (gently) {
      execute(
          () -> {
            writeMessages();
            session.closeAfterReply();
            finish();
          });
    } else if (channel.eventLoop().inEventLoop()) {
      closeNow();
    } else {
      loop.orderClose(this);
      execute(loop::closeOrdered);
    }
  }

  @Override
  public void resume() {
    execute(
        () -> {
          if (session.resume()) {

            runPending();
            flush();
            if (session.halt() == Session.Halt.NONE) {
              readOn();
            }
            closeIfEnded();
          } else if (session.isClosing()) { // decided by a command on another thread
            writeMessages();
            finish();
          }
        });
  }

  @Override
  public long pendingBytes() {
    ChannelOutboundBuffer buffer = channel.unsafe().outboundBuffer();
    ReplyQueue waiting = order;
    return (buffer == null ? 0 : buffer.totalPendingWriteBytes())
        + messages.bytes()
        + (waiting == null ? 0 : waiting.bytes());
  }

  @Override
  public long chargedBytes() {
    return Math.max(0, pendingBytes() - messages.bytesOfOthers() - sharedBytes.get());
  }

  @Override
  public int pendingPieces() {
    ChannelOutboundBuffer buffer = channel.unsafe().outboundBuffer();
    return (buffer == null ? 0 : buffer.size()) + messages.size();
  }

  @Override
  public int descriptor() {
    return channel instanceof UnixChannel socket ? socket.fd().intValue() : -1;
  }

  @Override
  public int ioThread() {
    return loop.worker.stats().ioThread;
  }

  Session session() {
    return session;
  }

  EventLoop eventLoop() {
    return channel.eventLoop();
  }

  @Override
  public void execute(Runnable task) {
    try {
      channel.eventLoop().execute(task);
    } catch (RejectedExecutionException e) {
      // The loop has shut down with the server, and this connection with it.
    }
  }
}
