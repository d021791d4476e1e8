package io.hydrion.cluster;

import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.security.acl.User;
import io.hydrion.security.limits.RateLimiter;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;

/** Tests client limits and the audit log in a cluster. */
class ClusterLimitsTest extends TwoNodes {
  @Override
  Config.Builder configure(Config.Builder config) {
    return config.set("audit-logfile", "audit.log");
  }

  @Test
  void forwardedCommands_areChargedWhereTheyArrive_only() {
    callDirect(second, "CONFIG SET maxcommands-per-user 1 maxcommands-per-ip 1");
    try (Jedis client = connect(first)) {
      for (int i = 1; i <= 100; i++) {
        assertThat(call(client, "INCR a")).isEqualTo("" + i);
      }
      call(client, "CONFIG SET maxcommands-per-user 1");
      call(client, "MULTI");
      for (int i = 0; i < 100; i++) {
        assertThat(call(client, "INCR a")).isEqualTo("QUEUED");
      }
      assertThat(call(client, "EXEC")).endsWith(" 200]");
      assertThat(call(client, "INCR a")).startsWith("RATELIMIT");
    }
  }

  @Test
  void slots_moveWhileBothNodesAreAtTheirLimits() throws IOException {
    for (int i = 0; i < 100; i++) {
      first.client().call("SET", "{b}" + i, "v");
    }
    for (Hydrion node : List.of(first, second)) {
      node.client().call("CONFIG", "SET", "maxcommands-per-ip", "1");
      RateLimiter limiter = TestServers.backend(node).context().rateLimiter();
      User user = TestServers.backend(node).context().users().defaultUser();
      assertThat(limiter.tryAcquire(InetAddress.getLoopbackAddress(), user, 1000)).isNull();
    }
    String target = Bytes.string((byte[]) second.client().call("CLUSTER", "MYID"));
    String slot = "" + slot("b");
    first.client().call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target);
    await()
        .atMost(Duration.ofSeconds(20))
        .until(() -> deliveredTopology(authority).owner(slot("b")).id().equals(target));
    assertThat(second.store().size()).isEqualTo(100);
    assertThat(audit(second).lines().count()).isLessThan(50);
  }

  @Test
  void changesThroughOtherNodes_areInTheAuditLog() throws IOException {
    call(first, "ACL SETUSER app on >hidden");
    call(first, "CONFIG SET cluster-replicas 2");
    Hydrion third = join();
    String added = id(third);
    assertThat(audit(first)).contains("\"hydrion.command\":\"cluster|addslotsrange\"");
    assertThat(audit(second))
        .containsPattern("slots-changed.* primary with 8192 slots")
        .containsPattern("user-changed.*\"app\"")
        .containsPattern("config-changed.*cluster-replicas")
        .containsPattern("node-added.*" + added)
        .doesNotContain("hidden", "s3cret");
  }

  private static String audit(Hydrion node) throws IOException {
    node.close();
    Settings settings = TestServers.settings(node);
    return Files.readString(settings.resolve("audit.log"));
  }
}
