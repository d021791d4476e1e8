package example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.LocalDeployment;
import io.hydrion.junit.HydrionTest;
import java.time.Duration;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.data.redis.core.StringRedisTemplate;

@SpringBootTest(properties = "spring.data.redis.timeout=2s")
@HydrionTest(shards = 3, replicas = 1)
class FailoverTest {
  @Autowired StringRedisTemplate template;

  @RepeatedTest(2)
  void stock_survivesItsPrimary(LocalDeployment cluster) {
    eventually(() -> template.opsForValue().set("stock", "12"));

    cluster.killPrimary("stock");

    eventually(() -> assertThat(template.opsForValue().get("stock")).isEqualTo("12"));
  }

  @Test
  void client_connectsAgain(LocalDeployment cluster) {
    eventually(() -> template.opsForValue().set("stock", "12"));

    cluster.cutConnections();

    eventually(() -> assertThat(template.opsForValue().get("stock")).isEqualTo("12"));
  }

  /**
   * Retries a step until it succeeds. Commands may fail until the client has noticed a failover,
   * including one from the previous test.
   */
  private static void eventually(Runnable step) {
    await().atMost(Duration.ofMinutes(2)).ignoreExceptions().untilAsserted(step::run);
  }
}
