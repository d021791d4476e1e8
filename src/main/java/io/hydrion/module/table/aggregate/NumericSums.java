package io.hydrion.module.table.aggregate;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.NumericMath;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.AggregateCall;
import java.math.BigDecimal;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** SUM, AVG and the variances of NUMERIC values, from their exact sums. */
public final class NumericSums extends Accumulator {
  /** The memory of a sum, apart from its digits. */
  private static final int SUM_BYTES = 112;

  private final AggregateCall.Kind kind;
  private final boolean isVariance;
  private final Budget memory;
  private long[] counts = {};
  private Number[] sums = {};

  /** The sums of squares, which only a variance has. */
  private Number[] squares = {};

  /** The length of the longest encoded value, by which the memory of each sum is estimated. */
  private int valueBytes;

  public NumericSums(AggregateCall.Kind kind, Budget memory) {
    this.kind = kind;
    this.memory = memory.child();
    isVariance = kind == AggregateCall.Kind.VAR_SAMP || kind == AggregateCall.Kind.VAR_POP;
  }

  /** Reserves space for a number of groups. */
  public void reserve(int known) {
    int old = counts.length;
    if (known > old) {
      int length = Math.toIntExact(known + known / 2L);
      charge(length);
      counts = Arrays.copyOf(counts, length);
      sums = Arrays.copyOf(sums, length);
      squares = Arrays.copyOf(squares, length);
      for (int group = old; group < length; group++) {
        clear(group);
      }
    }
  }

  private void charge(int groups) {
    memory.reserve((isVariance ? 3L : 1L) * groups * (SUM_BYTES + valueBytes) - memory.bytes());
  }

  private void noteLength(int bytes) {
    if (bytes > valueBytes) {
      valueBytes = bytes;
      charge(counts.length);
    }
  }

  /** Empties a group. */
  public void clear(int group) {
    counts[group] = 0;
    sums[group] = BigDecimal.ZERO;
    squares[group] = BigDecimal.ZERO;
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] groups, int n, int known) {
    Vector values = arguments.getFirst();
    reserve(known);
    for (int row = 0; row < n; row++) {
      if (!values.isNull(row)) {
        add(groups == null ? 0 : groups[row], values, row);
      }
    }
  }

  /** Adds a row's value, which is not NULL, to a group. */
  public void add(int group, Vector values, int row) {
    noteLength(values.pool().length(values.entry(row)));
    Number value = Numerics.get(values, row);
    combine(group, 1, value, isVariance && value instanceof BigDecimal x ? x.multiply(x) : value);
  }

  @Override
  public void merge(Accumulator other, int[] groups, int known) {
    NumericSums more = (NumericSums) other;
    noteLength(more.valueBytes);
    reserve(known);
    for (int i = 0; i < Math.min(groups.length, more.counts.length); i++) {
      if (groups[i] >= 0) {
        merge(groups[i], more, i);
      }
    }
  }

  /** Merges a group of another accumulator into one of this accumulator's groups. */
  public void merge(int group, NumericSums other, int otherGroup) {
    combine(group, other.counts[otherGroup], other.sums[otherGroup], other.squares[otherGroup]);
  }

  private void combine(int group, long count, Number sum, Number squared) {
    counts[group] += count;
    sums[group] = plus(sums[group], sum);
    if (isVariance) {
      squares[group] = plus(squares[group], squared);
    }
  }

  private static Number plus(Number a, Number b) {
    if (a instanceof BigDecimal x) {
      return b instanceof BigDecimal y ? x.add(y) : b;
    }
    return b instanceof BigDecimal ? a : (Number) (a.doubleValue() + b.doubleValue());
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    reserve(known);
    for (int group = 0; group < known; group++) {
      long count = counts[group];
      long divisor = count - (kind == AggregateCall.Kind.VAR_SAMP ? 1 : 0);
      if (divisor <= 0) {
        to.appendNull();
      } else if (isVariance) {
        to.appendValue(
            Numerics.encode(NumericMath.variance(sums[group], squares[group], count, divisor)));
      } else {
        to.appendValue(encode(sums[group], kind == AggregateCall.Kind.AVG, count));
      }
    }
  }

  /** Encodes a sum, or the average of its values. */
  static byte[] encode(Number sum, boolean isAverage, long count) {
    return Numerics.encode(
        isAverage && sum instanceof BigDecimal total
            ? NumericMath.divide(total, BigDecimal.valueOf(count))
            : sum);
  }

  @Override
  public void release() {
    memory.releaseAll();
    counts = new long[0];
    sums = new Number[0];
    squares = sums;
  }
}
