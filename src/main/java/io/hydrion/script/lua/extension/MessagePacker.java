package io.hydrion.script.lua.extension;

import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.stdlib.ByteBuilder;
import org.jspecify.annotations.Nullable;

/** Writes values in MessagePack, each in its shortest form, as lua-cmsgpack does. */
final class MessagePacker {
  /** Tables nested this deeply are written as nil, so tables may contain themselves. */
  private static final int NESTING_MAX = 16;

  private final LuaState state;
  private final ByteBuilder out;

  MessagePacker(LuaState state) {
    this.state = state;
    out = new ByteBuilder(state, 64);
  }

  LuaString build() {
    return out.build();
  }

  void add(@Nullable Object value, int level) {
    if (value instanceof LuaString s) {
      addString(s);
    } else if (value instanceof Double d) {
      addNumber(d);
    } else if (value instanceof Boolean b) {
      out.add(b ? 0xc3 : 0xc2);
    } else if (value instanceof LuaTable table && level < NESTING_MAX) {
      state.checkInterrupt();
      if (isArray(table)) {
        addArray(table, level + 1);
      } else {
        addMap(table, level + 1);
      }
    } else {
      out.add(0xc0);
    }
  }

  private void addString(LuaString s) {
    int length = s.length();
    if (length < 32) {
      out.add(0xa0 | length);
    } else if (length < 1 << 8) {
      addTagged(0xd9, length, 1);
    } else {
      addLength(0xda, length);
    }
    out.add(s);
  }

  /**
   * Writes a MessagePack tag with a 16-bit length, or {@code tag + 1} with a 32-bit length if
   * needed.
   */
  private void addLength(int tag, int length) {
    if (length < 1 << 16) {
      addTagged(tag, length, 2);
    } else {
      addTagged(tag + 1, length, 4);
    }
  }

  /** Adds a tag and the low bytes of a number in big-endian order. */
  private void addTagged(int tag, long value, int size) {
    out.reserve(1 + size);
    out.add(tag);
    for (int shift = (size - 1) * 8; shift >= 0; shift -= 8) {
      out.add((int) (value >> shift));
    }
  }

  private void addNumber(double value) {
    long whole = (long) value;
    if (whole == value && value < 0x1p63) {
      addInteger(whole);
    } else if (value == (float) value) {
      addTagged(0xca, Float.floatToRawIntBits((float) value), 4);
    } else {
      addTagged(0xcb, Double.doubleToRawLongBits(value), 8);
    }
  }

  private void addInteger(long value) {
    if (value >= -32 && value < 1 << 7) {
      out.add((int) value);
      return;
    }
    // Tags 0xcc to 0xcf are unsigned integers of 1, 2, 4 and 8 bytes; signed ones start at 0xd0.
    int bits = Long.SIZE - Long.numberOfLeadingZeros(value < 0 ? ~value : value);
    int needed = value < 0 ? bits + 1 : bits;
    int size = needed <= 8 ? 0 : needed <= 16 ? 1 : needed <= 32 ? 2 : 3;
    addTagged((value < 0 ? 0xd0 : 0xcc) + size, value, 1 << size);
  }

  /** Whether a table's keys are exactly 1 to n; true for an empty table. */
  private static boolean isArray(LuaTable table) {
    int arraySize = table.arraySize();
    int largest = 0;
    int count = 0;
    for (int at = table.next(0); at != 0; at = table.next(at)) {
      count++;
      if (at <= arraySize) {
        largest = at;
        continue;
      }
      if (!(table.keyAt(at) instanceof Double d) || d <= 0 || d != d.intValue()) {
        return false;
      }
      largest = Math.max(largest, d.intValue());
    }
    return largest == count;
  }

  private void addArray(LuaTable table, int level) {
    int length = table.length();
    if (length < 16) {
      out.add(0x90 | length);
    } else {
      addLength(0xdc, length);
    }
    for (int i = 1; i <= length; i++) {
      add(table.get(i), level);
    }
  }

  private void addMap(LuaTable table, int level) {
    int size = 0;
    for (int at = table.next(0); at != 0; at = table.next(at)) {
      size++;
    }
    if (size < 16) {
      out.add(0x80 | size);
    } else {
      addLength(0xde, size);
    }
    for (int at = table.next(0); at != 0; at = table.next(at)) {
      add(table.keyAt(at), level);
      add(table.valueAt(at), level);
    }
  }
}
