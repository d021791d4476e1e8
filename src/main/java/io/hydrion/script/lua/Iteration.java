package io.hydrion.script.lua;

import org.jspecify.annotations.Nullable;

/**
 * The state of a generic {@code for} loop. Loops over {@code pairs} and {@code ipairs} take their
 * values from the table without calls.
 */
public final class Iteration {
  /**
   * Lua's {@code next} function. Loops over {@code pairs} recognise it, and read the table
   * directly.
   */
  public static final LuaFunction NEXT = LuaFunction.of(Iteration::next);

  /**
   * The iterator function that {@code ipairs} returns. Loops recognise it, and read the table
   * directly.
   */
  public static final LuaFunction IPAIRS_NEXT =
      new LuaFunction() {
        @Override
        public @Nullable Object call(LuaState state, @Nullable Object[] args) {
          int index = (int) LuaArguments.integer(args, 1) + 1;
          Object value = LuaArguments.table(args, 0).get(index);
          return value == null ? null : new Object[] {(double) index, value};
        }
      };

  public @Nullable Object first;
  public @Nullable Object second;

  private final LuaState state;
  private final Site site;
  private final @Nullable Object function;
  private final @Nullable Object subject;
  private final @Nullable LuaTable table;
  private final boolean isList;
  private int position;
  private @Nullable Object outcome;

  /** Starts a generic {@code for} loop, given the values of the expressions after {@code in}. */
  public Iteration(LuaState state, Site site, @Nullable Object[] values) {
    this.state = state;
    this.site = site;
    function = LuaArguments.get(values, 0);
    subject = LuaArguments.get(values, 1);
    first = LuaArguments.get(values, 2);
    isList = function == IPAIRS_NEXT && first instanceof Double d && d.doubleValue() == 0;
    boolean isKnown = isList || (function == NEXT && first == null);
    table = isKnown && subject instanceof LuaTable t ? t : null;
  }

  /** Advances to the next loop iteration. Returns false at the end. */
  public boolean next() {
    if (table == null) {
      return call();
    }
    if (isList) {
      second = table.get(++position);
      first = (double) position;
      return second != null;
    }
    position = table.next(position);
    if (position == 0) {
      return false;
    }
    first = table.keyAt(position);
    second = table.valueAt(position);
    return true;
  }

  private boolean call() {
    outcome = site.iterate(state, function, subject, first);
    if (outcome instanceof Object[] results) {
      first = LuaArguments.get(results, 0);
      second = LuaArguments.get(results, 1);
    } else {
      first = outcome;
      second = null;
    }
    return first != null;
  }

  /** The value of the third or a later loop variable, by zero-based index. */
  public @Nullable Object get(int index) {
    return outcome instanceof Object[] results ? LuaArguments.get(results, index) : null;
  }

  private static @Nullable Object next(LuaState state, @Nullable Object[] args) {
    LuaTable table = LuaArguments.table(args, 0);
    int at = table.next(table.positionOf(LuaArguments.get(args, 1)));
    return at == 0 ? null : new Object[] {table.keyAt(at), table.valueAt(at)};
  }
}
