package io.hydrion.module.table.format;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An imported numeric column that may not fit into 64 bits: unsigned 64-bit integers, or decimals
 * of more than 18 digits. Its values are read as text, and the column's type is inferred from them.
 *
 * @param scale the number of digits after the decimal point
 */
record WideNumbers(int scale, boolean isUnsigned) {
  static final WideNumbers UNSIGNED = new WideNumbers(0, true);

  /** The maximum scale, which is that of a 256-bit decimal. */
  private static final int SCALE_MAX = 76;

  /** The least precision of a NUMERIC column, which is that of a 128-bit decimal. */
  private static final int PRECISION_MIN = 38;

  /**
   * Returns the descriptor for an imported decimal type that is too wide for the table's DECIMAL,
   * or null if the type fits.
   */
  static @Nullable WideNumbers ofDecimal(int precision, int scale) {
    TableException.checkFormat(scale >= 0 && scale <= SCALE_MAX, "a decimal has an invalid scale");
    return precision <= Type.MAX_PRECISION ? null : new WideNumbers(scale, false);
  }

  /** Appends a number, given as big-endian unscaled bytes, to a text column. */
  void append(byte[] unscaled, ColumnBuilder to) {
    BigInteger digits = isUnsigned ? new BigInteger(1, unscaled) : new BigInteger(unscaled);
    to.appendValue(Bytes.of(new BigDecimal(digits, scale).toPlainString()));
  }

  /**
   * Chooses the final types of a file's oversized numeric columns. Each becomes an I64, or a
   * DECIMAL of its scale, if all its values fit; otherwise a NUMERIC.
   *
   * @param read the schema in which the columns are read
   * @param wide the descriptor of each column, or null for an ordinary column
   */
  static Schema narrow(TableFile file, Schema read, List<@Nullable WideNumbers> wide) {
    List<Profile> profiles = new ArrayList<>();
    for (int i = 0; i < wide.size(); i++) {
      WideNumbers numbers = wide.get(i);
      if (numbers != null) {
        profiles.add(new Profile(i, numbers));
      }
    }
    if (profiles.isEmpty()) {
      return read;
    }
    file.read(read, rows -> profiles.forEach(profile -> profile.add(rows)));
    Type[] types = read.columns().stream().map(Column::type).toArray(Type[]::new);
    profiles.forEach(profile -> types[profile.column] = profile.type());
    Schema.Builder schema = Schema.builder();
    for (int i = 0; i < types.length; i++) {
      schema.add(read.columns().get(i).name(), types[i], read.columns().get(i).nullable());
    }
    return schema.build();
  }

  private static final class Profile {
    final int column;
    private final WideNumbers numbers;

    private int wholeDigits;
    private boolean areLongs = true;

    Profile(int column, WideNumbers numbers) {
      this.column = column;
      this.numbers = numbers;
    }

    void add(Rows rows) {
      Vector values = rows.column(column).view();
      StringPool pool = values.pool();
      for (int row = 0; row < values.size(); row++) {
        if (!values.isNull(row)) {
          int start = pool.start(row);
          int first = pool.bytes()[start] == '-' ? start + 1 : start;
          int point = start + pool.length(row) - (numbers.scale == 0 ? 0 : numbers.scale + 1);
          wholeDigits = Math.max(wholeDigits, pool.bytes()[first] == '0' ? 0 : point - first);
          areLongs &= Bytes.isLong(pool.bytes(), start, pool.length(row));
        }
      }
    }

    Type type() {
      if (wholeDigits + numbers.scale > Type.MAX_PRECISION) {
        return areLongs && numbers.scale == 0
            ? Type.I64
            : Type.decimal(Math.max(PRECISION_MIN, wholeDigits + numbers.scale), numbers.scale);
      }
      return numbers.isUnsigned ? Type.I64 : Type.decimal(Type.MAX_PRECISION, numbers.scale);
    }
  }
}
