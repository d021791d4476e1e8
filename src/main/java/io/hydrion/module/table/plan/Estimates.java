package io.hydrion.module.table.plan;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Evaluator;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Compare;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Distinct;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.Limit;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.Plan.Union;
import io.hydrion.module.table.plan.Plan.Window;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import it.unimi.dsi.fastutil.longs.LongList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** Estimates the sizes of plans from samples of their tables. For one query and one thread. */
public final class Estimates {
  /** A sample has this many runs of adjacent rows, spread evenly over the table. */
  private static final int RUNS = 16;

  private static final int RUN_ROWS = 128;
  private static final int SAMPLE_BYTES_MAX = 16 << 20;

  /**
   * The assumed size of a foreign scan. It is large, because live data is joined as a foreign scan
   * only if it is too much to be copied into a table.
   */
  private static final double FOREIGN_ROWS = 1e6;

  /** The estimated number of different values in a column of a table. */
  private record Domain(double size) {}

  private final IdentityHashMap<Plan, Double> rows = new IdentityHashMap<>();
  private final IdentityHashMap<Plan, Map<Set<Integer>, Double>> sharedDomains =
      new IdentityHashMap<>();

  /** Returns about how many rows a plan has. */
  public double rows(Plan plan) {
    Double known = rows.get(plan);
    if (known == null) {
      known = estimate(plan);
      rows.put(plan, known);
    }
    return known;
  }

  private double estimate(Plan plan) {
    return switch (plan) {
      case Scan scan -> scan.table().liveRows() * selectivity(scan);
      case Plan.ForeignScan scan -> FOREIGN_ROWS;
      case Filter filter -> rows(filter.input()) * selectivity(filter.condition());
      case Project project -> rows(project.input());
      case Join join ->
          switch (join.kind()) {
            case INNER -> matches(join);
            case LEFT -> Math.max(rows(join.left()), matches(join));
            case SEMI -> Math.min(rows(join.left()), matches(join));
            case ANTI -> rows(join.left()) / 2;
          };
      case Aggregate a -> Math.max(1, Math.min(rows(a.input()), domain(a.input(), a.keys())));
      case Window window -> rows(window.input());
      case Sort sort -> rows(sort.input());
      case Limit limit -> Math.min((double) limit.count(), rows(limit.input()));
      case Union union -> union.inputs().stream().mapToDouble(this::rows).sum();
      case Plan.RandomColumn random -> rows(random.input());
      case Distinct distinct -> rows(distinct.input()) / 2;
      case Plan.Shared shared -> rows(shared.input());
    };
  }

  /**
   * Estimates a join's row count. It assumes a foreign key relationship, so both sides' keys come
   * from the smaller set of distinct values.
   */
  private double matches(Join join) {
    double keys =
        Math.min(domain(join.left(), join.leftKeys()), domain(join.right(), join.rightKeys()));
    return rows(join.left()) * rows(join.right()) / keys * selectivity(join.condition());
  }

  /** How many different combinations of values the keys have before any filter; at least 1. */
  double domain(Plan plan, List<Expression> keys) {
    return domain(plan, columns(keys));
  }

  private static Set<Integer> columns(List<Expression> expressions) {
    Set<Integer> columns = new HashSet<>();
    expressions.forEach(expression -> columns.addAll(Rewriter.inputs(expression)));
    return columns;
  }

  private double domain(Plan plan, Set<Integer> columns) {
    if (columns.isEmpty()) {
      return 1;
    }
    int last = Collections.max(columns);
    return switch (plan) {
      case Scan scan -> {
        double product = 1;
        for (int column : columns) {
          product *=
              scan.table()
                  .derived(Domain.class, column, () -> new Domain(sampleDomain(scan, column)))
                  .size;
        }
        yield Math.max(1, Math.min(product, (double) scan.table().liveRows()));
      }
      case Project p -> domain(p.input(), columns.stream().map(p.expressions()::get).toList());
      case Aggregate a when last < a.keys().size() ->
          domain(a.input(), columns.stream().map(a.keys()::get).toList());
      case Join join -> {
        int width = join.left().fields().size();
        Set<Integer> left = new HashSet<>();
        Set<Integer> right = new HashSet<>();
        for (int column : columns) {
          if (column < width) {
            left.add(column);
          } else {
            right.add(column - width);
          }
        }
        yield domain(join.left(), left) * domain(join.right(), right);
      }
      case Plan.ForeignScan scan -> FOREIGN_ROWS;
      case Filter filter -> domain(filter.input(), columns);
      case Sort sort -> domain(sort.input(), columns);
      case Limit limit -> domain(limit.input(), columns);
      case Distinct distinct -> domain(distinct.input(), columns);
      case Plan.Shared shared ->
          sharedDomains
              .computeIfAbsent(shared.input(), unused -> new HashMap<>())
              .computeIfAbsent(columns, unused -> domain(shared.input(), columns));
      case Aggregate aggregate -> Math.max(1, rows(plan));
      case Window window -> Math.max(1, rows(plan));
      case Plan.RandomColumn random -> Math.max(1, rows(plan));
      case Union union -> Math.max(1, rows(plan));
    };
  }

  /**
   * Estimates a column's distinct value count from a sample. The count is bounded by the value
   * range and by the number of changes between adjacent rows. If values recur in the sample, the
   * sample is assumed to contain most of them.
   */
  private static double sampleDomain(Scan scan, int column) {
    LongList values = new LongArrayList();
    sample(
        scan,
        batch -> {
          Vector run = batch.column(column);
          for (int i = 0; i < run.size(); i++) {
            if (!run.isNull(i)) {
              values.add(
                  switch (run.type().storage()) {
                    case LONG -> run.longs()[i];
                    case DOUBLE -> Double.doubleToLongBits(run.doubles()[i]);
                    case BYTES -> run.pool().hash(run.entry(i), 0);
                  });
            }
          }
        });
    if (values.isEmpty()) {
      return 1;
    }
    double changes = 1;
    for (int i = 1; i < values.size(); i++) {
      changes += values.getLong(i) == values.getLong(i - 1) ? 0 : 1;
    }
    long[] sorted = values.toLongArray();
    Arrays.sort(sorted);
    int distinct = 1;
    for (int i = 1; i < sorted.length; i++) {
      distinct += sorted[i] == sorted[i - 1] ? 0 : 1;
    }
    double range = (double) sorted[sorted.length - 1] - sorted[0] + 1;
    return distinct < changes / 2
        ? distinct
        : Math.min(range, scan.table().liveRows() * changes / sorted.length);
  }

  private static double selectivity(Scan scan) {
    double guess = selectivity(scan.filter());
    if (guess == 1) {
      return guess;
    }
    Evaluator[] filter = {null};
    LongSummaryStatistics seen = new LongSummaryStatistics();
    LongSummaryStatistics kept = new LongSummaryStatistics();
    sample(
        scan,
        batch -> {
          filter[0] = filter[0] == null ? Evaluator.of(scan.filter()) : filter[0];
          kept.accept(filter[0].select(batch, batch.scratch().ints()));
          seen.accept(batch.size());
        });
    return seen.getSum() == 0 ? guess : Math.max(0.5, (double) kept.getSum()) / seen.getSum();
  }

  /**
   * Guesses a condition's selectivity without sampling: 5 % for each equality, and 20 % for any
   * other term.
   */
  private static double selectivity(Expression condition) {
    double share = 1;
    for (Expression term : Rewriter.terms(condition)) {
      boolean isEquality = term instanceof Compare c && c.comparison() == Comparison.EQUAL;
      share *= term.equals(Expressions.TRUE) ? 1 : isEquality ? 0.05 : 0.2;
    }
    return share;
  }

  private static void sample(Scan scan, Consumer<Batch> to) {
    TableSnapshot snapshot = scan.table().snapshot();
    if (snapshot.schema().version() != scan.schema().version()) {
      return;
    }
    long batches = 0;
    for (RowGroup group : snapshot.groups()) {
      batches += Math.ceilDiv(group.size(), Scratch.ROWS);
    }
    int runRows = Math.clamp(RUNS * RUN_ROWS / Math.max(1, batches), RUN_ROWS, Scratch.ROWS);
    Scratch scratch = new Scratch(new Budget(SAMPLE_BYTES_MAX), Longs.batchLength(runRows));
    long groupEnd = 0;
    long next = 0;
    int run = 0;
    try {
      for (RowGroup group : snapshot.groups()) {
        long groupStart = groupEnd;
        groupEnd += Math.ceilDiv(group.size(), Scratch.ROWS);
        for (; next < groupEnd; next = Math.max(next + 1, ++run * (batches - 1) / (RUNS - 1))) {
          int from = (int) (next - groupStart) * Scratch.ROWS;
          Scratch.Mark mark = scratch.mark();
          to.accept(read(scan, group, from, Math.min(runRows, group.size() - from), scratch));
          scratch.release(mark);
        }
      }
    } catch (TableException | NoMemoryException | BudgetException ignored) {
      // Stop sampling on an error. The query itself fails only if it evaluates the same row.
    }
  }

  private static Batch read(Scan scan, RowGroup group, int from, int n, Scratch scratch) {
    List<Column> columns = scan.schema().columns();
    return new Batch(n, columns.size(), scratch) {
      @Override
      protected Vector load(int column) {
        return group.read(columns.get(column), from, n, scratch());
      }
    };
  }
}
