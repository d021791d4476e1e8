package example;

import static org.junit.jupiter.api.Assertions.assertNull;

import io.hydrion.HydrionClient;
import io.hydrion.LocalDeployment;
import io.hydrion.junit.HydrionTest;
import java.time.Duration;
import org.junit.jupiter.api.Test;

@HydrionTest
class SessionTest {
  @Test
  void session_expires(HydrionClient client, LocalDeployment servers) {
    client.call("SET", "session:7", "ada", "EX", "1800");
    servers.advanceClock(Duration.ofHours(1));
    assertNull(client.get("session:7"));
  }
}
