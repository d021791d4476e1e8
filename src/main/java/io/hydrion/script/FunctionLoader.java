package io.hydrion.script;

import io.hydrion.protocol.spec.CommandTable;
import io.hydrion.script.FunctionLibrary.Function;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.Values;
import io.hydrion.script.lua.parser.Chunk;
import io.hydrion.util.Bytes;
import io.hydrion.util.Scheduler;
import java.util.Collections;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/** Runs the code of a library, which registers its functions. One thread uses it at a time. */
final class FunctionLoader {
  /*
   * Functions look up their globals through the metatable of an empty table. While a library is
   * loading, the metatable exposes only a few names, including register_function. Afterwards it
   * exposes everything available to scripts.
   */
  /**
   * The timeout for FUNCTION LOAD. It is ten times Redis's, because a freshly started JVM is slow.
   */
  private static final long LOAD_MILLIS_MAX = 5000;

  private static final LuaString INDEX = LuaString.of("__index");

  private final LuaState lua;
  private long loadedBytes;
  private boolean isLoadedBounded;
  private Object loadedOwner = new Object();
  private final CommandTable commands;
  private final Scheduler timers;
  private final LuaTable lookup;
  private final LuaTable whileRunning;
  private final LuaTable whileLoading;

  /** The functions registered by the library being loaded, or null if none is loading. */
  private @Nullable Map<String, Function> registered;

  FunctionLoader(LuaHost host, Scheduler timers, CommandTable commands) {
    this.commands = commands;
    this.timers = timers;
    lua = host.lua();
    LuaTable globals = lua.globals();
    whileRunning = lua.newTable();
    for (int i = globals.next(0); i != 0; i = globals.next(i)) {
      whileRunning.put(globals.keyAt(i), globals.valueAt(i));
    }
    for (int i = whileRunning.next(0); i != 0; i = whileRunning.next(i)) {
      globals.put(whileRunning.keyAt(i), null);
    }
    whileRunning.put(LuaString.of("_G"), whileRunning);
    Sandbox.protect(lua, whileRunning);
    whileLoading = lua.newTable();
    LuaTable redis = lua.newTable();
    RedisLibrary.put(redis, "register_function", (s, args) -> register(args));
    RedisLibrary.addCommon(lua, redis);
    Sandbox.rejectUnknown(lua, redis);
    RedisLibrary.publish(redis, whileLoading);
    Sandbox.protect(lua, whileLoading);
    lookup = lua.newTable(0, 1);
    lookup.put(INDEX, whileRunning);
    lookup.setReadOnly(true);
    globals.setMetatable(lookup);
    globals.setReadOnly(true);
  }

  /**
   * The functions that a library registers.
   *
   * @param code its source without the name in its first line
   * @param isLimited whether loading must finish within a few seconds
   */
  Map<String, Function> load(byte[] code, boolean isLimited) throws InvalidScriptException {
    loadedOwner = new Object();
    lua.setOwner(loadedOwner);
    LuaFunction main;
    try {
      Chunk chunk = Chunk.parse(code, "@user_function");
      loadedBytes = chunk.bytes();
      isLoadedBounded = ScriptTraits.of(chunk, commands).isBounded();
      main = chunk.load(lua);
    } catch (LuaError e) {
      throw new InvalidScriptException("Error compiling function: " + e.getMessage());
    }
    Map<String, Function> functions = new LinkedHashMap<>();
    registered = functions;
    lookFor(whileLoading);
    Future<?> limit = isLimited ? timers.after(LOAD_MILLIS_MAX, () -> end(functions)) : null;
    try {
      lua.run(main);
    } catch (LuaError e) {
      String text =
          e.value() instanceof LuaTable table ? ScriptErrors.text(table) : "ERR " + e.getMessage();
      throw new InvalidScriptException("Error registering functions: " + text);
    } finally {
      registered = null;
      lookFor(whileRunning);
      if (limit != null) {
        limit.cancel(false);
      }
    }
    if (functions.isEmpty()) {
      throw new InvalidScriptException("No functions registered");
    }
    return Collections.unmodifiableMap(functions);
  }

  private void lookFor(LuaTable globals) {
    lookup.setReadOnly(false);
    lookup.put(INDEX, globals);
    lookup.setReadOnly(true);
  }

  /** Aborts the library being loaded, if it is still the one that timed out. */
  private void end(Map<String, Function> functions) {
    lua.interrupt(
        () -> {
          if (registered == functions) {
            end(functions);
            throw error("FUNCTION LOAD timeout");
          }
        });
  }

  private LuaError error(String text) {
    return ScriptErrors.raise(ScriptErrors.of(lua, text));
  }

  // ---- redis.register_function

  private Object register(@Nullable Object[] args) {
    Map<String, Function> functions = registered;
    if (functions == null) {
      throw error("redis.register_function can only be called on FUNCTION LOAD command");
    }
    if (args.length < 1 || args.length > 2) {
      throw error("wrong number of arguments to redis.register_function");
    }
    Function function = args.length == 1 ? named(args[0]) : positional(args[0], args[1]);
    if (!isName(function.name())) {
      throw error(Functions.BAD_NAME);
    }
    if (functions.putIfAbsent(function.name(), function) != null) {
      throw error("Function already exists in the library");
    }
    return LuaFunction.NONE;
  }

  /** Whether a string is a valid library or function name. */
  static boolean isName(String text) {
    return !text.isEmpty()
        && text.chars().allMatch(c -> c < 128 && (Character.isLetterOrDigit(c) || c == '_'));
  }

  private Function positional(@Nullable Object name, @Nullable Object callback) {
    LuaString text = Values.toString(name);
    if (text == null) {
      throw error("first argument to redis.register_function must be a string");
    }
    if (!(callback instanceof LuaFunction function)) {
      throw error("second argument to redis.register_function must be a function");
    }
    return new Function(text.toString(), function, null, Set.of(), isLoadedBounded, loadedOwner);
  }

  private Function named(@Nullable Object arguments) {
    if (!(arguments instanceof LuaTable table)) {
      throw error(
          "calling redis.register_function with a single argument is only applicable to Lua table"
              + " (representing named arguments).");
    }
    String name = null;
    String description = null;
    LuaFunction callback = null;
    Set<ScriptFlag> flags = Set.of();
    for (int i = table.next(0); i != 0; i = table.next(i)) {
      LuaString key = Values.toString(table.keyAt(i));
      Object value = table.valueAt(i);
      if (key == null) {
        throw error("named argument key given to redis.register_function is not a string");
      }
      switch (Bytes.lower(key.toString())) {
        case "function_name" -> name = text(value, "function_name");
        case "description" -> description = text(value, "description");
        case "callback" -> {
          if (!(value instanceof LuaFunction function)) {
            throw error("callback argument given to redis.register_function must be a function");
          }
          callback = function;
        }
        case "flags" -> {
          if (!(value instanceof LuaTable list)) {
            throw error(
                "flags argument to redis.register_function must be a table representing function"
                    + " flags");
          }
          flags = flags(list);
        }
        default -> throw error("unknown argument given to redis.register_function");
      }
    }
    if (name == null) {
      throw error("redis.register_function must get a function name argument");
    }
    if (callback == null) {
      throw error("redis.register_function must get a callback argument");
    }
    return new Function(name, callback, description, flags, isLoadedBounded, loadedOwner);
  }

  private String text(@Nullable Object value, String argument) {
    LuaString text = Values.toString(value);
    if (text == null) {
      throw error(argument + " argument given to redis.register_function must be a string");
    }
    return text.toString();
  }

  private Set<ScriptFlag> flags(LuaTable list) {
    Set<ScriptFlag> flags = EnumSet.noneOf(ScriptFlag.class);
    Object value;
    for (int i = 1; (value = list.get(i)) != null; i++) {
      LuaString text = Values.toString(value);
      ScriptFlag flag = text == null ? null : ScriptFlag.of(Bytes.lower(text.toString()));
      if (flag == null) {
        throw error("unknown flag given");
      }
      flags.add(flag);
    }
    return flags;
  }

  /** The memory for the code of the library loaded last. */
  long loadedBytes() {
    return loadedBytes;
  }
}
