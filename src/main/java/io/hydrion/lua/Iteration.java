package io.hydrion.lua;

import org.jspecify.annotations.Nullable;

/**
 * The state of a generic {@code for} loop. Loops over {@code pairs} and {@code ipairs} take their
 * values from the table without calls.
 */
@SuppressWarnings("ReferenceEquality") // recognises two functions by identity
final class Iteration {
  @Nullable Object first;
  @Nullable Object second;

  private final LuaState state;
  private final Site site;
  private final @Nullable Object function;
  private final @Nullable Object subject;
  private final @Nullable LuaTable table;
  private final boolean isList;
  private int position;
  private @Nullable Object outcome;

  /** Begins a loop with the values after {@code in}. */
  Iteration(LuaState state, Site site, @Nullable Object[] values) {
    this.state = state;
    this.site = site;
    function = Arguments.get(values, 0);
    subject = Arguments.get(values, 1);
    first = Arguments.get(values, 2);
    isList =
        function == BaseLibrary.IPAIRS_NEXT && first instanceof Double d && d.doubleValue() == 0;
    boolean isKnown = isList || (function == BaseLibrary.NEXT && first == null);
    table = isKnown && subject instanceof LuaTable t ? t : null;
  }

  /** Takes the next step; false at the end. */
  boolean next() {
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
      first = Arguments.get(results, 0);
      second = Arguments.get(results, 1);
    } else {
      first = outcome;
      second = null;
    }
    return first != null;
  }

  /** The value of the third or a later loop variable, by zero-based index. */
  @Nullable Object get(int index) {
    return outcome instanceof Object[] results ? Arguments.get(results, index) : null;
  }
}
