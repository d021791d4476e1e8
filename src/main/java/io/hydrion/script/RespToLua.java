package io.hydrion.script;

import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.DoubleText;
import org.jspecify.annotations.Nullable;

/** Converts a command's reply to a Lua value. */
final class RespToLua {
  /*
   *   integer          number                  status   {ok=text}
   *   bulk string      string                  error    {err=text}
   *   array            table                   nil      false in RESP2, nil in RESP3
   *   map              {map={key=value}}       set      {set={member=true}}
   *   double           {double=number}         boolean  boolean
   *   big number       {big_number=text}       verbatim string
   *                                            {verbatim_string={string=text, format=name}}
   */
  static final LuaString OK = LuaString.of("ok");
  static final LuaString MAP = LuaString.of("map");
  static final LuaString SET = LuaString.of("set");
  static final LuaString DOUBLE = LuaString.of("double");
  static final LuaString BIG_NUMBER = LuaString.of("big_number");
  static final LuaString VERBATIM = LuaString.of("verbatim_string");
  static final LuaString STRING = LuaString.of("string");
  static final LuaString FORMAT = LuaString.of("format");
  private static final int FORMAT_LENGTH = 3;

  private final LuaState lua;
  private byte[] bytes = Bytes.EMPTY;
  private int at;
  private int end;

  RespToLua(LuaState lua) {
    this.lua = lua;
  }

  /** The value of one whole reply, which begins at the first byte. */
  @Nullable Object read(byte[] reply, int length) {
    bytes = reply;
    at = 0;
    end = length;
    try {
      return value();
    } finally {
      bytes = Bytes.EMPTY;
    }
  }

  private @Nullable Object value() {
    byte type = bytes[at];
    int from = at + 1;
    int lineEnd = Bytes.indexOf(bytes, from, end, '\r');
    at = lineEnd + 2;
    return switch (type) {
      case ':' -> (double) Bytes.parseLong(bytes, from, lineEnd - from);
      case '$' -> bulk(number(from, lineEnd));
      case '*', '>' -> array(number(from, lineEnd));
      case '+' -> field(OK, text(from, lineEnd));
      case '-' -> ScriptErrors.counted(lua, Bytes.string(bytes, from, lineEnd - from));
      case '%' -> map(number(from, lineEnd));
      case '~' -> set(number(from, lineEnd));
      case ',' -> field(DOUBLE, DoubleText.parse(bytes, from, lineEnd - from));
      case '#' -> bytes[from] == 't';
      case '_' -> null;
      case '(' -> field(BIG_NUMBER, text(from, lineEnd));
      case '=' -> verbatim(number(from, lineEnd));
      case '|' -> attributed(number(from, lineEnd));
      default -> throw new IllegalStateException("reply of type " + type);
    };
  }

  private int number(int from, int lineEnd) {
    return (int) Bytes.parseLong(bytes, from, lineEnd - from);
  }

  private LuaString text(int from, int to) {
    return lua.newString(bytes, from, to);
  }

  private LuaTable field(LuaString name, Object value) {
    LuaTable table = lua.newTable(0, 1);
    table.put(name, value);
    return table;
  }

  private Object bulk(int length) {
    if (length < 0) {
      return false;
    }
    int from = at;
    at += length + 2;
    return text(from, from + length);
  }

  private Object array(int count) {
    if (count < 0) {
      return false;
    }
    LuaTable table = lua.newTable(count, 0);
    for (int i = 1; i <= count; i++) {
      table.put(i, value());
    }
    return table;
  }

  private Object map(int count) {
    LuaTable table = lua.newTable(0, count);
    for (int i = 0; i < count; i++) {
      Object key = value();
      Object value = value();
      if (key != null) {
        table.put(key, value);
      }
    }
    return field(MAP, table);
  }

  private Object set(int count) {
    LuaTable table = lua.newTable(0, count);
    for (int i = 0; i < count; i++) {
      Object member = value();
      if (member != null) {
        table.put(member, true);
      }
    }
    return field(SET, table);
  }

  private Object verbatim(int length) {
    int from = at;
    at += length + 2;
    LuaTable table = lua.newTable(0, 2);
    table.put(STRING, text(from + FORMAT_LENGTH + 1, from + length));
    table.put(FORMAT, text(from, from + FORMAT_LENGTH));
    return field(VERBATIM, table);
  }

  /** Scripts do not see attributes, only the reply that they belong to. */
  private @Nullable Object attributed(int count) {
    for (int i = 0; i < 2 * count; i++) {
      value();
    }
    return value();
  }
}
