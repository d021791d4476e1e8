package io.hydrion.script.lua.extension;

import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import org.jspecify.annotations.Nullable;

/**
 * The field names of a JSON object in source order, and the order in which to insert them into a
 * presized table so that {@code next} returns them as if the table had grown field by field. This
 * makes objects with the same shape much faster to build. Immutable.
 */
record ObjectShape(LuaString[] names, int[] order) {
  /**
   * The maximum field count of JSON objects whose layout is cached. Larger objects are built field
   * by field.
   */
  private static final int FIELDS_MAX = 64;

  /** The maximum total length of the field names of a JSON object whose layout is cached. */
  private static final int BYTES_MAX = 1_000;

  /**
   * Builds the Lua table for a decoded JSON object.
   *
   * @param known shapes seen before, indexed by part of their hash; new ones are put there
   * @param fields holds alternating names and values, in the range given
   */
  static LuaTable table(
      LuaState state, @Nullable ObjectShape[] known, @Nullable Object[] fields, int from, int to) {
    int count = (to - from) / 2;
    if (count < 2 || count > FIELDS_MAX) {
      return grow(state, fields, from, to);
    }
    int hash = fields[from].hashCode() * 31 + fields[to - 2].hashCode() + count;
    int slot = (hash ^ hash >>> 8) & known.length - 1;
    ObjectShape shape = known[slot];
    if (shape != null && shape.matches(fields, from, count)) {
      return shape.fill(state, fields, from);
    }
    return learn(state, known, slot, fields, from, count);
  }

  private static LuaTable grow(LuaState state, @Nullable Object[] fields, int from, int to) {
    LuaTable table = state.newTable();
    for (int i = from; i < to; i += 2) {
      state.checkInterrupt(); // stay interruptible, because hash collisions can make this loop slow
      table.put((LuaString) fields[i], fields[i + 1]);
    }
    return table;
  }

  /** Builds a Lua table field by field, and caches its field layout unless a name occurs twice. */
  private static LuaTable learn(
      LuaState state,
      @Nullable ObjectShape[] known,
      int slot,
      @Nullable Object[] fields,
      int from,
      int count) {
    LuaString[] names = new LuaString[count];
    int[] order = new int[count];
    // Compute how many fields the Lua table holds when its capacity doubles for the last time.
    int half = Integer.highestOneBit(count - 1);
    LuaTable table = state.newTable();
    for (int i = 0; i < count; i++) {
      names[i] = (LuaString) fields[from + 2 * i];
      order[i] = i;
      if (i == half) {
        // When a Lua table doubles, it reinserts its fields from last to first.
        int place = half;
        for (int at = table.next(0); at != 0; at = table.next(at)) {
          order[--place] = indexOf(names, table.keyAt(at));
        }
      }
      table.put(names[i], fields[from + 2 * i + 1]);
    }
    int size = 0;
    int bytes = 0;
    for (int at = table.next(0); at != 0; at = table.next(at)) {
      size++;
      bytes += names[size - 1].length();
    }
    if (size == count && bytes <= BYTES_MAX) {
      known[slot] = new ObjectShape(names, order);
    }
    return table;
  }

  private static int indexOf(LuaString[] names, Object name) {
    int i = 0;
    while (!name.equals(names[i])) {
      i++;
    }
    return i;
  }

  private boolean matches(@Nullable Object[] fields, int from, int count) {
    if (names.length != count) {
      return false;
    }
    for (int i = 0; i < count; i++) {
      if (!names[i].equals(fields[from + 2 * i])) {
        return false;
      }
    }
    return true;
  }

  private LuaTable fill(LuaState state, @Nullable Object[] fields, int from) {
    LuaTable table = state.newTable(0, names.length);
    for (int i : order) {
      table.put(names[i], fields[from + 2 * i + 1]);
    }
    return table;
  }
}
