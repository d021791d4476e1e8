package io.hydrion.module.table.cpu;

import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.Estimates;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.JoinKind;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * A left join whose build side is its left input. Its stages probe with the right rows and mark the
 * left ones that match, and {@link #finish} emits the others. The order of the rows is lost.
 */
final class SwappedJoin implements Stage.Factory {
  private final Join join;
  private final BuildSide build;
  private final Query query;
  private final Stage.Factory to;

  /** The inner join of the right input with the left one. */
  private final Join inner;

  /** The columns of the left join, over those of the inner one. */
  private final List<Expression> columns = new ArrayList<>();

  /** 1 for each left row with a match. The threads may race, since all write that value. */
  private final long[] marks;

  SwappedJoin(Join join, BuildSide left, Query query, Stage.Factory to) {
    this.join = join;
    this.build = left;
    this.query = query;
    this.to = to;
    int rightWidth = join.right().fields().size();
    join.left().columns().forEach(column -> columns.add(Rewriter.shift(column, rightWidth)));
    columns.addAll(join.right().columns());
    inner =
        new Join(
            join.right(),
            join.left(),
            JoinKind.INNER,
            join.rightKeys(),
            join.leftKeys(),
            Rewriter.substitute(join.condition(), columns));
    query.budget().reserve(8L * left.size);
    marks = new long[left.size];
  }

  /** Whether a join is a left join whose right side is large, and much larger than the left. */
  static boolean isWorthwhile(Join join, Estimates estimates) {
    return join.kind() == JoinKind.LEFT
        && !join.leftKeys().isEmpty()
        && estimates.rows(join.right())
            > Math.max(BuildSide.LARGE, 2 * estimates.rows(join.left()));
  }

  @Override
  public Stage create(QueryWorker worker) {
    Stage next = CpuEngine.project(columns, to.create(worker));
    return new Probe(
        inner,
        build,
        query,
        pairs -> {
          mark(pairs.column(columns.size()).longs(), pairs.size());
          next.accept(pairs);
        });
  }

  private void mark(long[] rows, int n) {
    for (int i = 0; i < n; i++) {
      // Writing each time would move the cache line between the cores.
      if (marks[(int) rows[i]] == 0) {
        marks[(int) rows[i]] = 1;
      }
    }
  }

  /** Emits the left rows without a match, once all right rows have arrived. */
  void finish() {
    int width = build.columns.length;
    Vector[] marked = Arrays.copyOf(build.columns, width + 1);
    marked[width] = Vector.ofLongs(Type.BOOL, build.size, marks, null);
    Expression isUnmatched = Expressions.not(new Input(width, Type.BOOL));
    List<Expression> padded = new ArrayList<>(join.left().columns());
    join.right().fields().forEach(field -> padded.add(new Literal(field.type(), null)));
    MorselScheduler.run(
        query,
        new ChunkSource(marked, build.size),
        worker -> CpuEngine.filter(isUnmatched, CpuEngine.project(padded, to.create(worker))),
        MorselScheduler.Demand.UNORDERED);
    query.budget().release(8L * marks.length);
    build.release();
  }
}
