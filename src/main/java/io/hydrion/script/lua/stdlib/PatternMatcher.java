package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.Numbers;
import java.util.Arrays;

/** Looks for a pattern in one text. Holds the captures of the last match. */
final class PatternMatcher {
  /*
   * Backtracking, as in Lua, with the same result: an item that may take more or fewer bytes tries
   * the rest of the pattern for each choice, and undoes the captures of a choice that fails. The
   * recursion depth is the number of such items. A long search checks periodically for interrupts.
   */

  static final int CAPTURES_MAX = 32;

  /** The maximum recursion depth of matching. */
  private static final int DEPTH_MAX = 1_000;

  /** The number of bytes examined between interrupt checks. */
  static final int STEPS = 1 << 16;

  private static final int NO_MATCH = -1;
  private static final int POSITION = -1;

  private final LuaState state;
  private final LuaPattern pattern;
  private final LuaPattern.Item[] items;
  private final byte[] text;
  private final int[] starts;
  private final int[] lengths;
  private int start;
  private int end;
  private int captures;

  /** A bit for each capture that has no end yet. */
  private int open;

  private int depth;
  private int steps = STEPS;

  PatternMatcher(LuaState state, LuaPattern pattern, byte[] text) {
    this.state = state;
    this.pattern = pattern;
    this.text = text;
    items = pattern.items();
    starts = new int[pattern.captures()];
    lengths = new int[pattern.captures()];
  }

  /**
   * Finds the first match at or after a position, or exactly there if the pattern is anchored.
   *
   * @return where the match ends, or a negative number if there is none
   */
  int search(int from) {
    int at = from;
    do {
      if (!pattern.anchored()) {
        at = candidate(at);
        if (at > text.length) {
          return NO_MATCH;
        }
      }
      captures = 0;
      open = 0;
      depth = 0;
      end = match(at, 0);
      if (end >= 0) {
        start = at;
        return end;
      }
      at++;
    } while (at <= text.length && !pattern.anchored());
    return NO_MATCH;
  }

  /** The first position at or after {@code from} where a match may begin. */
  private int candidate(int from) {
    LuaPattern.Item first = pattern.first();
    if (first == null) {
      return from;
    }
    int at = from;
    while (at < text.length && !first.takes(text[at])) {
      at++;
    }
    spend(at - from);
    return at == text.length ? at + 1 : at;
  }

  /** Where the match begins. */
  int start() {
    return start;
  }

  /** The captures as results of a function; the whole match if the pattern has none. */
  Object captures() {
    if (captures <= 1) {
      return capture(0);
    }
    return capturesBehind();
  }

  /** The given values followed by the captures, as function results. */
  Object capturesBehind(Object... values) {
    Object[] results = Arrays.copyOf(values, values.length + captures);
    for (int i = 0; i < captures; i++) {
      results[values.length + i] = capture(i);
    }
    return results;
  }

  /** Returns the value of a capture. Index 0 is the whole match if the pattern has no captures. */
  Object capture(int index) {
    check(index);
    if (captures == 0) {
      return state.newString(text, start, end);
    } else if (lengths[index] == POSITION) {
      return starts[index] + 1.0;
    }
    int from = starts[index];
    return state.newString(text, from, from + lengths[index]);
  }

  /** Appends the value of a pattern capture to the output. */
  void addCapture(ByteBuilder out, int index) {
    check(index);
    if (captures == 0) {
      addMatch(out);
    } else if (lengths[index] == POSITION) {
      out.add(Numbers.format(starts[index] + 1.0));
    } else {
      out.add(text, starts[index], lengths[index]);
    }
  }

  private void check(int index) {
    if (index >= captures && index > 0) {
      throw new LuaError("invalid capture index");
    } else if (captures > 0 && isOpen(index)) {
      throw new LuaError("unfinished capture");
    }
  }

  private boolean isOpen(int capture) {
    return (open >>> capture & 1) != 0;
  }

  /** Appends the whole match. */
  void addMatch(ByteBuilder out) {
    out.add(text, start, end - start);
  }

  private int match(int from, int first) {
    int at = from;
    for (int i = first; ; i++) {
      LuaPattern.Item item = items[i];
      switch (item.kind()) {
        case ONE -> {
          if (at == text.length || !item.takes(text[at])) {
            return NO_MATCH;
          }
          at++;
        }
        case OPTIONAL -> {
          if (at < text.length && item.takes(text[at])) {
            int end = rest(at + 1, i);
            if (end >= 0) {
              return end;
            }
          }
        }
        case MANY -> {
          return matchMany(at, i, item);
        }
        case FEW -> {
          return matchFew(at, i, item);
        }
        case OPEN_CAPTURE -> {
          begin(at);
          open |= 1 << (captures - 1);
        }
        case POSITION_CAPTURE -> lengths[begin(at)] = POSITION;
        case CLOSE_CAPTURE -> {
          if (open == 0) {
            throw new LuaError("invalid pattern capture");
          }
          int last = Integer.SIZE - 1 - Integer.numberOfLeadingZeros(open);
          lengths[last] = at - starts[last];
          open &= ~(1 << last);
        }
        case SAME_AS_CAPTURE -> {
          int length = sameAsCapture(at, item.argument());
          if (length < 0) {
            return NO_MATCH;
          }
          at += length;
        }
        case BALANCED -> {
          at = balanced(at, item.argument() & 0xff, item.argument() >> 8);
          if (at < 0) {
            return NO_MATCH;
          }
        }
        case FRONTIER -> {
          boolean[] set = item.set();
          if (set[at == 0 ? 0 : text[at - 1] & 0xff]
              || !set[at == text.length ? 0 : text[at] & 0xff]) {
            return NO_MATCH;
          }
        }
        case END_OF_TEXT -> {
          if (at < text.length) {
            return NO_MATCH;
          }
        }
        case MATCH -> {
          return at;
        }
        case MISTAKE -> throw new LuaError(item.error());
      }
    }
  }

  /** Begins a capture; returns its index. */
  private int begin(int at) {
    if (captures == CAPTURES_MAX) {
      throw new LuaError("too many captures");
    }
    starts[captures] = at;
    return captures++;
  }

  /** Matches the rest of the pattern after an item; leaves the captures unchanged on failure. */
  private int rest(int at, int item) {
    spend(1);
    if (++depth > DEPTH_MAX) {
      throw new LuaError("pattern too complex");
    }
    int capturesBefore = captures;
    int openBefore = open;
    int end = match(at, item + 1);
    if (end < 0) {
      captures = capturesBefore;
      open = openBefore;
    }
    depth--;
    return end;
  }

  private int matchMany(int from, int index, LuaPattern.Item item) {
    int at = from;
    while (at < text.length && item.takes(text[at])) {
      at++;
    }
    spend(at - from);
    LuaPattern.Item next = items[index + 1];
    if (next.kind() == LuaPattern.Kind.MATCH) {
      return at;
    }
    boolean one = next.kind() == LuaPattern.Kind.ONE;
    for (; at >= from; at--) {
      if (one && (at == text.length || !next.takes(text[at]))) {
        continue;
      }
      int end = rest(at, index);
      if (end >= 0) {
        return end;
      }
    }
    spend(1);
    return NO_MATCH;
  }

  private int matchFew(int from, int index, LuaPattern.Item item) {
    for (int at = from; ; at++) {
      int end = rest(at, index);
      if (end >= 0 || at == text.length || !item.takes(text[at])) {
        return end;
      }
    }
  }

  private int sameAsCapture(int at, int capture) {
    if (capture < 0 || capture >= captures || isOpen(capture)) {
      throw new LuaError("invalid capture index");
    }
    int length = lengths[capture];
    int start = starts[capture];
    if (length < 0 || length > text.length - at) {
      return NO_MATCH;
    }
    spend(length);
    return Arrays.equals(text, start, start + length, text, at, at + length) ? length : NO_MATCH;
  }

  private int balanced(int from, int open, int close) {
    if (from == text.length || (text[from] & 0xff) != open) {
      return NO_MATCH;
    }
    int level = 1;
    for (int at = from + 1; at < text.length; at++) {
      int c = text[at] & 0xff;
      if (c == close) {
        if (--level == 0) {
          spend(at - from);
          return at + 1;
        }
      } else if (c == open) {
        level++;
      }
    }
    spend(text.length - from);
    return NO_MATCH;
  }

  private void spend(int count) {
    steps -= count;
    if (steps < 0) {
      steps = STEPS;
      state.checkInterrupt();
    }
  }
}
