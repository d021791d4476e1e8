package example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.LocalDeployment;
import io.hydrion.junit.HydrionTest;
import java.time.Duration;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.test.context.TestPropertySource;

/** Tests an application with production Sentinel settings, which {@code HydrionTest} overrides. */
@SpringBootTest(
    properties = {
      "spring.data.redis.sentinel.master=shop",
      "spring.data.redis.sentinel.nodes=sentinel.example.com:26379",
      "spring.data.redis.sentinel.username=watcher",
      "spring.data.redis.sentinel.password=secret",
      "spring.data.redis.timeout=10s"
    })
@HydrionTest(replicas = 2)
class SentinelTest {
  @RepeatedTest(2)
  void stock_survivesThePrimary(LocalDeployment group, @Autowired StringRedisTemplate template) {
    template.opsForValue().set("stock", "12");

    group.killPrimary();

    await() // commands may fail until the client has heard of the failover
        .atMost(Duration.ofMinutes(1))
        .ignoreExceptions()
        .untilAsserted(() -> assertThat(template.opsForValue().get("stock")).isEqualTo("12"));
  }

  @Nested
  @TestPropertySource(properties = "spring.data.redis.client-type=jedis")
  @HydrionTest("requirepass sesame")
  class WithJedis {
    @RepeatedTest(2)
    void stock_survivesToo(LocalDeployment group, @Autowired StringRedisTemplate template) {
      stock_survivesThePrimary(group, template);
    }
  }
}
