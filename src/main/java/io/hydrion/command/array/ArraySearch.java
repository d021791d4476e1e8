package io.hydrion.command.array;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.command.MatchPattern;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.RequestMemory;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.array.ArrayValue;
import io.hydrion.util.Bytes;
import io.hydrion.util.algorithm.regex.Regex;
import io.hydrion.util.algorithm.regex.RegexException;
import io.hydrion.util.text.Glob;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** ARGREP: finds elements of an array by their text. */
public final class ArraySearch {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("ARGREP", -6, "array", "8.8.0", READONLY)
              .syntax(
                  "key start end"
                      + " predicate=<EXACT string | MATCH string | GLOB pattern | RE pattern> [...]"
                      + " [options=<AND | OR | LIMIT limit:integer | WITHVALUES | NOCASE>] [...]")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = elements in the range")
              .summary("Finds elements of an array by their text.")
              .run((request, out) -> new ArraySearch(request).run(out)));

  private static final int CONDITIONS_MAX = 250;
  private static final int EXPRESSION_MAX = 2048;

  /** The maximum number of states of all regular expressions together. */
  private static final int STATES_MAX = 1 << 16;

  /**
   * A substring search fails once it has compared this many bytes without a match, which takes a
   * few milliseconds.
   */
  private static final long COMPARED_MAX = 10_000_000;

  private static final int BYTES_PER_STEP = 8;

  /** One ARGREP predicate on an element's bytes. */
  @FunctionalInterface
  private interface Condition {
    boolean accepts(ByteBuffer a, int off, int len);
  }

  private final Request request;
  private final List<Condition> conditions = new ArrayList<>();
  private boolean needsAll;
  private boolean ignoresCase;
  private boolean hasValues;
  private long most = Long.MAX_VALUE;
  private int states;

  private ArraySearch(Request request) {
    this.request = request;
  }

  private void run(RespWriter out) {
    checkBound(2);
    checkBound(3);
    String error = parse();
    if (error != null) {
      throw new CommandError(error);
    }
    ArrayValue array = request.values().array(request.readKey(1));
    LongArrayList found;
    try {
      found = find(array);
    } catch (RegexException e) {
      throw new CommandError("ERR " + e.getMessage());
    }
    out.array(found.size());
    for (int i = 0; i < found.size(); i++) {
      long index = found.getLong(i);
      if (hasValues) {
        out.array(2);
      }
      out.unsigned(index);
      if (hasValues) {
        ArrayCommands.reply(out, array, index);
      }
    }
  }

  private LongArrayList find(ArrayValue array) {
    LongArrayList found = new LongArrayList();
    long last = array.span() - 1;
    ArrayRange range = new ArrayRange(array, bound(2, last), bound(3, last));
    for (boolean more = range.first(); more && found.size() < most; more = range.next()) {
      if (accepts(array.bytes(), array.offset(), array.length())) {
        found.add(array.index());
      }
    }
    return found;
  }

  // ---- arguments

  private boolean isSign(int i, char sign) {
    return request.length(i) == 1 && request.bytes(i)[request.offset(i)] == sign;
  }

  private void checkBound(int i) {
    if (!isSign(i, '-') && !isSign(i, '+')) {
      ArrayIndex.check(request, i);
    }
  }

  private long bound(int i, long last) {
    return isSign(i, '-') ? 0 : isSign(i, '+') ? last : ArrayIndex.get(request, i);
  }

  /**
   * Parses ARGREP's arguments and returns an error, or null. Predicates are compiled last, because
   * options such as NOCASE may follow them.
   */
  private @Nullable String parse() {
    List<Integer> kinds = new ArrayList<>();
    for (int i = 4; i < request.argc(); i++) {
      boolean hasOperand = i + 1 < request.argc();
      if (request.is(i, "exact")
          || request.is(i, "match")
          || request.is(i, "glob")
          || request.is(i, "re")) {
        if (!hasOperand) {
          return Errors.SYNTAX;
        }
        if (kinds.size() == CONDITIONS_MAX) {
          return "ERR too many predicates, maximum is " + CONDITIONS_MAX;
        }
        if (request.is(i, "re") && request.length(i + 1) > EXPRESSION_MAX) {
          return "ERR regular expression is too long, maximum is " + EXPRESSION_MAX + " bytes";
        }
        kinds.add(i++);
      } else if (request.is(i, "limit") && hasOperand) {
        String error = ArrayCommands.limitError(request, ++i);
        if (error != null) {
          return error;
        }
        most = request.longAt(i);
      } else if (request.is(i, "withvalues")) {
        hasValues = true;
      } else if (request.is(i, "nocase")) {
        ignoresCase = true;
      } else if (request.is(i, "and") || request.is(i, "or")) {
        needsAll = request.is(i, "and");
      } else {
        return Errors.SYNTAX;
      }
    }
    if (kinds.isEmpty()) {
      return Errors.SYNTAX;
    }
    try {
      kinds.forEach(i -> conditions.add(condition(i)));
      return null;
    } catch (RegexException e) {
      return "ERR " + e.getMessage();
    }
  }

  private Condition condition(int kind) {
    byte[] wanted = request.copy(kind + 1);
    int n = wanted.length;
    if (request.is(kind, "exact")) {
      return timed(n, (a, off, len) -> len == n && common(a, off, wanted) == n);
    } else if (request.is(kind, "match")) {
      return timed(n, (a, off, len) -> isIn(a, off, len, wanted));
    } else if (request.is(kind, "glob")) {
      return timed(n, (a, off, len) -> matchesGlob(a, off, len, wanted));
    } else if (n == 0) {
      throw new RegexException("regular expression is empty");
    }
    Regex regex = Regex.compile(wanted, 0, n, ignoresCase);
    states += regex.size();
    if (states > STATES_MAX) {
      throw RegexException.tooLarge();
    }
    RequestMemory memory = request.memory();
    LongConsumer spend = steps -> memory.expectSteps(regex.size() / BYTES_PER_STEP + 1 + steps);
    return (a, off, len) -> regex.isIn(memory.scratchCopy(a, off, len), 0, len, spend);
  }

  /** Announces the work of a condition, which may compare its pattern at each position. */
  private Condition timed(int patternLength, Condition condition) {
    return (a, off, len) -> {
      request.memory().expectSteps(1 + (long) len * patternLength / BYTES_PER_STEP);
      return condition.accepts(a, off, len);
    };
  }

  // ---- matching elements

  private boolean accepts(ByteBuffer a, int off, int len) {
    for (Condition condition : conditions) {
      if (condition.accepts(a, off, len) != needsAll) {
        return !needsAll;
      }
    }
    return needsAll;
  }

  /** Returns how many leading bytes of {@code wanted} match the buffer at a position. */
  private int common(ByteBuffer a, int at, byte[] wanted) {
    int i = 0;
    while (i < wanted.length
        && (a.get(at + i) == wanted[i]
            || (ignoresCase && Bytes.lower(a.get(at + i)) == Bytes.lower(wanted[i])))) {
      i++;
    }
    return i;
  }

  private boolean matchesGlob(ByteBuffer a, int off, int len, byte[] pattern) {
    return MatchPattern.isMatch(Glob.match(pattern, 0, pattern.length, a, off, len, ignoresCase));
  }

  private boolean isIn(ByteBuffer a, int off, int len, byte[] wanted) {
    if (wanted.length == 0) {
      return true;
    }
    int first = Bytes.lower(wanted[0]);
    int end = off + len - wanted.length;
    long compared = 0;
    for (int at = off; at <= end; at++) {
      if (Bytes.lower(a.get(at)) == first) {
        int same = common(a, at, wanted);
        if (same == wanted.length) {
          return true;
        }
        compared += same;
        if (compared > COMPARED_MAX) {
          throw new CommandError(MatchPattern.TOO_COSTLY);
        }
      }
    }
    return false;
  }
}
