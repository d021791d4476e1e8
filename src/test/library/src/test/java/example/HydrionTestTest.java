package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.junit.HydrionTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisConnectionException;

@ExtendWith(HydrionTestTest.NothingIsLeft.class)
@HydrionTest("databases 3")
class HydrionTestTest {
  private static int port;
  private final Hydrion server;

  HydrionTestTest(Hydrion server) {
    this.server = server;
    port = server.port();
  }

  @Test
  void server_takesClientsAndDirectives(HydrionClient client) {
    try (Jedis jedis = new Jedis("localhost", server.port(), EmbeddedServerTest.TIMEOUT_MILLIS)) {
      assertEquals("3", jedis.configGet("databases").get("databases"));
      jedis.set("left", "over");
    }
    assertEquals("over", client.get("left"));
  }

  @Test
  void nextTest_findsItEmpty(HydrionClient client) {
    assertEquals(0L, client.call("DBSIZE"));
    client.set("left", "over");
  }

  @Nested
  class Inner {
    @Test
    void nestedTests_shareTheServer(Hydrion same, HydrionClient client) {
      assertSame(server, same);
      assertEquals(0L, client.call("DBSIZE"));
    }
  }

  @AfterAll
  static void serverIsThere_afterNestedTests(HydrionClient client) {
    assertEquals("PONG", client.call("PING"));
  }

  /**
   * Checks that the server has stopped. This extension is registered first, so its afterAll
   * callback runs last.
   */
  static class NothingIsLeft implements AfterAllCallback {
    @Override
    public void afterAll(ExtensionContext context) {
      if (context.getRequiredTestClass() == HydrionTestTest.class) {
        assertThrows(JedisConnectionException.class, () -> new Jedis("localhost", port).ping());
      }
    }
  }
}
