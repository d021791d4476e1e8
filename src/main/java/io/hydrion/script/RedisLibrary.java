package io.hydrion.script;

import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.Values;
import io.hydrion.util.Bytes;
import io.hydrion.util.Version;
import io.hydrion.util.text.ConfigText;
import io.hydrion.util.text.Printable;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/** The {@code redis} table: the server's API for scripts. */
final class RedisLibrary {
  private static final Logger LOG = LoggerFactory.getLogger(RedisLibrary.class);

  /** The log levels for redis.log, indexed by level number from LOG_DEBUG. */
  private static final List<Level> LEVELS =
      List.of(Level.TRACE, Level.DEBUG, Level.INFO, Level.WARN);

  private static final List<String> LEVEL_NAMES =
      List.of("LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING");

  /**
   * The length at which redis.log messages are truncated, because thousands of them may be queued
   * for writing.
   */
  private static final int LOGGED_MAX = 4096;

  static final int REPL_ALL = 3;
  private static final Map<String, Integer> REPLICATION =
      Map.of("REPL_NONE", 0, "REPL_AOF", 1, "REPL_SLAVE", 2, "REPL_REPLICA", 2, "REPL_ALL", 3);

  private final LuaState lua;
  private final CommandCaller caller;

  private RedisLibrary(LuaState lua, CommandCaller caller) {
    this.lua = lua;
    this.caller = caller;
  }

  /** Installs the {@code redis} table in a Lua state. Its commands are run by {@code caller}. */
  static void install(LuaState lua, CommandCaller caller) {
    RedisLibrary library = new RedisLibrary(lua, caller);
    LuaTable table = lua.newTable(0, 32);
    put(table, "call", (s, args) -> library.call(args, true));
    put(table, "pcall", (s, args) -> library.call(args, false));
    put(table, "setresp", (s, args) -> library.setResp(args));
    put(table, "set_repl", (s, args) -> library.setReplication(args));
    put(table, "sha1hex", (s, args) -> library.sha1(args));
    put(table, "error_reply", (s, args) -> library.errorReply(args));
    put(table, "status_reply", (s, args) -> library.statusReply(args));
    put(table, "acl_check_cmd", (s, args) -> library.mayCall(args));
    REPLICATION.forEach((name, bits) -> table.put(LuaString.of(name), (double) bits));
    addCommon(lua, table);
    publish(table, lua.globals());
  }

  /**
   * Publishes the API table as the global {@code redis}, and as {@code server} for scripts written
   * for Valkey.
   */
  static void publish(LuaTable redis, LuaTable globals) {
    globals.put(LuaString.of("redis"), redis);
    globals.put(LuaString.of("server"), redis);
  }

  /** Adds the members that are available to EVAL scripts but not to functions. */
  static void addDebugging(LuaTable redis) {
    // redis.breakpoint does nothing, because there is no Lua debugger.
    put(redis, "breakpoint", (s, args) -> false);
    put(redis, "debug", (s, args) -> LuaFunction.NONE);
    put(redis, "replicate_commands", (s, args) -> true);
  }

  /** Adds the members that function libraries can use even while loading. */
  static void addCommon(LuaState lua, LuaTable table) {
    put(table, "log", (s, args) -> log(s, args));
    for (int i = 0; i < LEVEL_NAMES.size(); i++) {
      table.put(LuaString.of(LEVEL_NAMES.get(i)), (double) i);
    }
    int number = 0;
    for (String part : Version.REDIS.split("\\.")) {
      number = number << 8 | Integer.parseInt(part);
    }
    table.put(LuaString.of("REDIS_VERSION_NUM"), (double) number);
    table.put(LuaString.of("REDIS_VERSION"), LuaString.of(Version.REDIS));
  }

  static void put(LuaTable table, String name, LuaFunction.Body body) {
    table.put(LuaString.of(name), LuaFunction.of(body));
  }

  private LuaError error(String text) {
    return ScriptErrors.raise(ScriptErrors.of(lua, text));
  }

  // ---- commands

  private @Nullable Object call(@Nullable Object[] args, boolean raises) {
    Object reply = lua.onProgramThread(() -> caller.call(args));
    if (raises
        && reply instanceof LuaTable table
        && table.metatable() == null
        && table.get(ScriptErrors.ERR) instanceof LuaString) {
      throw ScriptErrors.raise(table);
    }
    return reply;
  }

  private Object mayCall(@Nullable Object[] args) {
    LuaTable wrong = caller.take(args);
    if (wrong != null) {
      throw ScriptErrors.raise(wrong);
    }
    Boolean isAllowed = caller.isAllowed(args);
    if (isAllowed == null) {
      throw error("Invalid command passed to redis.acl_check_cmd()");
    }
    return isAllowed;
  }

  private Object setResp(@Nullable Object[] args) {
    if (args.length != 1) {
      throw error("redis.setresp() requires one argument.");
    }
    int version = toInt(args[0]);
    if (version != 2 && version != 3) {
      throw error("RESP version must be 2 or 3.");
    }
    caller.setResp3(version == 3);
    return LuaFunction.NONE;
  }

  private Object setReplication(@Nullable Object[] args) {
    if (args.length != 1) {
      throw error("redis.set_repl() requires one argument.");
    }
    int bits = toInt(args[0]);
    if ((bits & ~REPL_ALL) != 0) {
      throw error("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }
    caller.setTargets(bits);
    return LuaFunction.NONE;
  }

  private static int toInt(@Nullable Object value) {
    Double number = Values.toNumber(value);
    return number == null ? 0 : number.intValue();
  }

  // ---- string helpers

  private Object sha1(@Nullable Object[] args) {
    if (args.length != 1) {
      throw error("wrong number of arguments");
    }
    LuaString text = Values.toString(args[0]);
    return lua.newString(Bytes.of(ScriptCache.sha1(text == null ? new byte[0] : text.bytes())));
  }

  private Object errorReply(@Nullable Object[] args) {
    if (args.length != 1 || !(args[0] instanceof LuaString text)) {
      return ScriptErrors.of(lua, "wrong number or type of arguments");
    }
    String reply = text.toString();
    return ScriptErrors.ofReply(lua, reply.startsWith("-") ? reply.substring(1) : reply);
  }

  private Object statusReply(@Nullable Object[] args) {
    if (args.length != 1 || !(args[0] instanceof LuaString text)) {
      return ScriptErrors.of(lua, "wrong number or type of arguments");
    }
    LuaTable table = lua.newTable(0, 1);
    table.put(RespToLua.OK, text);
    return table;
  }

  private static Object log(LuaState lua, @Nullable Object[] args) {
    if (args.length < 2) {
      throw ScriptErrors.raise(ScriptErrors.of(lua, "redis.log() requires two arguments or more."));
    }
    Double level = Values.toNumber(args[0]);
    if (level == null) {
      throw ScriptErrors.raise(
          ScriptErrors.of(lua, "First argument must be a number (log level)."));
    }
    int index = level.intValue();
    if (index < 0 || index >= LEVELS.size()) {
      throw ScriptErrors.raise(ScriptErrors.of(lua, "Invalid log level."));
    }
    StringBuilder text = new StringBuilder();
    for (int i = 1; i < args.length && text.length() < LOGGED_MAX; i++) {
      LuaString word = Values.toString(args[i]);
      if (word != null) {
        int length = Math.min(word.length(), LOGGED_MAX - text.length());
        text.append(text.isEmpty() ? "" : " ").append(Bytes.string(word.bytes(), 0, length));
      }
    }
    LOG.atLevel(LEVELS.get(index))
        .log("{}", Printable.line(ConfigText.fromByteString(text.toString())));
    return LuaFunction.NONE;
  }
}
