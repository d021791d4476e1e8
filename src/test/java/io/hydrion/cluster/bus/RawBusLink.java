package io.hydrion.cluster.bus;

import io.hydrion.util.Bytes;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.IOException;
import java.net.Socket;

/** The connecting end of a connection to the bus, for tests that write its bytes themselves. */
final class RawBusLink {
  private final EmbeddedChannel tags;

  /** Passes the handshake. */
  RawBusLink(Socket socket, String secret) throws IOException {
    byte[] theirs = socket.getInputStream().readNBytes(32);
    byte[] ours = new byte[32];
    socket
        .getOutputStream()
        .write(Bytes.concat(ours, BusHandshake.proof(secret, "connect", theirs, ours)));
    socket.getInputStream().skipNBytes(32);
    tags = new EmbeddedChannel(BusHandshake.authenticator(secret, false, theirs, ours));
  }

  /** The next frame, given with its length, as it has to be sent. */
  byte[] tagged(byte[] frame) {
    tags.writeOutbound(Unpooled.buffer().writeBytes(frame));
    ByteBuf tagged = tags.readOutbound();
    return ByteBufUtil.getBytes(tagged);
  }
}
