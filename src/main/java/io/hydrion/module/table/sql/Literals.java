package io.hydrion.module.table.sql;

import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.util.Bytes;
import java.text.CollationKey;
import java.text.Collator;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.Objects;
import java.util.regex.Pattern;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.rex.RexBuilder;
import org.apache.calcite.rex.RexLiteral;
import org.apache.calcite.sql.SqlCollation;
import org.apache.calcite.sql.SqlLiteral;
import org.apache.calcite.sql.SqlUnknownLiteral;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.util.DateString;
import org.apache.calcite.util.NlsString;
import org.apache.calcite.util.TimestampString;
import org.jspecify.annotations.Nullable;

/** Makes Calcite parse and compare literals by the same rules as table column values. */
final class Literals {
  private static final Pattern SINGLE_DIGIT = Pattern.compile("(?<=[- :])\\d(?!\\d)");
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
   * Parses a DATE or TIMESTAMP literal, or returns null for other types. Calcite's own parser does
   * not accept ISO 8601's "T" and "Z".
   */
  static @Nullable SqlLiteral time(SqlUnknownLiteral literal) {
    return switch (literal.tag) {
      case "DATE" ->
          SqlLiteral.createDate(
              DateString.fromDaysSinceEpoch(Math.toIntExact(value(Type.DATE, literal))),
              literal.getParserPosition());
      case "TIMESTAMP" -> {
        Instant time = Instant.EPOCH.plus(value(Type.TIMESTAMP, literal), ChronoUnit.MICROS);
        yield SqlLiteral.createTimestamp(
            SqlTypeName.TIMESTAMP,
            TimestampString.fromMillisSinceEpoch(1000 * time.getEpochSecond())
                .withNanos(time.getNano()),
            FRACTION_DIGITS,
            literal.getParserPosition());
      }
      default -> null;
    };
  }

  private static long value(Type type, SqlUnknownLiteral literal) {
    String padded = SINGLE_DIGIT.matcher(literal.getValue().strip()).replaceAll("0$0");
    SourceText.checkNoOffset(padded);
    return (Long) Objects.requireNonNull(Expressions.literal(type, padded).value());
  }

  /**
   * Returns an expression builder whose string literals compare in UTF-8 order. Java's UTF-16 order
   * would put emoji before some letters.
   */
  static RexBuilder builder(SqlTypes types) {
    return new RexBuilder(types) {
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
      return Arrays.compareUnsigned(Bytes.utf8(a), Bytes.utf8(b));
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
