package io.hydrion.module.table.sql;

import io.hydrion.config.Config;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.sql.JoinConditionType;
import org.apache.calcite.sql.SqlBasicCall;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlCharStringLiteral;
import org.apache.calcite.sql.SqlDynamicParam;
import org.apache.calcite.sql.SqlIdentifier;
import org.apache.calcite.sql.SqlJoin;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.SqlOrderBy;
import org.apache.calcite.sql.SqlSelect;
import org.apache.calcite.sql.SqlUtil;
import org.apache.calcite.sql.SqlWindow;
import org.apache.calcite.sql.SqlWithItem;
import org.apache.calcite.sql.fun.SqlCase;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.apache.calcite.sql.validate.AggregatingSelectScope;
import org.apache.calcite.sql.validate.DelegatingScope;
import org.apache.calcite.sql.validate.IdentifierNamespace;
import org.apache.calcite.sql.validate.ListScope;
import org.apache.calcite.sql.validate.SelectScope;
import org.apache.calcite.sql.validate.SqlValidatorCatalogReader;
import org.apache.calcite.sql.validate.SqlValidatorImpl;
import org.apache.calcite.sql.validate.SqlValidatorNamespace;
import org.apache.calcite.sql.validate.SqlValidatorScope;
import org.apache.calcite.sql.validate.SqlValidatorUtil;
import org.jspecify.annotations.Nullable;

/** Checks names and types. A parameter in arithmetic gets the type of the other operand. */
final class Validator extends SqlValidatorImpl {
  /**
   * The only functions that may be called without parentheses. Calcite's others would shadow
   * columns with names such as "user".
   */
  private static final Pattern CLOCK = Pattern.compile("(?i)CURRENT_DATE|LOCALTIMESTAMP");

  /** The functions whose arguments after the first are integers. */
  private static final Pattern TAKES_COUNTS = Pattern.compile("(?i)ROUND|LEFT|RIGHT|SUBSTR(ING)?");

  /**
   * The functions that PostgreSQL has only for floats and decimals. It makes an integer a float.
   */
  private static final Pattern TAKES_FLOAT = Pattern.compile("(?i)FLOOR|CEIL|ROUND|TRUNC|SIGN");

  private static final Pattern TAKES_NUMBERS = Pattern.compile("(?i)ABS|SIGN|FLOOR|CEIL|-");

  /** The type that the client has declared for each placeholder. */
  private final IntFunction<@Nullable Type> declared;

  private final SqlTypes types;
  private final Map<SqlValidatorNamespace, String> aliases = new HashMap<>();

  Validator(
      SqlValidatorCatalogReader catalog,
      SqlTypes types,
      Config config,
      IntFunction<@Nullable Type> declared) {
    super(new Operators(), catalog, types, config);
    this.declared = declared;
    this.types = types;
  }

  @Override
  public RelDataType deriveType(SqlValidatorScope scope, SqlNode node) {
    types.checkPlanning();
    if (getValidatedNodeTypeIfKnown(node) == null) {
      inferParameters(scope, node);
      if (node instanceof SqlCase choice) {
        // Calcite needs these types now, but would infer them later if the CASE is an operand.
        choice
            .getWhenOperands()
            .forEach(when -> inferUnknownTypes(types.of(Type.BOOL, true), scope, when));
        CharOperands.chooseType(this, scope, choice);
      }
      if (node instanceof SqlBasicCall sum
          && Operators.isArithmetic(sum)
          && (sum.getKind() == SqlKind.PLUS || sum.getKind() == SqlKind.MINUS)) {
        adaptToDates(scope, sum);
      }
      if (node instanceof SqlBasicCall call
          && call.operandCount() > 0
          && TAKES_FLOAT.matcher(call.getOperator().getName()).matches()) {
        widenInteger(scope, call);
      }
    }
    if (node instanceof SqlBasicCall sum && sum.getKind() == SqlKind.SUM) {
      countTruths(scope, sum);
    }
    RelDataType type = super.deriveType(scope, node);
    if (node instanceof SqlBasicCall call) {
      CharOperands.trimLiterals(this, scope, call);
      if (SqlCharType.declared(type) != null) {
        type = SqlCharType.ofCall(types, call.getOperator(), type);
        setValidatedNodeType(call, type);
      }
    }
    return type;
  }

  /** Makes the integer argument of a function a float, or a decimal if the digits are given too. */
  private void widenInteger(SqlValidatorScope scope, SqlBasicCall call) {
    if (call.operandCount() == 2
        && call.getOperator().getName().equalsIgnoreCase("ROUND")
        && deriveType(scope, call.operand(1)).getSqlTypeName() == SqlTypeName.SMALLINT) {
      call.setOperand(
          1,
          Operators.cast(
              call.operand(1),
              Type.I32,
              call.getParserPosition())); // Calcite takes only an INTEGER
    }
    SqlNode value = call.operand(0);
    if (SqlTypeUtil.isIntType(deriveType(scope, value))) {
      SqlParserPos position = call.getParserPosition();
      call.setOperand(
          0,
          call.operandCount() == 1
              ? Operators.cast(value, Type.F64, position)
              : ScalarFunctions.createCall("$NUMERIC", position, List.of(value)));
    }
  }

  /**
   * Casts a boolean argument of SUM to an integer, so that SUM counts the rows where it is true.
   */
  private void countTruths(SqlValidatorScope scope, SqlBasicCall sum) {
    if (sum.operandCount() == 1 && SqlTypeUtil.isBoolean(deriveType(scope, sum.operand(0)))) {
      sum.setOperand(0, Operators.cast(sum.operand(0), Type.I32, sum.getParserPosition()));
    }
  }

  /**
   * Infers parameter types, defaulting to text if the context gives no type, as in {@code '%' ||
   * ?}.
   */
  @Override
  protected void inferUnknownTypes(RelDataType type, SqlValidatorScope scope, SqlNode node) {
    // Infer parameter types before Calcite does, since it would type the ? in "date + ?" as a date.
    inferParameters(scope, node);
    if (!(node instanceof SqlDynamicParam)) {
      super.inferUnknownTypes(type, scope, node);
    } else if (!isTyped(node)) {
      super.inferUnknownTypes(
          type.equals(unknownType) || SqlCharType.declared(type) != null
              ? typeFactory.createSqlType(SqlTypeName.VARCHAR)
              : type,
          scope,
          node);
    }
  }

  private boolean isTyped(SqlNode node) {
    RelDataType type = getValidatedNodeTypeIfKnown(node);
    return type != null && !type.equals(unknownType);
  }

  private void adaptToDates(SqlValidatorScope scope, SqlBasicCall sum) {
    RelDataType left = deriveType(scope, sum.operand(0));
    RelDataType right = deriveType(scope, sum.operand(1));
    boolean isPlus = sum.getKind() == SqlKind.PLUS;
    if ((SqlTypeUtil.isDate(left) && SqlTypeUtil.isIntType(right))
        || (isPlus && SqlTypeUtil.isIntType(left) && SqlTypeUtil.isDate(right))) {
      sum.setOperator(Operators.ofDates(sum.getOperator(), SqlTypeName.DATE));
    } else if (!isPlus && SqlTypeUtil.isDate(left) && SqlTypeUtil.isDate(right)) {
      sum.setOperator(Operators.ofDates(sum.getOperator(), SqlTypeName.INTEGER));
    } else if (!isPlus && SqlTypeUtil.isDatetime(left) && SqlTypeUtil.isDatetime(right)) {
      throw TimeFunctions.misplacedInterval();
    }
  }

  /**
   * Gives a placeholder its declared type, or those among a call's operands the types that Calcite
   * does not find.
   */
  private void inferParameters(SqlValidatorScope scope, SqlNode node) {
    SqlTypes types = (SqlTypes) typeFactory;
    Type given = node instanceof SqlDynamicParam own ? declared.apply(own.getIndex()) : null;
    if (given != null) {
      setValidatedNodeType(node, types.of(given, true));
    } else if (node instanceof SqlCase choice) {
      inferBranches(scope, choice);
      widenNullIf(scope, choice);
    } else if (node instanceof SqlCall call && Operators.isArithmetic(call)) {
      inferParameter(scope, call.operand(0), call.operand(1), call.getKind() == SqlKind.PLUS);
      inferParameter(scope, call.operand(1), call.operand(0), true);
      readAsNumber(scope, call, 0);
      readAsNumber(scope, call, 1);
    } else if (node instanceof SqlCall call
        && call.operandCount() > 1
        && TAKES_COUNTS.matcher(call.getOperator().getName()).matches()) {
      checkPositions(call);
      inferAll(
          scope,
          call.getOperandList().subList(1, call.operandCount()),
          () -> types.of(Type.I32, true));
    } else if (node instanceof SqlCall call
        && TAKES_NUMBERS.matcher(call.getOperator().getName()).matches()) {
      inferAll(scope, call.getOperandList(), () -> types.of(Type.NUMERIC, true));
    }
  }

  /** Gives a string in arithmetic the type of the number beside it, so that 7 / '2' is 3. */
  private void readAsNumber(SqlValidatorScope scope, SqlCall call, int side) {
    if (call.operand(side) instanceof SqlCharStringLiteral text) {
      RelDataType other = deriveType(scope, call.operand(1 - side));
      if (SqlTypeUtil.isNumeric(other)) {
        call.setOperand(side, Coercion.asNumber(text, other));
      }
    }
  }

  /** Refuses a SUBSTRING whose parameters PostgreSQL would take for a pattern. */
  private void checkPositions(SqlCall call) {
    if (call.getOperator().getName().equalsIgnoreCase("SUBSTRING")
        && call.getOperandList().stream()
            .skip(1)
            .allMatch(
                at ->
                    at instanceof SqlDynamicParam own && declared.apply(own.getIndex()) == null)) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "SUBSTRING needs the type of its position: write $1::INT, or use SUBSTR");
    }
  }

  /**
   * Gives {@code NULLIF(a, b)} the type in which it compares its values. Calcite has made it {@code
   * CASE WHEN a = b THEN NULL ELSE a END}, in which both copies of a have one position.
   */
  private void widenNullIf(SqlValidatorScope scope, SqlCase choice) {
    SqlNode value = Objects.requireNonNull(choice.getElseOperand());
    if (!(choice.getWhenOperands().getFirst() instanceof SqlBasicCall test)
        || test.getKind() != SqlKind.EQUALS
        || !SqlUtil.isNullLiteral(choice.getThenOperands().getFirst(), false)
        || !test.operand(0).getParserPosition().equals(value.getParserPosition())) {
      return;
    }
    RelDataType own = deriveType(scope, value);
    RelDataType other = deriveType(scope, test.operand(1));
    if ((SqlTypeUtil.isIntType(own) && SqlTypeUtil.isDecimal(other))
        || (SqlTypeUtil.isExactNumeric(own) && SqlTypeUtil.isApproximateNumeric(other))) {
      choice.setOperand(
          choice.operandCount() - 1,
          Coercion.asNumber(
              value, SqlTypeUtil.isDecimal(other) ? other : types.of(Type.F64, true)));
    } else if (own instanceof SqlVarcharType
        || (own instanceof SqlCharType
            && other.getSqlTypeName() == SqlTypeName.VARCHAR
            && SqlCharType.declared(other) == null
            && !(test.operand(1) instanceof SqlDynamicParam))) {
      String cast = other instanceof SqlCharType ? "$BPCHAR" : "$TEXT";
      choice.setOperand(
          choice.operandCount() - 1,
          ScalarFunctions.createCall(cast, value.getParserPosition(), List.of(value)));
    }
  }

  /** Gives the placeholders among the values of a CASE the type of the other values. */
  private void inferBranches(SqlValidatorScope scope, SqlCase choice) {
    List<SqlNode> values = new ArrayList<>(choice.getThenOperands());
    values.add(Objects.requireNonNull(choice.getElseOperand()));
    // COALESCE has become a CASE with this wrapper around its values.
    values.replaceAll(
        value -> value.getKind() == SqlKind.CAST_NOT_NULL ? ((SqlCall) value).operand(0) : value);
    inferAll(
        scope,
        values,
        () ->
            values.stream()
                .map(value -> deriveType(scope, value))
                .filter(
                    type ->
                        !type.equals(unknownType)
                            && !SqlTypeUtil.isNull(type)
                            && !SqlTypeUtil.isCharacter(type))
                .findFirst()
                .orElse(unknownType));
  }

  private void inferAll(SqlValidatorScope scope, List<SqlNode> nodes, Supplier<RelDataType> type) {
    for (SqlNode node : nodes) {
      if (node instanceof SqlDynamicParam && !isTyped(node)) {
        inferUnknownTypes(type.get(), scope, node);
      }
    }
  }

  private void inferParameter(
      SqlValidatorScope scope, SqlNode operand, SqlNode other, boolean mayBeDays) {
    if (operand instanceof SqlDynamicParam && !isTyped(operand)) {
      RelDataType type = deriveType(scope, other);
      if (SqlTypeUtil.isNumeric(type)) {
        inferUnknownTypes(type, scope, operand);
      } else if (SqlTypeUtil.isDate(type)) {
        inferUnknownTypes(
            mayBeDays ? typeFactory.createSqlType(SqlTypeName.INTEGER) : type, scope, operand);
      }
    }
  }

  @Override
  public @Nullable SqlCall makeNullaryCall(SqlIdentifier name) {
    return CLOCK.matcher(name.names.getLast()).matches() ? super.makeNullaryCall(name) : null;
  }

  /** Gives a column of {@code *} a mark if its name is taken, where Calcite would add a number. */
  @Override
  protected void addToSelectList(
      List<SqlNode> list,
      Set<String> taken,
      List<Map.Entry<String, RelDataType>> fields,
      SqlNode column,
      SelectScope scope,
      boolean includesSystemColumns) {
    String name = SqlValidatorUtil.alias(column, taken.size());
    SqlNode named =
        taken.contains(name)
            ? SqlValidatorUtil.addAlias(column, ColumnNames.unique(name, taken))
            : column;
    super.addToSelectList(list, taken, fields, named, scope, includesSystemColumns);
  }

  /**
   * Rewrites the inner query of {@code (... ORDER BY a) LIMIT 1} separately, because Calcite fails
   * to replace it in place.
   */
  @Override
  protected SqlNode performUnconditionalRewrites(@Nullable SqlNode node, boolean underFrom) {
    if (node instanceof SqlOrderBy outer && outer.query instanceof SqlOrderBy inner) {
      types.checkPlanning();
      if (inner.fetch != null
          && outer.offset != null
          && outer.fetch == null
          && outer.orderList.isEmpty()) {
        // Reject an OFFSET outside a parenthesized LIMIT, because DuckDB and PostgreSQL apply the
        // OFFSET first despite the parentheses.
        throw Scalars.unsupported("(... LIMIT n) OFFSET m");
      }
      SqlNode query = performUnconditionalRewrites(inner, false);
      node =
          new SqlOrderBy(
              outer.getParserPosition(), query, outer.orderList, outer.offset, outer.fetch);
    }
    if (node instanceof SqlCall call) {
      node = ColumnNames.nameValues(call, underFrom);
    }
    SqlNode rewritten = super.performUnconditionalRewrites(node, underFrom);
    if (rewritten instanceof SqlSelect select) {
      Shorthands.groupByAll(select, this);
    }
    return rewritten;
  }

  private Names names(SqlSelect select) {
    return new Names(this, Objects.requireNonNull(getRawSelectScope(select)));
  }

  @Override
  protected void validateSelect(SqlSelect select, RelDataType target) {
    super.validateSelect(select, target);
    select.getOperandList().forEach(names(select)::checkAggregates);
  }

  /**
   * Resolves aliases, and the columns of USING and NATURAL joins before validating WHERE. Calcite
   * calls this right after FROM, even for a query without WHERE.
   */
  @Override
  protected void validateWhereClause(SqlSelect select) {
    select.getOperandList().stream()
        .filter(clause -> clause != select.getFrom())
        .forEach(
            clause -> checkLetterCase(clause, Objects.requireNonNull(getRawSelectScope(select))));
    if (select.getWhere() != null) {
      select.setWhere(names(select).where(select.getWhere()));
    }
    names(select).qualifyCommonColumns();
    super.validateWhereClause(select);
  }

  /**
   * Changes a reference to a WITH query to the letter case of its definition, because this is the
   * one lookup in which Calcite is case-sensitive.
   */
  @Override
  protected void registerNamespace(
      @Nullable SqlValidatorScope scope,
      @Nullable String alias,
      SqlValidatorNamespace namespace,
      boolean forceNullable) {
    if (namespace instanceof IdentifierNamespace table && table.getId().isSimple()) {
      for (var at = scope; at instanceof DelegatingScope inner; at = inner.getParent()) {
        if (inner instanceof ListScope
            && inner.getNode() instanceof SqlWithItem query
            && query.name.getSimple().equalsIgnoreCase(table.getId().getSimple())) {
          if (!folded(query.name).equals(folded(table.getId()))) {
            throw TableException.invalid(
                "'%s' and the WITH query '%s' differ only in letter case",
                folded(table.getId()), folded(query.name));
          }
          table
              .getId()
              .setNames(query.name.names, List.of(query.name.getComponentParserPosition(0)));
          break;
        }
      }
    }
    if (alias != null) {
      aliases.put(namespace, alias);
    }
    super.registerNamespace(scope, alias, namespace, forceNullable);
  }

  /**
   * Refuses a name that PostgreSQL finds in an outer query, if a nearer column or table has it in
   * another letter case. Calcite would take the nearer one.
   */
  private void checkLetterCase(@Nullable SqlNode node, SqlValidatorScope scope) {
    if (!(node instanceof SqlIdentifier id)) {
      Names.parts(node)
          .limit(node != null && node.getKind() == SqlKind.AS ? 1 : Long.MAX_VALUE)
          .forEach(part -> checkLetterCase(part, scope));
      return;
    }
    types.checkPlanning();
    String name = id.names.getFirst();
    boolean isHidden = false;
    for (var at = scope; at instanceof DelegatingScope inner; at = inner.getParent()) {
      List<String> visible = new ArrayList<>();
      if (inner instanceof ListScope from) {
        for (SqlValidatorNamespace table : from.getChildren()) {
          visible.addAll(
              id.names.size() == 1 ? table.getRowType().getFieldNames() : List.of(alias(table)));
        }
      }
      if (visible.contains(name)) {
        if (isHidden) {
          throw TableException.invalid(
              "'%s' and a name in the subquery differ only in letter case: use table aliases",
              name);
        }
        return;
      }
      isHidden |= visible.stream().anyMatch(name::equalsIgnoreCase);
    }
  }

  private static String folded(SqlIdentifier name) {
    return name.getComponentParserPosition(0).isQuoted()
        ? name.getSimple()
        : Bytes.lower(name.getSimple());
  }

  /** Returns the alias of a table in FROM, which Calcite may have generated. */
  String alias(SqlValidatorNamespace table) {
    return Objects.requireNonNull(aliases.get(table));
  }

  @Override
  protected void validateOrderList(SqlSelect select) {
    Shorthands.orderByAll(select);
    SqlNodeList keys = select.getOrderList();
    if (keys != null) {
      select.setOrderBy(
          new SqlNodeList(
              keys.stream().map(names(select)::sortKey).toList(), keys.getParserPosition()));
    }
    super.validateOrderList(select);
  }

  @Override
  protected void validateHavingClause(SqlSelect select) {
    if (select.getHaving() != null) {
      SqlNodeList groups = Objects.requireNonNullElse(select.getGroup(), SqlNodeList.EMPTY);
      select.setHaving(names(select).having(select.getHaving(), groups));
    }
    super.validateHavingClause(select);
  }

  /** In a grouped query, Calcite expands an expression only to compare it with the keys. */
  @Override
  public SqlNode expand(SqlNode expression, SqlValidatorScope scope) {
    SqlNode expanded = super.expand(expression, scope);
    return scope instanceof AggregatingSelectScope
            && scope.getNode() instanceof SqlSelect select
            && scope == getSelectScope(select)
        ? names(select).withoutOuterColumns(expanded)
        : expanded;
  }

  @Override
  protected void validateQualifyClause(SqlSelect select) {
    if (select.getQualify() != null) {
      select.setQualify(names(select).qualify(select.getQualify()));
    }
    super.validateQualifyClause(select);
  }

  @Override
  protected void validateJoin(SqlJoin join, SqlValidatorScope scope) {
    SqlNode condition = join.getCondition(); // validation replaces it by a qualified copy
    super.validateJoin(join, scope);
    if (join.getConditionType() == JoinConditionType.ON) {
      checkLetterCase(condition, getJoinScope(join));
    }
    for (String column : commonColumns(join)) {
      if (join.isNatural() && !(has(column, join.getLeft()) && has(column, join.getRight()))) {
        throw TableException.invalid(
            "the sides of a NATURAL join have '%s' in different letter cases: use ON", column);
      }
      boolean padsLeft = join.getJoinType().generatesNullsOnLeft();
      checkCommonColumn(column, join.getLeft(), padsLeft);
      checkCommonColumn(column, join.getRight(), padsLeft);
      // The common column should have the wider type, but it is read from one side.
      if (isInteger(column, join.getLeft()) != isInteger(column, join.getRight())) {
        throw TableException.invalid(
            "the common column '%s' is an integer on only one side of the join: use ON", column);
      }
    }
  }

  private boolean has(String column, SqlNode side) {
    return Objects.requireNonNull(getNamespace(side)).getRowType().getFieldNames().contains(column);
  }

  private boolean isInteger(String column, SqlNode side) {
    return Objects.requireNonNull(getNamespace(side)).getRowType().getFieldList().stream()
        .anyMatch(
            field ->
                field.getName().equalsIgnoreCase(column) && SqlTypeUtil.isIntType(field.getType()));
  }

  List<String> commonColumns(SqlJoin join) {
    types.checkPlanning();
    return Objects.requireNonNullElse(usingNames(join), List.of());
  }

  /**
   * Rejects a USING or NATURAL column that a RIGHT or FULL join shares with another join. Calcite
   * would take its value from the first table, which may have no matching row.
   */
  private void checkCommonColumn(String column, SqlNode side, boolean padsLeft) {
    types.checkPlanning();
    if (side instanceof SqlJoin join) {
      if ((padsLeft || join.getJoinType().generatesNullsOnLeft())
          && commonColumns(join).stream().anyMatch(column::equalsIgnoreCase)) {
        throw TableException.invalid(
            "a RIGHT or FULL join can't share its common column '%s' with another join: use ON",
            column);
      }
      checkCommonColumn(column, join.getLeft(), padsLeft);
      checkCommonColumn(column, join.getRight(), padsLeft);
    }
  }

  /**
   * Resolves a chain of named window references. Calcite itself follows only one reference, and
   * loses the frame when it does.
   */
  @Override
  public SqlWindow resolveWindow(SqlNode node, SqlValidatorScope scope) {
    SqlWindow own =
        node instanceof SqlIdentifier name ? getWindowByName(name, scope) : (SqlWindow) node;
    SqlWindow whole = own;
    List<SqlWindow> seen = new ArrayList<>();
    for (SqlIdentifier name = own.getRefName(); name != null; name = seen.getLast().getRefName()) {
      types.checkPlanning();
      SqlWindow base = getWindowByName(name, scope);
      if (seen.contains(base)) {
        throw TableException.invalid("the window '%s' refers to itself", name);
      }
      if (!SqlWindow.isExcludeNoOthers(own.getExclude())) {
        throw Scalars.unsupported("EXCLUDE");
      }
      seen.add(base);
      whole = whole.overlay(base, this);
      whole.setLowerBound(own.getLowerBound());
      whole.setUpperBound(own.getUpperBound());
    }
    return whole;
  }
}
