package io.hydrion.security.tls;

import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelPromise;
import io.netty.channel.PendingWriteQueue;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SslCloseCompletionEvent;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import java.nio.channels.ClosedChannelException;
import java.security.cert.CertificateException;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Makes an encrypted channel behave like a plain one: nothing is sent before it is flushed, closing
 * does not wait for the peer, and failures are I/O errors. Belongs to the channel's event loop.
 */
final class TlsTransport extends ChannelDuplexHandler {
  private static final int REASON_LENGTH_MAX = 200;

  /** How many unsent records the TLS layer may add by itself, such as answers to key updates. */
  private static final int OWN_RECORDS_MAX = 1024;

  private final SslHandler ssl;
  private final Tls tls;

  /**
   * The unflushed writes, which the channel counts as pending. They are held here because Netty's
   * SslHandler sends everything on close or key update, but a reply must not be sent before the
   * append log has its change.
   */
  private @Nullable PendingWriteQueue held;

  /** The most unsent records that can stem from the handlers above. */
  private int flushedRecords;

  private TlsTransport(SslHandler ssl, Tls tls) {
    this.ssl = ssl;
    this.tls = tls;
  }

  static void install(Channel channel, SslHandler ssl, Tls tls) {
    channel.pipeline().addFirst(new TlsTransport(ssl, tls)).addFirst(ssl);
  }

  @Override
  public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
    if (held == null) {
      held = new PendingWriteQueue(ctx);
    }
    boolean wasWritable = ctx.channel().isWritable();
    held.add(message, promise);
    // The queue reports this only in a later task, when the channel may be writable again. HTTP/2
    // would then see no change, and never resume the streams that began in between.
    if (wasWritable && !ctx.channel().isWritable()) {
      ctx.fireChannelWritabilityChanged();
    }
  }

  @Override
  public void flush(ChannelHandlerContext ctx) {
    while (held != null && !held.isEmpty()) {
      held.removeAndWrite();
    }
    ctx.flush();
    flushedRecords = unsentRecords(ctx);
  }

  /**
   * Closes a peer that makes the TLS layer answer, but does not read. The handlers above never
   * learn of that output, so none of their limits would apply.
   */
  @Override
  public void channelReadComplete(ChannelHandlerContext ctx) {
    int unsent = unsentRecords(ctx);
    flushedRecords = Math.min(flushedRecords, unsent);
    if (unsent - flushedRecords > OWN_RECORDS_MAX) {
      ctx.channel().close();
    }
    ctx.fireChannelReadComplete();
  }

  /** Counts records, because the pending bytes include writes on their way from other threads. */
  private static int unsentRecords(ChannelHandlerContext ctx) {
    ChannelOutboundBuffer unsent = ctx.channel().unsafe().outboundBuffer();
    return unsent == null ? 0 : unsent.size();
  }

  /** Sends no close_notify to a peer that does not read: it would wait behind the other bytes. */
  @Override
  public void close(ChannelHandlerContext ctx, ChannelPromise promise) {
    ChannelOutboundBuffer unsent = ctx.channel().unsafe().outboundBuffer();
    ChannelHandlerContext below = ctx.pipeline().context(ssl);
    boolean isStuck = unsent != null && !unsent.isEmpty();
    (isStuck && below != null ? below : ctx).close(promise);
  }

  /**
   * Drops the empty write queue when the channel leaves its event loop, as a replica's connection
   * does. The queue is bound to the old loop and cannot be reused.
   */
  @Override
  public void channelUnregistered(ChannelHandlerContext ctx) {
    if (held != null && held.isEmpty()) {
      held = null;
    }
    ctx.fireChannelUnregistered();
  }

  @Override
  public void handlerRemoved(ChannelHandlerContext ctx) {
    if (held != null) {
      held.removeAndFailAll(new ClosedChannelException());
    }
  }

  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event instanceof SslHandshakeCompletionEvent handshake) {
      if (handshake.isSuccess()) {
        ctx.fireUserEventTriggered(TlsPeer.of(ssl.engine().getSession(), tls.userField()));
      } else if (handshake.cause() instanceof SSLException cause && ctx.channel().isActive()) {
        tls.handshakeFailed(ctx.channel(), cause);
        if (!ssl.engine().getUseClientMode()) {
          tls.refused(ctx.channel(), refusal(cause) == null ? "tls-handshake" : "tls-certificate");
        }
      }
    } else if (event instanceof SslCloseCompletionEvent closing) {
      if (closing.isSuccess()) {
        ctx.fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
      }
    } else {
      ctx.fireUserEventTriggered(event);
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable failure) {
    ctx.fireExceptionCaught(failure.getCause() instanceof SSLException e ? e : failure);
  }

  /** Why the peer's certificate has been refused; null if that is not the failure. */
  private static @Nullable Throwable refusal(SSLException failure) {
    Throwable cause = failure;
    while (cause != null && !(cause instanceof CertificateException)) {
      cause = cause.getCause();
    }
    return cause;
  }

  /** Why a handshake has failed, fit for the log: without a peer's bytes, which may be secret. */
  static String reason(SSLException failure) {
    if (failure instanceof NotSslRecordException) {
      return "the peer does not speak TLS";
    }
    Throwable refusal = refusal(failure);
    String why =
        refusal == null
            ? String.valueOf(failure.getMessage())
            : "its certificate is refused: " + refusal.getMessage();
    String text = why.replaceAll("\\P{Print}", "?");
    return text.substring(0, Math.min(text.length(), REASON_LENGTH_MAX));
  }
}
