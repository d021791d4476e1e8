package io.hydrion.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.cluster.topology.LocalQuorum;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import io.hydrion.testing.Program;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.TestSocket;
import java.net.InetAddress;
import java.net.NetworkInterface;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the health probe that the Docker image and the Helm chart use. */
@Integration
class HealthcheckTest {
  private static Config.Builder config() {
    return Config.builder().port(0).bind("127.0.0.1").httpPort(0).set("requirepass", "right");
  }

  private static boolean passes(Hydrion server, int httpPort, String password, String option)
      throws Exception {
    ProcessBuilder probe = Program.shell("docker/healthcheck " + option);
    probe
        .redirectError(ProcessBuilder.Redirect.DISCARD)
        .redirectOutput(ProcessBuilder.Redirect.DISCARD);
    probe.environment().put("HYDRION_PORT", Integer.toString(server.port()));
    probe.environment().put("HYDRION_HTTP_PORT", Integer.toString(httpPort));
    // Kubernetes sets this for a Service named hydrion-tls.
    probe.environment().put("HYDRION_TLS_PORT", "tcp://10.0.0.1:6379");
    probe.environment().put("HYDRION_REQUIREPASS", password);
    return probe.start().waitFor() == 0;
  }

  @ParameterizedTest
  @ValueSource(strings = {"right", "wrong", ""})
  void node_isReadyOnlyWhileItsClusterIsUp(String password) throws Exception {
    Config config = config().set("cluster-enabled", "yes").build();
    try (Hydrion node = TestServers.start(config, new LocalQuorum());
        TestSocket admin = new TestSocket(node.port())) {
      assertThat(passes(node, node.httpPort(), password, "")).isFalse();
      assertThat(passes(node, node.httpPort(), password, "--live")).isTrue();

      admin.call("AUTH", "right");
      admin.call("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
      assertThat(passes(node, node.httpPort(), password, "")).isTrue();
    }
  }

  @Test
  void serverWithoutIpv4_isFound() throws Exception {
    assumeTrue(NetworkInterface.getByInetAddress(InetAddress.getByName("::1")) != null);
    try (Hydrion server = Hydrion.start(config().bind("::1").build())) {
      assertThat(passes(server, server.httpPort(), "right", "")).isTrue();
      assertThat(passes(server, server.httpPort(), "wrong", "")).as("by HTTP").isTrue();
      assertThat(passes(server, server.httpPort(), "right", "--live")).isTrue();
    }
  }

  @Test
  void probeThatCannotFindOut_fails() throws Exception {
    int closed = TestPorts.free();
    try (Hydrion server = Hydrion.start(config().build());
        TestSocket admin = new TestSocket(server.port())) {
      assertThat(passes(server, closed, "right", "")).isTrue();
      assertThat(passes(server, closed, "wrong", "")).as("without a login").isFalse();

      admin.call("AUTH", "right");
      admin.call("ACL", "SETUSER", "default", "-cluster");
      assertThat(passes(server, closed, "right", "")).as("without the permission").isFalse();
    }
  }
}
