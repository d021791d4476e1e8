package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.LuaArguments;
import io.hydrion.script.lua.LuaError;
import io.hydrion.script.lua.LuaFunction;
import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.LuaTable;
import io.hydrion.script.lua.Operations;
import io.hydrion.script.lua.Values;
import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/** The functions of {@code string} that search: find, match, gmatch and gsub. */
final class PatternFunctions {
  static final LuaFunction FIND = LuaFunction.of((state, args) -> search(state, args, true));
  static final LuaFunction MATCH = LuaFunction.of((state, args) -> search(state, args, false));
  static final LuaFunction GMATCH = LuaFunction.of(PatternFunctions::matches);
  static final LuaFunction GSUB = LuaFunction.of(PatternFunctions::replace);

  private PatternFunctions() {}

  private static @Nullable Object search(LuaState state, @Nullable Object[] args, boolean find) {
    LuaString text = LuaArguments.string(args, 0);
    LuaString pattern = LuaArguments.string(args, 1);
    long position = StringLibrary.position(LuaArguments.integer(args, 2, 1), text.length());
    int from = (int) Math.min(Math.max(position - 1, 0), text.length());
    if (find
        && (Values.isTrue(LuaArguments.get(args, 3)) || !LuaPattern.isPattern(pattern.bytes()))) {
      int at = indexOf(state, text.bytes(), from, pattern.bytes());
      return at < 0 ? null : new Object[] {at + 1.0, (double) at + pattern.length()};
    }
    PatternMatcher matcher = new PatternMatcher(state, LuaPattern.of(state, pattern), text.bytes());
    int end = matcher.search(from);
    if (end < 0) {
      return null;
    }
    return find ? matcher.capturesBehind(matcher.start() + 1.0, (double) end) : matcher.captures();
  }

  /** The index of the first occurrence of a substring at or after an offset, or -1. */
  private static int indexOf(LuaState state, byte[] text, int from, byte[] wanted) {
    if (wanted.length == 0) {
      return from;
    }
    int last = text.length - wanted.length;
    int looked = 0;
    for (int at = from; at <= last; at++) {
      at = Bytes.indexOf(text, at, last + 1, (char) (wanted[0] & 0xff));
      if (at < 0) {
        return -1;
      }
      if (Bytes.equal(text, at, wanted, 0, wanted.length)) {
        return at;
      }
      looked += wanted.length;
      if (looked > PatternMatcher.STEPS) {
        looked = 0;
        state.checkInterrupt();
      }
    }
    return -1;
  }

  private static Object matches(LuaState state, @Nullable Object[] args) {
    LuaString text = LuaArguments.string(args, 0);
    LuaPattern pattern = LuaPattern.parse(state, LuaArguments.string(args, 1), false);
    return state.charged(new Matches(text, pattern), pattern.bytes());
  }

  /** The iterator of gmatch. */
  private static final class Matches extends LuaFunction {
    private final LuaString text;
    private final LuaPattern pattern;
    private int from;

    Matches(LuaString text, LuaPattern pattern) {
      this.text = text;
      this.pattern = pattern;
    }

    @Override
    public @Nullable Object call(LuaState state, @Nullable Object[] args) {
      if (from > text.length()) {
        return NONE;
      }
      PatternMatcher matcher = new PatternMatcher(state, pattern, text.bytes());
      int end = matcher.search(from);
      if (end < 0) {
        return NONE;
      }
      from = end == matcher.start() ? end + 1 : end;
      return matcher.captures();
    }
  }

  private static Object replace(LuaState state, @Nullable Object[] args) {
    LuaString text = LuaArguments.string(args, 0);
    LuaString spelled = LuaArguments.string(args, 1);
    Object replacement = LuaArguments.get(args, 2);
    int max = (int) LuaArguments.integer(args, 3, text.length() + 1L);
    if (replacement instanceof Double) {
      replacement = Values.toString(replacement);
    } else if (!(replacement instanceof LuaString
        || replacement instanceof LuaFunction
        || replacement instanceof LuaTable)) {
      throw LuaError.argument(3, "string/function/table expected");
    }
    LuaPattern pattern = LuaPattern.of(state, spelled);
    PatternMatcher matcher = new PatternMatcher(state, pattern, text.bytes());
    ByteBuilder out = new ByteBuilder(state, 0);
    int count = 0;
    int copied = 0;
    int from = 0;
    while (count < max) {
      int end = matcher.search(from);
      if (end < 0) {
        break;
      }
      count++;
      int start = matcher.start();
      out.add(text.bytes(), copied, start - copied);
      addReplacement(state, out, matcher, replacement);
      copied = end;
      from = end > start ? end : end + 1;
      if (from > text.length() || pattern.anchored()) {
        break;
      }
    }
    if (count == 0) {
      return new Object[] {text, 0.0};
    }
    out.add(text.bytes(), copied, text.length() - copied);
    return new Object[] {out.build(), (double) count};
  }

  private static void addReplacement(
      LuaState state, ByteBuilder out, PatternMatcher matcher, @Nullable Object replacement) {
    if (replacement instanceof LuaString s) {
      addExpanded(out, matcher, s.bytes());
      return;
    }
    Object value;
    if (replacement instanceof LuaFunction f) {
      value = LuaFunction.first(state.call(f, LuaFunction.all(matcher.captures())));
    } else {
      value = Operations.index(state, replacement, matcher.capture(0));
    }
    if (!Values.isTrue(value)) {
      matcher.addMatch(out);
      return;
    }
    LuaString text = Values.toString(value);
    if (text == null) {
      throw new LuaError("invalid replacement value (a " + Values.type(value) + ")");
    }
    out.add(text);
  }

  /**
   * Appends a gsub replacement string, expanding its capture references. A trailing percent sign
   * yields a zero byte.
   */
  private static void addExpanded(ByteBuilder out, PatternMatcher matcher, byte[] text) {
    int at = 0;
    while (at < text.length) {
      int percent = Bytes.indexOf(text, at, text.length, '%');
      if (percent < 0) {
        out.add(text, at, text.length - at);
        return;
      }
      out.add(text, at, percent - at);
      int name = percent + 1 < text.length ? text[percent + 1] : 0;
      if (name == '0') {
        matcher.addMatch(out);
      } else if (name > '0' && name <= '9') {
        matcher.addCapture(out, name - '1');
      } else {
        out.add(name);
      }
      at = percent + 2;
    }
  }
}
