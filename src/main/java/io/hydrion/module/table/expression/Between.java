package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression.Compare;
import io.hydrion.module.table.expression.Expression.Literal;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Tests whether integers, dates or decimals lie between two constants, in one pass. */
final class Between extends Evaluator {
  private final Evaluator value;
  private final long low;
  private final long span;

  /** The inclusive bounds that comparisons set for a value. */
  private record Range(Expression value, long low, long high) {
    static @Nullable Range of(Expression term) {
      if (!(term instanceof Compare c
          && c.right() instanceof Literal constant
          && constant.value() instanceof Long x
          && x != Long.MIN_VALUE
          && x != Long.MAX_VALUE)) {
        return null;
      }
      return switch (c.comparison()) {
        case EQUAL -> new Range(c.left(), x, x);
        case NOT_EQUAL -> null;
        case LESS -> new Range(c.left(), Long.MIN_VALUE, x - 1);
        case LESS_OR_EQUAL -> new Range(c.left(), Long.MIN_VALUE, x);
        case GREATER -> new Range(c.left(), x + 1, Long.MAX_VALUE);
        case GREATER_OR_EQUAL -> new Range(c.left(), x, Long.MAX_VALUE);
      };
    }

    /** Returns the common part of two ranges of the same value, or null if there is none. */
    @Nullable Range and(@Nullable Range other) {
      return other != null && other.value.equals(value) && other.low <= high && low <= other.high
          ? new Range(value, Math.max(low, other.low), Math.min(high, other.high))
          : null;
    }
  }

  private Between(Range range) {
    super(Type.BOOL);
    value = EvaluatorCompiler.compile(range.value);
    low = range.low;
    span = range.high - range.low;
  }

  /** Compiles the terms of an AND. Two adjacent bounds of the same value become one test. */
  static List<Evaluator> compileTerms(List<Expression> terms) {
    List<Evaluator> all = new ArrayList<>();
    for (int i = 0; i < terms.size(); i++) {
      Range first = i + 1 < terms.size() ? Range.of(terms.get(i)) : null;
      Range both = first == null ? null : first.and(Range.of(terms.get(i + 1)));
      all.add(both == null ? EvaluatorCompiler.compile(terms.get(i)) : new Between(both));
      i += both == null ? 0 : 1;
    }
    return all;
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector values = value.evaluate(batch);
    long[] to = batch.scratch().longs();
    test(values.longs(), batch.size(), low, span, to);
    return Vector.ofLongs(Type.BOOL, batch.size(), to, values.nulls());
  }

  private static void test(long[] values, int n, long low, long span, long[] to) {
    for (int i = 0; i < n; i++) {
      to[i] = (Vector.borrows(values[i], low, span) >>> 63) ^ 1;
    }
  }
}
