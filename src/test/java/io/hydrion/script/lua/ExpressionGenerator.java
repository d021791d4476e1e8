package io.hydrion.script.lua;

import io.hydrion.script.lua.extension.BitLibrary;
import io.hydrion.script.lua.extension.CjsonLibrary;
import io.hydrion.script.lua.extension.CmsgpackLibrary;
import io.hydrion.script.lua.extension.StructLibrary;
import io.hydrion.script.lua.parser.Chunk;
import io.hydrion.script.lua.stdlib.MathLibrary;
import io.hydrion.script.lua.stdlib.Rand48;
import io.hydrion.script.lua.stdlib.StringLibrary;
import io.hydrion.script.lua.stdlib.TableLibrary;
import io.hydrion.testing.RealRedis;
import io.hydrion.testing.TestPorts;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Evaluates Lua expressions in our interpreter and in the reference implementations, and returns
 * the results as text.
 */
final class ExpressionGenerator {
  /** The number of expressions sent to redis-server in one script. */
  private static final int BATCH = 1_000;

  private static final String EVALUATE = LuaFiles.resource("evaluate.lua");

  private ExpressionGenerator() {}

  /** Creates a Lua state with all libraries installed. */
  static LuaState newState() {
    LuaState state = LuaFiles.state();
    StringLibrary.install(state);
    TableLibrary.install(state);
    MathLibrary.install(state, new Rand48());
    CjsonLibrary.install(state);
    CmsgpackLibrary.install(state);
    StructLibrary.install(state);
    BitLibrary.install(state);
    return state;
  }

  static List<String> ours(List<String> expressions) {
    LuaState state = newState();
    Chunk program = LuaFiles.parse(EVALUATE + "return evaluate", "=test");
    LuaFunction evaluate = (LuaFunction) LuaFunction.first(state.run(program.load(state)));
    List<String> results = new ArrayList<>();
    for (String expression : expressions) {
      results.add(LuaFunction.first(state.run(evaluate, LuaString.of(expression))).toString());
    }
    return results;
  }

  /** Evaluates the expressions with the real {@code lua5.1}, which must be installed. */
  static List<String> realLua(List<String> expressions) throws Exception {
    String loop = "for expression in io.lines() do print(evaluate(expression)) end";
    return RealLua.run(EVALUATE + loop, expressions);
  }

  /** Evaluates the expressions in a real redis-server, which must be installed. */
  static List<String> realRedis(Path directory, List<String> expressions) throws Exception {
    int port = TestPorts.free();
    String loop =
        "local results = {} for i = 1, #ARGV do results[i] = evaluate(ARGV[i]) end return results";
    List<String> results = new ArrayList<>();
    try (RealRedis redis = RealRedis.start(directory, port, "--port", "" + port, "--save", "")) {
      for (int from = 0; from < expressions.size(); from += BATCH) {
        List<String> words = new ArrayList<>(List.of("EVAL", EVALUATE + loop, "0"));
        words.addAll(expressions.subList(from, Math.min(from + BATCH, expressions.size())));
        results.addAll(redis.call(words.toArray(String[]::new)));
      }
    }
    return results;
  }
}
