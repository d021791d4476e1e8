package io.hydrion.command.script;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.CommandTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the memory limits of scripts. */
class ScriptMemoryTest extends CommandTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "redis.error_reply(s)",
        "select(2, pcall(assert, false, s))",
        "select(2, pcall(function() error(s) end))",
        "select(2, pcall(function() return _G[s] end))",
        "select(2, xpcall(function() error(s) end, function(e) return e end))",
        "select(2, coroutine.resume(coroutine.create(function() error(s) end)))",
        "select(2, pcall(collectgarbage, s))"
      })
  void errorMessages_thatAScriptKeeps_areCounted(String message) {
    String script =
        """
        local s, kept = string.rep('x ', 10000), {}
        for i = 1, 100 do kept[i] = %s end
        return kept[1] and collectgarbage('count')
        """;
    assertThat((Long) run("EVAL", script.formatted(message), "0")).isGreaterThan(1900);
  }

  @ParameterizedTest
  @ValueSource(strings = {"tostring(i)", "redis.sha1hex(i)"})
  void string_thatALibraryMakes_isCharged(String value) {
    String script =
        """
        local before, kept = gcinfo(), {}
        for i = 1, 1024 do kept[i] = %s end
        return gcinfo() - before
        """;
    assertThat((Long) run("EVAL", script.formatted(value), "0")).isGreaterThan(50);
  }

  @Test
  void transaction_thatCrossesMaxmemory_runsAllItsScripts_andTheNextOneNone() {
    String write = "return redis.call('incr', KEYS[1])";
    check("OK", "CONFIG", "SET", "maxmemory", "8mb", "maxmemory-policy", "noeviction");
    run("MULTI");
    run("EVAL", "redis.call('setrange', KEYS[1], 12e6, 'x') return 0", "1", "big");
    run("EVAL", write, "1", "n");
    run("EVAL", "#!lua flags=allow-stale\n" + write, "1", "n");
    check(list(0L, 1L, 2L), "EXEC");

    run("MULTI");
    run("EVAL", write, "1", "n");
    assertThat(run("EXEC")).asString().startsWith("[-OOM");
    check("2", "GET", "n");
  }
}
