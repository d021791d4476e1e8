package io.hydrion.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.testing.Integration;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that a command that runs out of memory half-way reports the changes it has made. Otherwise
 * the log and the replicas would never learn of them.
 */
@Integration
class PartialWritesTest {
  private static final int ELEMENTS = 2_000;

  /** In each line, the words in angle brackets are repeated, and # stands for their number. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "GEOADD k 1 1 a; GEOADD k <1 1 m#>",
        "ZADD k 1 a; ZADD k <1 m#>",
        "SADD k a; SADD k <m#>",
        "HSET k a 1; HSET k <m# v>",
        "HSET k a 1; HSETEX k EX 9 FIELDS 2000 <m# v>",
        "HSET k <m# v>; HEXPIRE k 9 FIELDS 2000 <m#>",
        "HSET k <m# v>; HDEL k <m#>",
        "ZADD k <# m#>; ZREM k <m#>",
        "RPUSH k a; RPUSH k <m#>",
        "SET k a; MSET <k# v>",
        "SET k a; MSETEX 2000 <k# v> EX 9",
        "PFADD k a; PFADD k <m#>",
        "ARSET k 0 a; ARMSET k <#00 v>",
        "ARMSET k <#00 v #01 vvvvvvvvvvvvvvvvvvvv#>; ARDEL k <#01>",
        "ARSET k 1 <vvvvvvvvvvvvvvvvvvvv#>; ARDEL k <#>",
        "XGROUP CREATE k g 0 MKSTREAM; XADD k # f v; XCLAIM k g c 0 <#> FORCE",
        "XGROUP CREATE k g 0 MKSTREAM; XADD k # f v; XNACK k g FAIL IDS 2000 <#> FORCE"
      })
  void commandThatRunsOutOfMemory_reportsItsChanges(String script) {
    try (Engine engine = TestClient.newEngine(new ManualClock())) {
      TestClient client = new TestClient(engine);
      List<String> lines = List.of(script.split("; "));
      lines.subList(0, lines.size() - 1).forEach(line -> run(client, line));
      String data = data(client);
      String changes = changes(client);
      SlabAllocator slabs = engine.context().keyspace().slabs();
      long limit = slabs.activeBytes();
      slabs.setLimit(() -> limit);
      Object reply = client.call(expand(lines.getLast()));
      slabs.setLimit(() -> Long.MAX_VALUE);
      if (changes(client).equals(changes)) {
        assertThat(data(client).equals(data)).as("unchanged after %s", reply).isTrue();
      }
    }
  }

  /** Runs a line once, or for each number if it has a # without angle brackets. */
  private static void run(TestClient client, String line) {
    boolean repeats = line.contains("#") && !line.contains("<");
    for (int i = 1; i <= (repeats ? ELEMENTS : 1); i++) {
      Object reply = client.call(expand(repeats ? line.replace("#", "" + i) : line));
      assertThat(String.valueOf(reply)).doesNotStartWith("-");
    }
  }

  private static String[] expand(String line) {
    List<String> parts = new ArrayList<>(List.of(line.split("[<>]", -1)));
    if (parts.size() > 1) {
      String repeated = parts.remove(1);
      for (int i = 1; i <= ELEMENTS; i++) {
        parts.add(i, repeated.replace("#", "" + i));
      }
    }
    return String.join(" ", parts).trim().split(" +");
  }

  private static String data(TestClient client) {
    return client.call("DBSIZE") + " " + client.call("DUMP", "k");
  }

  private static String changes(TestClient client) {
    return String.valueOf(client.call("INFO", "persistence"))
        .lines()
        .filter(line -> line.startsWith("rdb_changes_since_last_save:"))
        .findFirst()
        .orElseThrow();
  }
}
