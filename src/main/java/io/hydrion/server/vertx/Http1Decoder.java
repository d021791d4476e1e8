package io.hydrion.server.vertx;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.vertx.core.http.HttpServerOptions;
import io.vertx.core.http.impl.VertxHttpRequestDecoder;
import org.jspecify.annotations.Nullable;

/** Vert.x's HTTP/1 decoder, as the base class of one that replaces it on a connection. */
public abstract class Http1Decoder extends VertxHttpRequestDecoder {
  protected Http1Decoder(HttpServerOptions options) {
    super(options);
  }

  /** Returns the decoder's place in a pipeline, or null unless Vert.x has chosen HTTP/1. */
  public static @Nullable ChannelHandlerContext find(ChannelPipeline pipeline) {
    return pipeline.context(VertxHttpRequestDecoder.class);
  }
}
