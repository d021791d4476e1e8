package io.hydrion.module.table.gpu;

import static io.hydrion.module.table.gpu.NumberPlans.filter;
import static io.hydrion.module.table.gpu.NumberPlans.groups;
import static io.hydrion.module.table.gpu.NumberPlans.join;
import static io.hydrion.module.table.gpu.NumberPlans.numbers;
import static io.hydrion.module.table.gpu.NumberPlans.sql;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.AggregateCall.Kind;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.sql.ExpressionParser;
import java.util.List;
import java.util.function.LongUnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Joins, whose build sides stay on the device. */
class GpuJoinsTest extends GpuFixture {
  @ParameterizedTest
  @EnumSource(JoinKind.class)
  void joins(JoinKind kind) {
    Plan left = new Scan("t", numbers(5000, i -> i % 700));
    Plan right = new Scan("u", numbers(500, i -> i * 2));
    right =
        new Project(
            right, List.of(right.column("id"), right.column("x")), List.of("other", "value"));
    Plan join = Plan.Join.on(left, right, kind, List.of("k"), List.of("other"));
    assertSame(groups(join, "k"));
    if (kind == JoinKind.INNER || kind == JoinKind.LEFT) {
      List<AggregateCall> sum = List.of(AggregateCall.of(Kind.SUM, join.column("value")));
      assertSame(new Aggregate(join, List.of(), sum, List.of("s")));
    }
  }

  @ParameterizedTest
  @EnumSource(JoinKind.class)
  void joins_withSeveralMatches(JoinKind kind) {
    Plan left = new Scan("t", numbers(3000, i -> i % 70));
    Plan join = join(left, kind, "k", 200, i -> i * i % 97);
    assertSame(groups(join, "k"));
    assertSame(join);
    Plan twice = join(filter(join, "x > 0"), JoinKind.LEFT, "k", 100, i -> i / 3);
    assertSame(twice);
    if (kind == JoinKind.LEFT) {
      assertSame(join(filter(join, "v > x"), JoinKind.INNER, "k4", 100, i -> i / 3));
    }
  }

  @ParameterizedTest
  @EnumSource(JoinKind.class)
  void joins_withKeysThatAreHashed(JoinKind kind) {
    Plan left = new Scan("t", numbers(3000, i -> i * 1_000_003));
    assertSame(join(left, kind, "k", 2200, i -> i % 1900 * 1_000_003));
  }

  /**
   * The sum of the input rows fits into 64 bits, but overflows once the join has repeated each row
   * for all its matches.
   */
  @Test
  void joins_withSeveralMatches_doNotOverflowSums() {
    Plan left = new Scan("t", numbers(2, i -> 1));
    Plan join = join(left, JoinKind.INNER, "k", 100, i -> 1);
    Expression large = ExpressionParser.parse("k * 1152921504606846976", join::column);
    assertSame(
        new Aggregate(join, List.of(), List.of(AggregateCall.of(Kind.AVG, large)), List.of("a")));
  }

  @Test
  void joins_withThousandsOfMatchesForARow() {
    Plan left = new Scan("t", numbers(300, i -> i % 7));
    assertSame(groups(join(left, JoinKind.LEFT, "k", 2200, i -> 1)));
    assertSame(groups(join(left, JoinKind.SEMI, "k", 2200, i -> 1)));
  }

  @ParameterizedTest
  @EnumSource(JoinKind.class)
  void joins_withConditions_withWideKeys_andWithoutKeys(JoinKind kind) {
    LongUnaryOperator wide = i -> (i % 21 - 10) * (Long.MAX_VALUE / 10);
    Plan left = new Scan("t", numbers(300, wide));
    for (int rows : new int[] {0, 40}) {
      Plan all = new Scan("u", numbers(rows, wide));
      Plan right = new Project(all, all.columns(), List.of("k2", "x2", "d2", "id2"));
      Plan both =
          new Plan.Join(left, right, JoinKind.INNER, List.of(), List.of(), Expressions.TRUE);
      for (List<String> keys :
          List.of(List.<String>of(), List.of("id % 50"), List.of("k", "id % 2 * 1e0"))) {
        for (String condition : List.of("TRUE", "x > x2 + 300000 OR d = d2")) {
          assertSame(
              new Plan.Join(
                  left,
                  right,
                  kind,
                  keys.stream().map(key -> ExpressionParser.parse(key, left::column)).toList(),
                  keys.stream().map(key -> ExpressionParser.parse(key, all::column)).toList(),
                  ExpressionParser.parse(condition, both::column)));
        }
      }
    }
  }

  @Test
  void subqueryWithSeveralRows_runsIfNoRowAsksForThem() {
    String query = "SELECT id, (SELECT x FROM t i WHERE i.k = o.id) FROM t o WHERE id >= 3";
    assertSame(sql(query, numbers(100, i -> i < 50 ? i % 3 : i)));
  }

  @Test
  void subqueryWithSeveralRows_isLeftToTheCpu() {
    Plan plan = sql("SELECT (SELECT x FROM t WHERE k = 1) FROM t", numbers(100, i -> i % 3));
    assertThatThrownBy(() -> onGpu(plan))
        .hasMessage("DEVICE GPU: more than one row for a single value");
    assertThatThrownBy(() -> onCpu(plan)).hasMessageStartingWith("a single row is expected");
  }
}
