package io.hydrion.server.resp;

import static io.hydrion.config.Directives.CLIENT_QUERY_BUFFER_LIMIT;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.CLUSTER_PROXY_PORT;
import static io.hydrion.config.Directives.PROTO_MAX_BULK_LEN;
import static io.hydrion.config.Directives.SENTINEL_PORT;

import io.hydrion.cluster.ReplicationGroup;
import io.hydrion.cluster.proxy.Forwarder;
import io.hydrion.config.Settings;
import io.hydrion.execution.Worker;
import io.hydrion.execution.dispatch.InputBatch;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.Departure;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.security.acl.User;
import io.hydrion.security.tls.TlsPeer;
import io.hydrion.server.Backend;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.channel.socket.DuplexChannel;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One client's socket. Passes received bytes to the dispatcher, while {@link ConnectionOutput}
 * sends the replies.
 */
final class Connection extends ChannelInboundHandlerAdapter implements InputBatch.Client {
  /*
   * A read is copied once, into the loop's InputBatch, and is parsed and run there together with the
   * reads of other clients. Only an incomplete command at its end moves to the QueryBuffer, which
   * then takes further reads until the command is complete. A large argument is read straight into
   * a span, and a large string is sent straight from the store.
   *
   * If a client's commands have run for long, or have produced large replies, the rest of its input
   * waits for the next event loop cycle, and nothing is read from it until then: so one client's
   * pipeline cannot keep the others waiting.
   */
  private static final Logger LOG = LoggerFactory.getLogger(Connection.class);

  /**
   * The server may stop reading from a suspended client once this many bytes of its input are
   * waiting.
   */
  private static final int SUSPENDED_MAX = 64 * 1024;

  /** The input of one paused client may take one of this many parts of work-memory. */
  private static final int PAUSED_PARTS = 16;

  /**
   * After this time, a wait for other nodes may be due to a pause there. Shorter ones are the
   * ordinary back-pressure on a pipeline.
   */
  private static final long OVERDUE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  private final Backend backend;
  private LoopContext loop;
  private final Channel channel;
  private final Session session;
  private final QueryBuffer input;
  private final ConnectionOutput output;

  /** Whether received commands are left to run in the next event loop cycle. */
  private boolean unfinished;

  /** The client has closed its sending side. */
  private boolean ended;

  /** Whether the socket has been closed, but the session still has received commands to run. */
  private boolean isDraining;

  /** Whether reading and command execution are suspended until pending replies have been sent. */
  private boolean stalled;

  /** Whether reading is suspended until the connection has moved to another event loop. */
  private boolean isMoving;

  /** The latest wait for other nodes during which reading has paused. */
  private @Nullable ClientWait timedWait;

  /** Whether {@link #timedWait} has lasted for {@link #OVERDUE_NANOS}. */
  private boolean isOverdue;

  /** How many bytes the client has sent since its connection began to close. */
  private long discardedBytes;

  /** Whether a read of this client is waiting in the loop's batch. */
  private boolean isBatched;

  /** Whether the query buffer was idle after the last read; see {@link QueryBuffer#endRead}. */
  private boolean isInputIdle = true;

  /** Whether the connection may still begin to bypass its channel. */
  private boolean mayBecomeDirect = true;

  private @Nullable DirectSocket direct;

  private volatile boolean isEncrypted;

  /**
   * Whether this client needs no password, but counts as unauthenticated until its TLS handshake
   * succeeds.
   */
  private boolean isPendingForTls;

  private Connection(
      Backend backend, LoopContext loop, Channel channel, SessionAddresses addresses) {
    this.backend = backend;
    this.loop = loop;
    this.channel = channel;
    output = new ConnectionOutput(backend, loop, channel, addresses, this);
    session = output.session();
    session.limitBulkLength(backend.settings().get(PROTO_MAX_BULK_LEN));
    input = new QueryBuffer(backend.context(), session, channel, this::updateReading);
  }

  /** Creates a connection whose client is counted until the channel becomes inactive. */
  static Connection begin(
      Backend backend, LoopContext loop, Channel channel, SessionAddresses addresses) {
    Connection connection = new Connection(backend, loop, channel, addresses);
    Settings settings = backend.settings();
    if (settings.get(CLUSTER_ENABLED)) {
      connection.session.cluster().setDirect(!addresses.isOnPort(settings.get(CLUSTER_PROXY_PORT)));
      if (addresses.isOnPort(settings.get(SENTINEL_PORT))) {
        connection.session.setSentinel();
      }
    }
    connection.register();
    return connection;
  }

  private void register() {
    backend.admission().begin(session);
    backend.context().sessions().add(session);
  }

  /**
   * Replaces another node's session on this connection with that of the client it relays. The
   * relaying node sends nothing until it has the reply. See {@link ClientOutput#handOverTo}.
   */
  void handOverTo(SessionAddresses client, List<String> userNames) {
    if (!channel.isActive()) {
      return;
    }
    end();
    ChannelPipeline pipeline = channel.pipeline();
    ReplicationGroup group = backend.group().get();
    // Skip protected-mode: the relaying node has checked the client, and this node has checked the
    // relaying node.
    String refusal =
        group == null || !group.serves()
            ? ConnectionRelay.NOT_PRIMARY
            : backend
                .admission()
                .admit(
                    client.remote(),
                    true,
                    () -> {
                      Connection next = new Connection(backend, loop, channel, client);
                      next.register();
                      pipeline.replace(this, null, next);
                    });
    if (refusal != null) {
      RespServer.refuse(channel, refusal);
      return;
    }
    if (isEncrypted) {
      pipeline.remove(TlsMeter.class);
      TlsMeter.install(channel);
    }
    if (isEncrypted || !userNames.isEmpty()) {
      pipeline.fireUserEventTriggered(new TlsPeer(userNames));
    }
    RelayedLogin.acceptHandover(channel);
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    isDraining = true;
    session.leave(Departure.DISCONNECT);
    endIfInactive();
  }

  /** Ends the session of a closed socket, unless one of its commands is still waiting. */
  void endIfInactive() {
    assert channel.eventLoop().inEventLoop();
    if (!isDraining) {
      return;
    }
    // Run the commands received before the disconnect. For commands forwarded by another node, stop
    // once the replies get large: that node disconnects precisely to cancel them when its own
    // client is gone.
    boolean isNode = session.peer() == Session.Peer.NODE;
    while (unfinished && session.isRunnable() && !(isNode && output.isBatchFull())) {
      runBatch(); // process the input received before the disconnect
    }
    if (isNode || !session.isSuspended()) {
      isDraining = false;
      end();
    }
  }

  /** Releases all that the session holds. It may be called twice. */
  private void end() {
    session.closeAfterReply();
    setDirect(null);
    input.close();
    output.clear();
    backend.clients().disconnected(session);
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event == ChannelInputShutdownEvent.INSTANCE) {
      loop.input.run();
      ended = true;
      session.leave(Departure.END_OF_INPUT);
      closeIfEnded();
    } else if (event instanceof TlsPeer peer && !isEncrypted) {
      isEncrypted = true;
      mayBecomeDirect = false;
      if (isPendingForTls) {
        session.auth().endPendingLogin();
      }
      User user = backend.context().users().loginByCertificate(peer.userNames(), session.address());
      if (user != null) {
        session.auth().login(user);
        backend.context().logins().succeeded(session.actor(), "certificate");
      } else {
        backend.context().logins().failedByCertificate(session.actor(), peer.userNames());
      }
    }
  }

  /**
   * Charges the TLS layer's buffers to the client. Returns false if the connection is being closed.
   */
  boolean holdForTls(long bytes) {
    if (!isEncrypted && session.auth().pendingLogin() == null && !session.isCutOff()) {
      isPendingForTls = true;
      backend.context().clientMemory().logins().begin(session, true);
    }
    if (session.buffers().tlsBytes != bytes) {
      session.buffers().tlsBytes = bytes;
      backend.context().clientMemory().update(session);
    }
    return !session.isCutOff();
  }

  /**
   * Closes the connection once the client has ended its input and all of that is processed; sends
   * as many replies as possible.
   */
  void closeIfEnded() {
    assert channel.eventLoop().inEventLoop();
    if (ended && !unfinished) {
      output.writeMessages();
      output.flush();
      if (output.isHeld() || output.isExpecting() || session.isSuspended()) {
        return;
      } else if (session.peer() == Session.Peer.NODE) {
        output.close(true); // a node reads all of its replies
      } else {
        channel.close();
      }
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object msg) {
    ByteBuf in = (ByteBuf) msg;
    try {
      // Other handlers, such as TLS, must see all input and output. None is added later.
      if (mayBecomeDirect && ctx.pipeline().first() == this && ctx.pipeline().last() == this) {
        setDirect(loop.sockets.get(output.descriptor()));
      }
      receive(in);
    } finally {
      in.release();
    }
  }

  /** Makes short requests and replies bypass the channel. With null, they never do again. */
  private void setDirect(@Nullable DirectSocket socket) {
    mayBecomeDirect = false;
    if (direct != null) {
      direct.setReader(null);
    }
    direct = socket;
    if (socket != null) {
      socket.setReader(this);
    }
    output.setSocket(socket == null ? null : socket.fd());
  }

  /** Whether the next read needs no buffer from the {@link ReadAllocator}. */
  boolean expectsShortRead() {
    return isInputIdle;
  }

  /** Takes a read, whose buffer still belongs to the caller. */
  void receive(ByteBuf in) {
    assert channel.eventLoop().inEventLoop();
    int n = in.readableBytes();
    loop.worker.stats().netInputBytes += n;
    session.activity().inputBytes += n;
    loop.worker.stats().reads++;
    if (isBatched || !isBetweenCommands()) {
      loop.input.run(); // commands run in the order in which they were read
    }
    if (isBetweenCommands()) {
      addToBatch(in, n);
    } else {
      addToQueryBuffer(in, n);
    }
  }

  /** Whether the client's next byte begins a command that can run at once. */
  private boolean isBetweenCommands() {
    return (isInputIdle || input.length() == 0) && session.isRunnable();
  }

  private void addToBatch(ByteBuf in, int n) {
    InputBatch batch = loop.input;
    int start = batch.add(this, session.database(), n);
    in.getBytes(in.readerIndex(), batch.bytes(), start, n);
    isBatched = true;
    // Netty reads again after a full buffer, and these commands decide whether and where to.
    if (batch.isFull() || !in.isWritable() || !loop.isPolling()) {
      batch.run();
    }
  }

  @Override
  public void runInput(byte[] bytes, int from, int to) {
    assert channel.eventLoop().inEventLoop();
    loop.sendIfManyWait();
    isBatched = false;
    try {
      // An earlier command of the batch, such as CLIENT KILL, may have closed this client.
      int end = session.isRunnable() ? run(bytes, from, to) : from;
      if (end == to && isInputIdle && hasKeptNothing()) {
        output.requestFlush();
        return;
      }
      output.flushLater();
      if (session.isClosing()
          || (end < to && !input.append(Unpooled.wrappedBuffer(bytes, end, to - end)))) {
        return;
      }
      input.prepare();
      if (unfinished) {
        continueLater();
      }
      endRead(to - from, false);
    } catch (RuntimeException | Error e) {
      fail(e);
    }
  }

  /**
   * Whether the client has just run a single command that only reads or writes keys, and so has not
   * changed the memory that its session holds.
   */
  private boolean hasKeptNothing() {
    CommandSpec command = session.activity().lastCommand();
    return session.isRunnable()
        && !session.isInTransaction()
        && loop.worker.batch().count() == 1
        && loop.worker.commandsInBatch() == 1
        && command != null
        && command.has(CommandFlags.READONLY | CommandFlags.WRITE);
  }

  /** Closes the connection because of a failure outside its channel's callbacks. */
  void fail(Throwable cause) {
    channel.pipeline().fireExceptionCaught(cause);
  }

  /**
   * Appends a read to the input that is already waiting, and runs the commands that it completes.
   */
  private void addToQueryBuffer(ByteBuf in, int n) {
    output.markActive();
    boolean isInArgument = input.isInArgument();
    if (isInArgument) {
      input.fillArgument(in);
    }
    if (session.isClosing()) {
      discardedBytes += n;
      if (!session.isCutOff()) {
        checkQueryBuffer();
      }
      return;
    }
    if (in.isReadable()) {
      if (input.append(in)) {
        checkQueryBuffer(); // an oversized command must not run, even if it is complete
      }
      if (session.isCutOff()) {
        return;
      }
      runPending();
    }
    output.flushLater();
    endRead(n, isInArgument);
  }

  private void endRead(int bytes, boolean wasInArgument) {
    session.buffers().queryBytes = input.receivedBytes();
    isInputIdle = input.endRead(bytes, wasInArgument);
    checkQueryBuffer();
  }

  /** Runs pending commands, unless they must wait for the next event loop cycle. */
  private void runPending() {
    if (!unfinished) {
      runBatch();
      if (unfinished) {
        continueLater();
      }
    }
    input.prepare();
    session.buffers().queryBytes = input.receivedBytes();
  }

  private void continueLater() {
    updateReading();
    loop.continueLater(this, channel.eventLoop());
  }

  /** Runs the commands left over from the previous event loop cycle. */
  void continueBatch() {
    assert channel.eventLoop().inEventLoop();
    if (!unfinished || session.isClosing() || stall()) {
      return;
    }
    unfinished = false;
    runAndFlush();
  }

  /** Runs pending commands outside the channel's callbacks, and sends their replies. */
  private void runAndFlush() {
    try {
      runPending();
      output.flush();
      updateReading();
      closeIfEnded();
    } catch (RuntimeException | Error e) {
      fail(e);
    }
  }

  /**
   * Pauses or resumes reading. A closing connection always reads, and discards its input: the close
   * waits for the client to take its replies, which it may do only after it has written everything.
   */
  void updateReading() {
    if (!hasEndedInput(channel)) {
      boolean hasEnough = hasEnoughInput();
      if (hasEnough) {
        timeWaitForNodes();
      }
      boolean isPaused = isHeldUp() || hasEnough;
      channel.config().setAutoRead(!isMoving && (!isPaused || session.isClosing()));
    }
  }

  /** Lets reading go on once the client's wait for other nodes, if it has one, is overdue. */
  private void timeWaitForNodes() {
    ClientWait wait = session.currentWait();
    if (wait != timedWait
        && (session.awaits(ClientWait.Reason.CLUSTER)
            || session.awaits(ClientWait.Reason.FORWARDED))) {
      timedWait = wait;
      isOverdue = false;
      output.schedule(
          () -> {
            if (session.currentWait() == wait) {
              isOverdue = true;
              updateReading();
            }
          },
          OVERDUE_NANOS);
    }
  }

  /** Whether nothing more can arrive. Netty fails if reading is resumed then. */
  static boolean hasEndedInput(Channel channel) {
    return !channel.isActive()
        || (channel instanceof DuplexChannel duplex && duplex.isInputShutdown());
  }

  /**
   * Whether reading pauses until the client's wait ends. A departure arrives behind all input, so
   * reading goes on where one would end the wait: always for a blocked client, which would
   * otherwise take an element, and for a paused one until it holds its share of work-memory. A
   * client whose wait for other nodes is overdue counts as paused.
   */
  private boolean hasEnoughInput() {
    if (session.isRunnable()
        || input.length() <= SUSPENDED_MAX
        || (session.cluster().forwarding() instanceof Forwarder to && to.isBlocked())) {
      return false;
    }
    ClientWait wait = session.currentWait();
    return wait == null
        || !(wait.endsOnDeparture() || (wait == timedWait && isOverdue))
        || (wait.reason() != ClientWait.Reason.BLOCKED
            && input.length() > backend.context().budget().work().limit() / PAUSED_PARTS);
  }

  /**
   * Suspends the client's commands while too many of its replies wait for the append log or for
   * another node.
   */
  boolean stall() {
    if (!stalled && output.isCongested()) {
      stalled = true;
      updateReading();
    }
    return stalled;
  }

  private void runBatch() {
    unfinished = false;
    if (session.isRunnable() && input.length() > 0) {
      input.consume(run(input.array(), input.from(), input.to()));
    }
  }

  private int run(byte[] bytes, int from, int to) {
    output.writeMessages();
    Worker worker = loop.worker;
    RespWriter out = worker.out();
    out.setSink(output);
    output.beginBatch();
    int consumed;
    try {
      consumed = backend.dispatcher().process(session, worker, bytes, from, to);
    } finally {
      try {
        if (out.length() > 0) {
          output.write(out.bytes(), out.length());
        }
      } finally {
        out.clear(); // the reply buffer is reused for the next client
      }
    }
    if (session.isClosing()) {
      output.finish();
    }
    unfinished = worker.isTimeSliceOver() && consumed < to && session.isRunnable();
    return consumed;
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    loop.sendIfManyWait();
  }

  void resumeStalled() {
    assert channel.eventLoop().inEventLoop();
    if (stalled) {
      stalled = false;
      if (unfinished) {
        continueLater();
      } else {
        updateReading();
      }
    }
    closeIfEnded();
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    backend.context().clientMemory().update(session);
    if (stalled && session.peer() == Session.Peer.NODE && channel.isWritable()) {
      output.execute(this::resumeStalled);
    }
    if (channel.isWritable()) {
      output.markActive();
      output.onWritable();
    }
  }

  private void checkQueryBuffer() {
    if (input.receivedBytes() + session.memory().queuedBytes() + discardedBytes
        > backend.settings().get(CLIENT_QUERY_BUFFER_LIMIT)) {
      LOG.warn("Closing client {} that reached max query buffer length", session.address());
      backend.context().sessions().countClosedForInput();
      session.cutOff();
      channel.close();
    } else if (hasEnoughInput()) {
      updateReading();
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (!(cause instanceof IOException)) {
      LOG.error("connection {} failed", session.address(), cause);
    }
    ctx.close();
  }

  /**
   * Hands the connection to another event loop once its replies have been sent, unless it then has
   * work under way on this one. Nothing is read meanwhile, so the client's next command cannot
   * prevent the move.
   */
  void moveTo(LoopContext next) {
    if (next != loop && !isMoving && loop.eventLoop.inEventLoop()) {
      isMoving = true;
      updateReading();
      // A scheduled task runs after the replies of the current event loop cycle have been sent.
      loop.eventLoop.schedule(() -> moveNow(next), 0, TimeUnit.NANOSECONDS);
    }
  }

  private void moveNow(LoopContext next) {
    boolean isIdle = !unfinished && !stalled && !input.isWaiting() && session.isRunnable();
    if (!isIdle
        || !channel.isRegistered()
        || session.peer() == Session.Peer.REPLICA
        || output.isHeld()
        || output.isExpecting()) {
      endMove();
      return;
    }
    setDirect(null);
    output.flushIfRequested();
    channel
        .deregister()
        .addListener(
            left -> {
              loop = next;
              output.setLoop(next);
              next.eventLoop.register(channel).addListener(arrived -> endMove());
            });
  }

  private void endMove() {
    isMoving = false;
    updateReading();
  }

  /** Closes the connection immediately. Must be called on the connection's event loop. */
  void closeNow() {
    assert channel.eventLoop().inEventLoop();
    channel.close();
    if (isDraining) {
      output.execute(this::endIfInactive); // later, because the client's command may be running
    }
  }

  Session session() {
    return session;
  }

  /** Runs the buffered commands of a client that is no longer suspended. */
  void resume() {
    assert channel.eventLoop().inEventLoop();
    if (isDraining) {
      runBatch();
      endIfInactive();
    } else {
      runAndFlush();
    }
  }

  /** Whether the server, and not the client, is why its input is not being run. */
  boolean isHeldUp() {
    return unfinished || stalled || input.isWaiting();
  }

  boolean isEncrypted() {
    return isEncrypted;
  }
}
