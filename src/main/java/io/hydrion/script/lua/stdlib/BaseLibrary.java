package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.EnvironmentRequest;
import io.hydrion.script.lua.Iteration;
import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaMemory;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.LuaUserdata;
import io.hydrion.script.lua.Metamethod;
import io.hydrion.script.lua.Numbers;
import io.hydrion.script.lua.Operations;
import io.hydrion.script.lua.Values;
import io.hydrion.script.lua.parser.Chunk;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The global functions, except {@code print}, which the host provides. Nothing here reads files,
 * and {@code loadstring} takes source text only.
 */
public final class BaseLibrary {
  private BaseLibrary() {}

  private static final LuaFunction TYPE =
      new LuaFunction() {
        @Override
        public Object call(LuaState state, @Nullable Object[] args) {
          return typeName(LuaArguments.any(args, 0));
        }

        @Override
        public Object call(LuaState state, @Nullable Object a) {
          return typeName(a);
        }
      };

  private static final Map<String, LuaString> TYPES =
      Stream.of("nil", "string", "number", "table", "function", "boolean", "thread", "userdata")
          .collect(Collectors.toUnmodifiableMap(name -> name, LuaString::of));

  private static LuaString typeName(@Nullable Object value) {
    LuaString name = TYPES.get(Values.type(value));
    assert name != null;
    return name;
  }

  public static void install(LuaState state) {
    LuaTable globals = state.globals();
    globals.put(LuaString.of("_G"), globals);
    globals.put(LuaString.of("_VERSION"), LuaString.of("Lua 5.1"));
    put(globals, "assert", BaseLibrary::assertTrue);
    put(globals, "collectgarbage", BaseLibrary::collectGarbage);
    put(globals, "error", BaseLibrary::error);
    put(globals, "gcinfo", (s, args) -> Math.floor(s.heldBytes() / 1024.0));
    put(globals, "getfenv", BaseLibrary::getEnvironment);
    put(globals, "getmetatable", BaseLibrary::getMetatable);
    put(globals, "ipairs", BaseLibrary::ipairs);
    put(globals, "load", BaseLibrary::load);
    put(globals, "loadstring", BaseLibrary::loadString);
    put(globals, "newproxy", BaseLibrary::newProxy);
    globals.put(LuaString.of("next"), Iteration.NEXT);
    put(globals, "pairs", BaseLibrary::pairs);
    put(globals, "pcall", BaseLibrary::pcall);
    put(globals, "rawequal", BaseLibrary::rawEqual);
    put(globals, "rawget", BaseLibrary::rawGet);
    put(globals, "rawset", BaseLibrary::rawSet);
    put(globals, "select", BaseLibrary::select);
    put(globals, "setfenv", BaseLibrary::setEnvironment);
    put(globals, "setmetatable", BaseLibrary::setMetatable);
    put(globals, "tonumber", BaseLibrary::toNumber);
    put(globals, "tostring", BaseLibrary::toText);
    globals.put(LuaString.of("type"), TYPE);
    put(globals, "unpack", BaseLibrary::unpack);
    put(globals, "xpcall", BaseLibrary::xpcall);
  }

  private static void put(LuaTable table, String name, LuaFunction.Body body) {
    table.put(LuaString.of(name), LuaFunction.of(body));
  }

  // ---- errors

  private static Object assertTrue(LuaState state, @Nullable Object[] args) {
    if (Values.isTrue(LuaArguments.any(args, 0))) {
      return args;
    }
    LuaString message =
        LuaArguments.isNone(args, 1)
            ? LuaString.of("assertion failed!")
            : LuaArguments.string(args, 1);
    throw new LuaError(message.toString());
  }

  private static Object error(LuaState state, @Nullable Object[] args) {
    throw LuaError.of(LuaArguments.get(args, 0), (int) LuaArguments.integer(args, 1, 1));
  }

  private static Object pcall(LuaState state, @Nullable Object[] args) {
    Object function = LuaArguments.any(args, 0);
    @Nullable Object[] rest = Arrays.copyOfRange(args, 1, args.length);
    return state.protect(() -> state.call(function, rest), e -> e);
  }

  private static Object xpcall(LuaState state, @Nullable Object[] args) {
    if (args.length < 2) {
      throw LuaError.argument(2, "value expected");
    }
    return state.protect(() -> state.call(args[0]), e -> LuaFunction.first(state.call(args[1], e)));
  }

  // ---- tables

  private static Object pairs(LuaState state, @Nullable Object[] args) {
    return new Object[] {Iteration.NEXT, LuaArguments.table(args, 0), null};
  }

  private static Object ipairs(LuaState state, @Nullable Object[] args) {
    return new Object[] {Iteration.IPAIRS_NEXT, LuaArguments.table(args, 0), 0.0};
  }

  private static Object rawEqual(LuaState state, @Nullable Object[] args) {
    return Values.rawEqual(LuaArguments.any(args, 0), LuaArguments.any(args, 1));
  }

  private static @Nullable Object rawGet(LuaState state, @Nullable Object[] args) {
    return LuaArguments.table(args, 0).get(LuaArguments.any(args, 1));
  }

  private static Object rawSet(LuaState state, @Nullable Object[] args) {
    LuaTable table = LuaArguments.table(args, 0);
    Object key = LuaArguments.any(args, 1);
    table.put(key, LuaArguments.any(args, 2));
    return table;
  }

  private static @Nullable Object getMetatable(LuaState state, @Nullable Object[] args) {
    LuaTable metatable = state.metatable(LuaArguments.any(args, 0));
    if (metatable == null) {
      return null;
    }
    Object shown = metatable.metamethod(Metamethod.METATABLE);
    return shown != null ? shown : metatable;
  }

  private static Object setMetatable(LuaState state, @Nullable Object[] args) {
    LuaTable table = LuaArguments.table(args, 0);
    Object metatable = LuaArguments.get(args, 1);
    if (args.length < 2 || (metatable != null && !(metatable instanceof LuaTable))) {
      throw LuaError.argument(2, "nil or table expected");
    }
    LuaTable old = table.metatable();
    if (old != null && old.metamethod(Metamethod.METATABLE) != null) {
      throw new LuaError("cannot change a protected metatable");
    }
    table.setMetatable((LuaTable) metatable);
    return table;
  }

  private static Object unpack(LuaState state, @Nullable Object[] args) {
    LuaTable table = LuaArguments.table(args, 0);
    int from = (int) LuaArguments.integer(args, 1, 1);
    int to = (int) LuaArguments.integer(args, 2, table.length());
    if (from > to) {
      return LuaFunction.NONE;
    }
    long count = (long) to - from + 1;
    if (!NativeStack.holds(args.length + count)) {
      throw new LuaError("too many results to unpack");
    }
    @Nullable Object[] values = new Object[(int) count];
    for (int i = 0; i < count; i++) {
      values[i] = table.get(from + i);
    }
    return values;
  }

  private static Object select(LuaState state, @Nullable Object[] args) {
    if (LuaArguments.get(args, 0) instanceof LuaString s && s.length() > 0 && s.at(0) == '#') {
      return (double) (args.length - 1);
    }
    long index = LuaArguments.integer(args, 0);
    if (index < 0) {
      index = args.length + index;
    } else if (index > args.length) {
      index = args.length;
    }
    if (index < 1) {
      throw LuaError.argument(1, "index out of range");
    }
    return Arrays.copyOfRange(args, (int) index, args.length);
  }

  // ---- conversions

  private static @Nullable Object toText(LuaState state, @Nullable Object[] args) {
    Object value = LuaArguments.any(args, 0);
    Object method = state.metamethod(value, Metamethod.TOSTRING);
    return method != null
        ? LuaFunction.first(state.call(method, value))
        : Operations.toString(state, value);
  }

  private static @Nullable Object toNumber(LuaState state, @Nullable Object[] args) {
    long base = LuaArguments.integer(args, 1, 10);
    if (base == 10) {
      return Values.toNumber(LuaArguments.any(args, 0));
    }
    LuaString text = LuaArguments.string(args, 0);
    if (base < 2 || base > 36) {
      throw LuaError.argument(2, "base out of range");
    }
    return Numbers.parseInteger(text.bytes(), 0, text.length(), (int) base);
  }

  // ---- loading code

  private static @Nullable Object loadString(LuaState state, @Nullable Object[] args) {
    LuaString source = LuaArguments.string(args, 0);
    LuaString name = LuaArguments.isNone(args, 1) ? source : LuaArguments.string(args, 1);
    return load(state, source::bytes, name.toString());
  }

  private static @Nullable Object load(LuaState state, @Nullable Object[] args) {
    LuaFunction reader = LuaArguments.function(args, 0);
    LuaString name =
        LuaArguments.isNone(args, 1) ? LuaString.of("=(load)") : LuaArguments.string(args, 1);
    return load(state, () -> read(state, reader), name.toString());
  }

  /**
   * Calls the reader function of {@code load} repeatedly, and concatenates the pieces of source
   * that it returns.
   */
  private static byte[] read(LuaState state, LuaFunction reader) {
    ByteArrayOutputStream source = new ByteArrayOutputStream();
    while (true) {
      Object piece = LuaFunction.first(state.call(reader));
      if (piece == null || (piece instanceof LuaString s && s.length() == 0)) {
        return source.toByteArray();
      }
      LuaString text = Values.toString(piece);
      if (text == null) {
        throw new LuaError("reader function must return a string");
      }
      state.reserve(2L * source.size() + text.length());
      source.write(text.bytes(), 0, text.length());
    }
  }

  /** The main function of a program; nil and a message if it cannot be read or parsed. */
  private static @Nullable Object load(LuaState state, Supplier<byte[]> source, String name) {
    @Nullable Object[] outcome = state.protect(() -> compile(state, source.get(), name), e -> e);
    return outcome[0] == Boolean.TRUE ? outcome[1] : new Object[] {null, outcome[1]};
  }

  private static LuaFunction compile(LuaState state, byte[] source, String name) {
    Chunk chunk = Chunk.parse(source, name);
    return state.charged(chunk.load(state), chunk.bytes() + name.length());
  }

  /**
   * Implements {@code getfenv}. Only the stack levels 0 (the globals) and 1 (the caller) are
   * supported.
   */
  private static Object getEnvironment(LuaState state, @Nullable Object[] args) {
    if (LuaArguments.get(args, 0) instanceof LuaFunction function) {
      return function instanceof LuaClosure closure ? closure.environment : state.globals();
    }
    if (level(args) == 0) {
      return state.globals();
    }
    throw new EnvironmentRequest(null);
  }

  private static Object setEnvironment(LuaState state, @Nullable Object[] args) {
    LuaTable environment = LuaArguments.table(args, 1);
    if (LuaArguments.get(args, 0) instanceof LuaClosure closure) {
      closure.environment = environment;
      return closure;
    } else if (!(args[0] instanceof LuaFunction) && level(args) == 1) {
      throw new EnvironmentRequest(environment);
    }
    throw new LuaError("'setfenv' cannot change environment of given object");
  }

  private static long level(@Nullable Object[] args) {
    long level = LuaArguments.integer(args, 0, 1);
    if (level < 0) {
      throw LuaError.argument(1, "level must be non-negative");
    } else if (level > 1) {
      throw LuaError.argument(1, "invalid level");
    }
    return level;
  }

  // ---- memory

  /**
   * Implements {@code collectgarbage}. The JVM collects garbage by itself, so only the {@code
   * count} option is meaningful.
   */
  private static Object collectGarbage(LuaState state, @Nullable Object[] args) {
    String option =
        LuaArguments.isNone(args, 0) ? "collect" : LuaArguments.string(args, 0).toString();
    return switch (option) {
      case "count" -> state.heldBytes() / 1024.0;
      // collectgarbage("step", n) collects nothing here, but reports a finished cycle if n KiB
      // covers all the memory that the program holds.
      case "step" -> LuaArguments.integer(args, 1, 0) * 1024 >= state.heldBytes();
      case "collect", "stop", "restart" -> 0.0;
      case "setpause", "setstepmul" -> 200.0;
      default -> throw LuaError.argument(1, "invalid option '" + option + "'");
    };
  }

  private static Object newProxy(LuaState state, @Nullable Object[] args) {
    Object model = LuaArguments.get(args, 0);
    if (!Values.isTrue(model)) {
      return new LuaUserdata(null);
    } else if (model instanceof Boolean) {
      return new LuaUserdata(state.newTable());
    } else if (model instanceof LuaUserdata other && other.metatable != null) {
      return new LuaUserdata(other.metatable);
    }
    throw LuaError.argument(1, "boolean or proxy expected");
  }

  /** A state with the base library and {@code coroutine}; the host adds other libraries. */
  public static LuaState newState(LuaMemory memory) {
    LuaState state = new LuaState(memory);
    install(state);
    CoroutineLibrary.install(state);
    return state;
  }
}
