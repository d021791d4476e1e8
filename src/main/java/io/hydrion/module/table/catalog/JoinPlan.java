package io.hydrion.module.table.catalog;

import io.hydrion.module.table.catalog.CatalogPlan.Cursor;
import io.hydrion.module.table.catalog.CatalogPlan.Heading;
import io.hydrion.module.table.catalog.CatalogPlan.RowSource;
import io.hydrion.module.table.catalog.CatalogPlan.Scalar;
import io.hydrion.module.table.catalog.CatalogPlan.Scope;
import io.hydrion.module.table.catalog.CatalogPlan.Variable;
import io.hydrion.module.table.catalog.CatalogSyntax.Call;
import io.hydrion.module.table.catalog.CatalogSyntax.From;
import io.hydrion.module.table.catalog.CatalogSyntax.Join;
import io.hydrion.module.table.catalog.CatalogSyntax.Name;
import io.hydrion.module.table.catalog.CatalogSyntax.Source;
import io.hydrion.module.table.catalog.CatalogSyntax.Term;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs FROM and WHERE as nested loops. Each condition is tested as early as possible, and
 * equalities are looked up in a temporary index. The optional side of an outer join is a nested
 * plan.
 */
final class JoinPlan {
  /** A condition; {@code sides} has the operands of an equality, and is otherwise empty. */
  private record Condition(Scalar test, List<Scalar> sides) {}

  /** One of the nested loops, over a source or over the optional side of an outer join. */
  private abstract static class Loop {
    final BitSet sets = new BitSet();
    final List<Scalar> tests = new ArrayList<>();

    /** Runs the body for each row. */
    abstract void run(Runnable body);
  }

  final List<Cursor> cursors = new ArrayList<>();
  final List<Variable> variables = new ArrayList<>();
  private final CatalogCompiler compiler;
  private final List<Loop> loops = new ArrayList<>();
  private final List<Condition> conditions = new ArrayList<>();

  private JoinPlan(CatalogCompiler compiler) {
    this.compiler = compiler;
  }

  static JoinPlan of(CatalogCompiler compiler, @Nullable From from, Term where, Scope outer) {
    JoinPlan plan = new JoinPlan(compiler);
    if (from == null) {
      plan.addScan(new RowSource(List.of(), () -> List.<Object[]>of(new Object[0])));
    } else {
      plan.variables.addAll(plan.add(from, outer, outer));
    }
    plan.require(where, outer.with(plan.variables));
    plan.orderLoops();
    return plan;
  }

  /** Adds a part of FROM, and returns its columns. */
  private List<Variable> add(From from, Scope outer, Scope lateral) {
    compiler.nesting.enter();
    List<Variable> added =
        switch (from) {
          case Source source -> addSource(source, source.isLateral() ? lateral : outer);
          case Join join -> addJoin(join, outer, lateral);
        };
    compiler.nesting.leave();
    return added;
  }

  private List<Variable> addSource(Source source, Scope scope) {
    RowSource rows = compiler.query(source.query(), scope);
    Cursor cursor = addScan(rows);
    List<Variable> added = new ArrayList<>();
    for (Heading column : CatalogCompiler.rename(rows.columns(), source.columns())) {
      added.add(new Variable(source.alias(), column, cursor, added.size(), false));
    }
    return added;
  }

  private Cursor addScan(RowSource rows) {
    cursors.add(compiler.newCursor());
    loops.add(new Scan(rows, cursors.getLast()));
    return cursors.getLast();
  }

  private List<Variable> addJoin(Join join, Scope outer, Scope lateral) {
    boolean isRight = join.side() == Join.Side.RIGHT;
    JoinPlan inner = join.side() == Join.Side.INNER ? this : new JoinPlan(compiler);
    List<Variable> first = add(isRight ? join.right() : join.left(), outer, lateral);
    List<Variable> second =
        inner.add(isRight ? join.left() : join.right(), outer, lateral.with(first));
    List<Variable> all = new ArrayList<>(first);
    all.addAll(isRight ? 0 : all.size(), second);
    for (String name : join.using().reversed()) {
      Variable kept = compiler.terms.variable(new Name(null, name), Scope.EMPTY.with(first));
      Variable other = compiler.terms.variable(new Name(null, name), Scope.EMPTY.with(second));
      inner.requireEqual(List.of(compiler.read(kept), compiler.read(other)));
      Collections.replaceAll(
          all,
          other,
          new Variable(other.table(), other.heading(), other.cursor(), other.index(), true));
      all.remove(kept);
      all.addFirst(kept);
    }
    inner.require(join.on(), outer.with(all));
    if (inner != this) {
      loops.add(new OuterLoop(inner));
      cursors.addAll(inner.cursors);
    }
    return all;
  }

  private void require(Term term, Scope scope) {
    if (term instanceof Call call && call.name().equals("AND")) {
      call.arguments().forEach(each -> require(each, scope));
    } else if (term instanceof Call call
        && call.name().equals("=")
        && call.arguments().size() == 2) {
      requireEqual(compiler.terms.compile(call.arguments(), scope));
    } else {
      conditions.add(
          new Condition(compiler.terms.compile(term, scope, CatalogType.BOOL), List.of()));
    }
  }

  private void requireEqual(List<Scalar> operands) {
    List<Scalar> sides = compiler.calls.unify(operands);
    Scalar test = compiler.calls.compile("=", sides, null);
    sides.forEach(side -> test.uses().or(side.uses()));
    conditions.add(new Condition(test, sides));
  }

  /** Orders the loops, preferring those that can use an index, and hands them the conditions. */
  private void orderLoops() {
    List<Loop> waiting = new ArrayList<>(loops);
    loops.clear();
    BitSet unset = new BitSet();
    waiting.forEach(loop -> unset.or(loop.sets));
    while (!waiting.isEmpty()) {
      compiler.budget.spend((long) waiting.size() * conditions.size());
      Loop next =
          waiting.stream()
              .filter(loop -> loop instanceof Scan scan && scan.findKeys(unset))
              .findFirst()
              .orElse(waiting.getFirst());
      waiting.remove(next);
      loops.add(next);
      unset.andNot(next.sets);
      Predicate<Condition> isReady = condition -> !condition.test.uses().intersects(unset);
      conditions.stream().filter(isReady).forEach(condition -> next.tests.add(condition.test));
      conditions.removeIf(isReady);
    }
  }

  /** Runs the body for each combination of rows that meets the conditions. */
  void run(Runnable body) {
    // Tools join many catalogs with one that is empty here, such as that of foreign keys.
    for (Loop loop : loops) {
      if (loop instanceof Scan scan
          && scan.source.uses().isEmpty()
          && scan.source.rows().get().isEmpty()) {
        return;
      }
    }
    run(0, body);
  }

  private void run(int level, Runnable body) {
    if (level == loops.size()) {
      body.run();
      return;
    }
    Loop loop = loops.get(level);
    compiler.nesting.enter();
    loop.run(
        () -> {
          compiler.budget.spend(1L + loop.tests.size());
          for (Scalar test : loop.tests) {
            if (!test.isTrue()) {
              return;
            }
          }
          run(level + 1, body);
        });
    compiler.nesting.leave();
  }

  private final class Scan extends Loop {
    final RowSource source;
    private final Cursor cursor;
    private final List<Scalar> keys = new ArrayList<>();
    private final List<Scalar> probes = new ArrayList<>();
    private final Supplier<Map<Object[], List<Object[]>>> index =
        CatalogCompiler.once(this::buildIndex);

    Scan(RowSource source, Cursor cursor) {
      this.source = source;
      this.cursor = cursor;
      sets.set(cursor.number);
    }

    /** Collects the equalities between this source and known values; false if there is none. */
    boolean findKeys(BitSet unset) {
      for (Condition condition : conditions) {
        for (int i = 0; i < condition.sides.size() && source.uses().isEmpty(); i++) {
          Scalar key = condition.sides.get(i);
          Scalar probe = condition.sides.get(1 - i);
          if (key.uses().equals(sets) && !probe.uses().intersects(unset)) {
            keys.add(key);
            probes.add(probe);
          }
        }
      }
      return !keys.isEmpty();
    }

    private Map<Object[], List<Object[]>> buildIndex() {
      Map<Object[], List<Object[]>> built = new TreeMap<>(compiler.order);
      for (Object[] row : source.rows().get()) {
        cursor.row = row;
        built
            .computeIfAbsent(compiler.keep(compiler.evaluate(keys)), any -> new ArrayList<>(1))
            .add(row);
      }
      return built;
    }

    @Override
    void run(Runnable body) {
      List<Object[]> rows =
          keys.isEmpty()
              ? source.rows().get()
              : index.get().getOrDefault(compiler.evaluate(probes), List.of());
      for (Object[] row : rows) {
        cursor.row = row;
        body.run();
      }
    }
  }

  private static final class OuterLoop extends Loop {
    private final JoinPlan optional;
    private boolean hasMatch;

    OuterLoop(JoinPlan optional) {
      this.optional = optional;
      optional.cursors.forEach(cursor -> sets.set(cursor.number));
      optional.orderLoops();
    }

    @Override
    void run(Runnable body) {
      hasMatch = false;
      optional.run(
          () -> {
            hasMatch = true;
            body.run();
          });
      if (!hasMatch) {
        optional.cursors.forEach(cursor -> cursor.row = null);
        body.run();
      }
    }
  }
}
