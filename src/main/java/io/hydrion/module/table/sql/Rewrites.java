package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeZones;
import io.hydrion.module.table.data.Type;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.sql.JoinConditionType;
import org.apache.calcite.sql.JoinType;
import org.apache.calcite.sql.SqlBasicCall;
import org.apache.calcite.sql.SqlBasicTypeNameSpec;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlCharStringLiteral;
import org.apache.calcite.sql.SqlDataTypeSpec;
import org.apache.calcite.sql.SqlDynamicParam;
import org.apache.calcite.sql.SqlJoin;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlLiteral;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNodeList;
import org.apache.calcite.sql.SqlNumericLiteral;
import org.apache.calcite.sql.SqlOrderBy;
import org.apache.calcite.sql.SqlTypeNameSpec;
import org.apache.calcite.sql.SqlUnknownLiteral;
import org.apache.calcite.sql.SqlUserDefinedTypeNameSpec;
import org.apache.calcite.sql.SqlUtil;
import org.apache.calcite.sql.fun.SqlCase;
import org.apache.calcite.sql.fun.SqlStdOperatorTable;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.jspecify.annotations.Nullable;

/** Replaces parsed expressions by calls of our own functions, before Calcite validates them. */
final class Rewrites {
  private static final Set<SqlKind> COMPARISONS =
      Set.of(
          SqlKind.EQUALS,
          SqlKind.NOT_EQUALS,
          SqlKind.LESS_THAN,
          SqlKind.LESS_THAN_OR_EQUAL,
          SqlKind.GREATER_THAN,
          SqlKind.GREATER_THAN_OR_EQUAL,
          SqlKind.BETWEEN);

  private Rewrites() {}

  /** Rewrites the direct children of a syntax node in place. */
  static void partsOf(SqlNode parent) {
    if (parent.getKind() == SqlKind.VALUES) {
      Literals.keepScales((SqlCall) parent);
    }
    replaceParts(parent, part -> rewrite(part, parent));
  }

  /**
   * Gives all placeholders of a parameter the same number, so that Calcite finds {@code a + $1} of
   * a select list in GROUP BY.
   *
   * @param indexes the index of the parameter for each placeholder
   * @param numbers the numbers that parameters have been given so far
   */
  static void unifyPlaceholders(
      SqlNode parent, List<Integer> indexes, Map<Integer, Integer> numbers) {
    replaceParts(
        parent,
        part -> {
          // The LIMIT and OFFSET of an ORDER BY node can't be replaced, and need not be.
          if (part instanceof SqlDynamicParam own && !(parent instanceof SqlOrderBy)) {
            Integer first = numbers.putIfAbsent(indexes.get(own.getIndex()), own.getIndex());
            return first == null ? null : new SqlDynamicParam(first, own.getParserPosition());
          }
          unifyPlaceholders(part, indexes, numbers);
          return null;
        });
  }

  /** Replaces each child of a node for which a function returns another. */
  private static void replaceParts(
      SqlNode parent, Function<SqlNode, @Nullable SqlNode> replacement) {
    if (parent instanceof SqlNodeList list) {
      for (int i = 0; i < list.size(); i++) {
        SqlNode other = list.get(i) == null ? null : replacement.apply(list.get(i));
        if (other != null) {
          list.set(i, other);
        }
      }
    } else if (parent instanceof SqlCall call) {
      List<SqlNode> parts = call.getOperandList();
      for (int i = 0; i < parts.size(); i++) {
        SqlNode other = parts.get(i) == null ? null : replacement.apply(parts.get(i));
        if (other != null) {
          call.setOperand(i, other);
        }
      }
    }
  }

  /** Returns the replacement for a syntax node, or null if it needs no rewrite. */
  private static @Nullable SqlNode rewrite(SqlNode node, SqlNode parent) {
    SqlParserPos position = node.getParserPosition();
    Interval interval = Interval.of(node);
    if (interval != null) {
      if (parent.getKind() != SqlKind.PRECEDING && parent.getKind() != SqlKind.FOLLOWING) {
        throw TimeFunctions.misplacedInterval();
      }
      return interval.literal(position);
    }
    if (node instanceof SqlUnknownLiteral literal) {
      return Literals.time(literal);
    }
    if (node instanceof SqlNumericLiteral number && Literals.isMisread(number, parent)) {
      return Literals.hide(number);
    }
    if (parent.getKind() == SqlKind.LIKE
        && node instanceof SqlCharStringLiteral text
        && (text.getValueAs(String.class).isEmpty()
            || text.getValueAs(String.class).contains("\\"))) {
      // Calcite fails on ESCAPE '', and simplifies \%% to \%, unless a call hides the constant.
      return ScalarFunctions.createCall("$TEXT", position, List.of(node));
    }
    if (node instanceof SqlJoin join) {
      return commaLast(join);
    }
    if (!(node instanceof SqlBasicCall call)) {
      return null;
    }
    check(call);
    if (COMPARISONS.contains(call.getKind())) {
      return comparison(call);
    }
    return switch (call.getKind()) {
      case IN, NOT_IN, SOME, ALL ->
          call.operand(1) instanceof SqlNodeList list ? inArray(call, list) : null;
      case POSIX_REGEX_CASE_SENSITIVE -> regexMatch(call, "");
      case POSIX_REGEX_CASE_INSENSITIVE -> regexMatch(call, "i");
      case TABLESAMPLE -> SampleClauses.expand(call, parent);
      case CAST ->
          call.operandCount() == 2 && call.operand(1) instanceof SqlDataTypeSpec
              ? cast(call.operand(0), call.operand(1), position)
              : null;
      case ROW ->
          parent instanceof SqlBasicCall count
                  && count.getOperator().getName().equalsIgnoreCase("COUNT")
              ? ScalarFunctions.createCall("$ROW_KEY", position, call.getOperandList())
              : null;
      case PLUS, MINUS -> shift(call);
      case ITEM ->
          call.operand(1) instanceof SqlBasicCall type
                  && type.getKind() == SqlKind.CAST
                  && type.operand(1) instanceof SqlDataTypeSpec
                  && SqlUtil.isNullLiteral(type.operand(0), false)
              ? cast(call.operand(0), type.operand(1), position)
              : operator(call);
      case EXTRACT -> extract(Operators.unit(call.operand(0)), call.operand(1), position);
      case OTHER_FUNCTION -> function(call, parent);
      // The table alias of a series function such as generate_series also names its column.
      case AS ->
          call.operandCount() == 2 && call.operand(0).getKind() == SqlKind.COLLECTION_TABLE
              ? call.getOperator()
                  .createCall(
                      position,
                      call.operand(0),
                      call.operand(1),
                      SqlNode.clone(call.<SqlNode>operand(1)))
              : null;
      case SAFE_CAST -> {
        SupportedSyntax.checkCast(call);
        SqlNode type =
            SqlStdOperatorTable.CAST.createCall(
                position, SqlLiteral.createNull(position), call.operand(1));
        yield Operators.TRY_CAST.createCall(position, call.operand(0), type);
      }
      case WITHIN_GROUP -> orderedSet(call);
      case STRING_AGG, GROUP_CONCAT -> stringAgg(call);
      default -> null;
    };
  }

  /**
   * Rewrites functions that are shorthand for other syntax, such as IF, and functions that take
   * intervals.
   */
  private static @Nullable SqlNode function(SqlBasicCall call, SqlNode parent) {
    SqlParserPos position = call.getParserPosition();
    List<SqlNode> a = call.getOperandList();
    String name = Bytes.upper(call.getOperator().getName());
    if (call.getFunctionQuantifier() != null) {
      return null;
    }
    return switch (name + "/" + a.size()) {
      case "IF/3" ->
          SqlCase.createSwitched(
              position, null, SqlNodeList.of(a.get(0)), SqlNodeList.of(a.get(1)), a.get(2));
      case "REGEXP_MATCHES/2", "REGEXP_MATCHES/3" ->
          throw SqlState.FEATURE_NOT_SUPPORTED.error(
              "REGEXP_MATCHES would return arrays: use REGEXP_LIKE, ~ or REGEXP_EXTRACT");
      case "TIMEZONE/2" -> atTimeZone(a.get(1), a.get(0), position);
      case "RANDOM/0" -> RandomCalls.at(position);
      case "EPOCH/1" -> epoch(a.getFirst(), position);
      case "DATE_PART/2" ->
          isEpochOfInterval(call)
              ? Operators.cast(epoch(a.get(1), position), Type.F64, position)
              : null;
      case "DATE_ADD/2" -> interval(a.get(1), name).addTo(a.get(0), position);
      case "TIME_BUCKET/2" ->
          Operators.TIME_BUCKET.createCall(position, interval(a.get(0), name).length(), a.get(1));
      // Accept STRFTIME's format as the first argument too, as SQLite and DuckDB do.
      case "STRFTIME/2" ->
          a.get(0) instanceof SqlCharStringLiteral
              ? call.getOperator().createCall(position, a.get(1), a.get(0))
              : null;
      default -> Series.rewrite(call, parent);
    };
  }

  /**
   * Creates a cast. One to NUMERIC without a precision does not round, and one to CHAR(n) or
   * VARCHAR(n) truncates.
   */
  private static SqlNode cast(SqlNode value, SqlNode type, SqlParserPos position) {
    SqlTypeNameSpec name = ((SqlDataTypeSpec) type).getTypeNameSpec();
    if (Operators.isPlainNumeric(name) && !SqlUtil.isNullLiteral(value, false)) {
      return ScalarFunctions.createCall("$NUMERIC", position, List.of(value));
    }
    if (name instanceof SqlBasicTypeNameSpec text
        && text.getTypeName().getSimple().equals("CHAR")
        && text.getCharSetName() == null) {
      int length =
          text.getPrecision() == RelDataType.PRECISION_NOT_SPECIFIED ? 1 : text.getPrecision();
      if (length < 1 || length > CharType.LENGTH_MAX) {
        throw TableException.invalid("a CHAR has 1 to %d characters", CharType.LENGTH_MAX);
      }
      return ScalarFunctions.createCall(
          "$CHAR",
          position,
          List.of(
              toText(value, position),
              SqlLiteral.createExactNumeric(Integer.toString(length), position)));
    } else if (name.getTypeName().toString().equalsIgnoreCase("BPCHAR")) {
      return ScalarFunctions.createCall("$BPCHAR", position, List.of(value));
    }
    SqlCall cast = SqlStdOperatorTable.CAST.createCall(position, value, type);
    if (name instanceof SqlBasicTypeNameSpec text
        && text.getTypeName().getSimple().equals("VARCHAR")) {
      SupportedSyntax.checkCast(cast);
      SqlNode kept = toText(value, position);
      if (text.getPrecision() != RelDataType.PRECISION_NOT_SPECIFIED) {
        SqlNode length =
            SqlLiteral.createExactNumeric(Integer.toString(text.getPrecision()), position);
        kept = ScalarFunctions.createCall("LEFT", position, List.of(kept, length));
      }
      return ScalarFunctions.createCall("$VARCHAR", position, List.of(kept));
    }
    return cast;
  }

  /** Creates a cast to TEXT as it is written, which {@link #cast} does not take for a VARCHAR. */
  private static SqlNode toText(SqlNode value, SqlParserPos position) {
    return SqlStdOperatorTable.CAST.createCall(
        position,
        value,
        new SqlDataTypeSpec(new SqlUserDefinedTypeNameSpec("TEXT", position), position));
  }

  private static SqlNode extract(String unit, SqlNode from, SqlParserPos position) {
    return unit.equals("EPOCH")
        ? epoch(from, position)
        : Operators.EXTRACT.createCall(position, SqlLiteral.createCharString(unit, position), from);
  }

  /** Creates AT TIME ZONE. An interval as the zone is an offset that counts eastwards. */
  private static SqlNode atTimeZone(SqlNode time, SqlNode zone, SqlParserPos position) {
    Interval offset = Interval.of(zone);
    return Operators.TIMEZONE.createCall(
        position,
        offset == null
            ? zone
            : SqlLiteral.createCharString(TimeZones.settingName(offset.asOffset()), position),
        time instanceof SqlCharStringLiteral
            ? Operators.cast(time, Type.TIMESTAMPTZ, position)
            : time);
  }

  /**
   * Rewrites {@code ~} and its variants. As in PostgreSQL, they match any part of the text, and a
   * dot matches a line break.
   */
  private static SqlNode regexMatch(SqlBasicCall call, String options) {
    SqlParserPos position = call.getParserPosition();
    if (call.operandCount() != 2) {
      throw Scalars.unsupported("~ with ESCAPE");
    }
    SqlNode match =
        ScalarFunctions.createCall(
            "REGEXP_LIKE",
            position,
            List.of(
                ScalarFunctions.createCall("$PADDED", position, List.of(call.<SqlNode>operand(0))),
                call.operand(1),
                SqlLiteral.createCharString(options, position)));
    return negatedIf(call.getOperator().getName().startsWith("NEGATED"), match);
  }

  private static @Nullable SqlNode inArray(SqlBasicCall in, SqlNodeList list) {
    if (list.size() == 1
        && list.getFirst() instanceof SqlBasicCall array
        && array.getOperator().getName().equals(PostgresSyntax.ELEMENTS)) {
      in.setOperand(1, Coercion.asArray(array.getOperandList()));
      return null;
    }
    if (list.size() != 1
        || !(list.getFirst() instanceof SqlBasicCall array)
        || !array.getOperator().getName().equals(PostgresSyntax.ARRAY)
        || array.operandCount() != 2) {
      return null;
    }
    return negatedIf(
        in.getKind() == SqlKind.NOT_IN,
        ScalarFunctions.createCall(
            "$IN_ARRAY",
            in.getParserPosition(),
            List.of(in.operand(0), array.operand(0), array.operand(1))));
  }

  private static SqlNode negatedIf(boolean isNegated, SqlNode test) {
    return isNegated ? SqlStdOperatorTable.NOT.createCall(test.getParserPosition(), test) : test;
  }

  private static Interval interval(SqlNode argument, String function) {
    Interval interval =
        argument instanceof SqlCharStringLiteral text
            ? Interval.parse(text.getValueAs(String.class))
            : Interval.of(argument);
    if (interval == null) {
      throw TableException.invalid("%s needs an interval, such as INTERVAL 1 DAY", function);
    }
    return interval;
  }

  /** Refuses the calls that Calcite would get wrong. */
  private static void check(SqlBasicCall call) {
    // Calcite's grammar would parse a + b || c as a + (b || c).
    if (Operators.isArithmetic(call)
        && call.getOperandList().stream()
            .anyMatch(side -> SqlUtil.isCallTo(side, SqlStdOperatorTable.CONCAT))) {
      throw TableException.invalid("arithmetic beside || needs brackets, as in (a + 1) || 'x'");
    }
    // Calcite would read PostgreSQL's regular expression as a position.
    if (call.getOperator().getName().equalsIgnoreCase("SUBSTRING")
        && call.operandCount() > 1
        && call.operand(1) instanceof SqlCharStringLiteral) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "SUBSTRING takes a position: use REGEXP_EXTRACT for a pattern");
    }
    // Calcite simplifies %% in a LIKE pattern to %, even if % is the escape character.
    if (call.getKind() == SqlKind.LIKE
        && call.operandCount() == 3
        && call.operand(2) instanceof SqlCharStringLiteral escape
        && "%".equals(escape.toValue())) {
      throw TableException.invalid("the escape character can't be %s", "%");
    }
  }

  /**
   * Regroups {@code a, b RIGHT JOIN c} so that b and c are joined first. Calcite's grammar would
   * join from left to right.
   */
  private static @Nullable SqlNode commaLast(SqlJoin join) {
    if (!join.isNatural()
        && join.getConditionType() != JoinConditionType.USING
        && !join.getJoinType().generatesNullsOnLeft()) {
      return null;
    }
    for (SqlJoin above = join; above.getLeft() instanceof SqlJoin below; above = below) {
      if (below.getJoinType() == JoinType.COMMA) {
        above.setLeft(below.getRight());
        below.setRight(join);
        return below;
      }
    }
    return null;
  }

  private static @Nullable SqlNode shift(SqlBasicCall sum) {
    Interval right = Interval.signed(sum);
    if (right != null) {
      return right.addTo(sum.operand(0), sum.getParserPosition());
    }
    Interval left = sum.getKind() == SqlKind.PLUS ? Interval.of(sum.operand(0)) : null;
    return left == null ? null : left.addTo(sum.operand(1), sum.getParserPosition());
  }

  /** Compares intervals and differences of times as microseconds. */
  private static @Nullable SqlNode comparison(SqlBasicCall call) {
    List<SqlNode> sides = call.getOperandList();
    if (sides.stream().allMatch(side -> Interval.of(side) == null)) {
      return null;
    }
    return call.getOperator()
        .createCall(call.getParserPosition(), sides.stream().map(Rewrites::length).toList());
  }

  private static SqlNode length(SqlNode node) {
    Interval interval = Interval.of(node);
    if (interval != null) {
      return interval.length();
    }
    if (!isDifference(node)) {
      throw TimeFunctions.misplacedInterval();
    }
    SqlCall times = (SqlCall) node;
    SqlParserPos position = node.getParserPosition();
    return Operators.TIMESTAMPDIFF.createCall(
        position,
        SqlLiteral.createCharString("MICROSECOND", position),
        times.operand(1),
        times.operand(0));
  }

  private static boolean isDifference(SqlNode node) {
    return node instanceof SqlBasicCall call
        && call.getOperator().equals(SqlStdOperatorTable.MINUS)
        && Interval.signed(call) == null;
  }

  private static boolean isInterval(SqlNode node) {
    return isDifference(node) || Interval.of(node) != null;
  }

  private static boolean isEpochOfInterval(SqlBasicCall call) {
    return call.operand(0) instanceof SqlCharStringLiteral unit
        && "EPOCH".equalsIgnoreCase(unit.toValue())
        && isInterval(call.operand(1));
  }

  /**
   * Rewrites EPOCH extraction to keep fractional seconds, because Calcite assumes an integer
   * result.
   */
  private static SqlNode epoch(SqlNode from, SqlParserPos position) {
    if (isDifference(from)) {
      return Operators.EPOCH_OF_MINUS.createCall(position, ((SqlCall) from).getOperandList());
    }
    return isInterval(from)
        ? SqlStdOperatorTable.MULTIPLY.createCall(
            position, length(from), SqlLiteral.createExactNumeric("0.000001", position))
        : Operators.EXTRACT.createCall(
            position, SqlLiteral.createCharString("EPOCH", position), from);
  }

  /** Makes the sort key of {@code PERCENTILE_CONT(f) WITHIN GROUP (ORDER BY x)} an argument. */
  private static @Nullable SqlNode orderedSet(SqlBasicCall within) {
    SqlCall call = within.operand(0);
    SqlNodeList order = within.operand(1);
    String name = Bytes.upper(call.getOperator().getName());
    boolean isMode = name.equals("MODE");
    if (!isMode && !name.equals("PERCENTILE_CONT") && !name.equals("PERCENTILE_DISC")) {
      return null;
    }
    if (call.operandCount() != (isMode ? 0 : 1) || order.size() != 1) {
      throw TableException.invalid(
          "%s takes %s fraction and one sort key", name, isMode ? "no" : "one");
    }
    SqlNode value = order.getFirst();
    String direction = "";
    while (value.isA(Set.of(SqlKind.DESCENDING, SqlKind.NULLS_FIRST, SqlKind.NULLS_LAST))) {
      direction += value.getKind() == SqlKind.DESCENDING ? Aggregates.DESCENDING : "";
      value = ((SqlCall) value).operand(0);
    }
    return Aggregates.named(name.replace("PERCENTILE", "QUANTILE") + direction)
        .createCall(
            call.getFunctionQuantifier(),
            within.getParserPosition(),
            isMode ? List.of(value) : List.of(value, call.<SqlNode>operand(0)));
  }

  /**
   * Rewrites STRING_AGG to our own function. The parser passes its ORDER BY as the last argument,
   * which becomes a WITHIN GROUP clause.
   */
  private static SqlNode stringAgg(SqlBasicCall call) {
    SqlParserPos position = call.getParserPosition();
    List<SqlNode> a = call.getOperandList();
    boolean isOrdered = a.getLast() instanceof SqlNodeList;
    SqlNode ours =
        Aggregates.named("STRING_AGG")
            .createCall(
                call.getFunctionQuantifier(),
                position,
                a.subList(0, a.size() - (isOrdered ? 1 : 0)));
    return isOrdered
        ? SqlStdOperatorTable.WITHIN_GROUP.createCall(position, ours, a.getLast())
        : ours;
  }

  /** Completes the rewrite of an operator that {@link PostgresSyntax} has made a subscript. */
  private static @Nullable SqlNode operator(SqlCall subscript) {
    if (!(subscript.operand(1) instanceof SqlBasicCall call) || call.operandCount() != 1) {
      return null;
    }
    SqlParserPos position = subscript.getParserPosition();
    String name = call.getOperator().getName();
    if (name.equals("TIMEZONE")) {
      return atTimeZone(subscript.operand(0), call.operand(0), position);
    }
    return name.contains("JSON_")
        ? call.getOperator().createCall(position, subscript.operand(0), call.operand(0))
        : null;
  }
}
