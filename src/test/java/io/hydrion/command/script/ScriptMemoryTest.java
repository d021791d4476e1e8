package io.hydrion.command.script;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.CommandTest;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that what a script keeps counts against its limit, so that it cannot exhaust the heap. */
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
}
