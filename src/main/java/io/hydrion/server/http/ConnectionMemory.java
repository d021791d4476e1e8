package io.hydrion.server.http;

import io.hydrion.execution.session.ClientMemory;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.PendingLogins;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.server.Backend;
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
import io.vertx.core.http.impl.VertxHttpRequestDecoder;
import it.unimi.dsi.fastutil.ints.Int2ObjectMap;
import it.unimi.dsi.fastutil.ints.Int2ObjectOpenHashMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Counts what Netty, Vert.x and the routes hold for one HTTP connection: among {@link
 * PendingLogins} until a request has logged in, and then as {@link ClientMemory}. Either may close
 * the connection. Belongs to its event loop.
 */
final class ConnectionMemory extends ChannelInboundHandlerAdapter {
  // Estimates of the libraries' objects, in bytes.
  private static final int CONNECTION_BYTES = 4096;
  private static final int HTTP2_BYTES = 32 * 1024; // with an incomplete frame, and HPACK's tables
  private static final int TLS_BYTES = 48 * 1024; // with an incomplete record
  private static final int REQUEST_BYTES = 3072;
  private static final int HEADER_BYTES = 128;
  private static final int WRITE_BYTES = 256;

  /** Each change of a table's size is kept until the next response, which may never come. */
  private static final int SETTINGS_BYTES = 16;

  /** The most output that no exchange counts: Vert.x stops writing at half of it. */
  private static final int UNSENT_MAX = 128 * 1024;

  /** What is reported may be this much too high, so that ordinary requests report nothing. */
  private static final int SLACK_BYTES = 8192;

  /** After so many bytes, Vert.x knows the version of HTTP. */
  private static final int PREFACE_BYTES = 24;

  /** What Vert.x gives as the id of an HTTP/1 request's stream. */
  private static final int HTTP1_STREAM = -1;

  private final ChannelHandlerContext socket;
  private final ClientMemory clients;
  private final Session account;

  /** What the request of each open HTTP/2 stream takes, by the stream's id. */
  private final Map<Integer, Long> streams = new HashMap<>();

  /** The large bodies that the client is free to send. */
  private final Set<BodyAdmission> arriving = new HashSet<>();

  /** Who reads the body of each request, by its stream's id. */
  private final Int2ObjectMap<BodySink> readers = new Int2ObjectOpenHashMap<>(1);

  private @Nullable RequestDecoder decoder;
  private @Nullable Http2ConnectionHandler http2;
  private @Nullable Http2Backlog backlog;

  /** Whether it needs no password and has sent nothing, so that it is an idle client as in RESP. */
  private boolean isSilent;

  private boolean isInstalled;
  private int prefaceBytes;
  private long inputBytes = CONNECTION_BYTES;
  private boolean countsUndelivered;
  private long outputBytes;
  private volatile long reportedOutput;

  /** The part of the input that is the head of the current HTTP/1 request. */
  private long headBytes;

  /**
   * @param socket closes the connection without sending what is left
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
    account.isHttp = true;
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
    public void close(boolean gently) {
      try {
        socket.close();
      } catch (RejectedExecutionException e) {
        // The loop has shut down with the server, and this connection with it.
      }
    }
  }

  // ---- the connection

  /** Enters the pipeline, where the input is plain text; to be called before each read. */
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

  /** Counts the TLS layer from now on: the handshake may never end. */
  void countTls() {
    endSilence();
    inputBytes += TLS_BYTES;
    report();
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    if (account.pendingLogin() != null && !clients.logins().mayRead(in.readableBytes())) {
      account.cutOff();
      socket.close();
    }
    if (account.isCutOff()) {
      in.release();
      return;
    }
    // Vert.x adds its decoder as soon as it knows the version. Ours must get the rest.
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
    ChannelHandlerContext theirs = pipeline.context(VertxHttpRequestDecoder.class);
    if (theirs != null) {
      decoder = new RequestDecoder(EventLoopServer.DECODING, () -> readers.get(HTTP1_STREAM));
      pipeline.replace(theirs.name(), theirs.name(), decoder);
    }
    return theirs != null;
  }

  /** Vert.x has made its connection: HTTP/2 can be observed from now on. */
  void connected(HttpConnection connection) {
    Http2ConnectionHandler handler = socket.pipeline().get(Http2ConnectionHandler.class);
    if (handler == null || http2 != null) {
      return;
    }
    http2 = handler;
    if (decoder != null) {
      decoder.served(); // the request that upgrades the connection
    }
    Http2Faults.connected(handler);
    backlog = new Http2Backlog(handler.decoder(), readers::get);
    handler.decoder().frameListener(backlog);
    inputBytes += HTTP2_BYTES;
    handler
        .connection()
        .addListener(
            new Http2ConnectionAdapter() {
              @Override
              public void onStreamClosed(Http2Stream stream) {
                Long bytes = streams.remove(stream.id());
                addInput(bytes == null ? 0 : -bytes);
              }
            });
    limitHeaderTable(handler);
    connection.remoteSettingsHandler(
        settings -> {
          inputBytes += SETTINGS_BYTES;
          limitHeaderTable(handler);
        });
  }

  /** A client may ask us to remember 4 GB of the headers that we send. We need not. */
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

  /** Whether the server has closed the connection for its memory. Any thread may call it. */
  boolean isCutOff() {
    return account.isCutOff();
  }

  boolean hasLoggedIn() {
    return account.pendingLogin() == null;
  }

  /** A request has logged in, or needs no password. */
  void loggedIn() {
    if (account.pendingLogin() != null) {
      account.endPendingLogin();
      clients.update(account);
    }
  }

  /** A request for a public path has come, as from a probe that keeps its connection. */
  void renewDeadline() {
    PendingLogins.Login login = account.pendingLogin();
    if (login != null) {
      login.renew();
    }
  }

  /** The connection has ended. */
  void release() {
    List.copyOf(readers.values()).forEach(BodySink::close);
    clients.forget(account);
  }

  // ---- its requests

  /** Counts a request's head: until its stream has closed, or with HTTP/1 until {@link #idle}. */
  void serving(HttpServerRequest request) {
    // The router keeps the path and the query, also decoded and in parts.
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
      streams.put(request.streamId(), bytes);
      inputBytes += bytes;
    }
  }

  private boolean isOpen(HttpServerRequest request) {
    return http2 != null && http2.connection().stream(request.streamId()) != null;
  }

  /** Counts more for a request, for as long as its head. */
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

  /** All requests have been answered. */
  void idle(HttpServerRequest last) {
    if (last.isEnded()) { // else Vert.x keeps it until its body has come
      inputBytes -= headBytes;
      headBytes = 0;
    }
    report();
  }

  /** Records whether more of a large body is expected. A connection stalls when all of them do. */
  void setArriving(BodyAdmission body, boolean isExpected) {
    if (isExpected) {
      arriving.add(body);
    } else {
      arriving.remove(body);
    }
    account.buffers().queryBytes = arriving.isEmpty() ? 0 : inputBytes;
    account.buffers().awaitsInput = !arriving.isEmpty();
  }

  /** Records that so much more of a large body has arrived. */
  void received(int bytes) {
    account.buffers().receivedBytes += bytes;
  }

  /** Sets how many bytes of an HTTP/2 request may be under way. What has been granted still is. */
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

  /** Counts what Vert.x queues of a paused body: Netty reads on when the client hangs up. */
  void countUndelivered(boolean value) {
    countsUndelivered = value;
  }

  void delivered(int chunkBytes) {
    if (decoder != null) {
      decoder.delivered(chunkBytes);
    }
  }

  /** Counts more, or less, of what has been received. */
  void addInput(long bytes) {
    inputBytes += bytes;
    report();
  }

  /** Counts more, or less, of what is to be sent. */
  void addOutput(long bytes) {
    outputBytes += bytes;
    report();
  }

  void report() {
    ChannelOutboundBuffer unsent = socket.channel().unsafe().outboundBuffer();
    if (unsent == null) {
      return; // it has been closed, but has freed nothing yet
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
