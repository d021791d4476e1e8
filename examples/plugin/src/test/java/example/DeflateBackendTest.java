package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DeflateBackendTest {
  private static final String PAGE = "<p>text</p>".repeat(10_000);

  @TempDir Path directory;

  private Hydrion start(String format, String appendonly) {
    return Hydrion.start(
        Config.builder()
            .port(0)
            .dir(directory)
            .set("save", "")
            .set("appendonly", appendonly)
            .set("appendfsync", "always")
            .set("log-format", format)
            .build());
  }

  private Hydrion start() {
    return start("deflate", "yes");
  }

  /** Writes two keys and returns the log file that contains them. */
  private Path writeTwoKeys() {
    try (Hydrion server = start()) {
      server.client().set("page", PAGE);
      server.client().set("last", "1");
    }
    return directory.resolve("deflate/1.log");
  }

  private String refusalToStart(String format) {
    return assertThrows(RuntimeException.class, () -> start(format, "yes")).getMessage();
  }

  @Test
  void changes_areCompressed_andSurviveARestart() throws IOException {
    assertTrue(Files.size(writeTwoKeys()) < PAGE.length() / 20);
    try (Hydrion server = start()) {
      assertEquals(PAGE, server.client().get("page"));
    }
  }

  @Test
  void rewrite_replacesTheOldFiles() {
    writeTwoKeys();
    try (Hydrion server = start()) {
      server.client().call("DISK.PURGE"); // rewrites the append log synchronously
      server.client().call("INCR", "last");
    }
    assertEquals(Set.of("2.rdb", "2.log"), Set.of(directory.resolve("deflate").toFile().list()));
    try (Hydrion server = start()) {
      assertEquals(PAGE, server.client().get("page"));
      assertEquals("2", server.client().get("last"));
    }
  }

  @Test
  void logThatIsTurnedOnLater_replacesTheOldOne() {
    writeTwoKeys();
    try (Hydrion server = start("deflate", "no")) {
      server.client().call("INCR", "count");
      server.client().call("CONFIG", "SET", "appendonly", "yes");
      server.client().call("DISK.PURGE");
      server.client().call("INCR", "count");
    }
    try (Hydrion server = start()) {
      assertEquals("2", server.client().get("count"));
      assertNull(server.client().get("page"));
    }
  }

  @Test
  void tornEnd_isCutOff_andTheLogGoesOn() throws IOException {
    Path file = writeTwoKeys();
    byte[] bytes = Files.readAllBytes(file);
    Files.write(file, Arrays.copyOf(bytes, bytes.length - 1));
    try (Hydrion server = start()) {
      assertNull(server.client().get("last"));
      server.client().set("last", "2");
    }
    try (Hydrion server = start()) {
      assertEquals(PAGE, server.client().get("page"));
      assertEquals("2", server.client().get("last"));
    }
  }

  @Test
  void damage_stopsTheStart() throws IOException {
    Path file = writeTwoKeys();
    byte[] bytes = Files.readAllBytes(file);
    bytes[40] ^= 1;
    Files.write(file, bytes);
    assertTrue(refusalToStart("deflate").contains("1.log is DAMAGED at offset 0"));
  }

  @Test
  void otherFormat_doesNotPassOverThisLog() {
    writeTwoKeys();
    assertTrue(refusalToStart("aof").contains("not in the format"));
  }
}
