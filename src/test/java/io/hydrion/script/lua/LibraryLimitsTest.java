package io.hydrion.script.lua;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.testing.Integration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that no Lua library call can hang the server or exceed a script's memory limit. */
class LibraryLimitsTest {
  private static final class Killed extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  private final LuaState state = ExpressionGenerator.newState();

  private Object run(String source) {
    return state.run(LuaFiles.parse(source, "=p").load(state));
  }

  /** Kills the Lua program at its 100th interrupt check. */
  private void killSoon(int checks) {
    state.interrupt(
        () -> {
          if (checks == 100) {
            throw new Killed();
          }
          killSoon(checks + 1);
        });
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "string.match(string.rep('a', 60), string.rep('a?', 60) .. 'b')",
        "string.find(string.rep('a', 1e5), '.-.-.-.-b')",
        "string.match(string.rep('a', 1e5), '.*.*.*b')",
        "string.gsub(string.rep('(', 1e6), '%b()', '')",
        "string.match(string.rep('a', 2e5) .. 'b', '(a*)%1%1c')",
        "string.find(string.rep('a', 4e6), string.rep('a', 2e6) .. 'b', 1, true)",
        "table.insert({}, -2^31, 1)"
      })
  @Integration
  void interrupt_longCall_endsIt(String call) {
    killSoon(0);
    assertThatThrownBy(() -> run(call)).isInstanceOf(Killed.class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "string.rep('x', 2^31 - 1)",
        "string.rep(string.rep('x', 1e6), 1e6)",
        "string.gsub(string.rep('x', 1e6), 'x', string.rep('y', 1e4))",
        "table.concat({1, 2, 3}, string.rep('x', 1.3e8))",
        "string.format(string.rep('%s', 10), unpack({string.rep('x', 1e8)}))",
        "cjson.encode({[2^31 - 1] = 1, cjson.encode_sparse_array(false, 0)})",
        "(function() local t = {} for i = 1, 1000 do"
            + " t[i] = cjson.decode('[' .. string.rep('[],', 1e5) .. '1]') end end)()"
      })
  @Integration
  void run_hugeResult_isRefused(String call) {
    assertThatThrownBy(() -> run("return " + call)).isInstanceOf(LuaError.class);
    assertThat(run("return #string.rep('x', 10)")).isEqualTo(10.0);
  }

  @Test
  void decode_tenMegabytesOfNestedJson_failsAtTheLimit() {
    assertThatThrownBy(() -> run("cjson.decode(string.rep('[', 1e7))"))
        .hasMessageContaining("Found too many nested data structures (1001) at character 1001");
    assertThatThrownBy(() -> run("cjson.decode(string.rep('{\"a\":', 2e6))"))
        .hasMessageContaining("Found too many nested data structures (1001)");
  }

  @Test
  void match_patternOfManyItems_isRefusedWithoutHarm() {
    assertThatThrownBy(() -> run("string.match(string.rep('a', 1e5), string.rep('a?', 5e4))"))
        .hasMessageContaining("pattern too complex");
  }
}
