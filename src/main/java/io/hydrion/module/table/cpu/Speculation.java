package io.hydrion.module.table.cpu;

import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.OpenSegment;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Evaluator;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.plan.NarrowPlan;
import io.hydrion.module.table.plan.Plan;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Runs a plan's {@link NarrowPlan} in its place, and the plan itself only if that overflows. */
public final class Speculation {
  private final Plan exact;
  private final @Nullable NarrowPlan narrow;

  /** Prepares an optimized plan. */
  public Speculation(Plan exact) {
    this.exact = exact;
    narrow = NarrowPlan.of(exact);
  }

  /** Returns the plan to try first. */
  public Plan plan() {
    return narrow == null ? exact : narrow.plan();
  }

  /**
   * Returns the rows of the exact plan.
   *
   * @param attempt computes the rows of {@link #plan}
   */
  public Result run(Query query, Supplier<Result> attempt) {
    if (narrow == null) {
      return attempt.get();
    }
    long bytes = query.budget().bytes();
    Result rows;
    try {
      rows = attempt.get();
    } catch (TableException e) {
      if (e.state() != SqlState.NUMERIC_VALUE_OUT_OF_RANGE) {
        throw e;
      }
      query.budget().release(query.budget().bytes() - bytes);
      return CpuEngine.executeAsIs(exact, query);
    }
    List<Expression> columns = narrow.columns();
    Result.Page[] pages = rows.pages().toArray(Result.Page[]::new);
    query.forEach(pages.length, i -> pages[i] = project(pages[i], columns, query));
    return new Result(exact.fields(), List.of(pages));
  }

  private static Result.Page project(Result.Page page, List<Expression> columns, Query query) {
    return new Result.Page(
        page.size(),
        columns.stream()
            .map(
                e ->
                    e instanceof Input input
                        ? page.columns().get(input.column())
                        : compute(e, page, query))
            .toList());
  }

  private static Vector compute(Expression e, Result.Page page, Query query) {
    Evaluator evaluator = Evaluator.of(e);
    ColumnBuilder values = new ColumnBuilder(e.type(), query.budget());
    Scratch scratch =
        new Scratch(query.budget(), Math.min(Scratch.ROWS, page.size()), query::check);
    for (int from = 0; from < page.size(); from += Scratch.ROWS) {
      query.check();
      Scratch.Mark mark = scratch.mark();
      int start = from;
      Batch batch =
          new Batch(Math.min(Scratch.ROWS, page.size() - from), page.columns().size(), scratch) {
            @Override
            protected Vector load(int column) {
              return new OpenSegment(page.columns().get(column), 0).read(start, size(), scratch);
            }
          };
      values.append(evaluator.evaluate(batch));
      scratch.release(mark);
    }
    return values.view();
  }
}
