package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.plan.Plan;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.calcite.runtime.CalciteContextException;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlLiteral;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.SqlSelect;
import org.apache.calcite.sql.SqlStarExclude;
import org.apache.calcite.sql.SqlStarReplace;
import org.apache.calcite.sql.SqlUtil;
import org.apache.calcite.sql.util.SqlShuttle;
import org.apache.calcite.sql.validate.SelectScope;
import org.apache.calcite.sql.validate.SqlValidatorUtil;
import org.apache.calcite.util.Litmus;
import org.jspecify.annotations.Nullable;

/**
 * Resolves the names in one SELECT where PostgreSQL's rules differ from Calcite's. As in DuckDB,
 * WHERE and HAVING may also use aliases.
 */
final class Names {
  static final Set<SqlKind> DIRECTIONS =
      Set.of(SqlKind.DESCENDING, SqlKind.NULLS_FIRST, SqlKind.NULLS_LAST);

  private static final Set<SqlKind> KEY_LISTS =
      Set.of(
          SqlKind.ROW,
          SqlKind.ROLLUP,
          SqlKind.CUBE,
          SqlKind.GROUPING_SETS,
          SqlKind.GROUP_BY_DISTINCT);

  private static final Predicate<String> ALL = name -> true;

  /** The maximum number of syntax nodes that aliases may add to a WHERE clause. */
  private static final int EXPANDED_MAX = 2000;

  private final Validator validator;
  private final FromColumns from;
  private final SelectScope scope;

  Names(Validator validator, SelectScope scope) {
    this.validator = validator;
    this.scope = scope;
    from = new FromColumns(validator, scope);
  }

  /**
   * Resolves an ORDER BY key. A bare name prefers a select alias, whereas a name inside an
   * expression prefers a column.
   */
  SqlNode sortKey(SqlNode key) {
    return withoutDirection(key) instanceof SqlIdentifier name && meansAlias(name.names.getLast())
        ? key
        : qualify(key);
  }

  /** An alias in another letter case does not hide a column that has the exact name. */
  private boolean meansAlias(String name) {
    return from.all().stream().map(FromColumns.Column::name).anyMatch(name::equals)
        ? aliases().anyMatch(name::equals)
        : isSelected(name);
  }

  private boolean isSelected(String name) {
    return aliases().anyMatch(name::equalsIgnoreCase);
  }

  private Stream<String> aliases() {
    return scope.getNode().getSelectList().stream()
        .map(SqlValidatorUtil::alias)
        .filter(Objects::nonNull);
  }

  static SqlNode withoutDirection(SqlNode key) {
    SqlNode value = key;
    while (value.isA(DIRECTIONS)) {
      value = ((SqlCall) value).operand(0);
    }
    return value;
  }

  /**
   * Resolves the names in HAVING, where a column takes precedence over a select alias only if GROUP
   * BY uses it.
   */
  SqlNode having(SqlNode condition, SqlNodeList groups) {
    List<String> keys = keys(groups).toList();
    return qualify(
        condition, name -> keys.stream().anyMatch(name::equalsIgnoreCase) || !isSelected(name));
  }

  /**
   * Replaces the select aliases in WHERE by their expressions. A column of the same name takes
   * precedence.
   */
  SqlNode where(SqlNode condition) {
    SqlShuttle expander =
        new SqlShuttle() {
          private int nodes;

          @Override
          public @Nullable SqlNode visit(SqlCall call) {
            return call.isA(SqlKind.QUERY) ? call : super.visit(call);
          }

          @Override
          public SqlNode visit(SqlIdentifier name) {
            SqlNode value = mayBeColumn(name) ? aliased(name) : null;
            if (value == null) {
              return name;
            }
            nodes += size(value);
            if (nodes > EXPANDED_MAX) {
              throw TableException.invalid("the statement is too complex");
            }
            return Shorthands.copy(value, "an alias in WHERE");
          }
        };
    return Objects.requireNonNull(condition.accept(expander));
  }

  /**
   * Returns the select expression that a name refers to, or null if there is none or the name is a
   * column.
   */
  private @Nullable SqlNode aliased(SqlIdentifier name) {
    List<SqlNode> items =
        scope.getNode().getSelectList().stream()
            .filter(
                item ->
                    item.getKind() == SqlKind.AS
                        && name.getSimple().equalsIgnoreCase(SqlValidatorUtil.alias(item)))
            .toList();
    return items.size() != 1 || isColumn(name) ? null : SqlUtil.stripAs(items.getFirst());
  }

  /** Returns whether this query or an outer one has a column with a name. */
  private boolean isColumn(SqlIdentifier name) {
    try {
      scope.fullyQualify(name);
      return true;
    } catch (CalciteContextException unknownOrAmbiguous) {
      return from.all().stream()
          .anyMatch(column -> column.name().equalsIgnoreCase(name.getSimple()));
    }
  }

  private static int size(SqlNode node) {
    return 1 + parts(node).mapToInt(Names::size).sum();
  }

  private static Stream<String> keys(SqlNode node) {
    if (node instanceof SqlIdentifier column) {
      return Stream.of(column.names.getLast());
    }
    return parts(node).flatMap(Names::keys);
  }

  /**
   * Qualifies each column in an expression with its table, so that no select alias can shadow it.
   */
  SqlNode qualify(SqlNode expression) {
    return qualify(expression, ALL);
  }

  private SqlNode qualify(SqlNode expression, Predicate<String> isMeant) {
    SqlShuttle qualifier =
        new SqlShuttle() {
          @Override
          public @Nullable SqlNode visit(SqlCall call) {
            if (!isMeant.equals(ALL) && call.isA(Set.of(SqlKind.FILTER, SqlKind.WITHIN_GROUP))) {
              // Names in FILTER and WITHIN GROUP mean input columns, never select aliases.
              return qualify(call);
            }
            return call.isA(SqlKind.QUERY) ? call : super.visit(call);
          }

          @Override
          public SqlNode visit(SqlIdentifier name) {
            if (!mayBeColumn(name) || !isMeant.test(name.getSimple())) {
              return name;
            }
            SqlNode column = from.find(name);
            if (column == null || scope.lookupWindow(name.getSimple()) == null) {
              return column == null ? name : column;
            }
            throw TableException.invalid("'%s' is both a window and a column", name);
          }
        };
    return Objects.requireNonNull(expression.accept(qualifier));
  }

  private boolean mayBeColumn(SqlIdentifier name) {
    return name.isSimple() && validator.makeNullaryCall(name) == null;
  }

  /** Resolves the columns of USING and NATURAL joins, which Calcite finds only in some places. */
  void qualifyCommonColumns() {
    SqlSelect select = scope.getNode();
    Set<String> common = from.common();
    if (common.isEmpty()) {
      return;
    }
    List<SqlNode> items = new ArrayList<>();
    Set<String> used = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    for (SqlNode item : select.getSelectList()) {
      if (item instanceof SqlStarExclude || item instanceof SqlStarReplace) {
        throw Scalars.unsupported("* EXCLUDE or REPLACE with USING");
      }
      if (item instanceof SqlIdentifier star && star.isStar()) {
        items.addAll(star.names.size() == 1 ? expandStar(used) : List.of(star));
        continue;
      }
      SqlNode value = qualify(SqlUtil.stripAs(item), common::contains);
      String alias = SqlValidatorUtil.alias(item);
      if (alias != null) {
        used.add(alias);
      }
      items.add(alias == null ? value : SqlValidatorUtil.addAlias(value, alias));
    }
    // Modify the select list in place, because Calcite's validator holds a reference to it.
    select.getSelectList().clear();
    select.getSelectList().addAll(items);
    if (select.getWhere() != null) {
      select.setWhere(qualify(select.getWhere(), common::contains));
    }
    if (select.getGroup() != null) {
      select.setGroupBy((SqlNodeList) qualify(select.getGroup(), common::contains));
    }
  }

  /**
   * Expands {@code *} for USING and NATURAL joins. Calcite's own expansion confuses the merged
   * columns with the select items before the star.
   */
  private List<SqlNode> expandStar(Set<String> used) {
    if (used.size() > Plan.COLUMNS_MAX) {
      throw TableException.invalid("the statement is too complex");
    }
    List<SqlNode> items = new ArrayList<>();
    for (FromColumns.Column column : from.all()) {
      String name = ColumnNames.unique(column.name(), used);
      used.add(name);
      items.add(SqlValidatorUtil.addAlias(SqlNode.clone(column.value()), name));
    }
    return items;
  }

  /**
   * Rejects an aggregate in a subquery that uses only columns of the outer query. The SQL standard
   * computes it over the outer query's rows, but Calcite would compute it in the subquery. The
   * clause must already be validated.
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

  /**
   * Replaces the columns of outer queries by NULL, except in the keys of GROUP BY. They are
   * constants for each group, but Calcite would demand that they are grouped too.
   */
  SqlNode withoutOuterColumns(SqlNode expression) {
    if (sources(expression).noneMatch(this::isOuter)) {
      return expression;
    }
    SqlShuttle replacer =
        new SqlShuttle() {
          @Override
          public @Nullable SqlNode visit(SqlCall call) {
            return call.isA(SqlKind.QUERY) || isGrouped(call) ? call : super.visit(call);
          }

          @Override
          public SqlNode visit(SqlIdentifier name) {
            return isOuter(name) && !isGrouped(name)
                ? SqlLiteral.createNull(name.getParserPosition())
                : name;
          }
        };
    return Objects.requireNonNull(expression.accept(replacer));
  }

  private boolean isGrouped(SqlNode expression) {
    return parts(scope.getNode().getGroup()).anyMatch(keys -> hasKey(keys, expression));
  }

  private static boolean hasKey(SqlNode keys, SqlNode wanted) {
    return keys.equalsDeep(wanted, Litmus.IGNORE)
        || (keys.isA(KEY_LISTS) && parts(keys).anyMatch(part -> hasKey(part, wanted)));
  }

  private boolean isOuter(SqlNode source) {
    return source instanceof SqlIdentifier name
        && name.names.size() > 1
        && !name.isStar()
        && !scope.getChildren().contains(scope.fullyQualify(name).namespace);
  }

  /** Returns the identifiers and subqueries that an expression contains. */
  private static Stream<SqlNode> sources(SqlNode node) {
    return node instanceof SqlIdentifier || node.isA(SqlKind.QUERY)
        ? Stream.of(node)
        : parts(node).flatMap(Names::sources);
  }

  /** Returns the children of a syntax node, treating a subquery as a leaf. */
  static Stream<SqlNode> parts(@Nullable SqlNode node) {
    List<SqlNode> parts =
        node instanceof SqlCall call && !call.isA(SqlKind.QUERY)
            ? call.getOperandList()
            : node instanceof SqlNodeList list ? list : List.of();
    return parts.stream().filter(Objects::nonNull);
  }
}
