package io.hydrion.script.lua;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.NightlyRandom;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Random programs print the same as on Debian's {@code lua5.1}. */
@NightlyRandom
class RandomProgramsTest {
  private final int programCount = TestEffort.times(10_000);
  private static final int BATCH = 500;

  /**
   * Compiled mode runs this many times fewer programs, because compiling a small program takes much
   * longer than running it.
   */
  private static final int COMPILED_SHARE = 20;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void run_randomProgram_printsWhatLuaPrints(boolean isCompiled) throws Exception {
    int programs = isCompiled ? programCount / COMPILED_SHARE : programCount;
    for (int first = 0; first < programs; first += BATCH) {
      StringBuilder batch = new StringBuilder(LuaFiles.resource("random.lua"));
      for (int i = first; i < Math.min(programs, first + BATCH); i++) {
        batch.append("run(\"%d\", [==[%n%s]==])%n".formatted(i, program(i)));
      }
      List<String> expected = RealLua.run(batch.toString(), List.of());
      List<String> actual = LuaFiles.run(batch.toString(), "=batch", isCompiled);
      compare(withoutSigns(expected), withoutSigns(actual));
    }
  }

  /** Removes the sign from NaN, since it depends on the CPU instructions used. */
  private static List<String> withoutSigns(List<String> lines) {
    return lines.stream().map(line -> line.replace("-nan", "nan")).toList();
  }

  private static String program(int index) {
    return ProgramGenerator.program(new SplittableRandom(TestSeed.get() + index));
  }

  private static void compare(List<String> expected, List<String> actual) {
    String program = "";
    for (int i = 0; i < expected.size(); i++) {
      if (expected.get(i).startsWith("== ")) {
        program = expected.get(i).substring(3);
      }
      if (i >= actual.size() || !expected.get(i).equals(actual.get(i))) {
        String source = program.isEmpty() ? "" : program(Integer.parseInt(program));
        assertThat(i < actual.size() ? actual.get(i) : "the end")
            .as("line %d, seed %d, program %s:%n%s", i, TestSeed.get(), program, source)
            .isEqualTo(expected.get(i));
      }
    }
    assertThat(actual).hasSameSizeAs(expected);
  }
}
