package io.hydrion.module.table.expression;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression.In;
import io.hydrion.module.table.expression.Expression.Literal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** IN with a list of constants: a binary search in the sorted list. */
final class InList extends Evaluator {
  private final Evaluator value;
  private final long[] sorted;

  private InList(Evaluator value, long[] sorted) {
    super(Type.BOOL);
    this.value = value;
    this.sorted = sorted;
  }

  static Evaluator of(In in) {
    List<Object> known = new ArrayList<>();
    for (Literal one : in.list()) {
      if (one.value() != null) {
        known.add(one.value());
      }
    }
    Evaluator value = EvaluatorCompiler.compile(in.value());
    Evaluator test;
    if (in.value().type().isNumeric()) {
      test =
          TextTest.membership(
              keys(value),
              known.stream()
                  .map(o -> Vector.of(Type.NUMERIC, o).keys(Budget.NONE).pool().get(0))
                  .toList());
    } else if (in.value().type().isString()) {
      test = TextTest.membership(value, known.stream().map(o -> (byte[]) o).toList());
    } else {
      long[] sorted = new long[known.size()];
      for (int i = 0; i < sorted.length; i++) {
        sorted[i] = known.get(i) instanceof Double d ? Doubles.order(d) : (Long) known.get(i);
      }
      Arrays.sort(sorted);
      test = new InList(value, sorted);
    }
    if (known.size() == in.list().size()) {
      return test;
    }
    // The IN list contains NULL, so a value that is not found gives NULL rather than false.
    List<Evaluator> terms = new ArrayList<>();
    terms.add(test);
    terms.add(new EvaluatorCompiler.Constant(new Literal(Type.BOOL, null)));
    return new Disjunction(terms);
  }

  private static Evaluator keys(Evaluator numbers) {
    return new Evaluator(Type.BYTES) {
      @Override
      public Vector evaluate(Batch batch) {
        return numbers.evaluate(batch).keys(batch.scratch().texts());
      }
    };
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector values = value.evaluate(batch);
    long[] from = Doubles.order(values, batch.scratch());
    long[] to = batch.scratch().longs();
    for (int i = 0; i < batch.size(); i++) {
      to[i] = Arrays.binarySearch(sorted, from[i]) >= 0 ? 1 : 0;
    }
    return Vector.ofLongs(Type.BOOL, batch.size(), to, values.nulls());
  }
}
