package io.hydrion.util.io;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Loopback TCP ports that stay free until a server binds them, and while that server is restarted.
 * Not thread-safe.
 */
public final class ReservedPorts implements AutoCloseable {
  /*
   * Reserved ports lie below the ephemeral port range, in which the kernel may give a closed port
   * to any other socket. A TCP port is reserved by holding the UDP port with the same number, which
   * keeps other instances of this class, in any process, from choosing it.
   */
  private static final int FIRST_PORT = 10_000;
  private static final int PORTS = 2_000;

  /** Ports are used in rotation, because clients of a stopped server may still try to reconnect. */
  private static final AtomicLong NEXT = new AtomicLong(ProcessHandle.current().pid() * 613);

  private final InetAddress host;
  private final List<DatagramSocket> claims = new ArrayList<>();

  /** Creates a set of port reservations for servers that listen on the given address. */
  public ReservedPorts(InetAddress host) {
    this.host = host;
  }

  /**
   * Reserves one more port.
   *
   * @throws UncheckedIOException when no port is free
   */
  public int reserve() {
    for (int attempt = 1; ; attempt++) {
      int port = FIRST_PORT + Math.floorMod(NEXT.getAndIncrement(), PORTS);
      try {
        claims.add(claim(port));
        return port;
      } catch (IOException e) {
        if (attempt == PORTS) {
          throw new UncheckedIOException(
              "no free port from " + FIRST_PORT + " to " + (FIRST_PORT + PORTS - 1), e);
        }
      }
    }
  }

  private DatagramSocket claim(int port) throws IOException {
    DatagramSocket claim = new DatagramSocket(port, host);
    try (ServerSocket probe = new ServerSocket()) {
      probe.setReuseAddress(false); // else macOS lets the bind succeed despite a wildcard listener
      probe.bind(new InetSocketAddress(host, port));
      return claim;
    } catch (IOException e) {
      claim.close();
      throw e;
    }
  }

  /** Releases all reservations. */
  @Override
  public void close() {
    claims.forEach(DatagramSocket::close);
    claims.clear();
  }
}
