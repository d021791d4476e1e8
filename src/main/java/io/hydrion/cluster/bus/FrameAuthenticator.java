package io.hydrion.cluster.bus;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.handler.codec.CorruptedFrameException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import javax.crypto.Mac;

/**
 * Appends an authentication tag to each frame on a bus connection without TLS: 16 bytes of
 * HMAC-SHA256 over its sequence number and content. An attacker who merely relayed the handshake
 * between two nodes cannot forge it. Confined to the channel's event loop.
 */
final class FrameAuthenticator extends ChannelDuplexHandler {
  static final int TAG_BYTES = 16;

  private final Mac sending;
  private final Mac receiving;
  private long sent;
  private long received;

  /** Creates the authenticator. Each direction of each connection has its own HMAC key. */
  FrameAuthenticator(Mac sending, Mac receiving) {
    this.sending = sending;
    this.receiving = receiving;
  }

  /** Appends the authentication tag to a complete frame, and adjusts its length prefix. */
  @Override
  public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
    ByteBuf frame = (ByteBuf) message;
    int length = frame.getInt(0);
    byte[] tag = tag(sending, sent++, frame.slice(Integer.BYTES, length));
    frame.setInt(0, length + TAG_BYTES);
    context.write(frame.writeBytes(tag), promise);
  }

  /**
   * Verifies and strips the authentication tag of a complete frame without its length prefix. The
   * decoder has checked that the frame is long enough.
   */
  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    ByteBuf frame = (ByteBuf) message;
    int end = frame.writerIndex() - TAG_BYTES;
    if (!MessageDigest.isEqual(
        ByteBufUtil.getBytes(frame, end, TAG_BYTES),
        tag(receiving, received++, frame.writerIndex(end)))) {
      frame.release();
      throw new CorruptedFrameException("a message with a wrong tag");
    }
    context.fireChannelRead(frame);
  }

  private static byte[] tag(Mac mac, long number, ByteBuf content) {
    mac.update(ByteBuffer.allocate(Long.BYTES).putLong(0, number));
    mac.update(content.nioBuffer());
    return Arrays.copyOf(mac.doFinal(), TAG_BYTES);
  }
}
