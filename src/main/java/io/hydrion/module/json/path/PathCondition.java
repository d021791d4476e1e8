package io.hydrion.module.json.path;

import io.hydrion.memory.Budget;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonCursor;
import io.hydrion.module.json.JsonException;
import io.hydrion.module.json.JsonKind;
import io.hydrion.module.json.JsonNumbers;
import io.hydrion.module.json.JsonOperations;
import io.hydrion.module.json.JsonStrings;
import io.hydrion.module.json.path.PathSelector.Search;
import io.hydrion.util.Bytes;
import io.hydrion.util.algorithm.regex.Regex;
import io.hydrion.util.algorithm.regex.RegexException;
import java.util.Arrays;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The condition of a JSONPath filter expression. */
@FunctionalInterface
interface PathCondition {
  /** Evaluates the filter condition with {@code @} bound to {@code current}. */
  boolean holds(Json current, Search search);

  default PathCondition negate() {
    return (current, search) -> !holds(current, search);
  }

  /** Returns the value of this condition when it is in parentheses, or is a function. */
  default PathOperand asOperand() {
    return new PathOperand.Computed((current, search) -> Json.of(holds(current, search)));
  }

  /** An operand without a comparison. It holds if it has a value, other than a computed false. */
  record Exists(PathOperand operand) implements PathCondition {
    @Override
    public boolean holds(Json current, Search search) {
      boolean isComputed = operand instanceof PathOperand.Computed;
      return operand.anyMatch(
          current, search, value -> !isComputed || !value.equals(Json.of(false)));
    }

    @Override
    public PathOperand asOperand() {
      return operand;
    }
  }

  /** A comparison operator on two JSON values. */
  @FunctionalInterface
  interface Relation {
    Relation EQUAL = comparing(order -> order == 0);

    boolean holds(Json left, Json right, Budget budget);

    static boolean isIn(Json value, Json array, Budget budget) {
      return hasElement(array, element -> EQUAL.holds(value, element, budget), budget);
    }

    static boolean intersects(Json left, Json right, Budget budget) {
      return hasElement(left, element -> isIn(element, right, budget), budget);
    }

    static boolean isSubset(Json left, Json right, Budget budget) {
      return left.kind() == JsonKind.ARRAY
          && !hasElement(left, element -> !isIn(element, right, budget), budget);
    }

    static boolean hasSize(Json value, Json size, Budget budget) {
      return size.kind().isNumeric()
          && Json.of((long) JsonNumbers.doubleValue(size))
              .equals(PathFunctions.length(value, budget));
    }

    static boolean isEmpty(Json value, Json expected, Budget budget) {
      Json length = PathFunctions.length(value, budget);
      return length != null && Json.of(length.equals(Json.of(0))).equals(expected);
    }

    private static boolean hasElement(Json array, Predicate<Json> test, Budget budget) {
      if (array.kind() == JsonKind.ARRAY) {
        for (JsonCursor element = new JsonCursor(array, budget); element.next(); ) {
          if (test.test(element.value())) {
            return true;
          }
        }
      }
      return false;
    }

    /**
     * Returns a condition that is true if this comparison holds for at least one pair of values
     * from the two operands.
     */
    default PathCondition between(PathOperand left, PathOperand right) {
      return (current, search) ->
          left.anyMatch(
              current,
              search,
              a -> right.anyMatch(current, search, b -> holds(a, b, search.budget())));
    }

    /**
     * Creates a comparison operator. Numbers and strings are ordered; other JSON values are only
     * tested for equality.
     */
    static Relation comparing(IntPredicate accepts) {
      return (a, b, budget) -> {
        if (a.kind().isNumeric() && b.kind().isNumeric()) {
          budget.spend(4L * (a.length() + b.length()));
          return accepts.test(JsonNumbers.compare(a, b));
        } else if (a.kind() == JsonKind.STRING && b.kind() == JsonKind.STRING) {
          return accepts.test(
              Arrays.compareUnsigned(
                  JsonStrings.content(a, budget), JsonStrings.content(b, budget)));
        }
        return accepts.test(0) && JsonOperations.areEqual(a, b, budget);
      };
    }
  }

  /**
   * A match with a regular expression. The pattern may come from the document, so it is compiled
   * during evaluation, and the most recent one is cached.
   */
  final class RegexRelation implements Relation {
    private static final int PATTERN_MAX = 2048;

    /**
     * The cost charged per state of a compiled regex, both in bytes of memory and in compilation
     * steps.
     */
    private static final int STATE_COST = 32;

    /** How a pattern is used. In a function, an invalid one matches nothing instead of failing. */
    enum Use {
      /** The operator {@code =~}, which looks for a substring. */
      OPERATOR,
      /** The function {@code search()}, which looks for a substring. */
      SEARCH,
      /** The function {@code match()}, which tests the whole string. */
      MATCH
    }

    private final Use use;
    private Json pattern = Json.ofNull();
    private @Nullable Regex regex;

    RegexRelation(Use use) {
      this.use = use;
    }

    @Override
    public boolean holds(Json left, Json right, Budget budget) {
      if (left.kind() != JsonKind.STRING || right.kind() != JsonKind.STRING) {
        return false;
      }
      Regex compiled = compile(right, budget);
      if (compiled == null) {
        return false;
      }
      byte[] text = JsonStrings.content(left, budget);
      budget.spend(compiled.size());
      try {
        return compiled.isIn(text, 0, text.length, steps -> budget.spend(2 * steps));
      } catch (RegexException e) {
        throw new JsonException(String.valueOf(e.getMessage()));
      }
    }

    private @Nullable Regex compile(Json wanted, Budget budget) {
      if (wanted.equals(pattern)) {
        return regex;
      } else if (wanted.size(budget) > PATTERN_MAX) {
        throw new JsonException("the regular expression is longer than " + PATTERN_MAX + " bytes");
      }
      budget.release(regex == null ? 0 : (long) STATE_COST * regex.size());
      byte[] text = JsonStrings.content(wanted, budget);
      if (use == Use.MATCH) {
        text = Bytes.of("^(" + Bytes.string(text) + ")$");
      }
      try {
        regex = Regex.compileUnicode(text);
      } catch (RegexException e) {
        if (use == Use.OPERATOR) {
          throw new JsonException(String.valueOf(e.getMessage()));
        }
        regex = null;
      }
      pattern = wanted;
      budget.spend((long) STATE_COST * (regex == null ? PATTERN_MAX : regex.size() + text.length));
      budget.reserve(regex == null ? 0 : (long) STATE_COST * regex.size());
      return regex;
    }
  }
}
