package io.hydrion.module.json.path;

import io.hydrion.memory.Budget;
import io.hydrion.module.json.Json;
import io.hydrion.module.json.JsonException;
import io.hydrion.module.json.JsonKind;
import io.hydrion.module.json.JsonNumbers;
import io.hydrion.module.json.JsonOperations;
import io.hydrion.module.json.JsonStrings;
import io.hydrion.module.json.path.PathSelector.Search;
import io.hydrion.util.algorithm.regex.Regex;
import io.hydrion.util.algorithm.regex.RegexException;
import java.util.Arrays;
import java.util.List;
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

  /** An operand in a JSONPath filter: a literal, or a path that matches any number of values. */
  @FunctionalInterface
  interface Operand {
    boolean anyMatch(Json current, Search search, Predicate<Json> test);

    static Operand literal(Json value) {
      return (current, search, test) -> {
        search.budget().spend(Json.VISIT_STEPS);
        return test.test(value);
      };
    }

    static Operand path(boolean isRelative, List<PathSelector> steps) {
      return (current, search, test) -> {
        boolean[] found = {false};
        PathMatch start = PathMatch.root(isRelative ? current : search.root());
        search.follow(steps, 0, start, match -> found[0] = found[0] || test.test(match.value()));
        return found[0];
      };
    }
  }

  /** A comparison operator on two JSON values. */
  @FunctionalInterface
  interface Relation {
    boolean holds(Json left, Json right, Budget budget);

    /**
     * Returns a condition that is true if this comparison holds for at least one pair of values
     * from the two operands.
     */
    default PathCondition between(Operand left, Operand right) {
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
   * The regex match operator {@code =~}. The pattern may come from the document, so it is compiled
   * during evaluation, and the most recent one is cached.
   */
  final class RegexRelation implements Relation {
    private static final int PATTERN_MAX = 2048;

    /**
     * The cost charged per state of a compiled regex, both in bytes of memory and in compilation
     * steps.
     */
    private static final int STATE_COST = 32;

    private Json pattern = Json.ofNull();
    private @Nullable Regex regex;

    @Override
    public boolean holds(Json left, Json right, Budget budget) {
      if (left.kind() != JsonKind.STRING || right.kind() != JsonKind.STRING) {
        return false;
      }
      Regex compiled = compile(right, budget);
      byte[] text = JsonStrings.content(left, budget);
      budget.spend(compiled.size());
      boolean matches = compiled.isIn(text, 0, text.length, steps -> budget.spend(2 * steps));
      if (!matches && compiled.steps() > Regex.STEPS_MAX) {
        throw new JsonException("the regular expression is too costly for a string of this length");
      }
      return matches;
    }

    private Regex compile(Json wanted, Budget budget) {
      if (regex != null && wanted.equals(pattern)) {
        return regex;
      } else if (wanted.size(budget) > PATTERN_MAX) {
        throw new JsonException("the regular expression is longer than " + PATTERN_MAX + " bytes");
      }
      budget.release(regex == null ? 0 : (long) STATE_COST * regex.size());
      byte[] text = JsonStrings.content(wanted, budget);
      try {
        regex = Regex.compile(text, 0, text.length, false);
      } catch (RegexException e) {
        throw new JsonException("invalid regular expression: " + e.getMessage());
      }
      pattern = wanted;
      budget.spend((long) STATE_COST * (regex.size() + text.length));
      budget.reserve((long) STATE_COST * regex.size());
      return regex;
    }
  }
}
