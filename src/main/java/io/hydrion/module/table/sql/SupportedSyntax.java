package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.sql.SqlBasicCall;
import org.apache.calcite.sql.SqlBasicTypeNameSpec;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlDataTypeSpec;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNumericLiteral;
import org.apache.calcite.sql.SqlOrderBy;
import org.apache.calcite.sql.SqlSelect;
import org.apache.calcite.sql.SqlWindow;
import org.apache.calcite.sql.SqlWith;
import org.apache.calcite.sql.SqlWithItem;

/**
 * Rejects SQL syntax that Calcite parses but Hydrion does not implement. The check runs on the
 * syntax tree, because Calcite expands or drops many constructs before producing a plan (decision
 * 26).
 */
final class SupportedSyntax {
  /**
   * The supported kinds of syntax nodes. Most functions are still unresolved at this stage, so
   * {@link Scalars} rejects unknown functions later.
   */
  private static final Set<SqlKind> KINDS =
      Pattern.compile("\\s+")
          .splitAsStream(
              """
              SELECT ORDER_BY WITH WITH_ITEM UNION EXCEPT INTERSECT VALUES ROW EXPLICIT_TABLE
              JOIN LATERAL COLLECTION_TABLE UNPIVOT AS DESCENDING NULLS_FIRST NULLS_LAST
              ROLLUP CUBE GROUPING_SETS GROUP_BY_DISTINCT FILTER WITHIN_GROUP
              WINDOW OVER ROW_NUMBER PRECEDING FOLLOWING IGNORE_NULLS RESPECT_NULLS
              AND OR NOT IN NOT_IN SOME ALL EXISTS BETWEEN LIKE CASE CAST
              EQUALS NOT_EQUALS LESS_THAN LESS_THAN_OR_EQUAL GREATER_THAN GREATER_THAN_OR_EQUAL
              IS_NULL IS_NOT_NULL IS_TRUE IS_NOT_TRUE IS_FALSE IS_NOT_FALSE IS_UNKNOWN
              IS_DISTINCT_FROM IS_NOT_DISTINCT_FROM PLUS MINUS TIMES PLUS_PREFIX MINUS_PREFIX
              COALESCE EXTRACT FLOOR CEIL POSITION TRIM LITERAL_CHAIN OTHER_FUNCTION OTHER
              """)
          .map(SqlKind::valueOf)
          .collect(Collectors.toUnmodifiableSet());

  private static final Pattern ONE_ROW =
      Pattern.compile("(?i)LAG|LEAD|NTILE|(FIRST|LAST|NTH)_VALUE");

  private SupportedSyntax() {}

  /**
   * Checks a rewritten syntax node, but not its children.
   *
   * @throws TableException if the node or one of its options is not supported
   */
  static void check(SqlNode node) {
    if (node instanceof SqlCall call) {
      refuseIf(!call.isA(KINDS), call.getOperator().getName());
    }
    switch (node) {
      case SqlSelect select -> {
        refuseIf(select.hasByClause(), "SELECT ... BY");
        if (select.getGroup() != null) {
          select.getGroup().forEach(SupportedSyntax::checkPosition);
        }
      }
      case SqlOrderBy sorted -> sorted.orderList.forEach(SupportedSyntax::checkPosition);

      case SqlWith with -> checkNames(with);
      case SqlWindow window -> refuseIf(!window.isAllowPartial(), "DISALLOW PARTIAL");
      case SqlBasicCall call ->
          refuseIf(
              call.getFunctionQuantifier() != null
                  && ONE_ROW.matcher(call.getOperator().getName()).matches(),
              call.getOperator().getName() + "(DISTINCT ...)");
      default -> {}
    }
  }

  /** Checks the options of a CAST or TRY_CAST as it was written. */
  static void checkCast(SqlCall cast) {
    refuseIf(cast.operandCount() > 2, "CAST ... FORMAT");
    if (cast.operand(1) instanceof SqlDataTypeSpec spec
        && spec.getTypeNameSpec() instanceof SqlBasicTypeNameSpec type) {
      // Rewrites replaces a CAST to CHAR, but not a TRY_CAST.
      refuseIf(type.getTypeName().getSimple().equals("CHAR"), "CHAR");
      if (type.getTypeName().getSimple().equals("DECIMAL")
          && type.getPrecision() != RelDataType.PRECISION_NOT_SPECIFIED
          && !(type.getPrecision() == SqlTypes.NUMERIC_PRECISION
              && type.getScale() == SqlTypes.NUMERIC_SCALE)) {
        Type.decimal(
            type.getPrecision(),
            type.getScale() == RelDataType.SCALE_NOT_SPECIFIED
                ? 0
                : type.getScale()); // checks the digits
      }
      refuseIf(type.getCharSetName() != null, "CHARACTER SET");
      refuseIf(
          type.getTypeName().getSimple().equals("TIMESTAMP")
              && type.getPrecision() != RelDataType.PRECISION_NOT_SPECIFIED
              && type.getPrecision() != Literals.FRACTION_DIGITS,
          "TIMESTAMP(" + type.getPrecision() + ")");
    }
  }

  /**
   * Rejects an invalid column position in ORDER BY or GROUP BY. Calcite would treat 1.5 as the
   * first column, and -1 as a constant.
   */
  private static void checkPosition(SqlNode key) {
    if (Names.withoutDirection(key) instanceof SqlNumericLiteral position
        && !position.toValue().matches("\\d{1,9}")) {
      throw TableException.invalid("%s is not the position of a column", position.toValue());
    }
  }

  private static void checkNames(SqlWith with) {
    Set<String> seen = new TreeSet<>(String.CASE_INSENSITIVE_ORDER);
    for (SqlNode item : with.withList) {
      String name = ((SqlWithItem) item).name.getSimple();
      if (!seen.add(name)) {
        throw TableException.invalid("WITH names '%s' twice", name);
      }
    }
  }

  private static void refuseIf(boolean isUsed, String feature) {
    if (isUsed) {
      throw Scalars.unsupported(feature);
    }
  }
}
