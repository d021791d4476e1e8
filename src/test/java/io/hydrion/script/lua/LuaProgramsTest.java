package io.hydrion.script.lua;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that each Lua program in {@code resources/lua} prints the output recorded in the text file
 * next to it.
 */
class LuaProgramsTest {
  @ParameterizedTest
  @CsvSource({
    "errors, false", "errors, true",
    "language, false", "language, true",
    "coroutines, false", "coroutines, true",
    "tables, false", "tables, true"
  })
  void run_program_printsWhatIsRecorded(String name, boolean isCompiled) {
    String source = LuaFiles.resource(name + ".lua");
    assertThat(LuaFiles.run(source, "@" + name + ".lua", isCompiled)).isEqualTo(recorded(name));
  }

  /**
   * Checks the recorded output against real Lua. To regenerate it, run {@code lua5.1} in the
   * programs' folder.
   */
  @ParameterizedTest
  @ValueSource(strings = {"errors", "language", "coroutines", "tables"})
  @Integration
  void run_programOnLua51_printsWhatIsRecorded(String name) throws Exception {
    String program = LuaFiles.resource(name + ".lua");
    String source =
        "assert(loadstring([======[\n%s]======], \"@%s.lua\"))()".formatted(program, name);
    assertThat(RealLua.run(source, List.of())).isEqualTo(recorded(name));
  }

  private static List<String> recorded(String name) {
    return LuaFiles.resource(name + ".txt").lines().toList();
  }

  /** The expected lines are those of Lua 5.1. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void multipleAssignment_seesWhatACallDidToItsLocalTableAndKey(boolean isCompiled)
      throws Exception {
    String program =
        """
        local old, new = {}, {}
        local t, k, a = old, 'x'
        local function swap() t, k = new, 'y' return 1 end
        a, t[k] = 0, swap()
        print(old.x, new.y)
        t, k = old, 'x'
        t[k], t = swap(), nil
        print(old.y)
        """;
    assertThat(LuaFiles.run(program, "=program", isCompiled)).containsExactly("nil\t1", "1");
  }
}
