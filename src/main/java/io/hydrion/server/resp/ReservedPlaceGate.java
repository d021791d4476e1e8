package io.hydrion.server.resp;

import io.hydrion.execution.session.AdmissionControl;
import io.hydrion.execution.session.Session;
import io.hydrion.util.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandler;
import java.util.concurrent.TimeUnit;

/**
 * Holds back a connection that exceeds maxclients until its first byte shows whether it comes from
 * another node or a replica. Confined to the connection's event loop.
 */
final class ReservedPlaceGate extends ChannelInboundHandlerAdapter {
  private static final long PLAIN_TIMEOUT_MILLIS = 200;
  private static final long TLS_TIMEOUT_MILLIS = 2000;

  /**
   * How long a connection beyond maxclients has to complete a node or replica handshake. The
   * greeting alone proves nothing, since anyone can send it.
   */
  private static final long HANDSHAKE_MILLIS = 3000;

  private final AdmissionControl admission;
  private final Session session;
  private final boolean mayUseTls;
  private boolean isDecided;

  ReservedPlaceGate(AdmissionControl admission, Session session, boolean mayUseTls) {
    this.admission = admission;
    this.session = session;
    this.mayUseTls = mayUseTls;
  }

  @Override
  public void handlerAdded(ChannelHandlerContext ctx) {
    var timeout =
        ctx.executor()
            .schedule(
                () -> admits(ctx, -1),
                mayUseTls ? TLS_TIMEOUT_MILLIS : PLAIN_TIMEOUT_MILLIS,
                TimeUnit.MILLISECONDS);
    ctx.channel()
        .closeFuture()
        .addListener(
            closed -> {
              timeout.cancel(false);
              admission.forget(session);
            });
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    if (in.isReadable() && admits(ctx, in.getUnsignedByte(in.readerIndex()))) {
      ctx.fireChannelRead(in);
    } else {
      in.release();
    }
  }

  private boolean admits(ChannelHandlerContext ctx, int firstByte) {
    if (isDecided) {
      return false;
    }
    isDecided = true;
    if (admission.confirm(session, firstByte)) {
      ctx.pipeline().remove(this);
      if (admission.isOverLimit()) {
        ctx.executor().schedule(() -> closeImpostor(ctx), HANDSHAKE_MILLIS, TimeUnit.MILLISECONDS);
      }
      return true;
    } else if (ctx.pipeline().get(SslHandler.class) != null) {
      ctx.close(); // like Redis, refuse before the TLS handshake
    } else {
      ctx.writeAndFlush(Unpooled.wrappedBuffer(Bytes.of("-" + AdmissionControl.TOO_MANY + "\r\n")))
          .addListener(ChannelFutureListener.CLOSE);
    }
    return false;
  }

  private void closeImpostor(ChannelHandlerContext ctx) {
    if (session.peer() == Session.Peer.CLIENT && admission.isOverLimit()) {
      ctx.channel().close();
    }
  }
}
