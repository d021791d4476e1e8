package io.hydrion.server.http;

import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http2.Http2Connection;
import io.netty.handler.codec.http2.Http2ConnectionAdapter;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2Stream;

/**
 * Stands between an HTTP/2 connection and the listener of Vert.x 5.0, which throws when a stream
 * closes with its trailers unsent. Netty would log that for each stream.
 */
final class StreamEvents extends Http2ConnectionAdapter {
  private final Http2Connection.Listener vertx;

  private StreamEvents(Http2Connection.Listener vertx) {
    this.vertx = vertx;
  }

  static void install(Http2ConnectionHandler handler) {
    Http2Connection.Listener vertx = (Http2Connection.Listener) handler;
    handler.connection().removeListener(vertx);
    handler.connection().addListener(new StreamEvents(vertx));
  }

  @Override
  public void onStreamClosed(Http2Stream stream) {
    try {
      vertx.onStreamClosed(stream);
    } catch (NullPointerException e) {
      // The trailers have no promise that could fail. Dropping them is its last step.
    }
  }

  // It ignores all other events of streams.

  @Override
  public void onGoAwaySent(int lastStream, long error, ByteBuf details) {
    vertx.onGoAwaySent(lastStream, error, details);
  }

  @Override
  public void onGoAwayReceived(int lastStream, long error, ByteBuf details) {
    vertx.onGoAwayReceived(lastStream, error, details);
  }
}
