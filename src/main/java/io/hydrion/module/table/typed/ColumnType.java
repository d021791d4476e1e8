package io.hydrion.module.table.typed;

import io.hydrion.module.table.data.Type;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.LocalDate;
import java.time.temporal.ChronoUnit;
import java.util.HexFormat;
import java.util.function.Function;
import java.util.function.IntFunction;

/** A column's type, and how its Java values are written in commands and read from replies. */
public final class ColumnType<V> {
  public static final ColumnType<Boolean> BOOL = of(Type.BOOL, Boolean::valueOf, n -> n % 2 == 0);
  public static final ColumnType<Integer> I32 = of(Type.I32, Integer::valueOf, n -> n);
  public static final ColumnType<Long> I64 = of(Type.I64, Long::valueOf, n -> (long) n);
  public static final ColumnType<Float> F32 =
      of(Type.F32, text -> Float.valueOf(inJava(text)), n -> (float) n);
  public static final ColumnType<Double> F64 =
      of(Type.F64, text -> Double.valueOf(inJava(text)), n -> (double) n);
  public static final ColumnType<String> TEXT = of(Type.TEXT, text -> text, Integer::toString);
  public static final ColumnType<LocalDate> DATE =
      of(Type.DATE, LocalDate::parse, LocalDate::ofEpochDay);
  public static final ColumnType<Instant> TIMESTAMPTZ =
      new ColumnType<>(
          Type.TIMESTAMPTZ,
          time -> Bytes.utf8(time.truncatedTo(ChronoUnit.MICROS).toString()),
          bytes -> Instant.parse(text(bytes).replace(' ', 'T') + ":00"),
          Instant::ofEpochSecond);
  public static final ColumnType<byte[]> BYTES =
      new ColumnType<>(Type.BYTES, bytes -> bytes, bytes -> bytes, n -> new byte[] {(byte) n});

  final Type stored;
  final Function<V, byte[]> encoder;
  final Function<byte[], V> decoder;

  /** Generates sample values of this type, for testing schema migrations. */
  final IntFunction<V> samples;

  private ColumnType(
      Type stored,
      Function<V, byte[]> encoder,
      Function<byte[], V> decoder,
      IntFunction<V> samples) {
    this.stored = stored;
    this.encoder = encoder;
    this.decoder = decoder;
    this.samples = samples;
  }

  public static ColumnType<BigDecimal> decimal(int precision, int scale) {
    return new ColumnType<>(
        Type.decimal(precision, scale),
        number -> Bytes.utf8(number.toPlainString()),
        bytes -> new BigDecimal(text(bytes)),
        n -> BigDecimal.valueOf(n % 10, scale));
  }

  private static <V> ColumnType<V> of(
      Type type, Function<String, V> parser, IntFunction<V> samples) {
    return new ColumnType<>(
        type, value -> Bytes.utf8(value.toString()), bytes -> parser.apply(text(bytes)), samples);
  }

  /** Converts SQL's spellings of infinity and NaN to those that Java parses. */
  private static String inJava(String number) {
    return number.replace("inf", "Infinity").replace("nan", "NaN");
  }

  /** Formats a value as a literal for use in a query expression. */
  String literal(V value) {
    byte[] bytes = encoder.apply(value);

    // A CAST would round a decimal to the column's scale. Look-ups without one also share a plan.
    String quoted = "'" + text(bytes).replace("'", "''") + "'";
    return switch (stored.kind()) {
      case I32, I64, DECIMAL, NUMERIC -> text(bytes);
      case TEXT, DATE -> quoted;
      case BYTES -> "CAST('\\x" + HexFormat.of().formatHex(bytes) + "' AS BYTES)";
      default -> "CAST(" + quoted + " AS " + stored + ")";
    };
  }

  private static String text(byte[] bytes) {
    return new String(bytes, StandardCharsets.UTF_8);
  }
}
