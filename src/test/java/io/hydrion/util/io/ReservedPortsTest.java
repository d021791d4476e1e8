package io.hydrion.util.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ReservedPortsTest {
  private static final InetAddress HOST = InetAddress.getLoopbackAddress();

  /** Reserves and releases enough ports that every port of the range is tried. */
  private static List<Integer> allFreePorts() {
    return Stream.generate(ReservedPortsTest::freePort).limit(2_000).toList();
  }

  private static int freePort() {
    try (ReservedPorts ports = new ReservedPorts(HOST)) {
      return ports.reserve();
    }
  }

  @Test
  void reservedPort_isGivenToNobodyElse_whileNoServerListens() {
    try (ReservedPorts ports = new ReservedPorts(HOST)) {
      int reserved = ports.reserve();
      assertThat(allFreePorts()).doesNotContain(reserved).allMatch(port -> port < 32_768);
    }
  }

  @Test
  void portOfAnotherProgram_isLeftOut() throws IOException {
    try (ServerSocket other = new ServerSocket()) {
      try (ReservedPorts ports = new ReservedPorts(HOST)) {
        other.bind(new InetSocketAddress(HOST, ports.reserve()));
      }
      assertThat(allFreePorts()).doesNotContain(other.getLocalPort());
    }
  }
}
