package io.hydrion.testing;

import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.api.BugDetectors;
import com.sun.management.ThreadMXBean;
import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.lang.management.ClassLoadingMXBean;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;

/**
 * A server for fuzz tests. An input fails if the server logs an internal error, allocates far more
 * than the input's size, or does not respond. The server is replaced after a failure, and also
 * periodically.
 */
public final class FuzzedServer implements AutoCloseable {
  /** Sends one fuzz input to the server and checks the response. */
  public interface Peer {
    void send(Hydrion server) throws IOException;
  }

  private static final int INPUTS_MAX = 5000;
  private static final long ALLOCATED_MAX = 128 << 20;
  private static final int SILENCE_MILLIS_MAX = 10_000;
  private static final int WARM_UP_MILLIS_MAX = 120_000;
  private static final ClassLoadingMXBean CLASSES = ManagementFactory.getClassLoadingMXBean();
  private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

  private final Path directory;
  private final Config.Builder config;
  private final LoggedFaults faults = new LoggedFaults();
  private Hydrion server;
  private int inputs;
  private boolean isWarm;

  public FuzzedServer(Path directory, Config.Builder config) {
    this.directory = directory;
    this.config = config.port(0).bind("127.0.0.1").set("io-threads", "1").set("save", "");
  }

  /**
   * Returns the current server, starting one if needed. A fixed seed gives every server the same
   * random IDs.
   */
  public Hydrion server() throws IOException {
    if (server == null) {
      config.set("dir", Files.createTempDirectory(directory, "server").toString());
      server = Hydrion.start(config.build(), Clock.system(), new Random(1));
    }
    return server;
  }

  public void check(Peer peer) throws IOException {
    BugDetectors.allowNetworkConnections();
    boolean isKept = false;
    try {
      Hydrion current = server();
      warmUp(peer);
      long classes = CLASSES.getTotalLoadedClassCount();
      long before = THREADS.getTotalThreadAllocatedBytes();
      peer.send(current);
      faults.requireNone();
      // Instrumenting a newly loaded class allocates a lot.
      if (CLASSES.getTotalLoadedClassCount() == classes) {
        assertThat(THREADS.getTotalThreadAllocatedBytes() - before).isLessThan(ALLOCATED_MAX);
      }
      isKept = ++inputs % INPUTS_MAX != 0;
    } finally {
      if (!isKept) {
        stop();
        faults.clear();
      }
    }
  }

  /**
   * Sends the first input once before it is checked. It makes the server load a protocol's classes,
   * and Jazzer may take longer to instrument them than an input is given.
   */
  private void warmUp(Peer peer) throws IOException {
    if (!isWarm) {
      try {
        peer.send(server);
      } finally {
        isWarm = true;
      }
    }
  }

  /** Opens a connection that does not leave its port in TIME_WAIT when it is closed. */
  public Socket connect(int port) throws IOException {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
    socket.setTcpNoDelay(true);
    socket.setSoLinger(true, 0);
    socket.setSoTimeout(isWarm ? SILENCE_MILLIS_MAX : WARM_UP_MILLIS_MAX);
    return socket;
  }

  private void stop() {
    if (server != null) {
      server.close();
      server = null;
    }
  }

  @Override
  public void close() {
    stop();
    faults.close();
  }
}
