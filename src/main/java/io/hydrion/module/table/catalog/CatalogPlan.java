package io.hydrion.module.table.catalog;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.catalog.CatalogSyntax.Name;
import io.hydrion.module.table.data.SqlState;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The compiled form of a catalog query: closures that read the current rows of cursors. Each knows
 * the cursors that it {@code uses}, by their numbers. One that uses none is computed only once.
 */
interface CatalogPlan {
  /** The current row of an item of FROM, or the current arguments of a function. */
  final class Cursor {
    final int number;

    /** Null stands for a row of NULLs. */
    Object @Nullable [] row;

    Cursor(int number) {
      this.number = number;
    }

    @Nullable Object get(int column) {
      return row == null ? null : row[column];
    }
  }

  /** Computes a value. */
  interface Computation {
    @Nullable Object get();
  }

  /**
   * A compiled term.
   *
   * @param onCast learns the type to which the term is converted, as a parameter must
   */
  record Scalar(
      CatalogType type, Computation computation, BitSet uses, Consumer<CatalogType> onCast) {
    Scalar(CatalogType type, Computation computation) {
      this(type, computation, new BitSet(), any -> {});
    }

    @Nullable Object get() {
      return computation.get();
    }

    boolean isTrue() {
      return Boolean.TRUE.equals(get());
    }
  }

  record Heading(String name, CatalogType type) {}

  /** A compiled query. Callers must not change the rows. */
  record RowSource(List<Heading> columns, Supplier<List<Object[]>> rows, BitSet uses) {
    RowSource(List<Heading> columns, Supplier<List<Object[]>> rows) {
      this(columns, rows, new BitSet());
    }
  }

  /**
   * A column that a name may refer to.
   *
   * @param isMerged whether USING has merged it with another, so that its name needs the table's
   */
  record Variable(String table, Heading heading, Cursor cursor, int index, boolean isMerged) {
    boolean isIn(@Nullable String qualifier) {
      return qualifier == null ? !isMerged : qualifier.equals(table);
    }
  }

  /**
   * The names that a part of a query can see.
   *
   * @param tables compile a common table expression, anew for each reference
   * @param select computes aggregates, row numbers and sets; null where they are not allowed
   */
  record Scope(
      @Nullable Scope outer,
      List<Variable> variables,
      Map<String, Supplier<RowSource>> tables,
      @Nullable SelectPlan select) {
    static final Scope EMPTY = new Scope(null, List.of(), Map.of(), null);

    Scope with(List<Variable> inner) {
      return new Scope(this, inner, Map.of(), null);
    }

    Scope with(String table, Supplier<RowSource> source) {
      return new Scope(this, List.of(), Map.of(table, source), null);
    }

    @Nullable Variable find(Name name, Budget budget) {
      budget.spend(1L + variables.size());
      List<Variable> found =
          variables.stream()
              .filter(each -> each.isIn(name.table()) && each.heading.name.equals(name.column()))
              .toList();
      if (found.size() > 1) {
        throw SqlState.AMBIGUOUS_COLUMN.error(
            "column reference \"%s\" is ambiguous", name.column());
      }
      return !found.isEmpty() ? found.getFirst() : outer == null ? null : outer.find(name, budget);
    }
  }
}
