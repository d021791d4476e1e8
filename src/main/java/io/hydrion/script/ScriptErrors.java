package io.hydrion.script;

import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.Operations;
import io.hydrion.script.lua.Values;
import io.hydrion.util.text.Printable;

/** Errors as scripts see them: tables with the message in {@code err}, prefixed by its code. */
final class ScriptErrors {
  static final LuaString ERR = LuaString.of("err");

  /** The field that marks an error table as already counted in the error statistics. */
  private static final LuaString COUNTED = LuaString.of("ignore_error_stats_update");

  private ScriptErrors() {}

  /** An error with a custom message, prefixed with the code ERR. */
  static LuaTable of(LuaState lua, String text) {
    return ofReply(lua, "ERR " + text);
  }

  /**
   * The error of a reply, {@code "CODE text"}; a single word is treated as a message without a
   * code.
   */
  static LuaTable ofReply(LuaState lua, String reply) {
    LuaTable table = lua.newTable(0, 2);
    String text = Printable.upToZero(reply).indexOf(' ') < 0 ? "ERR " + reply : reply;
    table.put(ERR, lua.newString(LuaString.of(text).bytes()));
    return table;
  }

  /** Creates an error table for an error reply that the error statistics have already counted. */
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

  /** The text of an error table, up to its first zero byte. */
  static String text(LuaTable error) {
    LuaString text = Values.toString(error.get(ERR));
    return text == null ? "ERR unknown error" : Printable.upToZero(text.toString());
  }

  /** The reply for an error table that a script returns: its text without trailing line ends. */
  static String reply(LuaTable error) {
    String all = text(error);
    int end = all.length();
    while (end > 0 && (all.charAt(end - 1) == '\r' || all.charAt(end - 1) == '\n')) {
      end--;
    }
    return all.substring(0, end);
  }

  /**
   * Describes an error that ended a script to the caller: its message and location.
   *
   * @param script the name of the script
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
