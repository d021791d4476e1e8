package io.hydrion.module.table.sql;

import com.google.common.collect.ImmutableList;
import io.hydrion.module.table.data.TableException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.apache.calcite.plan.RelOptCluster;
import org.apache.calcite.plan.RelOptUtil;
import org.apache.calcite.prepare.Prepare;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.RelRoot;
import org.apache.calcite.rel.core.AggregateCall;
import org.apache.calcite.rel.core.JoinRelType;
import org.apache.calcite.rel.type.RelDataTypeFactory;
import org.apache.calcite.rel.type.RelDataTypeField;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlJoin;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.SqlSelect;
import org.apache.calcite.sql.SqlWithItem;
import org.apache.calcite.sql.fun.SqlQuantifyOperator;
import org.apache.calcite.sql.fun.SqlStdOperatorTable;
import org.apache.calcite.sql.util.SqlBasicVisitor;
import org.apache.calcite.sql.validate.AggregatingSelectScope;
import org.apache.calcite.sql.validate.ListScope;
import org.apache.calcite.sql.validate.SqlQualified;
import org.apache.calcite.sql.validate.SqlValidator;
import org.apache.calcite.sql.validate.SqlValidatorNamespace;
import org.apache.calcite.sql.validate.SqlValidatorScope;
import org.apache.calcite.sql2rel.SqlToRelConverter;
import org.apache.calcite.util.ImmutableBitSet;
import org.apache.calcite.util.Litmus;
import org.jspecify.annotations.Nullable;

/**
 * Calcite's SQL-to-plan converter, with our own handling of subqueries, of their references to
 * outer queries, and of WITH queries that are used several times.
 */
final class Converter extends SqlToRelConverter {
  /** A query, or the left input of a join, while something that may refer to it is converted. */
  private abstract static class Enclosing {
    final OuterValues values = new OuterValues();
    int references;

    /** Returns a column as an expression over this relation's row, or null if it is another's. */
    abstract @Nullable RexNode find(SqlQualified column, SqlValidatorNamespace table);
  }

  /** A converted subquery. One that follows GROUP BY sees other columns than one before it. */
  private record Converted(SqlCall node, Blackboard board, boolean isGrouped, RexNode value) {}

  /** The enclosing relations, the innermost first. */
  private final Deque<Enclosing> enclosing = new ArrayDeque<>();

  /** The joins that are being converted, the innermost first, each with its left input so far. */
  private final Deque<JoinedTables> joins = new ArrayDeque<>();

  /** The queries whose aggregation has been created. */
  private final Set<Blackboard> grouped = new HashSet<>();

  /** The converted subqueries. Calcite repeats one for COALESCE and others. */
  private final List<Converted> subqueries = new ArrayList<>();

  private final RandomCalls random = new RandomCalls();
  private final UnaryOperator<RelNode> rewriter;
  private final IdentityHashMap<SqlNode, Integer> uses = new IdentityHashMap<>();
  private final IdentityHashMap<SqlNode, WithQuery> withQueries = new IdentityHashMap<>();

  /**
   * Creates the converter for one statement.
   *
   * @param rewriter completes a plan that has no subqueries left
   */
  Converter(
      SqlValidator validator,
      Prepare.CatalogReader catalog,
      RelOptCluster cluster,
      Config config,
      UnaryOperator<RelNode> rewriter) {
    super(
        (type, query, path, view) -> {
          throw new IllegalArgumentException("there are no views");
        },
        validator,
        catalog,
        cluster,
        Operators::convertlet,
        config);
    this.rewriter = rewriter;
  }

  /** Converts a validated statement. */
  RelRoot convert(SqlNode statement) {
    statement.accept(
        new SqlBasicVisitor<@Nullable Void>() {
          @Override
          public @Nullable Void visit(SqlIdentifier name) {
            SqlValidatorNamespace table = Objects.requireNonNull(validator).getNamespace(name);
            if (table != null && table.resolve().getNode() instanceof SqlWithItem item) {
              uses.merge(item, 1, Integer::sum);
            }
            return null;
          }
        });
    return convertQuery(statement, false, true);
  }

  /** Completes the plan of a converted query that refers to no outer one. */
  RelNode finish(RelNode query) {
    return rewriter.apply(Subqueries.remove(random.rewrite(query, false)));
  }

  // ---- FROM

  @Override
  protected void convertFrom(
      Blackboard board, @Nullable SqlNode from, @Nullable List<String> names) {
    JoinedTables join = joins.peek();
    if (join != null && from == join.node.getRight()) {
      enclosing.push(join);
      convertTable(board, from, names);
      enclosing.pop();
      if (join.references > 0) {
        board.setRoot(new Lateral(board.root(), join.values), false);
      }
      return;
    }
    convertTable(board, from, names);
    if (join != null && from == join.node.getLeft()) {
      join.left = board.root();
    }
  }

  /** Plans a WITH query with several uses only once, unless it refers to an outer query's row. */
  private void convertTable(
      Blackboard board, @Nullable SqlNode from, @Nullable List<String> names) {
    if (from instanceof SqlJoin join) {
      joins.push(new JoinedTables(join));
      super.convertFrom(board, from, names);
      joins.pop();
      return;
    }
    WithQuery known = withQueries.get(from);
    if (known != null) {
      board.setRoot(new WithQuery(known.query, known.getRowType()), true);
      return;
    }
    int referencesBefore = outerReferences();
    super.convertFrom(board, from, names);
    if (uses.getOrDefault(from, 0) > 1 && outerReferences() == referencesBefore) {
      WithQuery first = new WithQuery(finish(board.root()), board.root().getRowType());
      withQueries.put(from, first);
      board.setRoot(first, true);
    }
  }

  /**
   * Keeps Calcite from moving parts of a condition into the inputs, if it has subqueries or
   * compares a CHAR with another kind of text.
   */
  @Override
  protected RelNode createJoin(
      Blackboard board, RelNode left, RelNode right, RexNode on, JoinRelType type) {
    return right instanceof Lateral
            || Subquery.isIn(on)
            || Algebra.contains(on, CharValues::hasDroppedCasts)
        ? Algebra.join(left, right, type, List.of(on))
        : super.createJoin(board, left, right, on, type);
  }

  /** A join, whose right input may refer to the tables of the left one. */
  private final class JoinedTables extends Enclosing {
    final SqlJoin node;
    @Nullable RelNode left;

    JoinedTables(SqlJoin node) {
      this.node = node;
    }

    @Override
    @Nullable RexNode find(SqlQualified column, SqlValidatorNamespace table) {
      RelNode rows = Objects.requireNonNull(left);
      int start = firstColumn(table, Objects.requireNonNull(validator).getJoinScope(node));
      if (start < 0 || start >= Algebra.width(rows)) {
        return null;
      }
      RelDataTypeField own = table.getRowType().getField(column.suffix().getFirst(), true, false);
      return rexBuilder.makeInputRef(rows, start + Objects.requireNonNull(own).getIndex());
    }
  }

  /**
   * Returns the position of a table among the columns of a FROM clause or a join, or -1. A query
   * that Calcite has repeated has several namespaces for a table, so this compares syntax nodes.
   */
  private static int firstColumn(SqlValidatorNamespace table, SqlValidatorScope scope) {
    int start = 0;
    if (scope instanceof ListScope tables) {
      for (SqlValidatorNamespace child : tables.getChildren()) {
        if (child.getNode() == table.getNode()) {
          return start;
        }
        start += child.getRowType().getFieldCount();
      }
    }
    return -1;
  }

  // ---- GROUP BY

  @Override
  protected RelNode createAggregate(
      Blackboard board,
      ImmutableBitSet keys,
      ImmutableList<ImmutableBitSet> sets,
      List<AggregateCall> calls) {
    grouped.add(board);
    return keepNullable(super.createAggregate(board, keys, sets, calls), calls);
  }

  /**
   * Casts an aggregate's results to nullable types wherever the validator has declared them so.
   * Calcite refers to them with the declared types, but derives the node's types anew. The two
   * differ, for example, for the SUM of a NOT NULL key that one of the grouping sets lacks.
   */
  private RelNode keepNullable(RelNode aggregate, List<AggregateCall> calls) {
    int firstCall = aggregate.getRowType().getFieldCount() - calls.size();
    RelDataTypeFactory.Builder row = typeFactory.builder();
    for (RelDataTypeField field : aggregate.getRowType().getFieldList()) {
      int call = field.getIndex() - firstCall;
      boolean isDeclaredNullable = call >= 0 && calls.get(call).getType().isNullable();
      row.add(field).nullable(isDeclaredNullable || field.getType().isNullable());
    }
    return RelOptUtil.createCastRel(aggregate, row.build(), false);
  }

  // ---- subqueries in expressions

  @Override
  protected @Nullable RexNode convertExtendedExpression(SqlNode node, Blackboard board) {
    if (node instanceof SqlIdentifier name) {
      boolean isColumn = !name.isStar() && board.getValidator().makeNullaryCall(name) == null;
      return isColumn ? outerColumn(name, board) : null;
    }
    if (!(node instanceof SqlCall call) || !isSubquery(call)) {
      return null;
    }
    boolean isGrouped = grouped.contains(board);
    for (Converted known : subqueries) {
      if (known.board == board
          && known.isGrouped == isGrouped
          && known.node.equalsDeep(call, Litmus.IGNORE)) {
        return known.value;
      }
    }
    RexNode value =
        call.operandCount() == 1
            ? subquery(call.getKind(), List.of(), call.operand(0), board)
            : comparison(call, board);
    subqueries.add(new Converted(call, board, isGrouped, value));
    return value;
  }

  private static boolean isSubquery(SqlCall call) {
    return switch (call.getKind()) {
      case SCALAR_QUERY, EXISTS -> true;
      case IN, NOT_IN, SOME, ALL -> !(call.operand(1) instanceof SqlNodeList);
      default -> false;
    };
  }

  /** Converts IN, ANY or ALL, the last as the negation of ANY with the opposite comparison. */
  private RexNode comparison(SqlCall call, Blackboard board) {
    SqlKind written =
        call.getOperator() instanceof SqlQuantifyOperator quantified
            ? quantified.comparisonKind
            : SqlKind.EQUALS;
    SqlKind comparison = call.getKind() == SqlKind.ALL ? written.negateNullSafe() : written;
    List<SqlNode> left =
        call.operand(0) instanceof SqlCall row && row.getKind() == SqlKind.ROW
            ? row.getOperandList()
            : List.of(call.<SqlNode>operand(0));
    if (left.size() > 1 && comparison != SqlKind.EQUALS) {
      throw TableException.invalid("ANY and ALL compare one column: use EXISTS");
    }
    RexNode any = subquery(comparison, left, call.operand(1), board);
    return call.isA(Set.of(SqlKind.NOT_IN, SqlKind.ALL))
        ? rexBuilder.makeCall(SqlStdOperatorTable.NOT, any)
        : any;
  }

  private RexNode subquery(SqlKind use, List<SqlNode> left, SqlNode query, Blackboard board) {
    Enclosing clause = new Clause(board);
    enclosing.push(clause);
    int referencesBefore = outerReferences();
    RelNode rows = convertQueryRecursive(query, false, null).project();
    rows = Subqueries.remove(random.rewrite(rows, outerReferences() > referencesBefore));
    enclosing.pop();
    List<RexNode> values = left.stream().map(board::convertExpression).toList();
    return Subquery.call(use, values, CharValues.comparedWith(values, rows), clause.values);
  }

  /** The clause of a query in which a subquery stands. */
  private final class Clause extends Enclosing {
    private final Blackboard board;

    Clause(Blackboard board) {
      this.board = board;
    }

    @Override
    @Nullable RexNode find(SqlQualified column, SqlValidatorNamespace table) {
      if (firstColumn(table, board.scope) < 0) {
        return null;
      }
      if (grouped.contains(board) && !isGroupKey(column.identifier)) {
        throw TableException.invalid(
            "a subquery uses '%s', which is not being grouped", column.identifier);
      }
      return board.convertExpression(column.identifier);
    }

    private boolean isGroupKey(SqlIdentifier column) {
      return board.getValidator().getSelectScope((SqlSelect) board.scope.getNode())
              instanceof AggregatingSelectScope scope
          && scope.resolved.get().lookupGroupingExpr(column) >= 0;
    }
  }

  /** Returns the parameter for a column of an enclosing relation, and null for any other column. */
  private @Nullable RexNode outerColumn(SqlIdentifier name, Blackboard board) {
    if (enclosing.isEmpty()) {
      return null;
    }
    SqlQualified column = board.scope.fullyQualify(name);
    SqlValidatorScope.ResolvedImpl tables = new SqlValidatorScope.ResolvedImpl();
    board.scope.resolve(column.prefix(), catalogReader.nameMatcher(), false, tables);
    for (Enclosing relation : enclosing) {
      // A clause converts the column by calling this method again, and must then be left out.
      boolean isOwn = relation instanceof Clause clause && clause.board == board;
      RexNode value =
          isOwn || tables.count() != 1 ? null : relation.find(column, tables.only().namespace);
      if (value != null) {
        relation.references++;
        return relation.values.parameter(value, cluster);
      }
    }
    return null;
  }

  /** Returns how often the enclosing relations have been referred to. */
  private int outerReferences() {
    return enclosing.stream().mapToInt(relation -> relation.references).sum();
  }
}
