package io.hydrion.script.lua.extension;

import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import org.jspecify.annotations.Nullable;

/** The library {@code cmsgpack}: lua-cmsgpack 0.4.0. */
public final class CmsgpackLibrary {
  private CmsgpackLibrary() {}

  /** Puts the library into the globals. */
  public static void install(LuaState state) {
    LuaTable library = state.newTable(0, 8);
    set(library, "pack", LuaFunction.of(CmsgpackLibrary::pack));
    set(library, "unpack", LuaFunction.of((s, args) -> unpack(s, args, 0, 0)));
    set(
        library,
        "unpack_one",
        LuaFunction.of((s, args) -> unpack(s, args, 1, LuaArguments.integer(args, 1, 0))));
    set(
        library,
        "unpack_limit",
        LuaFunction.of(
            (s, args) ->
                unpack(s, args, LuaArguments.integer(args, 1), LuaArguments.integer(args, 2, 0))));
    set(library, "_NAME", LuaString.of("cmsgpack"));
    set(library, "_VERSION", LuaString.of("lua-cmsgpack 0.4.0"));
    set(library, "_COPYRIGHT", LuaString.of("Copyright (C) 2012, Salvatore Sanfilippo"));
    set(library, "_DESCRIPTION", LuaString.of("MessagePack C implementation for Lua"));
    state.globals().put(LuaString.of("cmsgpack"), library);
  }

  private static void set(LuaTable library, String name, Object value) {
    library.put(LuaString.of(name), value);
  }

  private static Object pack(LuaState state, @Nullable Object[] args) {
    if (args.length == 0) {
      throw new LuaError("bad argument #0 to 'pack' (MessagePack pack needs input.)");
    }
    MessagePacker packer = new MessagePacker(state);
    for (Object value : args) {
      packer.add(value, 0);
    }
    return packer.build();
  }

  /**
   * Decodes MessagePack values.
   *
   * @param limit the number of values; if both it and the offset are 0, all values are returned
   *     without a leading offset
   * @return the next offset (-1 at the end), followed by the values
   */
  private static Object unpack(LuaState state, @Nullable Object[] args, long limit, long offset) {
    byte[] input = LuaArguments.string(args, 0).bytes();
    if (offset < 0 || limit < 0) {
      throw new LuaError(
          "Invalid request to unpack with offset of "
              + (int) offset
              + " and limit of "
              + input.length
              + ".");
    } else if (offset > input.length) {
      throw new LuaError(
          "Start offset " + (int) offset + " greater than input length " + input.length + ".");
    }
    boolean all = limit == 0 && offset == 0;
    MessageUnpacker unpacker = new MessageUnpacker(state, input, (int) offset);
    return unpacker.unpack(all ? Integer.MAX_VALUE : limit, !all);
  }
}
