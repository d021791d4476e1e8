package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.Operations;
import io.hydrion.script.lua.Values;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Implements Lua's {@code table.sort}. */
final class TableSorter {
  /*
   * Lua 5.1's quicksort step by step, since a program can observe the steps: through the calls of
   * its order function, through the order of elements that are equal, and through the result where
   * the order function contradicts itself. It works on a copy, which is written back even after an
   * error. The pivot is the median of the first, the middle and the last element; the smaller part
   * is sorted recursively, so the depth never exceeds the logarithm of the length.
   *
   * For strings without an order function no step is observable, since equal strings are
   * indistinguishable. They use Java's sort, and most are compared by their first eight bytes
   * alone.
   */

  /** The number of comparisons between interrupt checks. */
  private static final int STEPS = 1 << 14;

  private final LuaState state;
  private final LuaTable table;
  private final @Nullable LuaFunction order;

  /**
   * A working copy of the Lua table being sorted, from {@code t[0]} to {@code t[n+1]}. Only the
   * elements 1 to n are to be sorted.
   */
  private final @Nullable Object[] elements;

  private int steps;

  TableSorter(LuaState state, LuaTable table, int length, @Nullable LuaFunction order) {
    this.state = state;
    this.table = table;
    this.order = order;
    state.reserve(length * 8L);
    elements = new Object[length + 2];
    for (int i = 0; i < elements.length; i++) {
      elements[i] = table.get(i);
    }
  }

  void sort() {
    int length = elements.length - 2;
    try {
      if (order == null && isAllStrings()) {
        sortStrings(length);
      } else {
        sort(1, length);
      }
    } finally {
      for (int i = 1; i <= length; i++) {
        table.put(i, elements[i]);
      }
    }
  }

  private boolean isAllStrings() {
    for (int i = 1; i < elements.length - 1; i++) {
      if (!(elements[i] instanceof LuaString)) {
        return false;
      }
    }
    return true;
  }

  /** A string and its first eight bytes as an unsigned number, zero-padded if it is shorter. */
  private record Prefixed(long prefix, LuaString text) {
    static Prefixed of(Object element) {
      LuaString text = (LuaString) element;
      byte[] bytes = text.bytes();
      long prefix = 0;
      for (int i = 0; i < Long.BYTES; i++) {
        prefix = prefix << Byte.SIZE | (i < bytes.length ? bytes[i] & 0xff : 0);
      }
      return new Prefixed(prefix, text);
    }
  }

  private void sortStrings(int length) {
    state.reserve(length * 40L);
    Prefixed[] strings = new Prefixed[length];
    for (int i = 0; i < length; i++) {
      strings[i] = Prefixed.of(elements[i + 1]);
    }
    Arrays.sort(strings, this::compare);
    for (int i = 0; i < length; i++) {
      elements[i + 1] = strings[i].text;
    }
  }

  private int compare(Prefixed a, Prefixed b) {
    countStep();
    int result = Long.compareUnsigned(a.prefix, b.prefix);
    return result != 0 ? result : a.text.compareTo(b.text);
  }

  private void countStep() {
    if (++steps % STEPS == 0) {
      state.checkInterrupt();
    }
  }

  private void sort(int from, int to) {
    int first = from;
    int last = to;
    while (first < last) {
      orderPair(first, last);
      if (last - first == 1) {
        return;
      }
      int middle = (first + last) >>> 1;
      if (isLess(elements[middle], elements[first])) {
        swap(middle, first);
      } else {
        orderPair(middle, last);
      }
      if (last - first == 2) {
        return;
      }
      swap(middle, last - 1);
      middle = partition(first, last);
      if (middle - first < last - middle) {
        sort(first, middle - 1);
        first = middle + 1;
      } else {
        sort(middle + 1, last);
        last = middle - 1;
      }
    }
  }

  /** Partitions around the second-to-last element, and returns its new index. */
  private int partition(int first, int last) {
    Object pivot = elements[last - 1];
    int i = first;
    int j = last - 1;
    while (true) {
      while (isLess(elements[++i], pivot)) {
        if (i > last) {
          throw invalidOrder();
        }
      }
      while (isLess(pivot, elements[--j])) {
        if (j < first) {
          throw invalidOrder();
        }
      }
      if (j < i) {
        swap(last - 1, i);
        return i;
      }
      swap(i, j);
    }
  }

  private static LuaError invalidOrder() {
    return new LuaError("invalid order function for sorting");
  }

  private void orderPair(int first, int last) {
    if (isLess(elements[last], elements[first])) {
      swap(first, last);
    }
  }

  private void swap(int i, int j) {
    Object element = elements[i];
    elements[i] = elements[j];
    elements[j] = element;
  }

  private boolean isLess(@Nullable Object a, @Nullable Object b) {
    countStep();
    return order == null
        ? Operations.lessThan(state, a, b)
        : Values.isTrue(LuaFunction.first(order.call(state, a, b)));
  }
}
