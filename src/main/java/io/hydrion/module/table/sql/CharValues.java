package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.expression.RowFunction;
import io.hydrion.module.table.expression.RowFunctions;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.regex.Pattern;
import org.apache.calcite.rel.RelNode;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rex.RexBuilder;
import org.apache.calcite.rex.RexCall;
import org.apache.calcite.rex.RexDynamicParam;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.rex.RexUtil;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.jspecify.annotations.Nullable;

/**
 * Adds and removes the padding of {@link CharType} values where a plan is translated. A CHAR(n) is
 * already a trimmed text, so most uses of it cost nothing.
 */
final class CharValues {
  private static final RowFunction RPAD = RowFunctions.find("RPAD").orElseThrow();

  /** Padding that the planner has added, as opposed to a written RPAD. */
  private static final RowFunction PAD =
      new RowFunction("PAD", RPAD.type(), RPAD.parameters(), RPAD.kernel());

  /** The patterns of LIKE that match a text with any trailing spaces, or with none of them. */
  private static final Pattern IGNORES_PADDING = Pattern.compile("(?s)(\\A|[^ _%\\\\])%++\\z");

  private CharValues() {}

  /** Converts a value of some type to a CHAR, or to a TEXT if {@code to} is null. */
  static Expression convert(Expression value, RelDataType type, @Nullable CharType to) {
    CharType from = SqlCharType.of(type);
    if (CharType.RAGGED.equals(to)) {
      return from == null || from.length() <= 0
          ? value
          : PAD.call(value, Expressions.literal(from.length()), Expressions.literal(" "));
    }
    boolean mayHaveSpaces =
        from == null ? to != null && SqlTypeUtil.isCharacter(type) : from.equals(CharType.RAGGED);
    return mayHaveSpaces ? trim(value) : value;
  }

  /** Returns a value in the form in which it is compared, or given to a function of texts. */
  static Expression asText(Expression value, RelDataType type) {
    return convert(value, type, null);
  }

  static Expression trim(Expression value) {
    Expression bare = unpadded(value);
    return bare.equals(value) ? Rewriter.fold(Expressions.call(Function.RTRIM, value)) : bare;
  }

  private static Expression unpadded(Expression value) {
    return value instanceof Expression.RowCall call && call.function().equals(PAD)
        ? call.arguments().getFirst()
        : value;
  }

  /**
   * Returns the operands of a call. Those of a comparison lose the casts to their common type,
   * which would trim a TEXT beside a CHAR, or hide a VARCHAR.
   */
  static List<RexNode> operands(RexCall call) {
    return call.isA(SqlKind.BINARY_COMPARISON)
        ? call.getOperands().stream().map(CharValues::withoutCast).toList()
        : call.getOperands();
  }

  /** Whether an expression is a comparison with casts that {@link #operands} drops. */
  static boolean hasDroppedCasts(RexNode node) {
    return node instanceof RexCall call && !operands(call).equals(call.getOperands());
  }

  /** Whether a comparison takes a value for a CHAR, because the other operand is one. */
  static boolean becomesChar(RexNode value, RexNode other) {
    return other.getType() instanceof SqlCharType
        && (value.getType() instanceof SqlVarcharType
            || (RexUtil.removeCast(value) instanceof RexDynamicParam parameter
                && parameter.getIndex() >= 0));
  }

  /** Trims the columns of a subquery that IN or ANY takes for CHARs, before they are grouped. */
  static RelNode comparedWith(List<RexNode> left, RelNode rows) {
    RexBuilder builder = rows.getCluster().getRexBuilder();
    List<RexNode> columns = new ArrayList<>(Algebra.columns(rows));
    for (int i = 0; i < left.size(); i++) {
      RexNode column = columns.get(i);
      if (becomesChar(column, left.get(i))) {
        RelDataType trimmed =
            ((SqlTypes) builder.getTypeFactory())
                .ofText(new CharType(0), column.getType().isNullable());
        columns.set(i, Algebra.typed(builder, column, trimmed));
      }
    }
    return columns.equals(Algebra.columns(rows)) ? rows : Algebra.project(rows, columns);
  }

  private static RexNode withoutCast(RexNode node) {
    if (!(node instanceof RexCall cast) || cast.getKind() != SqlKind.CAST) {
      return node;
    }
    RexNode value = cast.getOperands().getFirst();
    boolean hasChar =
        SqlCharType.declared(value.getType()) != null || cast.getType() instanceof SqlCharType;
    return hasChar
            && SqlTypeUtil.isCharacter(value.getType())
            && SqlTypeUtil.isCharacter(cast.getType())
        ? value
        : node;
  }

  /** Converts the translated operands of a call to the types that it takes. */
  static List<Expression> arguments(RexCall call, List<RexNode> operands, List<Expression> a) {
    if (SqlCharType.of(call.getType()) == null
        && operands.stream().noneMatch(operand -> operand.getType() instanceof SqlCharType)) {
      return a;
    }
    List<Expression> converted = new ArrayList<>();
    for (int i = 0; i < a.size(); i++) {
      RexNode operand = operands.get(i);
      CharType wanted =
          call.isA(SqlKind.BINARY_COMPARISON) && becomesChar(operand, operands.get(1 - i))
              ? new CharType(0)
              : seesPadding(call, i) ? CharType.RAGGED : SqlCharType.of(call.getType());
      converted.add(convert(a.get(i), operand.getType(), wanted));
    }
    return converted;
  }

  private static boolean seesPadding(RexCall call, int operand) {
    return switch (Bytes.upper(call.getOperator().getName())) {
      case "CONCAT", "OCTET_LENGTH", "$PADDED" -> true;
      case "CONCAT_WS", "FORMAT" -> operand > 0;
      case "LIKE", "ILIKE" -> operand == 0;
      case "$CAST" -> SqlTypeUtil.isBinary(call.getType());
      default -> false;
    };
  }

  /** Returns the text that LIKE tests, without padding that makes no difference for a pattern. */
  static Expression forPattern(Expression text, Expression pattern) {
    Expression bare = unpadded(text);
    return !bare.equals(text)
            && Rewriter.fold(pattern) instanceof Literal constant
            && constant.value() instanceof byte[] bytes
            && IGNORES_PADDING.matcher(Bytes.string(bytes)).find()
        ? bare
        : text;
  }

  /**
   * Trims what a lookup in an array takes for CHARs: the elements beside a CHAR unless they are
   * declared TEXT, and a VARCHAR beside elements that are declared CHAR.
   */
  static Expression inArray(Expression test, RelDataType valueType, Expression elementType) {
    boolean hasChars =
        elementType instanceof Literal name
            && name.value() instanceof byte[] text
            && Bytes.string(text).matches("BPCHAR|CHAR(ACTER)?");
    boolean isChar =
        valueType instanceof SqlCharType && !elementType.equals(Expressions.literal("TEXT"));
    return test instanceof Expression.In in && (hasChars || isChar)
        ? Expressions.in(
            valueType instanceof SqlVarcharType ? trim(in.value()) : in.value(),
            in.list().stream().map(e -> (Literal) trim(e)).toList())
        : test;
  }

  /**
   * Makes an aggregation ignore the padding of ragged keys. A group shows one of its padded values.
   *
   * @param types those of the keys
   */
  static Plan groupTrimmed(Plan.Aggregate groups, List<RelDataType> types) {
    if (types.stream().noneMatch(SqlCharType::isRagged)) {
      return groups;
    }
    List<Expression> keys = new ArrayList<>(groups.keys());
    List<AggregateCall> calls = new ArrayList<>(groups.calls());
    List<Expression> columns = new ArrayList<>(groups.columns());
    for (int i = 0; i < keys.size(); i++) {
      if (SqlCharType.isRagged(types.get(i))) {
        columns.set(i, new Expression.Input(keys.size() + calls.size(), Type.TEXT));
        calls.add(AggregateCall.of(AggregateCall.Kind.MIN, keys.get(i)));
        keys.set(i, trim(keys.get(i)));
      }
    }
    List<String> names = new ArrayList<>(groups.names());
    names.addAll(Collections.nCopies(calls.size() - groups.calls().size(), "padded"));
    return new Plan.Project(
        new Plan.Aggregate(groups.input(), keys, calls, names), columns, groups.names());
  }

  /** Removes the duplicates among rows of some types. */
  static Plan distinct(Plan rows, List<RelDataType> types) {
    if (types.stream().noneMatch(SqlCharType::isRagged)) {
      return new Plan.Distinct(rows);
    }
    List<String> names = rows.fields().stream().map(Field::name).toList();
    return groupTrimmed(new Plan.Aggregate(rows, rows.columns(), List.of(), names), types);
  }
}
