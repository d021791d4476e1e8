package io.hydrion.module.table.catalog;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.catalog.CatalogPlan.Cursor;
import io.hydrion.module.table.catalog.CatalogPlan.Heading;
import io.hydrion.module.table.catalog.CatalogPlan.RowSource;
import io.hydrion.module.table.catalog.CatalogPlan.Scalar;
import io.hydrion.module.table.catalog.CatalogPlan.Scope;
import io.hydrion.module.table.catalog.CatalogPlan.Variable;
import io.hydrion.module.table.catalog.CatalogSyntax.Call;
import io.hydrion.module.table.catalog.CatalogSyntax.FunctionRows;
import io.hydrion.module.table.catalog.CatalogSyntax.Item;
import io.hydrion.module.table.catalog.CatalogSyntax.Limit;
import io.hydrion.module.table.catalog.CatalogSyntax.Query;
import io.hydrion.module.table.catalog.CatalogSyntax.RelationName;
import io.hydrion.module.table.catalog.CatalogSyntax.Select;
import io.hydrion.module.table.catalog.CatalogSyntax.SetOperation;
import io.hydrion.module.table.catalog.CatalogSyntax.With;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Compiles one catalog query, with the views and functions that it uses, to a {@link CatalogPlan}.
 */
final class CatalogCompiler {
  /** The estimated heap size of one compiled term, query or column. */
  private static final int NODE_BYTES = 256;

  final Budget budget;
  final Comparator<@Nullable Object> order;
  final NestingLimit nesting = new NestingLimit();
  final TermCompiler terms;
  final CallCompiler calls = new CallCompiler(this);

  private final BaseTables baseTables;
  private final Map<RelationName, RowSource> relations = new HashMap<>();
  private int cursors;

  /** The cursors that have been used so far by the term or query that is being compiled. */
  private BitSet uses = new BitSet();

  CatalogCompiler(CatalogContents contents, List<Scalar> parameters, Budget budget) {
    this.budget = budget;
    order = (left, right) -> CatalogValues.compare(left, right, budget);
    baseTables = new BaseTables(contents, budget);
    terms = new TermCompiler(this, parameters);
  }

  Cursor newCursor() {
    return new Cursor(cursors++);
  }

  /** Returns a term that reads a column of a cursor's current row. */
  Scalar read(Cursor cursor, int column, CatalogType type) {
    reserveNodes(1);
    Scalar scalar = new Scalar(type, () -> cursor.get(column));
    scalar.uses().set(cursor.number);
    uses.set(cursor.number);
    return scalar;
  }

  Scalar read(Variable variable) {
    return read(variable.cursor(), variable.index(), variable.heading().type());
  }

  void reserveNodes(long count) {
    budget.reserve(count * (NODE_BYTES + cursors / 4));
  }

  /** Runs a step of the compilation, and adds the outer cursors that it uses to {@code used}. */
  <T> T tracking(BitSet used, Supplier<T> step) {
    reserveNodes(1);
    nesting.enter();
    BitSet outer = uses;
    int firstInner = cursors;
    uses = used;
    T compiled = step.get();
    used.clear(firstInner, cursors);
    outer.or(used);
    uses = outer;
    nesting.leave();
    return compiled;
  }

  /** Returns a supplier that computes its result when it is first asked, and then keeps it. */
  static <T> Supplier<T> once(Supplier<T> supplier) {
    List<T> kept = new ArrayList<>(1);
    return () -> {
      if (kept.isEmpty()) {
        kept.add(supplier.get());
      }
      return kept.getFirst();
    };
  }

  /** Computes a row that is needed only briefly. */
  Object[] evaluate(List<Scalar> scalars) {
    budget.spend(scalars.size());
    Object[] row = new Object[scalars.size()];
    Arrays.setAll(row, i -> scalars.get(i).get());
    return row;
  }

  /**
   * Counts the memory of a row until the query ends. Its strings and arrays are counted already.
   */
  Object[] keep(Object[] row) {
    budget.reserve(64 + 8L * row.length);
    return row;
  }

  RowSource query(Query query, Scope scope) {
    BitSet used = new BitSet();
    RowSource source =
        tracking(
            used,
            () ->
                switch (query) {
                  case Select select -> new SelectPlan(this, select, scope).source();
                  case RelationName name -> relation(name, scope);
                  case FunctionRows function -> functionRows(function, scope);
                  case Limit limit -> limit(limit, scope);
                  case With with ->
                      query(with.body(), scope.with(with.name(), () -> commonTable(with, scope)));
                  case SetOperation set ->
                      combine(set, query(set.left(), scope), query(set.right(), scope));
                });
    reserveNodes(source.columns().size());
    return new RowSource(
        source.columns(), used.isEmpty() ? once(source.rows()) : source.rows(), used);
  }

  private RowSource relation(RelationName name, Scope scope) {
    for (Scope at = scope; at != null && name.schema() == null; at = at.outer()) {
      Supplier<RowSource> table = at.tables().get(name.name());
      if (table != null) {
        return table.get();
      }
    }
    RelationName qualified = CatalogDefinitions.qualify(name);
    CatalogDefinitions.Relation relation = CatalogDefinitions.get().relations.get(qualified);
    if (relation == null) {
      throw SqlState.UNDEFINED_TABLE.error(
          "\"%s\" is not one of Hydrion's system catalogs, and a catalog query can read only those",
          name.name());
    }
    RowSource source = relations.get(qualified);
    if (source == null) {
      source =
          relation.query() == null
              ? new RowSource(relation.columns(), once(() -> baseTables.rows(qualified)))
              : query(relation.query(), Scope.EMPTY);
      relations.put(qualified, source);
    }
    return source;
  }

  private RowSource functionRows(FunctionRows function, Scope scope) {
    // A function with several columns, such as pg_get_keywords(), is defined as a view.
    RelationName view = new RelationName("pg_catalog", function.call().name());
    if (CatalogDefinitions.get().relations.containsKey(view)) {
      return relation(view, scope);
    }
    // Given several arrays, unnest returns a column for each.
    Call call = function.call();
    List<Item> items =
        call.name().equals("unnest") && call.arguments().size() > 1
            ? call.arguments().stream()
                .map(array -> new Item(new Call("unnest", array), "unnest"))
                .toList()
            : List.of(new Item(call, function.column()));
    RowSource values = query(Select.of(items, null), scope);
    if (!function.hasOrdinality()) {
      return values;
    }
    List<Heading> columns = new ArrayList<>(values.columns());
    columns.add(new Heading("ordinality", CatalogType.INT8));
    return new RowSource(
        columns,
        () -> {
          List<Object[]> rows = new ArrayList<>();
          for (Object[] row : values.rows().get()) {
            Object[] numbered = Arrays.copyOf(row, columns.size());
            numbered[items.size()] = rows.size() + 1L;
            rows.add(keep(numbered));
          }
          return rows;
        });
  }

  private RowSource limit(Limit limit, Scope scope) {
    RowSource source = query(limit.query(), scope);
    Scalar count = terms.compile(limit.count(), scope.with(List.of()), CatalogType.INT8);
    Scalar offset = terms.compile(limit.offset(), scope.with(List.of()), CatalogType.INT8);
    return new RowSource(
        source.columns(),
        () -> {
          List<Object[]> rows = source.rows().get();
          int from = rowCount(offset, 0, rows.size());
          return rows.subList(from, from + rowCount(count, rows.size(), rows.size() - from));
        });
  }

  private static int rowCount(Scalar scalar, long ifNull, int max) {
    long count = scalar.get() instanceof Long given ? given : ifNull;
    if (count < 0) {
      throw TableException.value("LIMIT and OFFSET must not be negative");
    }
    return (int) Math.min(count, max);
  }

  /** Renames the first columns, and gives a type to those that have none yet. */
  static List<Heading> rename(List<Heading> columns, List<String> names) {
    return IntStream.range(0, columns.size())
        .mapToObj(
            i ->
                new Heading(
                    i < names.size() ? names.get(i) : columns.get(i).name(),
                    columns.get(i).type().resolved()))
        .toList();
  }

  private RowSource commonTable(With with, Scope scope) {
    RowSource source =
        with.isRecursive()
                && with.query() instanceof SetOperation set
                && set.operator().equals("union")
            ? recursive(with, set, scope)
            : query(with.query(), scope);
    return new RowSource(rename(source.columns(), with.columns()), source.rows());
  }

  private RowSource recursive(With with, SetOperation union, Scope scope) {
    RowSource start = query(union.left(), scope);
    List<Heading> columns = rename(start.columns(), with.columns());
    List<Object[]> newest = new ArrayList<>();
    Cursor round = newCursor();
    Supplier<RowSource> self =
        () -> {
          uses.set(round.number);
          return new RowSource(columns, () -> newest);
        };
    RowSource step = query(union.right(), scope.with(with.name(), self));
    if (!step.uses().get(round.number)) {
      return combine(union, start, step);
    }
    Supplier<List<Object[]>> next = convert(step, columns);
    return new RowSource(
        columns,
        () -> {
          List<Object[]> all = new ArrayList<>();
          Set<Object[]> seen = new TreeSet<>(order);
          for (List<Object[]> found = start.rows().get();
              !found.isEmpty();
              found = newest.isEmpty() ? List.of() : next.get()) {
            newest.clear();
            found.stream().filter(row -> union.isAll() || seen.add(row)).forEach(newest::add);
            all.addAll(newest);
          }
          return all;
        });
  }

  private RowSource combine(SetOperation set, RowSource left, RowSource right) {
    List<Heading> columns = new ArrayList<>();
    for (int i = 0; i < Math.min(left.columns().size(), right.columns().size()); i++) {
      Heading column = left.columns().get(i);
      columns.add(new Heading(column.name(), column.type().common(right.columns().get(i).type())));
    }
    Supplier<List<Object[]>> first = convert(left, columns);
    Supplier<List<Object[]>> second = convert(right, columns);
    return new RowSource(
        columns,
        () -> {
          List<Object[]> rows = new ArrayList<>(first.get());
          if (set.operator().equals("union")) {
            rows.addAll(second.get());
          } else {
            Set<Object[]> others = new TreeSet<>(order);
            others.addAll(second.get());
            rows.removeIf(row -> others.contains(row) == set.operator().equals("except"));
          }
          return set.isAll()
              ? rows
              : rows.stream().filter(new TreeSet<Object[]>(order)::add).toList();
        });
  }

  /** Casts a query's rows to the types of the given columns. */
  Supplier<List<Object[]>> convert(RowSource source, List<Heading> columns) {
    if (source.columns().size() != columns.size()) {
      throw SqlState.SYNTAX_ERROR.error(
          "the combined queries must have the same number of columns");
    }
    Cursor cursor = newCursor();
    List<Scalar> casts = new ArrayList<>();
    for (int i = 0; i < columns.size(); i++) {
      casts.add(calls.cast(read(cursor, i, source.columns().get(i).type()), columns.get(i).type()));
    }
    return () -> {
      List<Object[]> rows = new ArrayList<>();
      for (Object[] row : source.rows().get()) {
        cursor.row = row;
        rows.add(keep(evaluate(casts)));
      }
      return rows;
    };
  }
}
