package io.hydrion.script.lua.extension;

import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.LuaUserdata;
import io.hydrion.script.lua.extension.JsonSettings.InvalidNumbers;
import org.jspecify.annotations.Nullable;

/** The library {@code cjson}: lua-cjson 2.1.0 as shipped with Redis 8.0. */
public final class CjsonLibrary {
  private CjsonLibrary() {}

  /** Puts the library into the globals. */
  public static void install(LuaState state) {
    state.globals().put(LuaString.of("cjson"), create(state));
  }

  /** Creates a {@code cjson} library table with its own settings. */
  private static LuaTable create(LuaState state) {
    JsonSettings settings = new JsonSettings();
    LuaTable library = state.newTable(0, 16);
    set(library, "encode", (s, args) -> new JsonEncoder(s, settings).encode(only(args)));
    set(library, "decode", (s, args) -> decode(s, settings, args));
    set(library, "encode_sparse_array", (s, args) -> sparseArray(settings, args));
    set(library, "encode_max_depth", (s, args) -> encodeDepth(settings, args));
    set(library, "decode_max_depth", (s, args) -> decodeDepth(settings, args));
    set(library, "encode_number_precision", (s, args) -> precision(settings, args));
    set(library, "encode_keep_buffer", (s, args) -> keepBuffer(settings, args));
    set(library, "encode_invalid_numbers", (s, args) -> encodeInvalid(settings, args));
    set(library, "decode_invalid_numbers", (s, args) -> decodeInvalid(settings, args));
    set(library, "new", (s, args) -> create(s));
    library.put(LuaString.of("null"), LuaUserdata.NULL);
    library.put(LuaString.of("_NAME"), LuaString.of("cjson"));
    library.put(LuaString.of("_VERSION"), LuaString.of("2.1.0"));
    return library;
  }

  private static void set(LuaTable library, String name, LuaFunction.Body body) {
    library.put(LuaString.of(name), LuaFunction.of(body));
  }

  private static @Nullable Object only(@Nullable Object[] args) {
    if (args.length != 1) {
      throw LuaError.argument(1, "expected 1 argument");
    }
    return args[0];
  }

  private static @Nullable Object decode(
      LuaState state, JsonSettings settings, @Nullable Object[] args) {
    only(args);
    return new JsonDecoder(state, settings, LuaArguments.string(args, 0).bytes()).decode();
  }

  // ---- options: each sets its value if given an argument, and returns the value

  private static Object sparseArray(JsonSettings settings, @Nullable Object[] args) {
    atMost(args, 3);
    settings.sparseAsObject = flag(args, settings.sparseAsObject);
    settings.sparseRatio = integer(args, 1, settings.sparseRatio, 0, Integer.MAX_VALUE);
    settings.sparseSafe = integer(args, 2, settings.sparseSafe, 0, Integer.MAX_VALUE);
    return new Object[] {
      settings.sparseAsObject, (double) settings.sparseRatio, (double) settings.sparseSafe
    };
  }

  private static Object encodeDepth(JsonSettings settings, @Nullable Object[] args) {
    atMost(args, 1);
    settings.encodeDepth = integer(args, 0, settings.encodeDepth, 1, Integer.MAX_VALUE);
    return (double) settings.encodeDepth;
  }

  private static Object decodeDepth(JsonSettings settings, @Nullable Object[] args) {
    atMost(args, 1);
    settings.decodeDepth = integer(args, 0, settings.decodeDepth, 1, Integer.MAX_VALUE);
    return (double) settings.decodeDepth;
  }

  private static Object precision(JsonSettings settings, @Nullable Object[] args) {
    atMost(args, 1);
    settings.precision = integer(args, 0, settings.precision, 1, 14);
    return (double) settings.precision;
  }

  /**
   * Implements {@code cjson.encode_keep_buffer} for compatibility. It has no effect, because each
   * encoder has its own buffer.
   */
  private static Object keepBuffer(JsonSettings settings, @Nullable Object[] args) {
    atMost(args, 1);
    settings.keepsBuffer = flag(args, settings.keepsBuffer);
    return settings.keepsBuffer;
  }

  private static Object encodeInvalid(JsonSettings settings, @Nullable Object[] args) {
    atMost(args, 1);
    Object choice = LuaArguments.get(args, 0);
    if (choice instanceof LuaString s && s.toString().equals("null")) {
      settings.encodeInvalid = InvalidNumbers.NULL;
    } else if (choice != null) {
      boolean written = flag(args, false);
      settings.encodeInvalid = written ? InvalidNumbers.WRITTEN : InvalidNumbers.REFUSED;
    }
    return switch (settings.encodeInvalid) {
      case REFUSED -> false;
      case WRITTEN -> true;
      case NULL -> LuaString.of("null");
    };
  }

  private static Object decodeInvalid(JsonSettings settings, @Nullable Object[] args) {
    atMost(args, 1);
    settings.decodeInvalid = flag(args, settings.decodeInvalid);
    return settings.decodeInvalid;
  }

  private static void atMost(@Nullable Object[] args, int count) {
    if (args.length > count) {
      throw LuaError.argument(count + 1, "found too many arguments");
    }
  }

  /**
   * Parses the first argument as a boolean, also accepting {@code "on"} and {@code "off"}. Returns
   * {@code current} for nil.
   */
  private static boolean flag(@Nullable Object[] args, boolean current) {
    if (LuaArguments.isNone(args, 0)) {
      return current;
    } else if (args[0] instanceof Boolean b) {
      return b;
    }
    String word = LuaArguments.string(args, 0).toString();
    return switch (word) {
      case "on" -> true;
      case "off" -> false;
      default -> throw LuaError.argument(1, "invalid option '" + word + "'");
    };
  }

  private static int integer(
      @Nullable Object[] args, int index, int current, int least, int largest) {
    if (LuaArguments.isNone(args, index)) {
      return current;
    }
    int value = (int) LuaArguments.integer(args, index);
    if (value < least || value > largest) {
      throw LuaError.argument(1, "expected integer between " + least + " and " + largest);
    }
    return value;
  }
}
