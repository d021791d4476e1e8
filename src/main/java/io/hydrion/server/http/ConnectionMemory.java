package io.hydrion.server.http;

import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.PendingLogins;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.server.Backend;
import io.hydrion.server.vertx.Http1Decoder;
import io.hydrion.server.vertx.Http2Faults;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2ConnectionAdapter;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2HeadersEncoder;
import io.netty.handler.codec.http2.Http2LocalFlowController;
import io.netty.handler.codec.http2.Http2Stream;
import io.netty.handler.ssl.SslHandler;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import it.unimi.dsi.fastutil.ints.Int2ObjectMap;
import it.unimi.dsi.fastutil.ints.Int2ObjectOpenHashMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the memory that Netty, Vert.x and the routes hold for one HTTP connection. It is charged
 * to {@link PendingLogins} until a request has logged in, and then to {@link ClientMemory}; either
 * may close the connection. Confined to the connection's event loop.
 */
final class ConnectionMemory extends ChannelInboundHandlerAdapter {
  // Estimated sizes of Netty's and Vert.x's objects, in bytes.
  private static final int CONNECTION_BYTES = 4096;
  // The extra memory of an HTTP/2 connection, including a partly received frame and the HPACK
  // tables.
  private static final int HTTP2_BYTES = 32 * 1024;
  // The extra memory of a TLS connection, including a partly received record.
  private static final int TLS_BYTES = 48 * 1024;
  private static final int REQUEST_BYTES = 3072;
  // The extra memory of an HTTP/2 request, most of which is Vert.x's queue for its body.
  private static final int STREAM_BYTES = 5120;
  private static final int HEADER_BYTES = 128;
  private static final int WRITE_BYTES = 256;

  /**
   * The memory charged for an HTTP/2 SETTINGS frame. Each change of the HPACK table size is kept
   * until the next response, which may never come.
   */
  private static final int SETTINGS_BYTES = 16;

  /**
   * The cap on the bytes in Netty's outbound buffer that are charged to the connection when no
   * {@link Exchange} has reported them. Vert.x stops writing at half this size.
   */
  private static final int UNSENT_MAX = 128 * 1024;

  /**
   * The number of bytes by which a connection's reported memory usage may exceed its actual usage.
   * This tolerance avoids updating the report for every small request.
   */
  private static final int SLACK_BYTES = 8192;

  /** The number of bytes that Vert.x needs to detect the HTTP version. */
  private static final int PREFACE_BYTES = 24;

  /** What Vert.x gives as the id of an HTTP/1 request's stream. */
  private static final int HTTP1_STREAM = -1;

  private final ChannelHandlerContext socket;
  private final ClientMemory clients;
  private final Session account;

  /** The bytes held by the request of each open HTTP/2 stream, by stream id. */
  private final Map<Integer, Long> streams = new HashMap<>();

  /** The bytes of closed HTTP/2 streams that are still charged; see {@link #closed}. */
  private long closedBytes;

  /** The large request bodies that have been admitted and are still arriving. */
  private final Set<BodyAdmission> arriving = new HashSet<>();

  /** The reader of each request's body, by HTTP/2 stream id. */
  private final Int2ObjectMap<BodySink> readers = new Int2ObjectOpenHashMap<>(1);

  private @Nullable RequestDecoder decoder;
  private @Nullable Http2ConnectionHandler http2;
  private @Nullable Http2Backlog backlog;

  /**
   * Whether the client needs no password and has sent nothing yet. It is then treated like an idle
   * RESP client.
   */
  private boolean isSilent;

  private boolean isInstalled;
  private int prefaceBytes;
  private long inputBytes = CONNECTION_BYTES;
  private boolean countsUndelivered;
  private long outputBytes;
  private volatile long reportedOutput;
  private final AtomicLong sentBytes = new AtomicLong();

  /** The input bytes charged for the request line and headers of the current HTTP/1 request. */
  private long headBytes;

  /**
   * @param socket used to close the connection without flushing pending output
   * @param isAdmitted whether the connection counts towards maxclients
   */
  ConnectionMemory(
      Backend backend,
      ChannelHandlerContext socket,
      SessionAddresses from,
      long id,
      boolean isAdmitted) {
    this.socket = socket;
    clients = backend.context().clientMemory();
    account = new Session(id, new Output(), from, 0);
    account.memory().isHttp = true;
    isSilent = isAdmitted && !backend.context().users().needLogin();
    if (!isSilent) {
      clients.logins().begin(account, isAdmitted);
    }
    clients.track(account);
  }

  private final class Output extends NoOutput {
    @Override
    public long pendingBytes() {
      return reportedOutput;
    }

    @Override
    public long sentBytes() {
      return sentBytes.get();
    }

    @Override
    public void close(boolean gently) {
      try {
        socket.close();
      } catch (RejectedExecutionException e) {
        // The event loop rejected the task because the server has shut down, which also closed this
        // connection.
      }
    }
  }

  // ---- the connection

  /**
   * Adds this handler to the Netty pipeline, after TLS decryption, unless it is already there. Must
   * be called before each read.
   */
  void install() {
    if (!isInstalled) {
      isInstalled = true;
      endSilence();
      ChannelHandlerContext tls = socket.pipeline().context(SslHandler.class);
      var names = socket.pipeline().names();
      boolean isBehindTls = tls != null && names.indexOf(tls.name()) > names.indexOf(socket.name());
      socket.pipeline().addAfter((tls != null && isBehindTls ? tls : socket).name(), null, this);
    }
  }

  private void endSilence() {
    if (isSilent) {
      isSilent = false;
      clients.logins().begin(account, true);
    }
  }

  /**
   * Starts counting the TLS layer's memory. This does not wait for the handshake, which may never
   * finish.
   */
  void countTls() {
    endSilence();
    inputBytes += TLS_BYTES;
    report();
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    if (account.auth().pendingLogin() != null && !clients.logins().mayRead(in.readableBytes())) {
      account.cutOff();
      socket.close();
    }
    if (account.isCutOff()) {
      in.release();
      return;
    }
    // Vert.x adds its decoder as soon as it detects the HTTP version. Feed it single bytes until
    // then, so that our own decoder gets the remaining input.
    while (!findDecoder(ctx.pipeline()) && prefaceBytes < PREFACE_BYTES && in.isReadable()) {
      prefaceBytes++;
      ctx.fireChannelRead(in.readRetainedSlice(1));
      Http2ConnectionHandler added = ctx.pipeline().get(Http2ConnectionHandler.class);
      if (added != null) {
        Http2Faults.afterPreface(added);
      }
    }
    if (in.isReadable()) {
      ctx.fireChannelRead(in);
    } else {
      in.release();
    }
    report();
  }

  private boolean findDecoder(ChannelPipeline pipeline) {
    if (decoder != null || http2 != null) {
      return true;
    }
    ChannelHandlerContext theirs = Http1Decoder.find(pipeline);
    if (theirs != null) {
      decoder = new RequestDecoder(EventLoopServer.DECODING, () -> readers.get(HTTP1_STREAM));
      pipeline.replace(theirs.name(), theirs.name(), decoder);
    }
    return theirs != null;
  }

  /**
   * Called when Vert.x has created its connection object. Starts tracking HTTP/2 streams and
   * frames.
   */
  void connected(HttpConnection connection) {
    Http2ConnectionHandler handler = socket.pipeline().get(Http2ConnectionHandler.class);
    if (handler == null || http2 != null) {
      return;
    }
    http2 = handler;
    Http2Faults.connected(handler, this::admits);
    backlog = new Http2Backlog(handler.decoder(), readers::get);
    handler.decoder().frameListener(backlog);
    inputBytes += HTTP2_BYTES;
    handler
        .connection()
        .addListener(
            new Http2ConnectionAdapter() {
              @Override
              public void onStreamClosed(Http2Stream stream) {
                closed(stream.id());
              }
            });
    limitHeaderTable(handler);
    connection.remoteSettingsHandler(
        settings -> {
          inputBytes += SETTINGS_BYTES;
          limitHeaderTable(handler);
        });
  }

  /**
   * Whether to accept headers on an HTTP/2 stream. An event loop reads all its ready sockets before
   * it frees anything, and one read can start hundreds of requests. So while evicted clients still
   * hold the memory, a connection gets no more than one request at a time.
   */
  private boolean admits(int stream) {
    boolean isAlone = streams.isEmpty() && closedBytes == 0;
    return streams.containsKey(stream) || (!isCutOff() && (isAlone || !clients.isBacklogged()));
  }

  /**
   * Stops charging for an HTTP/2 stream once the event loop has run the tasks that are queued for
   * it. Until then they keep its objects, even if the client has cancelled the request.
   */
  private void closed(int stream) {
    Long bytes = streams.remove(stream);
    if (bytes == null || !socket.channel().isActive()) {
      return;
    }
    if (closedBytes == 0) {
      socket.executor().execute(this::releaseClosed);
    }
    closedBytes += bytes;
  }

  private void releaseClosed() {
    inputBytes -= closedBytes;
    closedBytes = 0;
    report();
  }

  /**
   * Caps the HPACK table for response headers at the default size. A client may ask for up to 4 GB,
   * but the server need not comply.
   */
  private void limitHeaderTable(Http2ConnectionHandler handler) {
    Http2HeadersEncoder.Configuration table =
        handler.encoder().configuration().headersConfiguration();
    try {
      if (table.maxHeaderTableSize() > Http2CodecUtil.DEFAULT_HEADER_TABLE_SIZE) {
        table.maxHeaderTableSize(Http2CodecUtil.DEFAULT_HEADER_TABLE_SIZE);
      }
    } catch (Http2Exception e) {
      socket.close();
    }
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    ctx.fireChannelWritabilityChanged();
    report();
  }

  /** Whether the server has closed the connection because it used too much memory. Thread-safe. */
  boolean isCutOff() {
    return account.isCutOff();
  }

  boolean hasLoggedIn() {
    return account.auth().pendingLogin() == null;
  }

  /** Records that a request on this connection has logged in or needs no password. */
  void loggedIn() {
    if (account.auth().pendingLogin() != null) {
      account.auth().endPendingLogin();
      clients.update(account);
    }
  }

  /**
   * Extends the login deadline after a request for a public path, so that a health probe can keep
   * its connection open.
   */
  void renewDeadline() {
    PendingLogins.Login login = account.auth().pendingLogin();
    if (login != null) {
      login.renew();
    }
  }

  /** Closes the body readers once the connection has closed. */
  void closeReaders() {
    assert socket.executor().inEventLoop();
    List.copyOf(readers.values()).forEach(BodySink::close);
  }

  /** Stops counting the memory of a connection that has closed. */
  void release() {
    clients.forget(account);
  }

  // ---- requests

  /**
   * Charges the memory of a request's URI and headers until its HTTP/2 stream closes or, with
   * HTTP/1, until {@link #idle}.
   */
  void serving(HttpServerRequest request) {
    assert socket.executor().inEventLoop();
    // Count the URI four times, because the router also keeps decoded and split copies of its path
    // and query.
    long bytes = REQUEST_BYTES + 4L * (request.uri() == null ? 0 : request.uri().length());
    for (Map.Entry<String, String> header : request.headers()) {
      bytes += HEADER_BYTES + header.getKey().length() + header.getValue().length();
    }
    String query = request.query();
    bytes += query == null ? 0 : HEADER_BYTES * query.chars().filter(c -> c == '&').count();
    if (request.version() != HttpVersion.HTTP_2) {
      if (decoder != null) {
        decoder.served();
      }
      inputBytes += bytes - headBytes;
      headBytes = bytes;
    } else if (isOpen(request)) {
      streams.put(request.streamId(), STREAM_BYTES + bytes);
      addInput(STREAM_BYTES + bytes);
    }
  }

  /** Whether an HTTP/2 request or its response is still being transmitted. */
  boolean hasOpenStreams() {
    return !streams.isEmpty();
  }

  private boolean isOpen(HttpServerRequest request) {
    return http2 != null && http2.connection().stream(request.streamId()) != null;
  }

  /**
   * Charges additional bytes to a request. They are released together with the memory of its
   * headers.
   */
  void addToRequest(HttpServerRequest request, long bytes) {
    if (request.version() != HttpVersion.HTTP_2) {
      headBytes += bytes;
      addInput(bytes);
    } else if (streams.computeIfPresent(request.streamId(), (id, old) -> old + bytes) != null) {
      addInput(bytes);
    }
  }

  /** Offers the chunks of a request's body to a reader, until {@link #removeReader}. */
  void addReader(HttpServerRequest request, BodySink reader) {
    readers.put(request.streamId(), reader);
  }

  void removeReader(HttpServerRequest request, BodySink reader) {
    readers.remove(request.streamId(), reader);
  }

  /** Updates the memory usage once all of the connection's requests have been answered. */
  void idle(HttpServerRequest last) {
    // Stop counting the headers' memory only if the whole body has arrived, because Vert.x retains
    // the request until then.
    if (last.isEnded()) {
      inputBytes -= headBytes;
      headBytes = 0;
    }
    report();
  }

  /**
   * Records whether more of a large request body is expected. A connection counts as stalled only
   * when none of its expected bodies makes progress.
   */
  void setArriving(BodyAdmission body, boolean isExpected) {
    if (isExpected) {
      arriving.add(body);
    } else {
      arriving.remove(body);
    }
    account.buffers().queryBytes = arriving.isEmpty() ? 0 : inputBytes;
    account.buffers().awaitsInput = !arriving.isEmpty();
  }

  /** Records that the given number of bytes of a large request body have arrived. */
  void received(int bytes) {
    account.buffers().receivedBytes += bytes;
  }

  /**
   * Records bytes that are passed to the socket, so that a long download is not taken for a stall.
   */
  void sent(int bytes) {
    sentBytes.addAndGet(bytes);
  }

  /**
   * Sets the flow-control window of an HTTP/2 request, in bytes. The client may still use credit
   * that was granted earlier.
   */
  void setWindow(HttpServerRequest request, int bytes) {
    Http2Stream stream = http2 == null ? null : http2.connection().stream(request.streamId());
    if (http2 == null || stream == null || !stream.state().remoteSideOpen()) {
      return;
    }
    Http2LocalFlowController windows = http2.decoder().flowController();
    int delta = bytes - windows.initialWindowSize(stream);
    if (delta != 0) {
      try {
        windows.incrementWindowSize(stream, delta);
        socket.channel().flush();
      } catch (Http2Exception e) {
        socket.close();
      }
    }
  }

  /**
   * Sets whether to count the chunks that Vert.x queues for a paused request body. Netty keeps
   * reading despite the pause when the client hangs up.
   */
  void countUndelivered(boolean value) {
    countsUndelivered = value;
  }

  void delivered(int chunkBytes) {
    if (decoder != null) {
      decoder.delivered(chunkBytes);
    }
  }

  /** Adjusts the memory charged for received data. The amount may be negative. */
  void addInput(long bytes) {
    inputBytes += bytes;
    report();
  }

  /** Adjusts the memory charged for unsent data. The amount may be negative. */
  void addOutput(long bytes) {
    outputBytes += bytes;
    report();
  }

  void report() {
    assert socket.executor().inEventLoop();
    ChannelOutboundBuffer unsent = socket.channel().unsafe().outboundBuffer();
    if (unsent == null) {
      // The channel is closed. Keep the last reported memory usage, because its buffers are not
      // freed yet.
      return;
    }
    long input =
        inputBytes
            + (decoder != null && countsUndelivered ? decoder.undeliveredBytes() : 0)
            + (decoder == null ? 0 : decoder.memory())
            + (backlog == null ? 0 : backlog.memory());
    long output =
        Math.max(outputBytes, Math.min(unsent.totalPendingWriteBytes(), UNSENT_MAX))
            + (long) WRITE_BYTES * unsent.size();
    long excess = account.buffers().queryCapacity + reportedOutput - input - output;
    if (excess < 0 || excess > SLACK_BYTES) {
      account.buffers().queryCapacity = input;
      reportedOutput = output;
      clients.update(account);
    }
  }
}
