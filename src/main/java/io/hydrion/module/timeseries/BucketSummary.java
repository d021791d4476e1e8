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
 * What an {@link Aggregator} has to know of the samples of a bucket. They may come in either order
 * of time; "first" and "last" mean the order in which they have come.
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

  /** For AVG: whether the sum has overflowed, and is the mean instead. */
  private boolean isMean;

  /** For TWA: the integral from one time to the other. */
  private double area;

  private long firstTime;
  private long lastTime;

  /** For TWA: whether the first time is the edge of the bucket. */
  private boolean hasEdge;

  /** For a percentile: all values, as {@linkplain #flip integers in the same order}. */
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

  /** For a percentile, only while it is empty. */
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

  /** Before the first sample: a time-weighted average begins where the line to that crosses in. */
  void enter(long edge, @Nullable Sample outside, Sample inside) {
    if (outside != null && interpolates(outside) && interpolates(inside)) {
      last = outside.interpolate(inside, edge);
      firstTime = edge;
      lastTime = edge;
      hasEdge = true;
    }
  }

  /** After the last sample: it ends where the line from that crosses out. */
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

  /** The aggregate. Without samples, that is 0 for a sum and a count, and else NaN. */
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

  // ---- as the state of a rule in Redis's files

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
   * @param hasSamples whether the rule has a bucket; most states do not tell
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
