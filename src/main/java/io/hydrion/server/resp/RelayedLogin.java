package io.hydrion.server.resp;

import io.hydrion.execution.session.PendingLogins;
import io.hydrion.execution.session.Session;
import io.hydrion.util.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import java.util.Arrays;

/**
 * Tells a {@link ConnectionRelay} when its client has logged in at the primary, so that {@link
 * PendingLogins} limits the client on both nodes until then. Its handlers are confined to the event
 * loop of their channel.
 */
final class RelayedLogin {
  /*
   * The primary's reply to the handover says whether the client still has to log in. If so, the
   * primary sends a line feed without a carriage return ahead of its first output after the login,
   * and the relay removes it. A client cannot forge this signal: until it has logged in, all its
   * replies are single lines, in which RespWriter has replaced any line break.
   */
  private static final byte[] LOGGED_IN = Bytes.of("+OK\r\n");
  private static final byte[] PENDING = Bytes.of("+PENDING\r\n");
  private static final byte SIGNAL = '\n';

  private RelayedLogin() {}

  /** Replies to the handover on the primary, once the channel has the client's session. */
  static void acceptHandover(Channel relay) {
    Session session = relay.pipeline().get(Connection.class).session();
    PendingLogins.Login login = session.auth().pendingLogin();
    byte[] reply = login != null ? PENDING : LOGGED_IN;
    relay.writeAndFlush(Unpooled.copiedBuffer(reply), relay.voidPromise());
    if (login != null) {
      relay.pipeline().addLast(new Sender(session, login));
    }
  }

  /**
   * Makes a session on the relaying node follow its client's login at the primary. The relaying
   * node's own users do not matter, since they may differ from the primary's.
   *
   * @param primary the channel to the primary, whose last handler copies the replies to the client
   * @param reply the primary's reply to the handover
   */
  static void follow(Channel primary, byte[] reply, Session session, PendingLogins logins) {
    if (Arrays.equals(reply, PENDING)) {
      logins.begin(session, true);
      String copier = primary.pipeline().lastContext().name();
      primary.pipeline().addBefore(copier, null, new Receiver(session));
    } else {
      session.auth().endPendingLogin();
    }
  }

  /**
   * Inserts the signal into the primary's output once the client's first login has ended. By then,
   * a RESET in the same pipeline may have begun another.
   */
  private static final class Sender extends ChannelOutboundHandlerAdapter {
    private final Session session;
    private final PendingLogins.Login first;

    Sender(Session session, PendingLogins.Login first) {
      this.session = session;
      this.first = first;
    }

    @Override
    public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
      // Cutting a client off can also end its pending login.
      if (session.auth().pendingLogin() != first && !session.isCutOff()) {
        ctx.pipeline().remove(this);
        ctx.write(Unpooled.wrappedBuffer(new byte[] {SIGNAL}), ctx.voidPromise());
      }
      ctx.write(message, promise);
    }
  }

  /** Removes the signal from the relaying node's input, and ends the pending login there. */
  private static final class Receiver extends ChannelInboundHandlerAdapter {
    private final Session session;
    private byte previous;

    Receiver(Session session) {
      this.session = session;
    }

    @Override
    public void channelRead(ChannelHandlerContext ctx, Object message) {
      ByteBuf bytes = (ByteBuf) message;
      for (int i = bytes.readerIndex(); i < bytes.writerIndex(); i++) {
        byte next = bytes.getByte(i);
        if (next == SIGNAL && previous != '\r') {
          session.auth().endPendingLogin();
          ctx.pipeline().remove(this);
          ctx.fireChannelRead(bytes.readBytes(i - bytes.readerIndex()));
          bytes.skipBytes(1);
          break;
        }
        previous = next;
      }
      ctx.fireChannelRead(bytes);
    }
  }
}
