package io.hydrion.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.Integration;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** With tls-cluster, data travels between nodes over TLS. */
@Integration
class ClusterTlsTest extends TwoNodes {
  private static Map<String, String> ours;

  @BeforeAll
  static void createCertificate(@TempDir Path files) throws Exception {
    ours = new Certificates(files).directives("ours");
  }

  @Override
  Config.Builder configure(Config.Builder config) {
    ours.forEach(config::set);
    return config.set("repl-diskless-sync-delay", "0");
  }

  @Test
  void largeValues_areForwardedAndReplicated() throws Exception {
    String value = "0123456789".repeat(300_000);
    try (Jedis client = connect(first);
        Jedis replica = connect(join())) {
      client.set("a", value);
      assertThat(client.get("a")).isEqualTo(value);
      replica.clusterReplicate(id(second));
      replica.readonly();
      await().atMost(AWAIT_TIMEOUT).until(() -> call(replica, "GET a").equals(value));
      client.append("a", value);
      await().atMost(AWAIT_TIMEOUT).until(() -> call(replica, "GET a").equals(value + value));
    }
  }

  @Test
  void nodeOfAnotherAuthority_exchangesNoData() throws Exception {
    Hydrion stranger = join(new Certificates(directory).directives("theirs"));
    call(stranger, "CONFIG SET cluster-node-timeout 0"); // do not wait for a failover
    assertThat(call(stranger, "SET a 1")).startsWith("CLUSTERDOWN");
    call(first, "SET b 1");
    assertThat(call(first, "MIGRATE 127.0.0.1 " + stranger.port() + " b 0 60000"))
        .startsWith("IOERR");
  }
}
