package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import org.junit.jupiter.api.Test;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisConnectionException;

class EmbeddedServerTest {
  static final int TIMEOUT_MILLIS = 60_000;

  @Test
  void server_isThereForClients_untilItIsClosed() {
    int port;
    try (Hydrion server = Hydrion.start(Config.builder().port(0).build())) {
      port = server.port();
      try (Jedis jedis = new Jedis("localhost", port, TIMEOUT_MILLIS)) {
        jedis.set("a", "1");
        assertEquals(2, jedis.incr("a"));
      }
      assertEquals("2", server.client().get("a"));
    }
    assertThrows(JedisConnectionException.class, () -> new Jedis("localhost", port).ping());
  }
}
