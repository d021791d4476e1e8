package example;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.LocalDeployment;
import io.hydrion.junit.HydrionTest;
import java.time.Duration;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.test.context.TestPropertySource;

class CacheTest extends ShopTest {
  @Autowired Quotes quotes;

  @Test
  void quote_holdsForTenMinutes(LocalDeployment redis) {
    String first = quotes.quote("tea");
    // Spring may write to the cache asynchronously.
    await().until(() -> redis.primary().store().size() == 1); 

    redis.advanceClock(Duration.ofMinutes(5));
    assertThat(quotes.quote("tea")).isEqualTo(first);

    redis.advanceClock(Duration.ofMinutes(5));
    assertThat(quotes.quote("tea")).isNotEqualTo(first);
  }

  @Nested
  class Counters {
    /**
     * JUnit starts these test repetitions in parallel, but only one at a time may use the shared
     * server.
     */
    @RepeatedTest(8)
    void eachTest_beginsWithoutKeys(@Autowired StringRedisTemplate template) {
      for (long count = 1; count <= 50; count++) {
        assertThat(template.opsForValue().increment("visits")).isEqualTo(count);
      }
    }
  }

  @Nested
  @HydrionTest(tls = true)
  @TestPropertySource(properties = "spring.data.redis.url=redis://production.invalid")
  class OverTls {
    @Test
    void client_reachesTheTestsServer(
        @Autowired StringRedisTemplate template, @Autowired Hydrion server) {
      template.opsForValue().set("secret", "tea");

      assertThat(server.client().get("secret")).isEqualTo("tea");
      assertThat(template.getClientList())
          .anyMatch(client -> client.get("laddr").endsWith(":" + server.tlsPort()));
    }
  }
}
