package io.hydrion.command.script;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.testing.KeptServers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that concurrent scripts of several clients are isolated from each other. */
class ConcurrentScriptsTest {
  private static final int CLIENTS = 4;
  private static final int CALLS = 300;
  private static final int WAIT_SECONDS = 60;

  /** Reads and writes keys that the call does not declare, in an order that differs by client. */
  private static final String UNDECLARED =
      "local a, b = ARGV[1], ARGV[2]"
          + " local x, y = redis.call('get', a) or 0, redis.call('get', b) or 0"
          + " redis.call('set', a, x + 1) redis.call('set', b, y + 1)";

  private static final String DECLARED =
      "redis.call('set', KEYS[1], (redis.call('get', KEYS[1]) or 0) + 1)";

  @Test
  void scripts_withAndWithoutDeclaredKeys_loseNoUpdate(@TempDir Path directory) throws Exception {
    try (Hydrion server = Hydrion.start(KeptServers.config(directory));
        ExecutorService threads = Executors.newFixedThreadPool(2 * CLIENTS)) {
      List<Callable<Void>> tasks = new ArrayList<>();
      for (int i = 0; i < CLIENTS; i++) {
        String first = i % 2 == 0 ? "a" : "b";
        String second = i % 2 == 0 ? "b" : "a";
        tasks.add(() -> repeat(server, "EVAL", UNDECLARED, "0", first, second));
        tasks.add(() -> repeat(server, "EVAL", DECLARED, "1", first));
      }
      for (Future<Void> task : threads.invokeAll(tasks, WAIT_SECONDS, TimeUnit.SECONDS)) {
        task.get();
      }
      String all = Integer.toString(CLIENTS * CALLS + CLIENTS / 2 * CALLS);
      assertThat(KeptServers.run(server.client(), "MGET", "a", "b"))
          .isEqualTo("[" + all + ", " + all + "]");
    }
  }

  private static Void repeat(Hydrion server, String... command) {
    HydrionClient client = server.newClient();
    for (int i = 0; i < CALLS; i++) {
      assertThat(KeptServers.run(client, command)).isEqualTo("null");
    }
    return null;
  }
}
