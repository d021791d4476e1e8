package example;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.config.Config;
import io.hydrion.store.tier.StorageEngine;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileEngineTest {
  private static final int KEYS = 500;

  @TempDir Path directory;

  @Test
  void snapshot_keepsItsMoment_andItsFilesGoAfterwards() throws IOException {
    byte[] one = {1};
    byte[] two = {2};
    try (StorageEngine engine = new FileEngine.Factory().open(directory, 0)) {
      engine.put(one, one);
      engine.put(two, one);
      try (StorageEngine.Snapshot before = engine.snapshot()) {
        engine.deleteRange(one, two);
        engine.put(two, two);
        assertArrayEquals(one, before.get(two));
        assertEquals(2, before.scan(one, new byte[] {-1}, 10).size());
      }
    }
    assertEquals(1, directory.toFile().list().length);
    try (StorageEngine engine = new FileEngine.Factory().open(directory, 0)) {
      assertNull(engine.current().get(one));
      assertArrayEquals(two, engine.current().get(two));
    }
  }

  private Hydrion start() {
    return Hydrion.start(
        Config.builder()
            .port(0)
            .dir(directory)
            .set("save", "")
            .set("appendonly", "yes")
            .set("log-format", "deflate")
            .set("storage-engine", "files")
            .set("store", "pages", "maxmemory", "1mb", "engine", "disk")
            .build());
  }

  private static String page(int number) {
    return ("page " + number).repeat(2000);
  }

  @Test
  void store_holdsMoreThanItsMemory_alsoAfterARestart() {
    try (Hydrion server = start();
        HydrionClient client = server.newClient()) {
      client.call("SELECT", "pages");
      for (int i = 0; i < KEYS; i++) {
        client.set("key" + i, page(i));
      }
      assertTrue(directory.resolve("tier/data").toFile().list().length > KEYS / 2);
    }
    try (Hydrion server = start();
        HydrionClient client = server.newClient()) {
      client.call("SELECT", "pages");
      for (int i = 0; i < KEYS; i++) {
        assertEquals(page(i), client.get("key" + i));
      }
    }
  }
}
