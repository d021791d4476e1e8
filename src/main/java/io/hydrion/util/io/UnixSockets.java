package io.hydrion.util.io;

import java.io.IOException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;

/** Tells the Unix socket of a running server from one that was left behind. */
public final class UnixSockets {
  private UnixSockets() {}

  /**
   * Whether a process is listening on the Unix socket at this path. Also true if this user lacks
   * permission to check.
   */
  public static boolean isInUse(Path path) {
    if (!Files.exists(path) || Files.isRegularFile(path) || Files.isDirectory(path)) {
      return false;
    }
    try (SocketChannel probe = SocketChannel.open(StandardProtocolFamily.UNIX)) {
      probe.configureBlocking(false); // a blocking connect would hang if the listen backlog is full
      probe.connect(UnixDomainSocketAddress.of(path));
      return true;
    } catch (IOException e) {
      return !(e instanceof ConnectException);
    }
  }
}
