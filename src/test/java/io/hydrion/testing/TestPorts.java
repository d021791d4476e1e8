package io.hydrion.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;

/**
 * A range of ports that belongs to one test JVM. A port stays free while its server is down, so a
 * test can restart the server there. Thread-safe.
 */
public final class TestPorts implements AutoCloseable {
  /*
   * A JVM claims a port range by listening on its first port. Unlike Surefire's fork numbers, this
   * also separates two builds on one machine, and the claim ends with the process. The cluster bus
   * listens 10,000 above the client port. All ranges and their bus ports are below 32,768, where
   * the kernel's ephemeral ports begin.
   */
  private static final int FIRST_PORT = 12_000;
  private static final int RANGES = 20;
  static final int RANGE_SIZE = 500;

  private static final TestPorts OF_THIS_JVM = claim();

  private final ServerSocket claim;
  private int taken;

  private TestPorts(ServerSocket claim) {
    this.claim = claim;
  }

  /** Returns a free port of this JVM's range, the one that was handed out longest ago. */
  public static int free() {
    return OF_THIS_JVM.next();
  }

  static TestPorts claim() {
    for (int range = 0; range < RANGES; range++) {
      ServerSocket claim = tryListen(FIRST_PORT + range * RANGE_SIZE);
      if (claim != null) {
        return new TestPorts(claim);
      }
    }
    throw new IllegalStateException("other processes hold all " + RANGES + " ranges of ports");
  }

  synchronized int next() {
    for (int attempt = 1; attempt < RANGE_SIZE; attempt++) {
      int port = claim.getLocalPort() + 1 + taken++ % (RANGE_SIZE - 1);
      try (ServerSocket probe = tryListen(port)) {
        if (probe != null) {
          return port;
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
    throw new IllegalStateException("all ports after " + claim.getLocalPort() + " are in use");
  }

  /** Listens on a port, or returns null if it is in use. */
  private static ServerSocket tryListen(int port) {
    try {
      return new ServerSocket(port, 1, InetAddress.getLoopbackAddress());
    } catch (BindException inUse) {
      return null;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() throws IOException {
    claim.close();
  }
}
