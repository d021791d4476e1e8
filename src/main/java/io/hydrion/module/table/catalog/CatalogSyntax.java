package io.hydrion.module.table.catalog;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** The syntax tree of a catalog query. */
interface CatalogSyntax {
  Term NULL = new Constant(null, CatalogType.UNKNOWN);
  Term TRUE = new Constant(true, CatalogType.BOOL);

  /** A scalar expression. */
  sealed interface Term {}

  record Constant(@Nullable Object value, CatalogType type) implements Term {}

  record Parameter(int number) implements Term {}

  record Name(@Nullable String table, String column) implements Term {}

  record Star(@Nullable String table) implements Term {}

  /** A cast. The modifiers are a length, or a precision and a scale. */
  record Cast(Term value, CatalogType type, List<Term> modifiers) implements Term {}

  /** A function or an operator. Operators that are keywords have upper-case names. */
  record Call(String name, List<Term> arguments) implements Term {
    Call(String name, Term... arguments) {
      this(name, List.of(arguments));
    }
  }

  /** A comparison with ANY or ALL elements of an array. */
  record Quantified(String operator, boolean isAll, Term left, Term array) implements Term {}

  record Subquery(Use use, Query query) implements Term {
    enum Use {
      SCALAR,
      EXISTS,
      ARRAY
    }
  }

  record Aggregate(Call call, boolean isDistinct, List<SortKey> order, Term filter)
      implements Term {}

  record RowNumber(List<Term> partition, List<SortKey> order) implements Term {}

  record SortKey(Term term, boolean isDescending, boolean nullsFirst) {}

  record Item(Term term, String name) {}

  /** An expression that yields rows. */
  sealed interface Query {}

  /**
   * A SELECT.
   *
   * @param distinct the terms of DISTINCT ON; empty for DISTINCT, and null for neither
   */
  record Select(
      @Nullable List<Term> distinct,
      List<Item> items,
      @Nullable From from,
      Term where,
      List<Term> groups,
      @Nullable Term having,
      List<SortKey> order)
      implements Query {
    static Select of(List<Item> items, @Nullable From from) {
      return new Select(null, items, from, TRUE, List.of(), null, List.of());
    }

    Select orderBy(List<SortKey> keys) {
      return new Select(distinct, items, from, where, groups, having, keys);
    }
  }

  record SetOperation(String operator, boolean isAll, Query left, Query right) implements Query {}

  record Limit(Query query, Term count, Term offset) implements Query {}

  record With(String name, List<String> columns, boolean isRecursive, Query query, Query body)
      implements Query {}

  record RelationName(@Nullable String schema, String name) implements Query {}

  record FunctionRows(Call call, String column, boolean hasOrdinality) implements Query {}

  /** A FROM clause, or a part of one. */
  sealed interface From {}

  record Source(Query query, boolean isLateral, String alias, List<String> columns)
      implements From {}

  record Join(Side side, From left, From right, Term on, List<String> using) implements From {
    enum Side {
      INNER,
      LEFT,
      RIGHT
    }
  }
}
