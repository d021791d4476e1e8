package io.hydrion.script.lua;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the Lua library functions. The test files alternate between a line with an expression and a
 * line with its result in real Lua.
 */
class LuaLibrariesTest {
  private static List<String> every(int remainder, String file) {
    List<String> lines = LuaFiles.resource(file).lines().toList();
    List<String> chosen = new ArrayList<>();
    for (int i = remainder; i < lines.size(); i += 2) {
      chosen.add(lines.get(i));
    }
    return chosen;
  }

  private static void compare(
      List<String> expressions, List<String> results, List<String> expected) {
    List<String> differences = new ArrayList<>();
    for (int i = 0; i < expressions.size(); i++) {
      String result = results.get(i).strip();
      if (!result.equals(expected.get(i).strip())) {
        differences.add(expressions.get(i) + "\n is " + result + "\n not " + expected.get(i));
      }
    }
    assertThat(differences).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "string.txt",
        "table.txt",
        "math.txt",
        "cjson.txt",
        "cmsgpack.txt",
        "struct.txt",
        "bit.txt"
      })
  void function_doesWhatItsTranscriptSays(String file) {
    List<String> expressions = every(0, file);
    compare(expressions, ExpressionGenerator.ours(expressions), every(1, file));
  }

  @ParameterizedTest
  @ValueSource(strings = {"string.txt", "table.txt", "math.txt"})
  @Integration
  void transcript_isWhatRealLuaSays(String file) throws Exception {
    List<String> expressions = every(0, file);
    compare(expressions, every(1, file), ExpressionGenerator.realLua(expressions));
  }

  @ParameterizedTest
  @ValueSource(strings = {"cjson.txt", "cmsgpack.txt", "struct.txt", "bit.txt"})
  @Integration
  void transcript_isWhatRealRedisSays(String file, @TempDir Path directory) throws Exception {
    List<String> expressions = every(0, file);
    compare(expressions, every(1, file), ExpressionGenerator.realRedis(directory, expressions));
  }
}
