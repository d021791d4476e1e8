package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaClosure;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Lua's {@code string}. Compiled functions cannot be serialized: {@code string.dump} returns only
 * the header signature, which cannot be loaded.
 */
public final class StringLibrary {
  private static final LuaString COMPILED = LuaString.of("\u001bLua");

  private StringLibrary() {}

  /** Puts the library into the globals and makes its functions methods of all strings. */
  public static void install(LuaState state) {
    LuaTable library = state.newTable(0, 16);
    set(library, "byte", new ByteAt());
    set(library, "char", LuaFunction.of(StringLibrary::fromBytes));
    set(library, "dump", LuaFunction.of(StringLibrary::dump));
    set(library, "find", PatternFunctions.FIND);
    set(library, "format", LuaFunction.of(StringFormat::format));
    set(library, "gfind", PatternFunctions.GMATCH);
    set(library, "gmatch", PatternFunctions.GMATCH);
    set(library, "gsub", PatternFunctions.GSUB);
    set(library, "len", new Length());
    set(library, "lower", LuaFunction.of((s, args) -> mapped(s, args, 'A', 'Z')));
    set(library, "match", PatternFunctions.MATCH);
    set(library, "rep", LuaFunction.of(StringLibrary::repeat));
    set(library, "reverse", LuaFunction.of(StringLibrary::reverse));
    set(library, "sub", new Substring());
    set(library, "upper", LuaFunction.of((s, args) -> mapped(s, args, 'a', 'z')));
    state.globals().put(LuaString.of("string"), library);
    LuaTable metatable = state.newTable(0, 1);
    set(metatable, "__index", library);
    state.setStringMetatable(metatable);
  }

  static void set(LuaTable library, String name, Object value) {
    library.put(LuaString.of(name), value);
  }

  /** Converts a position that may count from the end to an absolute one; 0 if before the start. */
  static long position(long position, int length) {
    return Math.max(0, position < 0 ? position + length + 1 : position);
  }

  private static final class Length extends LuaFunction {
    @Override
    public @Nullable Object call(LuaState state, @Nullable Object[] args) {
      return (double) LuaArguments.string(args, 0).length();
    }

    @Override
    public @Nullable Object call(LuaState state, @Nullable Object a) {
      return a instanceof LuaString s ? (double) s.length() : super.call(state, a);
    }
  }

  private static final class Substring extends LuaFunction {
    @Override
    public @Nullable Object call(LuaState state, @Nullable Object[] args) {
      return cut(
          state,
          LuaArguments.string(args, 0),
          LuaArguments.integer(args, 1),
          LuaArguments.integer(args, 2, -1));
    }

    @Override
    public @Nullable Object call(
        LuaState state, @Nullable Object a, @Nullable Object b, @Nullable Object c) {
      return a instanceof LuaString s && b instanceof Double from && c instanceof Double to
          ? cut(state, s, LuaArguments.toInteger(from), LuaArguments.toInteger(to))
          : super.call(state, a, b, c);
    }

    private static LuaString cut(LuaState state, LuaString s, long first, long last) {
      int length = s.length();
      int from = (int) Math.min(Math.max(position(first, length), 1), length + 1L);
      int to = (int) Math.min(position(last, length), length);
      if (from > to) {
        return LuaString.EMPTY;
      }
      return state.newString(s.bytes(), from - 1, to);
    }
  }

  private static final class ByteAt extends LuaFunction {
    @Override
    public @Nullable Object call(LuaState state, @Nullable Object[] args) {
      LuaString s = LuaArguments.string(args, 0);
      int length = s.length();
      long first = position(LuaArguments.integer(args, 1, 1), length);
      long last = Math.min(position(LuaArguments.integer(args, 2, first), length), length);
      first = Math.max(first, 1);
      if (first > last) {
        return NONE;
      }
      NativeStack.check(args.length + last - first + 1, "string slice too long");
      @Nullable Object[] results = new Object[(int) (last - first) + 1];
      for (int i = 0; i < results.length; i++) {
        results[i] = (double) s.at((int) first - 1 + i);
      }
      return results;
    }

    @Override
    public @Nullable Object call(LuaState state, @Nullable Object a, @Nullable Object b) {
      if (a instanceof LuaString s && b instanceof Double at && at >= 1 && at <= s.length()) {
        return (double) s.at(at.intValue() - 1);
      }
      return super.call(state, a, b);
    }
  }

  private static Object fromBytes(LuaState state, @Nullable Object[] args) {
    byte[] text = new byte[args.length];
    for (int i = 0; i < text.length; i++) {
      int code = (int) LuaArguments.integer(args, i);
      if ((code & 0xff) != code) {
        throw LuaError.argument(i + 1, "invalid value");
      }
      text[i] = (byte) code;
    }
    return state.newString(text);
  }

  private static Object dump(LuaState state, @Nullable Object[] args) {
    if (LuaArguments.function(args, 0) instanceof LuaClosure) {
      return COMPILED;
    }
    throw new LuaError("unable to dump given function");
  }

  /** Switches the case of the ASCII letters from {@code first} to {@code last}. */
  private static Object mapped(LuaState state, @Nullable Object[] args, char first, char last) {
    LuaString s = LuaArguments.string(args, 0);
    state.reserve(s.length());
    byte[] text = s.bytes().clone();
    for (int i = 0; i < text.length; i++) {
      if (text[i] >= first && text[i] <= last) {
        text[i] = (byte) (text[i] ^ ' ');
      }
    }
    return state.newString(text);
  }

  private static Object repeat(LuaState state, @Nullable Object[] args) {
    LuaString s = LuaArguments.string(args, 0);
    int count = (int) LuaArguments.integer(args, 1);
    if (count <= 0 || s.length() == 0) {
      return LuaString.EMPTY;
    }
    long length = (long) s.length() * count;
    state.reserve(length);
    byte[] text = Arrays.copyOf(s.bytes(), Math.toIntExact(length));
    int done = s.length();
    while (done < text.length) {
      int more = Math.min(done, text.length - done);
      System.arraycopy(text, 0, text, done, more);
      done += more;
    }
    return state.newString(text);
  }

  private static Object reverse(LuaState state, @Nullable Object[] args) {
    LuaString s = LuaArguments.string(args, 0);
    state.reserve(s.length());
    byte[] text = new byte[s.length()];
    for (int i = 0; i < text.length; i++) {
      text[text.length - 1 - i] = (byte) s.at(i);
    }
    return state.newString(text);
  }
}
