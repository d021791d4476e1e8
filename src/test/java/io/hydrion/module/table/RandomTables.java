package io.hydrion.module.table;

import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.Type;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/** Generates tables of random rows, together with the same rows for the reference interpreter. */
public final class RandomTables {
  public static final List<Type> TYPES =
      List.of(
          Type.BOOL,
          Type.I32,
          Type.I64,
          Type.F32,
          Type.F64,
          Type.decimal(9, 2),
          Type.DATE,
          Type.TIMESTAMP,
          Type.TEXT,
          Type.BYTES);

  private static final String[] WORDS = {
    "", "a", "ab", "abc", "b%_\\x", "grün", "Ärger", "日本語", "zebra", "the quick brown fox"
  };

  private final Random random;

  public RandomTables(Random random) {
    this.random = random;
  }

  public Schema schema(int columns) {
    Schema.Builder schema = Schema.builder();
    for (int i = 0; i < columns; i++) {
      schema.add("c" + i, TYPES.get(random.nextInt(TYPES.size())), random.nextBoolean());
    }
    return schema.build();
  }

  /** Appends rows to a table. */
  public Table fill(Table table, int n) {
    return fill(table, new ArrayList<>(), n);
  }

  /** Appends the same random rows to a table and to the reference interpreter's row list. */
  public Table fill(Table table, List<List<Object>> model, int n) {
    Schema schema = table.schema();
    Rows rows = new Rows(schema);
    int[] shapes = random.ints(schema.columns().size(), 0, 5).toArray();
    for (int row = 0; row < n; row++) {
      Object[] values = new Object[shapes.length];
      for (int i = 0; i < shapes.length; i++) {
        Column column = schema.columns().get(i);
        boolean isNull = column.nullable() && random.nextInt(8) == 0;
        values[i] = isNull ? null : value(column.type(), shape(shapes[i], row));
      }
      rows.add(values);
      List<Object> seen = new ArrayList<>();
      for (Object value : values) {
        seen.add(Interpreter.value(value));
      }
      model.add(seen);
    }
    return table.with(rows);
  }

  /**
   * Draws a number from the selected distribution: constant, few distinct values, skewed, runs, or
   * many distinct values.
   */
  private int shape(int shape, int row) {
    return switch (shape) {
      case 0 -> 7;
      case 1 -> random.nextInt(5);
      case 2 -> (int) Math.abs(random.nextGaussian() * random.nextGaussian() * 20);
      case 3 -> row / 500;
      default -> random.nextInt(20_000) - 10_000;
    };
  }

  /** Maps a number to a value of the given type, in its stored representation. */
  static Object value(Type type, int n) {
    return switch (type.kind()) {
      case BOOL -> (long) (n & 1);
      case I16, I32, I64, DECIMAL -> (long) n;
      case NUMERIC -> Numerics.encode(n, 2);
      // Use multiples of 0.25, so that floating-point sums are exact in any order.
      case F32, F64 -> n / 4.0;
      case DATE -> 9000L + n;
      case TIMESTAMP, TIMESTAMPTZ -> (9000L + n) * 86_400_000_000L + (n & 3) * 3_600_000_000L;
      case TEXT, BYTES ->
          Bytes.utf8(
              WORDS[Math.floorMod(n, WORDS.length)]
                  + (n >= 0 && n < 10 ? "" : Integer.toString(n)));
    };
  }
}
