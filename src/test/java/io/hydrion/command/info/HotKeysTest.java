package io.hydrion.command.info;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.CommandTest;
import java.util.List;
import org.junit.jupiter.api.Test;

class HotKeysTest extends CommandTest {
  /** Returns a field of the HOTKEYS GET reply. */
  private Object report(String name) {
    List<?> fields = (List<?>) ((List<?>) run("HOTKEYS", "GET")).getFirst();
    int at = fields.indexOf(name);
    return at < 0 ? "(none)" : fields.get(at + 1);
  }

  @Test
  void bytes_areThoseOfRequestsAndReplies_dividedAmongTheKeys() {
    check("OK", "HOTKEYS", "START", "METRICS", "1", "NET");
    run("SET", "a", "v"); // 27 request bytes, 5 reply bytes
    run("GET", "a"); // 20 request bytes, 7 reply bytes
    run("MSET", "b", "1", "c", "2"); // 42 request bytes, 5 reply bytes
    run("PING");
    assertThat(report("by-net-bytes")).isEqualTo(List.of("a", 59L, "b", 23L, "c", 23L));
    assertThat(report("total-net-bytes")).isEqualTo(106L);
    assertThat(report("net-bytes-all-commands-all-slots")).isEqualTo(106L);
    assertThat(report("by-cpu-time-us")).isEqualTo("(none)");
    check("OK", "HOTKEYS", "STOP");
    run("SET", "a", "v");
    assertThat(report("total-net-bytes")).isEqualTo(106L);
    assertThat(report("tracking-active")).isEqualTo(0L);
  }

  @Test
  void time_isThatOfScriptsAsAWhole_andOfEachCommandOfATransaction() {
    String slow = "redis.call('SET', 'inner', 'v') local n = 0 for i = 1, 1e5 do n = n + i end";
    check("OK", "HOTKEYS", "START", "METRICS", "2", "CPU", "NET");
    run("EVAL", slow, "1", "script");
    run("MULTI");
    run("SET", "queued", "v");
    run("EVAL", slow, "1", "script2");
    run("EXEC");
    assertThat(List.<Object>copyOf((List<?>) report("by-net-bytes")))
        .contains("script", "script2", "queued")
        .doesNotContain("inner");
  }

  @Test
  void tracking_endsByItself() {
    check("OK", "HOTKEYS", "START", "METRICS", "1", "NET", "DURATION", "5", "SAMPLE", "3");
    clock.advanceMillis(4999);
    assertThat(report("tracking-active")).isEqualTo(1L);
    clock.advanceMillis(10_000);
    run("SET", "late", "v");
    assertThat(report("tracking-active")).isEqualTo(0L);
    assertThat(report("collection-duration-ms")).isEqualTo(5000L);
    assertThat(report("sample-ratio")).isEqualTo(3L);
    assertThat(report("by-net-bytes")).isEqualTo(List.of());
    check("OK", "HOTKEYS", "START", "METRICS", "1", "CPU");
    assertThat(report("total-cpu-time-user-ms")).isInstanceOf(Long.class);
  }

  @Test
  void sample_tracksOneInNCommands() {
    check("OK", "HOTKEYS", "START", "METRICS", "1", "NET", "SAMPLE", "10");
    for (int i = 0; i < 1000; i++) {
      run("SET", "k", "v");
    }
    assertThat((long) report("net-bytes-all-commands-all-slots")).isEqualTo(32_000);
    assertThat((long) report("total-net-bytes")).isBetween(32 * 50L, 32 * 200L);
  }
}
