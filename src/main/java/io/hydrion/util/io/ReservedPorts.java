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
   * The kernel may give an ephemeral port to any other socket as soon as it is closed, so these ports
   * are from below that range. A UDP socket with the same number keeps other instances, in any
   * process, from choosing the port.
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
      probe.setReuseAddress(false); // with SO_REUSEADDR, macOS would miss a wildcard listener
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
