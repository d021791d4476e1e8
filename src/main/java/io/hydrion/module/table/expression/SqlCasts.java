package io.hydrion.module.table.expression;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.data.TimeZones;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.Bytes;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.HexFormat;
import java.util.List;

/**
 * The casts of SQL. They are those of {@link Expressions#cast}, and those that depend on the
 * session's settings or on PostgreSQL's text formats. Constants are converted immediately.
 */
public final class SqlCasts {
  private SqlCasts() {}

  public static Expression cast(Expression value, Type to, TimeSettings settings) {
    Type from = value.type();
    ZoneId zone = settings.zone();
    if (from.equals(to) || Expressions.isNullLiteral(value) || !Casts.exists(from, to)) {
      return Expressions.cast(value, to);
    } else if (from.equals(Type.TEXT) && to.isTime()) {
      return rowByRow("CAST", value, to, a -> parse(a.bytes(0), to, settings));
    } else if (from.equals(Type.TIMESTAMPTZ)) {
      return to.isTime()
          ? Expressions.cast(toLocal(value, zone), to)
          : rowByRow("CAST", value, to, a -> Times.formatInstant(a.integer(0), zone));
    } else if (to.equals(Type.TIMESTAMPTZ)) {
      return toInstant(value, zone);
    } else if (from.equals(Type.BYTES)) {
      return rowByRow("CAST", value, to, a -> "\\x" + HexFormat.of().formatHex(a.bytes(0)));
    } else if (from.isFloat() && to.equals(Type.NUMERIC)) {
      return rowByRow("CAST", value, to, a -> Numerics.encode(Decimals.ofFloat(a.number(0), from)));
    }
    return Expressions.cast(value, to);
  }

  /** A cast that is NULL for the values that the type can't hold. */
  public static Expression tryCast(Expression value, Type to, TimeSettings settings) {
    if (value.type().equals(Type.TEXT) && to.isTime()) {
      return rowByRow(
          "TRY_CAST",
          value,
          to,
          a -> {
            try {
              return parse(a.bytes(0), to, settings);
            } catch (TableException invalid) {
              return null;
            }
          });
    }
    return value.type().isTime() || (value.type().isFloat() && to.equals(Type.NUMERIC))
        ? cast(value, to, settings)
        : Expressions.tryCast(value, to);
  }

  private static long parse(byte[] text, Type type, TimeSettings settings) {
    return Times.parse(text, 0, text.length, type, settings);
  }

  /** Converts a TIMESTAMPTZ to the TIMESTAMP in a zone. Any other value stays as it is. */
  public static Expression toLocal(Expression time, ZoneId zone) {
    if (!time.type().equals(Type.TIMESTAMPTZ)) {
      return time;
    }
    return zone.equals(ZoneOffset.UTC)
        ? Expressions.convert(time, Type.TIMESTAMP)
        : rowByRow("TIMEZONE", time, Type.TIMESTAMP, a -> TimeZones.toLocal(a.integer(0), zone));
  }

  /** Converts a DATE or TIMESTAMP in a zone to a TIMESTAMPTZ. */
  public static Expression toInstant(Expression time, ZoneId zone) {
    Expression local = Expressions.cast(time, Type.TIMESTAMP);
    return zone.equals(ZoneOffset.UTC)
        ? Expressions.convert(local, Type.TIMESTAMPTZ)
        : rowByRow(
            "TIMEZONE", local, Type.TIMESTAMPTZ, a -> TimeZones.toInstant(a.integer(0), zone));
  }

  /** Like {@link #toInstant} for a TIMESTAMP, but fails for a time that the zone's clocks skip. */
  public static Expression toExactInstant(Expression time, ZoneId zone) {
    if (zone instanceof ZoneOffset) {
      return toInstant(time, zone);
    }
    return rowByRow(
        "TIMEZONE",
        time,
        Type.TIMESTAMPTZ,
        a -> {
          if (zone.getRules().getValidOffsets(a.time(0)).isEmpty()) {
            throw TableException.invalid(
                "the clocks of %s skip %s: use TIMESTAMP values", zone, a.time(0));
          }
          return TimeZones.toInstant(a.integer(0), zone);
        });
  }

  /** Builds AT TIME ZONE, which converts a TIMESTAMPTZ to a TIMESTAMP, or the other way round. */
  public static Expression atTimeZone(Expression time, Expression zone) {
    boolean isInstant = time.type().equals(Type.TIMESTAMPTZ);
    if (Rewriter.fold(zone) instanceof Expression.Literal constant
        && constant.value() instanceof byte[] name) {
      ZoneId known = TimeZones.of(Bytes.string(name));
      return isInstant ? toLocal(time, known) : toInstant(time, known);
    }
    return new RowFunction(
            "TIMEZONE",
            isInstant ? Type.TIMESTAMP : Type.TIMESTAMPTZ,
            List.of(time.type(), Type.TEXT),
            a ->
                isInstant
                    ? TimeZones.toLocal(a.integer(0), TimeZones.of(a.text(1)))
                    : TimeZones.toInstant(a.integer(0), TimeZones.of(a.text(1))))
        .call(time, zone);
  }

  private static Expression rowByRow(
      String name, Expression value, Type type, RowFunction.Kernel kernel) {
    Expression call = new RowFunction(name, type, List.of(value.type()), kernel).call(value);
    return value instanceof Expression.Literal
        ? new Expression.Literal(
            type,
            Evaluator.of(call)
                .evaluate(Batch.of(1, new Vector[0], new Scratch(Budget.NONE, 1)))
                .get(0))
        : call;
  }
}
