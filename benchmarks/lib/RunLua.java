import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaMemory;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.Operations;
import io.hydrion.script.lua.parser.Chunk;
import io.hydrion.script.lua.stdlib.BaseLibrary;
import io.hydrion.script.lua.stdlib.StringLibrary;
import io.hydrion.script.lua.stdlib.TableLibrary;
import java.nio.file.Files;
import java.nio.file.Path;

/** Runs a Lua program in this process, as `lua5.1 FILE` does, with a clock of its own. */
public class RunLua {
  public static void main(String[] args) throws Exception {
    LuaState state = BaseLibrary.newState(new LuaMemory(() -> 1 << 30));
    StringLibrary.install(state);
    TableLibrary.install(state);
    state.globals().put(LuaString.of("print"), LuaFunction.of(RunLua::print));
    state.globals().put(LuaString.of("clock"), LuaFunction.of((s, a) -> System.nanoTime() / 1e9));
    state.run(Chunk.parse(Files.readAllBytes(Path.of(args[0])), "@" + args[0]).load(state));
  }

  private static Object print(LuaState state, Object[] args) {
    StringBuilder line = new StringBuilder();
    for (Object value : args) {
      line.append(line.isEmpty() ? "" : "\t").append(Operations.toString(state, value));
    }
    System.out.println(line);
    return LuaFunction.NONE;
  }
}
