package io.hydrion.server.resp;

import io.hydrion.cluster.bus.ClusterTls;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.PendingWriteQueue;
import java.nio.channels.ClosedChannelException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/** Turns on TLS for a connection that begins with a TLS handshake. */
final class TlsDetector extends ChannelInboundHandlerAdapter {
  /** The type of a handshake record. No command begins with this byte. */
  private static final byte HANDSHAKE = 22;

  private final ClusterTls tls;

  TlsDetector(ClusterTls tls) {
    this.tls = tls;
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    if (in.getByte(in.readerIndex()) == HANDSHAKE) {
      ctx.pipeline()
          .addAfter(ctx.name(), null, new WriteOnFlush())
          .addAfter(ctx.name(), null, tls.handler(ctx.alloc(), true));
    }
    ctx.pipeline().remove(this);
    ctx.fireChannelRead(in);
  }

  /**
   * Holds writes until they are flushed. Netty's TLS handler sends all that it has when it closes
   * or changes keys, but a reply must not leave before the append log has its change.
   */
  private static final class WriteOnFlush extends ChannelDuplexHandler {
    private @Nullable PendingWriteQueue held;

    private PendingWriteQueue held(ChannelHandlerContext ctx) {
      if (held == null) {
        held = new PendingWriteQueue(ctx);
      }
      return held;
    }

    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
      held(ctx).add(message, promise);
    }

    @Override
    public void flush(ChannelHandlerContext ctx) {
      held(ctx).removeAndWriteAll();
      ctx.flush();
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext ctx) {
      held(ctx).removeAndFailAll(new ClosedChannelException());
    }

    /** A failed handshake is an I/O error like any other; it must not flood the log. */
    @Override
    public void exceptionCaught(ChannelHandlerContext ctx, Throwable failure) {
      ctx.fireExceptionCaught(failure.getCause() instanceof SSLException e ? e : failure);
    }
  }
}
