package io.hydrion.server.resp;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;

/**
 * Tells a connection how much the TLS layer holds of its input, which it cannot see itself: an
 * unfinished handshake, and an incomplete record. Sits before that layer, on the event loop.
 */
final class TlsMeter extends ChannelInboundHandlerAdapter {
  /**
   * The size of a TLS record header: type, version and a two-byte length (RFC 8446, section 5.1).
   */
  private static final int HEADER_BYTES = 5;

  /**
   * The estimated memory for a TLS handshake's keys and messages, excluding the data received from
   * the peer.
   */
  private static final int HANDSHAKE_BYTES = 12 * 1024;

  /**
   * The memory held by an incomplete TLS record: the buffer it was read into, plus the TLS engine's
   * own buffer.
   */
  private static final int RECORD_BYTES = ReadAllocator.SMALL_BYTES + 16 * 1024;

  private final Connection connection;
  private long received;
  private int headerRead;
  private int length;
  private int bodyLeft;

  private TlsMeter(Connection connection) {
    this.connection = connection;
  }

  /**
   * Starts metering TLS memory on a channel that has a {@link Connection} and has just been given
   * its TLS handler.
   */
  static void install(Channel channel) {
    channel.pipeline().addFirst(new TlsMeter(channel.pipeline().get(Connection.class)));
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    ByteBuf in = (ByteBuf) message;
    received += in.readableBytes();
    followRecords(in);
    long record = headerRead > 0 || bodyLeft > 0 ? RECORD_BYTES : 0;
    if (!connection.isEncrypted() && !connection.holdForTls(HANDSHAKE_BYTES + received + record)) {
      in.release();
      return;
    }
    ctx.fireChannelRead(in);
    if (connection.isEncrypted()) {
      connection.holdForTls(record);
    }
  }

  private void followRecords(ByteBuf in) {
    for (int at = in.readerIndex(); at < in.writerIndex(); ) {
      if (bodyLeft > 0) {
        int n = Math.min(bodyLeft, in.writerIndex() - at);
        bodyLeft -= n;
        at += n;
      } else {
        length = (length << 8 | in.getUnsignedByte(at++)) & 0xffff;
        headerRead = (headerRead + 1) % HEADER_BYTES;
        bodyLeft = headerRead == 0 ? length : 0;
      }
    }
  }
}
