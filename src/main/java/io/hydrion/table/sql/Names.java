package io.hydrion.table.sql;

import io.hydrion.table.data.TableException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.util.SqlShuttle;
import org.apache.calcite.sql.validate.SelectScope;
import org.apache.calcite.sql.validate.SqlNameMatcher;
import org.jspecify.annotations.Nullable;

/** What the names in one SELECT refer to, where Calcite's rules differ from those of DuckDB. */
final class Names {
  private static final Set<SqlKind> DIRECTIONS =
      Set.of(SqlKind.DESCENDING, SqlKind.NULLS_FIRST, SqlKind.NULLS_LAST);
  private static final Set<SqlKind> GROUPINGS =
      Set.of(SqlKind.ROLLUP, SqlKind.CUBE, SqlKind.GROUPING_SETS, SqlKind.ROW);

  private final SelectScope scope;

  Names(SelectScope scope) {
    this.scope = scope;
  }

  /** A sort key that is only a name means an alias first; a name in an expression a column. */
  SqlNode sortKey(SqlNode key) {
    SqlNode value = key;
    while (value.isA(DIRECTIONS)) {
      value = ((SqlCall) value).operand(0);
    }
    return value instanceof SqlIdentifier ? key : qualify(key);
  }

  /** In HAVING, a column comes before an alias if it is a key of the groups. */
  SqlNode having(SqlNode condition, SqlNodeList groups) {
    List<String> keys = keys(groups).toList();
    return qualify(condition, name -> keys.stream().anyMatch(name::equalsIgnoreCase));
  }

  private static Stream<String> keys(SqlNode node) {
    if (node instanceof SqlIdentifier column) {
      return Stream.of(column.names.getLast());
    }
    return node instanceof SqlNodeList || node.isA(GROUPINGS)
        ? parts(node).flatMap(Names::keys)
        : Stream.empty();
  }

  /** Puts its table before each column of an expression, so that no alias hides it. */
  SqlNode qualify(SqlNode expression) {
    return qualify(expression, name -> true);
  }

  private SqlNode qualify(SqlNode expression, Predicate<String> isMeant) {
    SqlShuttle qualifier =
        new SqlShuttle() {
          @Override
          public @Nullable SqlNode visit(SqlCall call) {
            return call.isA(SqlKind.QUERY) ? call : super.visit(call);
          }

          @Override
          public SqlNode visit(SqlIdentifier name) {
            return isColumn(name) && isMeant.test(name.getSimple())
                ? scope.fullyQualify(name).identifier
                : name;
          }
        };
    return Objects.requireNonNull(expression.accept(qualifier));
  }

  private boolean isColumn(SqlIdentifier name) {
    SqlNameMatcher matcher = scope.getValidator().getCatalogReader().nameMatcher();
    return name.isSimple()
        && scope.getValidator().makeNullaryCall(name) == null
        && scope.lookupWindow(name.getSimple()) == null
        && scope.findQualifyingTableNames(name.getSimple(), name, matcher).size() == 1;
  }

  /**
   * Refuses an aggregate of only outer columns in a validated clause. By the standard it groups the
   * rows of the outer query, but Calcite would compute it in this one.
   */
  void checkAggregates(@Nullable SqlNode node) {
    if (node instanceof SqlCall over && over.getKind() == SqlKind.OVER) {
      return;
    }
    if (node instanceof SqlCall call
        && (call.getOperator().isAggregator()
            || call.isA(Set.of(SqlKind.FILTER, SqlKind.WITHIN_GROUP)))) {
      List<SqlNode> sources = sources(call).toList();
      if (!sources.isEmpty() && sources.stream().allMatch(this::isOuter)) {
        throw TableException.invalid(
            "an aggregate in a subquery can't have only columns of the outer query");
      }
    } else {
      parts(node).forEach(this::checkAggregates);
    }
  }

  private boolean isOuter(SqlNode source) {
    return source instanceof SqlIdentifier name
        && name.names.size() > 1
        && !name.isStar()
        && !scope.getChildren().contains(scope.fullyQualify(name).namespace);
  }

  /** The names and subqueries of an expression. */
  private static Stream<SqlNode> sources(SqlNode node) {
    return node instanceof SqlIdentifier || node.isA(SqlKind.QUERY)
        ? Stream.of(node)
        : parts(node).flatMap(Names::sources);
  }

  /** A subquery has none. */
  private static Stream<SqlNode> parts(@Nullable SqlNode node) {
    List<SqlNode> parts =
        node instanceof SqlCall call && !call.isA(SqlKind.QUERY)
            ? call.getOperandList()
            : node instanceof SqlNodeList list ? list : List.of();
    return parts.stream().filter(Objects::nonNull);
  }
}
