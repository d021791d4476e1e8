package io.hydrion.script;

import io.hydrion.lua.LuaError;
import io.hydrion.lua.LuaState;
import io.hydrion.lua.LuaString;
import io.hydrion.lua.LuaTable;
import io.hydrion.lua.Operations;
import io.hydrion.lua.Values;

/** Errors as scripts see them: tables with the text in {@code err}, its code in front. */
final class ScriptErrors {
  static final LuaString ERR = LuaString.of("err");

  /** Is true in errors that have been counted when they arose. */
  private static final LuaString COUNTED = LuaString.of("ignore_error_stats_update");

  private ScriptErrors() {}

  /** An error that somebody gives in his own words; the code ERR is put in front. */
  static LuaTable of(LuaState lua, String text) {
    LuaTable table = lua.newTable(0, 2);
    table.put(ERR, LuaString.of("ERR " + text));
    return table;
  }

  /**
   * The error of a reply, {@code "CODE text"}; a single word is taken for a text without a code.
   */
  static LuaTable ofReply(LuaState lua, String reply) {
    LuaTable table = lua.newTable(0, 2);
    table.put(ERR, LuaString.of(reply.indexOf(' ') < 0 ? "ERR " + reply : reply));
    return table;
  }

  /** The same for an error that statistics know of already. */
  static LuaTable counted(LuaState lua, String reply) {
    LuaTable table = ofReply(lua, reply);
    table.put(COUNTED, true);
    return table;
  }

  static boolean isCounted(LuaTable error) {
    return error.get(COUNTED) == Boolean.TRUE;
  }

  /** An error that ends the script unless it catches it. */
  static LuaError raise(LuaTable error) {
    return LuaError.of(error, 0);
  }

  /** The text of an error table. */
  static String text(LuaTable error) {
    LuaString text = Values.toString(error.get(ERR));
    return text == null ? "ERR unknown error" : text.toString();
  }

  /**
   * What a caller is told of an error that has ended a script: its text, and where it arose.
   *
   * @param script how the script is called
   */
  static String describe(LuaError e, String script) {
    Object value = e.value();
    String text =
        value instanceof LuaTable table ? text(table) : "ERR " + Operations.toRawString(value);
    return e.source() == null
        ? text
        : text + " script: " + script + ", on " + e.source() + ":" + e.line() + ".";
  }
}
