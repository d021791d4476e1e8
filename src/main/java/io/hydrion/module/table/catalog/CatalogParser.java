package io.hydrion.module.table.catalog;

import static io.hydrion.module.table.catalog.CatalogSyntax.NULL;
import static io.hydrion.module.table.catalog.CatalogSyntax.TRUE;

import io.hydrion.module.table.catalog.CatalogSyntax.Aggregate;
import io.hydrion.module.table.catalog.CatalogSyntax.Call;
import io.hydrion.module.table.catalog.CatalogSyntax.Cast;
import io.hydrion.module.table.catalog.CatalogSyntax.From;
import io.hydrion.module.table.catalog.CatalogSyntax.FunctionRows;
import io.hydrion.module.table.catalog.CatalogSyntax.Item;
import io.hydrion.module.table.catalog.CatalogSyntax.Join;
import io.hydrion.module.table.catalog.CatalogSyntax.Limit;
import io.hydrion.module.table.catalog.CatalogSyntax.Name;
import io.hydrion.module.table.catalog.CatalogSyntax.Query;
import io.hydrion.module.table.catalog.CatalogSyntax.RelationName;
import io.hydrion.module.table.catalog.CatalogSyntax.RowNumber;
import io.hydrion.module.table.catalog.CatalogSyntax.Select;
import io.hydrion.module.table.catalog.CatalogSyntax.SetOperation;
import io.hydrion.module.table.catalog.CatalogSyntax.SortKey;
import io.hydrion.module.table.catalog.CatalogSyntax.Source;
import io.hydrion.module.table.catalog.CatalogSyntax.Star;
import io.hydrion.module.table.catalog.CatalogSyntax.Subquery;
import io.hydrion.module.table.catalog.CatalogSyntax.Term;
import io.hydrion.module.table.catalog.CatalogSyntax.With;
import io.hydrion.module.table.sql.text.SqlToken;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Parses the clauses of a catalog query by recursive descent. */
final class CatalogParser {
  final TermParser terms;
  private final CatalogTokens in;
  private final NestingLimit nesting = new NestingLimit();

  CatalogParser(CatalogTokens in) {
    this.in = in;
    terms = new TermParser(in, this::query, nesting);
  }

  Query statement() {
    Query query = query();
    in.accept(";");
    if (!in.isAt(SqlToken.Kind.END)) {
      throw in.unexpected();
    }
    return query;
  }

  Query query() {
    nesting.enter();
    Query query = in.accept("with") ? with(in.accept("recursive")) : limited(sorted(union()));
    nesting.leave();
    return query;
  }

  private Query with(boolean isRecursive) {
    nesting.enter();
    String name = in.name();
    List<String> columns = columnNames();
    in.expect("as");
    in.accept("materialized");
    in.expect("(");
    Query query = in.close(query());
    Query body = in.accept(",") ? with(isRecursive) : query();
    nesting.leave();
    return new With(name, columns, isRecursive, query, body);
  }

  private List<String> columnNames() {
    return in.accept("(") ? in.close(in.list(in::name)) : List.of();
  }

  private Query sorted(Query query) {
    List<SortKey> order = terms.orderBy();
    if (order.isEmpty()) {
      return query;
    }
    List<Item> all = List.of(new Item(new Star(null), ""));
    return (query instanceof Select select
            ? select
            : Select.of(all, new Source(query, false, "", List.of())))
        .orderBy(order);
  }

  private Query limited(Query query) {
    Term count = NULL;
    Term offset = NULL;
    while (true) {
      if (in.accept("offset")) {
        offset = terms.term();
      } else if (in.accept("limit") || in.accept("fetch", "first") || in.accept("fetch", "next")) {
        count = in.accept("all") ? NULL : terms.term();
      } else {
        return count.equals(NULL) && offset.equals(NULL) ? query : new Limit(query, count, offset);
      }
      in.acceptAny("row", "rows");
      in.accept("only");
    }
  }

  private Query union() {
    return setOperations(() -> setOperations(this::operand, "intersect"), "union", "except");
  }

  private Query setOperations(Supplier<Query> operand, String... operators) {
    Query query = operand.get();
    while (Stream.of(operators).anyMatch(in::isAt)) {
      String operator = in.name();
      boolean isAll = operator.equals("union") && in.accept("all");
      query = new SetOperation(operator, isAll, query, operand.get());
    }
    return query;
  }

  private Query operand() {
    if (in.accept("(")) {
      return in.close(query());
    } else if (in.accept("values")) {
      return unionAll(in.list(this::row));
    }
    in.expect("select");
    List<Term> distinct = null;
    if (in.acceptAny("distinct", "all").equals("distinct")) {
      distinct = in.accept("on", "(") ? in.close(in.list(terms::term)) : List.of();
    }
    return new Select(
        distinct,
        in.isAt("from") ? List.of() : in.list(this::item),
        in.accept("from")
            ? in.list(this::joins).stream().reduce(CatalogParser::cross).orElseThrow()
            : null,
        in.accept("where") ? terms.term() : TRUE,
        in.accept("group", "by") ? in.list(terms::term) : List.of(),
        in.accept("having") ? terms.term() : null,
        List.of());
  }

  /** Combines rows in a balanced tree, so that their number does not count as nesting. */
  private static Query unionAll(List<Query> rows) {
    int half = rows.size() / 2;
    return half == 0
        ? rows.getFirst()
        : new SetOperation(
            "union",
            true,
            unionAll(rows.subList(0, half)),
            unionAll(rows.subList(half, rows.size())));
  }

  private Query row() {
    in.expect("(");
    List<Item> items = new ArrayList<>();
    in.close(in.list(terms::term))
        .forEach(term -> items.add(new Item(term, "column" + (items.size() + 1))));
    return Select.of(items, null);
  }

  private Item item() {
    Term term = terms.term();
    return new Item(term, alias(columnName(term)));
  }

  private String alias(String otherwise) {
    return in.accept("as") || in.isAtUnreservedName() ? in.name() : otherwise;
  }

  /** Returns the name that PostgreSQL gives to a column without an alias. */
  private static String columnName(Term term) {
    Term inner = term;
    while (inner instanceof Cast
        || (inner instanceof Call call
            && call.name().equals("[]")
            && call.arguments().size() == 2)) {
      inner = inner instanceof Cast cast ? cast.value() : ((Call) inner).arguments().getFirst();
    }
    return switch (inner) {
      case Name name -> name.column();
      case Call call when call.name().matches("[.a-z_].*") -> call.name().replace(".", "");
      case Aggregate aggregate -> aggregate.call().name();
      case RowNumber unused -> "row_number";
      case Subquery subquery when subquery.use() != Subquery.Use.SCALAR ->
          Bytes.lower(subquery.use().name());
      case Subquery(var unused, Select select) when select.items().size() == 1 ->
          select.items().getFirst().name();
      default -> term instanceof Cast cast ? cast.type().name().replace("_", "") : "?column?";
    };
  }

  private static From cross(From left, From right) {
    return new Join(Join.Side.INNER, left, right, TRUE, List.of());
  }

  private From joins() {
    nesting.enter();
    From from = source();
    while (Stream.of("join", "inner", "left", "right", "cross").anyMatch(in::isAt)) {
      String side = in.isAt("join") ? "inner" : in.name();
      in.accept("outer");
      in.expect("join");
      from =
          side.equals("cross")
              ? cross(from, source())
              : join(Join.Side.valueOf(Bytes.upper(side)), from, joins());
    }
    nesting.leave();
    return from;
  }

  private From join(Join.Side side, From left, From right) {
    if (in.accept("using", "(")) {
      return new Join(side, left, right, TRUE, in.close(in.list(in::name)));
    }
    in.expect("on");
    return new Join(side, left, right, terms.term(), List.of());
  }

  private From source() {
    boolean isLateral = in.accept("lateral");
    if (in.accept("(")) {
      return terms.isAtQuery()
          ? new Source(in.close(query()), isLateral, alias(""), columnNames())
          : in.close(joins());
    }
    RelationName name = in.qualifiedName();
    if (!in.accept("(")) {
      return new Source(name, false, alias(name.name()), columnNames());
    }
    Call call = new Call(name.name(), in.close(terms.arguments()));
    boolean hasOrdinality = in.accept("with", "ordinality");
    String alias = alias(name.name());
    return new Source(new FunctionRows(call, alias, hasOrdinality), true, alias, columnNames());
  }
}
