package example;

import static org.junit.jupiter.api.Assertions.assertTrue;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.junit.HydrionTest;
import java.util.List;
import org.junit.jupiter.api.Test;

@HydrionTest
class LargestFirstTest {
  @Test
  void fullStore_keepsItsSmallKeys(Hydrion server) {
    try (HydrionClient client = server.newClient()) {
      client.call("STORE.CREATE", "cache", "MAXMEMORY", "4mb", "POLICY", "largest-first");
      client.call("SELECT", "cache");
      for (int i = 0; i < 100; i++) {
        client.set("small" + i, "x");
      }
      for (int i = 0; i < 2000; i++) {
        client.set("large" + i, "x".repeat(10_000));
      }
      assertTrue(((List<?>) client.call("KEYS", "large*")).size() < 1000);
      assertTrue(((List<?>) client.call("KEYS", "small*")).size() >= 90);
    }
  }
}
