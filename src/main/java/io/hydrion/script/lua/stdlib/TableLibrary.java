package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.Values;
import org.jspecify.annotations.Nullable;

/** Lua's {@code table} library. */
public final class TableLibrary {
  /** The number of elements moved between interrupt checks. */
  private static final int STEPS = 1 << 16;

  private TableLibrary() {}

  /** Puts the library into the globals. */
  public static void install(LuaState state) {
    LuaTable library = state.newTable(0, 16);
    set(library, "concat", LuaFunction.of(TableLibrary::concat));
    set(library, "foreach", LuaFunction.of(TableLibrary::forEach));
    set(library, "foreachi", LuaFunction.of(TableLibrary::forEachElement));
    set(
        library,
        "getn",
        LuaFunction.of((s, args) -> (double) LuaArguments.table(args, 0).length()));
    set(library, "insert", new Insert());
    set(library, "maxn", LuaFunction.of((s, args) -> largestKey(LuaArguments.table(args, 0))));
    set(library, "remove", new Remove());
    set(library, "setn", LuaFunction.of(TableLibrary::setLength));
    set(library, "sort", LuaFunction.of(TableLibrary::sort));
    state.globals().put(LuaString.of("table"), library);
  }

  private static void set(LuaTable library, String name, LuaFunction function) {
    library.put(LuaString.of(name), function);
  }

  private static Object concat(LuaState state, @Nullable Object[] args) {
    LuaString separator =
        LuaArguments.isNone(args, 1) ? LuaString.EMPTY : LuaArguments.string(args, 1);
    LuaTable table = LuaArguments.table(args, 0);
    int first = (int) LuaArguments.integer(args, 2, 1);
    int last =
        (int) (LuaArguments.isNone(args, 3) ? table.length() : LuaArguments.integer(args, 3));
    ByteBuilder out = new ByteBuilder(state, 0);
    for (long i = first; i <= last; i++) {
      if (i > first) {
        out.add(separator);
      }
      Object value = table.get((int) i);
      if (value instanceof LuaString s) {
        out.add(s);
      } else if (value instanceof Double d) {
        out.addNumber(d);
      } else {
        throw new LuaError(
            "invalid value (" + Values.type(value) + ") at index " + i + " in table for 'concat'");
      }
    }
    return out.build();
  }

  private static @Nullable Object forEach(LuaState state, @Nullable Object[] args) {
    LuaTable table = LuaArguments.table(args, 0);
    LuaFunction action = LuaArguments.function(args, 1);
    state.beginCallbacks();
    for (int at = table.next(0); at != 0; at = table.next(at)) {
      Object result = LuaFunction.first(action.call(state, table.keyAt(at), table.valueAt(at)));
      if (result != null) {
        state.endCallbacks();
        return result;
      }
    }
    state.endCallbacks();
    return LuaFunction.NONE;
  }

  private static @Nullable Object forEachElement(LuaState state, @Nullable Object[] args) {
    LuaTable table = LuaArguments.table(args, 0);
    int length = table.length();
    LuaFunction action = LuaArguments.function(args, 1);
    state.beginCallbacks();
    for (int i = 1; i <= length; i++) {
      Object result = LuaFunction.first(action.call(state, (double) i, table.get(i)));
      if (result != null) {
        state.endCallbacks();
        return result;
      }
    }
    state.endCallbacks();
    return LuaFunction.NONE;
  }

  private static double largestKey(LuaTable table) {
    double largest = 0;
    for (int at = table.next(0); at != 0; at = table.next(at)) {
      if (table.keyAt(at) instanceof Double d && d > largest) {
        largest = d;
      }
    }
    return largest;
  }

  private static Object setLength(LuaState state, @Nullable Object[] args) {
    LuaArguments.table(args, 0);
    throw new LuaError("'setn' is obsolete");
  }

  private static final class Insert extends LuaFunction {
    @Override
    public @Nullable Object call(LuaState state, @Nullable Object[] args) {
      LuaTable table = LuaArguments.table(args, 0);
      int free = table.length() + 1;
      if (args.length == 2) {
        table.put(free, args[1]);
        return NONE;
      } else if (args.length != 3) {
        throw new LuaError("wrong number of arguments to 'insert'");
      }
      int position = (int) LuaArguments.integer(args, 1);
      for (int i = free; i > position; i--) {
        table.put(i, table.get(i - 1));
        if (i % STEPS == 0) {
          state.checkInterrupt();
        }
      }
      table.put(position, args[2]);
      return NONE;
    }

    @Override
    public @Nullable Object call(LuaState state, @Nullable Object a, @Nullable Object b) {
      if (a instanceof LuaTable table) {
        table.put(table.length() + 1, b);
        return NONE;
      }
      return super.call(state, a, b);
    }
  }

  private static final class Remove extends LuaFunction {
    @Override
    public @Nullable Object call(LuaState state, @Nullable Object[] args) {
      LuaTable table = LuaArguments.table(args, 0);
      int last = table.length();
      return remove(table, last, (int) LuaArguments.integer(args, 1, last));
    }

    @Override
    public @Nullable Object call(LuaState state, @Nullable Object a) {
      if (a instanceof LuaTable table) {
        int last = table.length();
        return remove(table, last, last);
      }
      return super.call(state, a);
    }

    private static @Nullable Object remove(LuaTable table, int last, int position) {
      if (position < 1 || position > last) {
        return NONE;
      }
      Object removed = table.get(position);
      for (int i = position; i < last; i++) {
        table.put(i, table.get(i + 1));
      }
      table.put(last, null);
      return removed;
    }
  }

  private static Object sort(LuaState state, @Nullable Object[] args) {
    LuaTable table = LuaArguments.table(args, 0);
    int length = table.length();
    LuaFunction order = LuaArguments.isNone(args, 1) ? null : LuaArguments.function(args, 1);
    state.beginCallbacks();
    new TableSorter(state, table, length, order).sort();
    state.endCallbacks();
    return LuaFunction.NONE;
  }
}
