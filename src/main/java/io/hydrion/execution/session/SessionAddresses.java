package io.hydrion.execution.session;

import io.hydrion.util.Bytes;
import io.hydrion.util.io.Addresses;
import io.netty.channel.Channel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.file.Path;

/** The two addresses of a connection, as CLIENT LIST shows them. */
public record SessionAddresses(String remote, String local, boolean isLoopback, boolean isUnix) {
  /** The addresses of a client without a socket. */
  public static final SessionAddresses NONE = new SessionAddresses("?:0", "?:0", true, false);

  /** Returns the addresses of a connection to the Unix socket at this path. */
  public static SessionAddresses unix(Path path) {
    String address = Bytes.string(Bytes.utf8(path + ":0"));
    return new SessionAddresses(address, address, true, true);
  }

  /** Whether the client is connected to this TCP port. Always false for port 0. */
  public boolean isOnPort(int port) {
    return port != 0 && local.endsWith(":" + port);
  }

  /** Whether the client runs on the server's machine, whichever of its addresses it uses. */
  public boolean isSameMachine() {
    InetAddress ip = Addresses.ip(remote);
    return isLoopback || (ip != null && ip.equals(Addresses.ip(local)));
  }

  /** Returns the addresses of a TCP connection. */
  public static SessionAddresses of(Channel channel) {
    SocketAddress remote = channel.remoteAddress();
    SocketAddress local = channel.localAddress();
    boolean loopback =
        remote instanceof InetSocketAddress inet && inet.getAddress().isLoopbackAddress();
    return new SessionAddresses(Addresses.text(remote), Addresses.text(local), loopback, false);
  }
}
