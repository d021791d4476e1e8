package io.hydrion.module.table.expression;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression.Call;
import io.hydrion.module.table.expression.Expression.Literal;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NumericCallTest {
  private static Expression call(Function function, String arguments) {
    return new Call(
        function,
        Arrays.stream(arguments.split(" "))
            .<Expression>map(x -> new Literal(Type.NUMERIC, Numerics.encode(Numerics.parse(x))))
            .toList(),
        Type.NUMERIC);
  }

  private static int checksFor(Expression call, int rows) {
    AtomicInteger checks = new AtomicInteger();
    Scratch scratch = new Scratch(Budget.NONE, rows, checks::incrementAndGet);
    Evaluator.of(call).evaluate(Batch.of(rows, new Vector[0], scratch));
    return checks.get();
  }

  /** The last has a short result, which says nothing about its work. */
  @ParameterizedTest
  @CsvSource({"LN, 2e-300", "EXP, 700", "LOG, 3 2e-300", "POWER, 2 999.5", "POWER, 2 -1e300"})
  void longSeries_isLeftToAQueryThatCanBeCancelled(Function function, String arguments) {
    Expression call = call(function, arguments);
    assertThat(Rewriter.fold(call)).isEqualTo(call);
    assertThat(checksFor(call, 1)).isPositive();
    assertThat(checksFor(call, 20)).isEqualTo(checksFor(call, 1));
  }

  @Test
  void shortSeries_isFolded() {
    assertThat(Rewriter.fold(call(Function.LOG, "2.0 1000.00"))).isInstanceOf(Literal.class);
  }
}
