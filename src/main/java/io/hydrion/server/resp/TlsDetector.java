package io.hydrion.server.resp;

import io.hydrion.security.tls.Tls;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.io.IOException;

/** Turns on TLS for a node that begins a handshake on the plain port. */
final class TlsDetector extends ChannelInboundHandlerAdapter {
  /** The first byte of a TLS handshake record. No command begins with this byte. */
  private static final byte HANDSHAKE = 22;

  private final Tls tls;
  private final Runnable onSecured;

  TlsDetector(Tls tls, Runnable onSecured) {
    this.tls = tls;
    this.onSecured = onSecured;
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) throws IOException {
    ByteBuf in = (ByteBuf) message;
    try {
      if (in.getByte(in.readerIndex()) == HANDSHAKE) {
        tls.secure(ctx.channel(), Tls.Role.NODE_SERVER);
        onSecured.run();
      }
    } catch (IOException e) {
      in.release();
      throw e;
    }
    ctx.pipeline().remove(this);
    ctx.pipeline().fireChannelRead(in);
  }
}
