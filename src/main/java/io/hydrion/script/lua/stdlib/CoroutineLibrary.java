package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.Coroutine;
import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.Values;
import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/** Lua's {@code coroutine} library. */
public final class CoroutineLibrary {
  private static final int COROUTINE_BYTES = 64;

  private CoroutineLibrary() {}

  public static void install(LuaState state) {
    LuaTable library = state.newTable();
    library.put(LuaString.of("create"), CREATE);
    library.put(LuaString.of("resume"), RESUME);
    library.put(LuaString.of("running"), RUNNING);
    library.put(LuaString.of("status"), STATUS);
    library.put(LuaString.of("wrap"), WRAP);
    library.put(LuaString.of("yield"), YIELD);
    state.globals().put(LuaString.of("coroutine"), library);
  }

  private static final LuaFunction CREATE = LuaFunction.of(CoroutineLibrary::create);
  private static final LuaFunction RESUME = LuaFunction.of(CoroutineLibrary::resume);
  private static final LuaFunction RUNNING = LuaFunction.of((state, args) -> state.running);
  private static final LuaFunction STATUS =
      LuaFunction.of((state, args) -> LuaString.of(Bytes.lower(coroutine(args).status().name())));
  private static final LuaFunction WRAP = LuaFunction.of(CoroutineLibrary::wrap);
  private static final LuaFunction YIELD = LuaFunction.of(Coroutine::suspendRunning);

  private static Coroutine create(LuaState state, @Nullable Object[] args) {
    if (LuaArguments.get(args, 0) instanceof LuaClosure f) {
      return state.charged(new Coroutine(state, f), COROUTINE_BYTES);
    }
    throw LuaError.argument(1, "Lua function expected");
  }

  private static Coroutine coroutine(@Nullable Object[] args) {
    if (LuaArguments.get(args, 0) instanceof Coroutine c) {
      return c;
    }
    throw LuaError.argument(1, "coroutine expected");
  }

  private static Object resume(LuaState state, @Nullable Object[] args) {
    Coroutine coroutine = coroutine(args);
    @Nullable Object[] rest = new Object[args.length - 1];
    System.arraycopy(args, 1, rest, 0, rest.length);
    try {
      return Values.prepend(true, coroutine.resume(rest));
    } catch (LuaError e) {
      state.checkInterrupt();
      return new Object[] {false, state.caught(e)};
    }
  }

  private static Object wrap(LuaState state, @Nullable Object[] args) {
    Coroutine coroutine = create(state, args);
    return LuaFunction.of(
        (caller, values) -> {
          try {
            return coroutine.resume(values);
          } catch (LuaError e) {
            throw LuaError.of(e.value(), 1);
          }
        });
  }
}
