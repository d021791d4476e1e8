package io.hydrion.server.vertx;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http2.Http2Connection;
import io.netty.handler.codec.http2.Http2ConnectionAdapter;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameListenerDecorator;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Stream;
import io.vertx.core.http.HttpConnection;
import java.lang.reflect.Field;
import java.util.function.IntPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Works around the places where an HTTP/2 client can make Vert.x 5.0 throw or log an error. */
public final class Http2Faults {
  private static final Logger LOG = LoggerFactory.getLogger(Http2Faults.class);

  private Http2Faults() {}

  /**
   * Makes HTTP/2 protocol errors be logged at debug level only, since the client is notified of
   * them. Uses reflection because Vert.x exposes the connection only after a valid first frame.
   */
  public static void afterPreface(Http2ConnectionHandler handler) {
    try {
      Field connection = handler.getClass().getDeclaredField("connection");
      connection.setAccessible(true);
      ((HttpConnection) connection.get(handler)).exceptionHandler(Http2Faults::failed);
    } catch (ReflectiveOperationException e) {
      throw new LinkageError("another version of Vert.x", e);
    }
  }

  private static void failed(Throwable cause) {
    LOG.debug("An HTTP/2 connection has failed: {}", cause.toString());
  }

  /**
   * Installs the workarounds on a connection.
   *
   * @param admits says whether to accept the headers of the HTTP/2 stream with a given id; if not,
   *     the stream is refused before Vert.x allocates anything for it
   */
  public static void connected(Http2ConnectionHandler handler, IntPredicate admits) {
    Http2Connection.Listener vertx = (Http2Connection.Listener) handler;
    handler.connection().removeListener(vertx);
    handler.connection().addListener(new Closings(vertx));
    handler.decoder().frameListener(new Heads(handler, admits));
  }

  /**
   * Suppresses the exception that Vert.x throws when an HTTP/2 stream closes with its trailers
   * unsent.
   */
  private static final class Closings extends Http2ConnectionAdapter {
    private final Http2Connection.Listener vertx;

    Closings(Http2Connection.Listener vertx) {
      this.vertx = vertx;
    }

    @Override
    public void onStreamClosed(Http2Stream stream) {
      try {
        vertx.onStreamClosed(stream);
      } catch (NullPointerException e) {
        // Vert.x tries to fail the promise of the unsent trailers, which is null. That is its last
        // cleanup step, so nothing is skipped.
      }
    }

    // Vert.x ignores all other HTTP/2 stream events, so they need no forwarding.

    @Override
    public void onGoAwaySent(int lastStream, long error, ByteBuf details) {
      vertx.onGoAwaySent(lastStream, error, details);
    }

    @Override
    public void onGoAwayReceived(int lastStream, long error, ByteBuf details) {
      vertx.onGoAwayReceived(lastStream, error, details);
    }
  }

  /**
   * Closes the HTTP/2 stream of a malformed or refused request, because Vert.x throws if the
   * connection fails while that stream is still open.
   */
  private static final class Heads extends Http2FrameListenerDecorator {
    private final Http2ConnectionHandler handler;
    private final IntPredicate admits;

    Heads(Http2ConnectionHandler handler, IntPredicate admits) {
      super(handler.decoder().frameListener());
      this.handler = handler;
      this.admits = admits;
    }

    /** Netty's decoder calls only this overload of {@code onHeadersRead}. */
    @Override
    public void onHeadersRead(
        ChannelHandlerContext ctx,
        int id,
        Http2Headers headers,
        int dependency,
        short weight,
        boolean isExclusive,
        int padding,
        boolean isLast)
        throws Http2Exception {
      Http2Stream stream = handler.connection().stream(id);
      try {
        if (admits.test(id)) {
          super.onHeadersRead(ctx, id, headers, dependency, weight, isExclusive, padding, isLast);
        } else {
          stream.close(); // first, because a failed write is a failure of the connection
          handler.resetStream(ctx, id, Http2Error.REFUSED_STREAM.code(), ctx.newPromise());
        }
      } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
        // The request has an invalid method or host.
        stream.close();
        throw Http2Exception.streamError(id, Http2Error.PROTOCOL_ERROR, e, "malformed request");
      }
      if (stream.isResetSent()) {
        stream.close();
      }
    }
  }
}
