package io.hydrion.script.lua.extension;

import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.stdlib.NativeStack;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads values in MessagePack, as lua-cmsgpack does: without binary data and extensions. Nothing is
 * allocated for a declared length unless the input contains the bytes.
 */
final class MessageUnpacker {
  /** The JVM frames charged to the Lua state's depth limit for each nested table. */
  private static final int FRAMES = 3;

  private final LuaState state;
  private final byte[] input;
  private int at;

  /**
   * The number of stack slots that C Lua would be using, tracked to reproduce its limit. The input
   * takes the first slot.
   */
  private int height = 1;

  MessageUnpacker(LuaState state, byte[] input, int offset) {
    this.state = state;
    this.input = input;
    at = offset;
  }

  /**
   * Reads up to the given number of values.
   *
   * @param withOffset whether the first result is the next offset, which is -1 at the end of the
   *     input
   */
  @Nullable Object[] unpack(long limit, boolean withOffset) {
    List<@Nullable Object> results = new ArrayList<>();
    if (withOffset) {
      results.add(null);
    }
    for (long i = 0; i < limit && at < input.length; i++) {
      results.add(read());
      height++;
    }
    if (withOffset) {
      results.set(0, at == input.length ? -1.0 : (double) at);
    }
    return results.toArray();
  }

  /** Checks that at least {@code count} bytes remain. */
  private void need(long count) {
    if (input.length - at < count) {
      throw new LuaError("Missing bytes in input.");
    }
  }

  private @Nullable Object read() {
    need(1);
    NativeStack.check(
        height + 1, "too many return values at once; use unpack_one or unpack_limit instead.");
    int tag = input[at++] & 0xff;
    if (tag < 0x80 || tag >= 0xe0) {
      return (double) (byte) tag;
    } else if (tag < 0x90) {
      return readMap(tag & 0xf);
    } else if (tag < 0xa0) {
      return readArray(tag & 0xf);
    } else if (tag < 0xc0) {
      return readString(tag & 0x1f);
    }
    return switch (tag) {
      case 0xc0 -> null;
      case 0xc2 -> false;
      case 0xc3 -> true;
      case 0xca -> (double) Float.intBitsToFloat((int) readInteger(4));
      case 0xcb -> Double.longBitsToDouble(readInteger(8));
      case 0xcc, 0xcd, 0xce, 0xcf -> (double) readInteger(1 << (tag - 0xcc));
      case 0xd0 -> (double) (byte) readInteger(1);
      case 0xd1 -> (double) (short) readInteger(2);
      case 0xd2 -> (double) (int) readInteger(4);
      case 0xd3 -> (double) readInteger(8);
      case 0xd9, 0xda, 0xdb -> readString(readInteger(1 << (tag - 0xd9)));
      case 0xdc, 0xdd -> readArray(readInteger(2 << (tag - 0xdc)));
      case 0xde, 0xdf -> readMap(readInteger(2 << (tag - 0xde)));
      default -> throw new LuaError("Bad data format in input.");
    };
  }

  /** Reads a big-endian integer of {@code size} bytes. */
  private long readInteger(int size) {
    need(size);
    long value = 0;
    for (int i = 0; i < size; i++) {
      value = value << 8 | (input[at++] & 0xff);
    }
    return value;
  }

  private LuaString readString(long length) {
    need(length);
    int from = at;
    at += (int) length;
    return state.newString(input, from, at);
  }

  private @Nullable Object readArray(long length) {
    if (!state.enter(FRAMES)) {
      return state.callDeeper(() -> readArray(length));
    }
    LuaTable table = state.newTable();
    height += 2;
    NativeStack.check(height, "in function mp_decode_to_lua_array");
    for (int i = 1; i <= length; i++) {
      table.put(i, read());
    }
    height -= 2;
    state.leave(FRAMES);
    return table;
  }

  private @Nullable Object readMap(long size) {
    if (!state.enter(FRAMES)) {
      return state.callDeeper(() -> readMap(size));
    }
    LuaTable table = state.newTable();
    height++;
    for (long i = 0; i < size; i++) {
      state.checkInterrupt(); // stay interruptible, because hash collisions can make this loop slow
      Object key = read();
      height++;
      table.put(key, read());
      height--;
    }
    height--;
    state.leave(FRAMES);
    return table;
  }
}
