package io.hydrion.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class TestPortsTest {
  /** Requests more ports than a range contains, so that the result includes every one of them. */
  private static List<Integer> all(TestPorts ports) {
    return Stream.generate(ports::next).limit(TestPorts.RANGE_SIZE).toList();
  }

  @Test
  void twoClaims_shareNoPort() throws IOException {
    try (TestPorts one = TestPorts.claim();
        TestPorts other = TestPorts.claim()) {
      assertThat(all(one)).doesNotContainAnyElementsOf(all(other)).doesNotContain(TestPorts.free());
    }
  }

  @Test
  void portThatIsInUse_isLeftOut() throws IOException {
    try (TestPorts ports = TestPorts.claim();
        ServerSocket server = new ServerSocket(ports.next(), 1, InetAddress.getLoopbackAddress())) {
      assertThat(all(ports)).doesNotContain(server.getLocalPort());
    }
  }
}
