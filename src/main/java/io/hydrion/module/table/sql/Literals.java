package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.ParsedTime;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.sql.text.TypeNames;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.text.CollationKey;
import java.text.Collator;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.List;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rex.RexBuilder;
import org.apache.calcite.rex.RexLiteral;
import org.apache.calcite.rex.RexNode;
import org.apache.calcite.rex.RexUtil;
import org.apache.calcite.sql.SqlCall;
import org.apache.calcite.sql.SqlCollation;
import org.apache.calcite.sql.SqlKind;
import org.apache.calcite.sql.SqlLiteral;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlNumericLiteral;
import org.apache.calcite.sql.SqlOperator;
import org.apache.calcite.sql.SqlUnknownLiteral;
import org.apache.calcite.sql.SqlUtil;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.apache.calcite.util.DateString;
import org.apache.calcite.util.NlsString;
import org.apache.calcite.util.TimestampString;
import org.jspecify.annotations.Nullable;

/** Makes Calcite parse and compare literals by the same rules as table column values. */
final class Literals {
  static final int FRACTION_DIGITS = 6;

  private static final Collator BY_BYTES = new Utf8Order();

  /**
   * A collation that compares UTF-8 bytes. It counts as equal to Calcite's default collation, so
   * Calcite does not replace it.
   */
  private static final SqlCollation COLLATION =
      new SqlCollation(SqlCollation.Coercibility.COERCIBLE) {
        @Override
        public Collator getCollator() {
          return BY_BYTES;
        }
      };

  private Literals() {}

  /**
   * Rewrites a DATE or TIMESTAMP literal, or returns null for other types. One that is not in ISO
   * 8601's order becomes a cast, since a plan must not depend on the session's DateStyle.
   */
  static @Nullable SqlNode time(SqlUnknownLiteral literal) {
    Type type = TypeNames.find(literal.tag);
    if (type == null || !type.isTime()) {
      return null;
    }
    SqlParserPos position = literal.getParserPosition();
    byte[] text = Bytes.utf8(literal.getValue());
    ParsedTime parsed = DatePattern.ISO.parse(text, 0, text.length);
    if (parsed == null) {
      return Operators.cast(
          SqlLiteral.createCharString(literal.getValue(), position), type, position);
    }
    long value = parsed.as(type, ZoneOffset.UTC);
    if (type.equals(Type.DATE)) {
      return SqlLiteral.createDate(DateString.fromDaysSinceEpoch(Math.toIntExact(value)), position);
    }
    Instant time = Instant.EPOCH.plus(value, ChronoUnit.MICROS);
    return SqlLiteral.createTimestamp(
        SqlTypeName.TIMESTAMP,
        TimestampString.fromMillisSinceEpoch(1000 * time.getEpochSecond())
            .withNanos(time.getNano()),
        FRACTION_DIGITS,
        position);
  }

  /**
   * Returns whether a number must be hidden from Calcite. It takes one with an exponent for a
   * float, rounds a long one, and simplifies {@code x * 1.0} and {@code x + 0.0} to an x with fewer
   * digits.
   */
  static boolean isMisread(SqlNumericLiteral literal, SqlNode parent) {
    BigDecimal number = literal.getValueAs(BigDecimal.class);
    if (!literal.isExact()) {
      return true;
    }
    if (literal.isInteger()) {
      return number.toBigInteger().bitLength() >= Long.SIZE;
    }
    return Math.max(number.precision(), number.scale()) > Type.MAX_PRECISION
        || (parent.isA(SqlKind.BINARY_ARITHMETIC)
            && (number.signum() == 0 || number.compareTo(BigDecimal.ONE) == 0));
  }

  /** Returns a call that stands for a number. */
  static SqlNode hide(SqlNumericLiteral number) {
    SqlParserPos position = number.getParserPosition();
    return ScalarFunctions.createCall(
        "$NUMERIC",
        position,
        List.of(
            SqlLiteral.createCharString(number.getValueAs(BigDecimal.class).toString(), position)));
  }

  /** Hides numbers such as 1.50 in a column of VALUES that Calcite would pad to a common scale. */
  static void keepScales(SqlCall values) {
    List<SqlCall> rows =
        values.getOperandList().stream()
            .filter(row -> row.getKind() == SqlKind.ROW)
            .map(SqlCall.class::cast)
            .toList();
    int width = rows.stream().mapToInt(SqlCall::operandCount).min().orElse(0);
    for (int i = 0; i < width; i++) {
      int column = i;
      boolean isMixed =
          rows.stream()
                  .<SqlNode>map(row -> row.operand(column))
                  .filter(value -> !SqlUtil.isNullLiteral(value, false))
                  .map(
                      value ->
                          value instanceof SqlNumericLiteral number && !isMisread(number, values)
                              ? number.getValueAs(BigDecimal.class).scale()
                              : -1)
                  .distinct()
                  .count()
              > 1;
      for (SqlCall row : rows) {
        if (isMixed
            && row.operand(i) instanceof SqlNumericLiteral number
            && endsInZero(number.getValueAs(BigDecimal.class))) {
          row.setOperand(i, hide(number));
        }
      }
    }
  }

  private static boolean endsInZero(BigDecimal number) {
    return number.scale() > Math.max(0, number.stripTrailingZeros().scale());
  }

  /**
   * Returns an expression builder whose string literals compare in UTF-8 order. Java's UTF-16 order
   * would put emoji before some letters.
   */
  static RexBuilder builder(SqlTypes types) {
    return new RexBuilder(types) {
      @Override
      public RelDataType deriveReturnType(SqlOperator operator, List<? extends RexNode> operands) {
        return SqlCharType.ofCall(types, operator, super.deriveReturnType(operator, operands));
      }

      // Calcite must not evaluate the casts that depend on the session's settings.
      @Override
      public RexNode makeCast(
          SqlParserPos position,
          RelDataType type,
          RexNode value,
          boolean matchesNullability,
          boolean isSafe,
          RexLiteral format) {
        SqlTypeName from = value.getType().getSqlTypeName();
        SqlTypeName to = type.getSqlTypeName();
        boolean needsSettings =
            from == Operators.TIMESTAMPTZ
                || to == Operators.TIMESTAMPTZ
                || (SqlTypeUtil.isCharacter(value.getType()) && SqlTypeUtil.isDatetime(type));
        // It would also pad a number with zeros, which hides how many it has of its own.
        boolean hasZeros =
            to == SqlTypeName.DECIMAL
                && value.getType().getPrecision() < SqlTypes.NUMERIC_PRECISION
                && value instanceof RexLiteral literal
                && literal.getValue() instanceof BigDecimal number
                && endsInZero(number)
                && type.getScale() != number.scale();
        return hasZeros || (needsSettings && from != to && !RexUtil.isNullLiteral(value, true))
            ? makeCall(
                hasZeros ? types.of(Type.NUMERIC, type.isNullable()) : type,
                Operators.CAST,
                List.of(value))
            : super.makeCast(position, type, value, matchesNullability, isSafe, format);
      }

      @Override
      @SuppressWarnings("rawtypes") // the overridden Calcite method uses a raw type
      protected RexLiteral makeLiteral(
          @Nullable Comparable value, RelDataType type, SqlTypeName name) {
        return super.makeLiteral(
            value instanceof NlsString text
                ? new NlsString(text.getValue(), "UTF-8", COLLATION)
                : value,
            type,
            name);
      }
    };
  }

  private static final class Utf8Order extends Collator {
    @Override
    public int compare(String a, String b) {
      return Utf8.compare(a, b);
    }

    @Override
    public CollationKey getCollationKey(String text) {
      throw new UnsupportedOperationException("Calcite only compares");
    }

    @Override
    public int hashCode() {
      return 0;
    }
  }
}
