package io.hydrion.module.timeseries;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Copies;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.util.Quickselect;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The running state of an {@link Aggregator} over one time bucket. Samples may arrive in ascending
 * or descending time order; "first" and "last" refer to arrival order.
 */
final class BucketSummary {
  private static final long[] NO_VALUES = {};

  private final Aggregator aggregator;
  private final Budget budget;
  private long count;
  private double sum;
  private double squares;
  private double min;
  private double max;
  private double first;
  private double last;

  /**
   * For AVG: whether the sum has overflowed, so that {@link #sum} now holds the running mean
   * instead.
   */
  private boolean isMean;

  /**
   * For the time-weighted average: the integral of the values from {@link #firstTime} to {@link
   * #lastTime}.
   */
  private double area;

  private long firstTime;
  private long lastTime;

  /**
   * For the time-weighted average: whether integration starts at the bucket's boundary, rather than
   * at its first sample.
   */
  private boolean hasEdge;

  /**
   * For a percentile: all values in the bucket, encoded as {@linkplain #flip order-preserving
   * longs}.
   */
  private long[] values = NO_VALUES;

  BucketSummary(Aggregator aggregator, Budget budget) {
    this.aggregator = aggregator;
    this.budget = budget;
    clear();
  }

  void clear() {
    count = 0;
    sum = 0;
    squares = 0;
    min = Double.MAX_VALUE;
    max = -Double.MAX_VALUE;
    first = 0;
    last = 0;
    isMean = false;
    area = 0;
    firstTime = 0;
    lastTime = 0;
    hasEdge = false;
  }

  /**
   * Returns a copy of this state. A percentile's values are not copied, so its state may be copied
   * only while empty.
   */
  BucketSummary copy() {
    BucketSummary copy = new BucketSummary(aggregator, budget);
    copy.count = count;
    copy.sum = sum;
    copy.squares = squares;
    copy.min = min;
    copy.max = max;
    copy.first = first;
    copy.last = last;
    copy.isMean = isMean;
    copy.area = area;
    copy.firstTime = firstTime;
    copy.lastTime = lastTime;
    copy.hasEdge = hasEdge;
    return copy;
  }

  boolean isEmpty() {
    return count == 0;
  }

  /**
   * Starts a time-weighted average at the bucket's boundary, interpolating between the samples on
   * either side. Call it before adding the first sample.
   */
  void enter(long edge, @Nullable Sample outside, Sample inside) {
    if (outside != null && interpolates(outside) && interpolates(inside)) {
      last = outside.interpolate(inside, edge);
      firstTime = edge;
      lastTime = edge;
      hasEdge = true;
    }
  }

  /**
   * Ends a time-weighted average at the bucket's boundary, interpolating towards the next sample
   * outside. Call it after adding the last sample.
   */
  void leave(long edge, @Nullable Sample outside) {
    if (outside != null && interpolates(outside) && lastTime != edge) {
      add(edge, new Sample(lastTime, last).interpolate(outside, edge));
    }
  }

  private boolean interpolates(Sample sample) {
    return aggregator.kind() == Aggregator.Kind.TWA && !Double.isNaN(sample.value());
  }

  /** Adds a sample, unless the aggregator skips its value. */
  void add(long time, double value) {
    if (!aggregator.accepts(value)) {
      return;
    }
    switch (aggregator.kind()) {
      case MIN, MAX, RANGE -> {
        min = count == 0 || value < min ? value : min;
        max = count == 0 || value > max ? value : max;
      }
      case SUM -> sum += value;
      case AVG -> addToMean(value);
      case STD_P, STD_S, VAR_P, VAR_S -> {
        sum += value;
        squares += value * value;
      }
      case FIRST -> first = count == 0 ? value : first;
      case LAST, COUNT, COUNTNAN, COUNTALL -> {}
      case TWA -> {
        if (count > 0 || hasEdge) {
          area += (last + value) * (double) Math.abs(time - lastTime) / 2;
        } else {
          firstTime = time;
        }
        lastTime = time;
      }
      case PERCENTILE -> keep(value);
    }
    last = value;
    count++;
  }

  private void addToMean(double value) {
    if (!isMean && count > 0 && Double.isInfinite(sum + value)) {
      isMean = true;
      sum /= (double) count;
    }
    sum += isMean ? value / (count + 1.0) - sum / (count + 1.0) : value;
  }

  private void keep(double value) {
    if (count == values.length) {
      long length = Math.max(16, 2 * count);
      if (length > Integer.MAX_VALUE) {
        throw NoMemoryException.forWork(8 * length);
      }
      budget.reserve(8 * (length - count));
      values = Copies.make(8 * length, () -> Arrays.copyOf(values, (int) length));
    }
    values[(int) count] = flip(Double.doubleToLongBits(value));
  }

  /** Turns the bits of a double into an integer that sorts like it, and back. */
  private static long flip(long bits) {
    return bits ^ ((bits >> 63) & Long.MAX_VALUE);
  }

  /**
   * Returns the bucket's aggregate. For an empty bucket, sums and counts are 0, and all other
   * aggregates NaN.
   */
  double value() {
    Aggregator.Kind kind = aggregator.kind();
    if (count == 0 && kind != Aggregator.Kind.SUM && !aggregator.isCount()) {
      return Double.NaN;
    }
    return switch (kind) {
      case MIN -> min;
      case MAX -> max;
      case RANGE -> max - min;
      case SUM -> sum;
      case AVG -> isMean ? sum : sum / (double) count;
      case COUNT, COUNTNAN, COUNTALL -> (double) count;
      case FIRST -> first;
      case LAST -> last;
      case STD_P -> Math.sqrt(variance(count));
      case STD_S -> Math.sqrt(variance(count - 1));
      case VAR_P -> variance(count);
      case VAR_S -> variance(count - 1);
      case TWA -> firstTime == lastTime ? last : area / (double) Math.abs(lastTime - firstTime);
      case PERCENTILE -> percentile();
    };
  }

  private double variance(long degrees) {
    return count == 1 ? 0 : Math.max(0, squares - sum * (sum / (double) count)) / (double) degrees;
  }

  private double percentile() {
    double rank = (double) (count - 1) * aggregator.percent() / 100;
    int below = (int) rank;
    Quickselect.select(values, 0, (int) count, below, budget::check);
    double lower = Double.longBitsToDouble(flip(values[below]));
    if (rank == below) {
      return lower;
    }
    long next = Arrays.stream(values, below + 1, (int) count).min().orElseThrow();
    return lower + (Double.longBitsToDouble(flip(next)) - lower) * (rank - below);
  }

  // ---- serialization as a compaction rule's state in RDB files

  void save(ModuleOutput out, long bucketStart, long bucketEnd) throws IOException {
    switch (aggregator.kind()) {
      case MIN, MAX, RANGE -> {
        out.real(max);
        out.real(min);
      }
      case SUM -> out.real(sum);
      case COUNT, COUNTNAN, COUNTALL -> out.real((double) count);
      case LAST -> out.real(last);
      case FIRST -> {
        out.real(first);
        out.unsigned(count == 0 ? 1 : 0);
      }
      case AVG -> {
        out.real(sum);
        out.real((double) count);
        out.unsigned(isMean ? 1 : 0);
      }
      case STD_P, STD_S, VAR_P, VAR_S -> {
        out.real(sum);
        out.real(squares);
        out.unsigned(count);
      }
      case TWA -> {
        out.real(area);
        out.unsigned(lastTime);
        out.real(last);
        long edges = hasEdge ? 1 : 0;
        for (long number :
            new long[] {bucketStart, bucketEnd, firstTime, lastTime, 1 - edges, count + edges, 0}) {
          out.unsigned(number);
        }
      }
      case PERCENTILE -> {}
    }
  }

  /**
   * Loads a compaction rule's aggregation state from an RDB file.
   *
   * @param hasSamples whether the rule has an open bucket, which most saved states do not record
   */
  void load(ModuleInput in, boolean hasSamples) throws IOException {
    count = 1;
    switch (aggregator.kind()) {
      case MIN, MAX, RANGE -> {
        max = in.real();
        min = in.real();
      }
      case SUM -> sum = in.real();
      case COUNT, COUNTNAN, COUNTALL -> count = (long) in.real();
      case LAST -> last = in.real();
      case FIRST -> {
        first = in.real();
        count = in.unsigned() == 0 ? 1 : 0;
      }
      case AVG -> {
        sum = in.real();
        count = (long) in.real();
        isMean = in.unsigned() != 0;
      }
      case STD_P, STD_S, VAR_P, VAR_S -> {
        sum = in.real();
        squares = in.real();
        count = in.unsigned();
      }
      case TWA -> loadWeighted(in);
      case PERCENTILE -> count = 0;
    }
    if (!hasSamples || count < 0) {
      clear();
    }
  }

  private void loadWeighted(ModuleInput in) throws IOException {
    area = in.real();
    lastTime = in.unsigned();
    last = in.real();
    long[] numbers = new long[7];
    for (int i = 0; i < numbers.length; i++) {
      numbers[i] = in.unsigned();
    }
    firstTime = numbers[2];
    hasEdge = numbers[4] == 0;
    count = Math.max(1, numbers[5] - (hasEdge ? 1 : 0));
  }
}
