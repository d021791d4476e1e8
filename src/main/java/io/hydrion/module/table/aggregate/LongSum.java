package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** SUM and AVG of integers and decimals. */
final class LongSum extends Accumulator {
  /*
   * Sums have 128 bits, so that only the final result can be out of range, whatever the order of
   * the rows. The upper half is what overflowed from the lower: it is hardly ever touched.
   */
  private final Type type;
  private final boolean isAverage;
  private final NonNullCounts present;
  private final GroupCounters low;
  private final GroupCounters high;
  private boolean overflowed;

  LongSum(Type type, boolean isAverage, Budget memory) {
    this.type = type;
    this.isAverage = isAverage;
    present = new NonNullCounts(isAverage, memory);
    low = new GroupCounters(0, memory);
    high = new GroupCounters(0, memory);
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] groups, int n, int known) {
    Vector values = arguments.getFirst();
    present.add(values, groups, n, known);
    long[] to = low.reserve(known);
    long[] from = values.longs();
    boolean[] nulls = values.nulls();
    if (groups == null) {
      addAll(to, from, nulls, n);
    } else if (nulls == null) {
      for (int i = 0; i < n; i++) {
        int group = groups[i];
        long old = to[group];
        long sum = old + from[i];
        to[group] = sum;
        if (((old ^ sum) & (from[i] ^ sum)) < 0) {
          carry(group, sum, known);
        }
      }
    } else {
      for (int i = 0; i < n; i++) {
        if (!nulls[i]) {
          plus(to, groups[i], from[i], known);
        }
      }
    }
  }

  private void plus(long[] to, int group, long value, int known) {
    long old = to[group];
    long sum = old + value;
    to[group] = sum;
    if (((old ^ sum) & (value ^ sum)) < 0) {
      carry(group, sum, known);
    }
  }

  /**
   * Carries an overflow into the upper 64 bits of a group's sum. A negative wrapped result means
   * that the sum overflowed upwards, and vice versa.
   */
  private void carry(int group, long sum, int known) {
    overflowed = true;
    high.reserve(known)[group] += sum < 0 ? 1 : -1;
  }

  private void addAll(long[] to, long[] from, boolean @Nullable [] nulls, int n) {
    long magnitude = 0;
    long sum = 0;
    if (nulls == null) {
      for (int i = 0; i < n; i++) {
        magnitude |= from[i] ^ from[i] >> 63;
        sum += from[i];
      }
    }
    // Summing one batch adds fewer than 12 bits, so values of up to 51 bits cannot overflow.
    if (nulls == null && magnitude >>> 51 == 0) {
      plus(to, 0, sum, 1);
      return;
    }
    for (int i = 0; i < n; i++) {
      if (nulls == null || !nulls[i]) {
        plus(to, 0, from[i], 1);
      }
    }
  }

  @Override
  public void merge(Accumulator other, int[] groups, int known) {
    LongSum more = (LongSum) other;
    present.merge(more.present, groups, known);
    long[] to = low.reserve(known);
    long[] values = more.low.values;
    long[] carried = more.high.values;
    for (int i = 0; i < Math.min(groups.length, values.length); i++) {
      if (groups[i] >= 0) {
        plus(to, groups[i], values[i], known);
        if (i < carried.length && carried[i] != 0) {
          overflowed = true;
          high.reserve(known)[groups[i]] += carried[i];
        }
      }
    }
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    long[] sums = low.reserve(known);
    long[] carried = overflowed ? high.reserve(known) : new long[0];
    double unit = Decimals.power(type.scale());
    for (int i = 0; i < known; i++) {
      long count = present.get(i);
      long above = overflowed ? carried[i] : 0;
      if (count == 0) {
        to.appendNull();
      } else if (to.type().isNumeric()) {
        BigInteger sum =
            BigInteger.valueOf(above).shiftLeft(Long.SIZE).add(BigInteger.valueOf(sums[i]));
        to.appendValue(NumericSums.encode(new BigDecimal(sum, type.scale()), isAverage, count));
      } else if (isAverage) {
        to.append((above * 0x1p64 + sums[i]) / count / unit);
      } else if (above != 0 || !to.type().holds(sums[i])) {
        throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error(
            "SUM of %s is out of range for %s", type, to.type());
      } else {
        to.append(sums[i]);
      }
    }
  }

  @Override
  public void release() {
    present.release();
    low.release();
    high.release();
  }
}
