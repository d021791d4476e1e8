package io.hydrion.module.table.catalog;

import static java.util.Objects.requireNonNull;

import io.hydrion.module.table.catalog.CatalogPlan.Cursor;
import io.hydrion.module.table.catalog.CatalogPlan.Heading;
import io.hydrion.module.table.catalog.CatalogPlan.RowSource;
import io.hydrion.module.table.catalog.CatalogPlan.Scalar;
import io.hydrion.module.table.catalog.CatalogPlan.Scope;
import io.hydrion.module.table.catalog.CatalogPlan.Variable;
import io.hydrion.module.table.catalog.CatalogSyntax.Aggregate;
import io.hydrion.module.table.catalog.CatalogSyntax.Constant;
import io.hydrion.module.table.catalog.CatalogSyntax.Item;
import io.hydrion.module.table.catalog.CatalogSyntax.Name;
import io.hydrion.module.table.catalog.CatalogSyntax.RowNumber;
import io.hydrion.module.table.catalog.CatalogSyntax.Select;
import io.hydrion.module.table.catalog.CatalogSyntax.SortKey;
import io.hydrion.module.table.catalog.CatalogSyntax.Star;
import io.hydrion.module.table.catalog.CatalogSyntax.Term;
import io.hydrion.module.table.data.SqlState;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Runs a SELECT in SQL's order: join, group, number the rows, expand sets, sort, and remove
 * duplicates. A <i>tuple</i> between these steps has the rows of all cursors of the SELECT.
 */
final class SelectPlan {
  private record Ordering(List<SortKey> keys, List<Scalar> values) {}

  private record Window(List<Scalar> partition, Ordering ordering) {}

  private final CatalogCompiler compiler;
  private final JoinPlan join;
  private final Scope inputs;
  private final Scope results;
  private final List<Cursor> cursors;

  // Each of these cursors has one column for each element of the list below it.
  private final Cursor aggregated;
  private final List<Function<List<Object[]>, Object[]>> aggregates = new ArrayList<>();
  private final Cursor numbered;
  private final List<Window> windows = new ArrayList<>();
  private final Cursor expanded;
  private final List<Scalar> sets = new ArrayList<>();

  private final List<String> names = new ArrayList<>();
  private final List<Scalar> outputs = new ArrayList<>();
  private final List<Scalar> groups;
  private final @Nullable Scalar having;
  private final Ordering ordering;
  private final @Nullable List<Scalar> distinct;

  SelectPlan(CatalogCompiler compiler, Select select, Scope outer) {
    this.compiler = compiler;
    join = JoinPlan.of(compiler, select.from(), select.where(), outer);
    inputs = outer.with(join.variables);
    results = new Scope(outer, join.variables, Map.of(), this);
    aggregated = compiler.newCursor();
    numbered = compiler.newCursor();
    expanded = compiler.newCursor();
    cursors = new ArrayList<>(join.cursors);
    cursors.addAll(List.of(aggregated, numbered, expanded));
    select.items().forEach(this::addOutput);
    groups = select.groups().stream().map(this::groupKey).toList();
    having =
        select.having() == null
            ? null
            : compiler.terms.compile(select.having(), results, CatalogType.BOOL);
    ordering = ordering(select.order(), this::outputOrTerm);
    distinct =
        select.distinct() == null
            ? null
            : select.distinct().stream().map(this::outputOrTerm).toList();
  }

  RowSource source() {

    return new RowSource(
        IntStream.range(0, names.size())
            .mapToObj(i -> new Heading(names.get(i), outputs.get(i).type()))
            .toList(),
        this::rows);
  }

  private boolean isGrouped() {
    return !groups.isEmpty() || !aggregates.isEmpty() || having != null;
  }

  private void addOutput(Item item) {
    if (!(item.term() instanceof Star star)) {
      names.add(item.name());
      outputs.add(compiler.terms.compile(item.term(), results));
      return;
    }
    List<Variable> all = join.variables.stream().filter(each -> each.isIn(star.table())).toList();
    if (all.isEmpty()) {
      throw SqlState.UNDEFINED_TABLE.error("* refers to no table");
    }
    for (Variable variable : all) {
      names.add(variable.heading().name());
      outputs.add(compiler.read(variable));
    }
  }

  private Scalar groupKey(Term term) {
    boolean isInput =
        term instanceof Name name
            && Scope.EMPTY.with(join.variables).find(name, compiler.budget) != null;
    Scalar key = isInput ? compiler.terms.compile(term, inputs) : outputOrTerm(term);
    if (key.uses().length() > aggregated.number) {
      throw SqlState.GROUPING_ERROR.error("GROUP BY can't have aggregates, row numbers or sets");
    }
    return key;
  }

  /** Compiles a term that may also be the name or the position of an output column. */
  private Scalar outputOrTerm(Term term) {
    if (term instanceof Constant constant && constant.value() instanceof Long position) {
      if (position < 1 || position > outputs.size()) {
        throw SqlState.UNDEFINED_COLUMN.error("position %s is not in the select list", position);
      }
      return outputs.get(position.intValue() - 1);
    }
    int index =
        term instanceof Name name && name.table() == null ? names.indexOf(name.column()) : -1;
    return index >= 0 ? outputs.get(index) : compiler.terms.compile(term, results);
  }

  private static Ordering ordering(List<SortKey> keys, Function<Term, Scalar> compile) {
    return new Ordering(keys, keys.stream().map(SortKey::term).map(compile).toList());
  }

  /** Compiles an aggregate as an ordinary function on the array of its group's values. */
  Scalar aggregate(Aggregate aggregate) {
    List<Scalar> arguments = compiler.terms.compile(aggregate.call().arguments(), inputs);
    Scalar value = arguments.getFirst();
    Scalar filter = compiler.terms.compile(aggregate.filter(), inputs, CatalogType.BOOL);
    BitSet uses = (BitSet) filter.uses().clone();
    arguments.forEach(argument -> uses.or(argument.uses()));
    // The cursors of outer queries have lower numbers. Such an aggregate belongs to one of those.
    if (!uses.isEmpty() && cursors.stream().allMatch(own -> own.number >= uses.length())) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "an aggregate in a subquery can't have only columns of the outer query");
    }
    List<SortKey> keys =
        aggregate.isDistinct() && aggregate.order().isEmpty()
            ? List.of(new SortKey(aggregate.call().arguments().getFirst(), false, false))
            : aggregate.order();
    Ordering order = ordering(keys, term -> compiler.terms.compile(term, inputs));
    aggregates.add(
        group -> {
          List<@Nullable Object> values = new ArrayList<>();
          Set<@Nullable Object> seen = new TreeSet<>(compiler.order);
          for (Object[] tuple : sort(group, order)) {
            restore(tuple);
            if (filter.isTrue() && (!aggregate.isDistinct() || seen.add(value.get()))) {
              values.add(value.get());
            }
          }
          return compiler.keep(values.toArray());
        });
    arguments.set(0, compiler.read(aggregated, aggregates.size() - 1, value.type().array()));
    Scalar result = compiler.calls.compile(aggregate.call().name(), arguments, null);
    // Overloads don't tell the integer types apart, but only the sum of int8 is a numeric.
    return aggregate.call().name().equals("sum") && value.type().equals(CatalogType.INT8)
        ? compiler.calls.cast(result, CatalogType.NUMERIC)
        : result;
  }

  Scalar rowNumber(RowNumber window) {
    windows.add(
        new Window(
            compiler.terms.compile(window.partition(), results),
            ordering(window.order(), term -> compiler.terms.compile(term, results))));
    return compiler.read(numbered, windows.size() - 1, CatalogType.INT8);
  }

  /** Returns a term that takes each element of an array in turn, in a row of its own. */
  Scalar expand(Scalar array, List<Scalar> arguments) {
    if (arguments.stream().anyMatch(argument -> argument.uses().get(expanded.number))) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error("functions that return sets can't be nested");
    }
    sets.add(array);
    return compiler.read(expanded, sets.size() - 1, array.type().element());
  }

  private List<Object[]> rows() {
    List<Object[]> joined = new ArrayList<>();
    join.run(() -> joined.add(capture()));
    List<Object[]> tuples = isGrouped() ? group(joined) : joined;
    for (int i = 0; i < windows.size(); i++) {
      tuples = number(tuples, i);
    }
    List<Object[]> rows = new ArrayList<>();
    Set<Object[]> seen = new TreeSet<>(compiler.order);
    for (Object[] tuple : sort(sets.isEmpty() ? tuples : expandSets(tuples), ordering)) {
      Object[] row = evaluate(outputs, tuple);
      if (distinct == null || seen.add(distinct.isEmpty() ? row : evaluate(distinct, tuple))) {
        rows.add(row);
      }
    }
    return rows;
  }

  private Object[] capture() {
    Object[] tuple = new Object[cursors.size()];
    Arrays.setAll(tuple, i -> cursors.get(i).row);
    return compiler.keep(tuple);
  }

  private void restore(Object[] tuple) {
    compiler.budget.spend(tuple.length);
    for (int i = 0; i < tuple.length; i++) {
      cursors.get(i).row = (Object[]) tuple[i];
    }
  }

  private Object[] evaluate(List<Scalar> scalars, Object[] tuple) {
    restore(tuple);
    return compiler.keep(compiler.evaluate(scalars));
  }

  private Collection<List<Object[]>> partition(List<Object[]> tuples, List<Scalar> keys) {
    Map<Object[], List<Object[]>> parts = new TreeMap<>(compiler.order);
    tuples.forEach(
        tuple ->
            parts.computeIfAbsent(evaluate(keys, tuple), any -> new ArrayList<>(1)).add(tuple));
    return keys.isEmpty() ? List.of(tuples) : parts.values();
  }

  private List<Object[]> group(List<Object[]> tuples) {
    List<Object[]> kept = new ArrayList<>();
    for (List<Object[]> group : partition(tuples, groups)) {
      restore(group.isEmpty() ? new Object[cursors.size()] : group.getFirst());
      aggregated.row = aggregates.stream().map(aggregate -> aggregate.apply(group)).toArray();
      if (having == null || having.isTrue()) {
        kept.add(capture());
        checkDetermined(group);
      }
    }
    return kept;
  }

  /**
   * Checks that a group has one value for each output. Tools rely on keys that are not declared
   * here.
   */
  private void checkDetermined(List<Object[]> group) {
    List<Scalar> plain =
        outputs.stream().filter(output -> output.uses().length() <= aggregated.number).toList();
    if (partition(group, plain).size() > 1) {
      throw SqlState.GROUPING_ERROR.error(
          "a column must appear in GROUP BY or be used in an aggregate");
    }
  }

  private List<Object[]> number(List<Object[]> tuples, int window) {
    List<Object[]> all = new ArrayList<>();
    for (List<Object[]> part : partition(tuples, windows.get(window).partition)) {
      long number = 0;
      for (Object[] tuple : sort(part, windows.get(window).ordering)) {
        restore(tuple);
        numbered.row =
            window == 0 ? compiler.keep(new Object[windows.size()]) : requireNonNull(numbered.row);
        numbered.row[window] = ++number;
        all.add(capture());
      }
    }
    return all;
  }

  /** Expands all sets side by side, padding the shorter ones with NULL. */
  private List<Object[]> expandSets(List<Object[]> tuples) {
    List<Object[]> all = new ArrayList<>();
    for (Object[] tuple : tuples) {
      Object[] arrays = evaluate(sets, tuple);
      int count =
          Arrays.stream(arrays)
              .mapToInt(array -> array instanceof Object[] set ? set.length : 0)
              .max()
              .orElse(0);
      for (int i = 0; i < count; i++) {
        int index = i;
        expanded.row =
            compiler.keep(
                CatalogValues.map(arrays, array -> BuiltInFunctions.element(array, index)));
        all.add(capture());
      }
    }
    return all;
  }

  private List<Object[]> sort(List<Object[]> tuples, Ordering by) {
    return by.keys.isEmpty()
        ? tuples
        : tuples.stream()
            .map(tuple -> Map.entry(evaluate(by.values, tuple), tuple))
            .sorted((left, right) -> compare(left.getKey(), right.getKey(), by.keys))
            .map(Map.Entry::getValue)
            .toList();
  }

  private int compare(Object[] left, Object[] right, List<SortKey> keys) {
    for (int i = 0; i < left.length; i++) {
      int order = compiler.order.compare(left[i], right[i]);
      if (order != 0) {
        boolean hasNull = left[i] == null || right[i] == null;
        return (hasNull ? keys.get(i).nullsFirst() : keys.get(i).isDescending()) ? -order : order;
      }
    }
    return 0;
  }
}
