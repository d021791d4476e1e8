package io.hydrion.module.timeseries;

import io.hydrion.memory.Budget;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Selects samples of a range, and may aggregate them. Not changed once it is used. */
public final class RangeQuery {
  /** The steps of a {@link Budget} for merging one sample. */
  private static final int REDUCE_STEPS = 8;

  private final long from;
  private final long to;
  private final boolean isReverse;
  private long count = Long.MAX_VALUE;
  private long @Nullable [] times;
  private boolean filtersValues;
  private double min;
  private double max;
  private @Nullable Aggregation aggregation;
  private boolean keepsTimeOrder;

  /**
   * How samples are aggregated.
   *
   * @param offsetMillis how far into its bucket the time of a result lies
   * @param reportsEmpty whether the buckets between samples get results too
   */
  public record Aggregation(
      Aggregator aggregator, TimeBuckets buckets, long offsetMillis, boolean reportsEmpty) {}

  /**
   * @param to inclusive
   * @param isReverse whether the latest sample comes first, also for FIRST and LAST, as in Redis
   */
  public RangeQuery(long from, long to, boolean isReverse) {
    this.from = from;
    this.to = to;
    this.isReverse = isReverse;
  }

  /** Keeps only the first results. */
  public void limit(long most) {
    count = most;
  }

  /** Keeps only the samples at some times. */
  public void filterTimes(long[] wanted) {
    times = Arrays.stream(wanted).sorted().toArray();
  }

  /** Keeps only the samples with values in a range, inclusive. */
  public void filterValues(double least, double most) {
    filtersValues = true;
    min = least;
    max = most;
  }

  public void aggregate(Aggregation how) {
    aggregation = how;
  }

  /** Makes FIRST and LAST go by time also in reverse, as they do in Redis with GROUPBY. */
  public void keepTimeOrder() {
    keepsTimeOrder = true;
  }

  public @Nullable Aggregator aggregator() {
    return aggregation == null ? null : aggregation.aggregator;
  }

  /** What it reads of a series; see {@link TimeSeries#view(long, long, Sample)}. */
  public SampleView view(TimeSeries series, @Nullable Sample latest) {
    return series.view(from, to, latest);
  }

  /** Whether it reads and returns at most so many samples. */
  public boolean isWithin(SampleView view, long most) {
    if (aggregation == null) {
      return view.countMax() <= most || (count <= most && times == null && !filtersValues);
    }
    return view.countMax() <= most
        && (!aggregation.reportsEmpty
            || view.spanMax() / aggregation.buckets.durationMillis() <= most);
  }

  /** Computes the result, from what {@link #view} has returned. */
  public SampleList run(SampleView view, Budget budget) {
    SampleList result = new SampleList(budget);
    SampleView.Cursor cursor = view.cursor(isReverse, budget);
    if (aggregation == null) {
      while (result.size() < count && next(cursor)) {
        result.add(cursor.time(), cursor.value());
      }
    } else if (from <= to) {
      new Pass(aggregation, result).run(view, cursor, budget);
    }
    return result;
  }

  private boolean next(SampleView.Cursor cursor) {
    while (cursor.next()) {
      if ((!filtersValues || (cursor.value() >= min && cursor.value() <= max))
          && (times == null || Arrays.binarySearch(times, cursor.time()) >= 0)) {
        return true;
      }
    }
    return false;
  }

  /** Combines the values that several of its results have at each time, apart from NaN. */
  public SampleList reduce(List<SampleList> results, Aggregator reducer, Budget budget) {
    int[] positions = new int[results.size()];
    Comparator<Integer> byTime = Comparator.comparingLong(i -> results.get(i).time(positions[i]));
    Queue<Integer> queue =
        new PriorityQueue<>((isReverse ? byTime.reversed() : byTime).thenComparingInt(i -> i));
    IntStream.range(0, positions.length).filter(i -> results.get(i).size() > 0).forEach(queue::add);
    SampleList reduced = new SampleList(budget);
    BucketSummary summary = new BucketSummary(reducer, budget);
    while (!queue.isEmpty() && reduced.size() < count) {
      int i = queue.remove();
      long time = results.get(i).time(positions[i]);
      double value = results.get(i).value(positions[i]);
      if (!Double.isNaN(value)) {
        summary.add(time, value);
      }
      if (++positions[i] < results.get(i).size()) {
        queue.add(i);
      }
      if (!(queue.peek() instanceof Integer next)
          || results.get(next).time(positions[next]) != time) {
        boolean hasValue = !summary.isEmpty() || reducer.kind() == Aggregator.Kind.COUNT;
        reduced.add(time, hasValue ? summary.value() : Double.NaN);
        summary.clear();
      }
      budget.spend(REDUCE_STEPS);
    }
    return reduced;
  }

  /** One aggregation of one series. "Previous" and "next" follow the direction of the query. */
  private final class Pass {
    private final Aggregation how;
    private final TimeBuckets buckets;
    private final SampleList result;
    private final int step = isReverse ? -1 : 1;
    private final boolean swapsEnds = isReverse && keepsTimeOrder;

    Pass(Aggregation how, SampleList result) {
      this.how = how;
      this.result = result;
      buckets = how.buckets;
    }

    void run(SampleView view, SampleView.Cursor cursor, Budget budget) {
      // Only a time-weighted average looks beyond the range.
      boolean isWeighted = how.aggregator.kind() == Aggregator.Kind.TWA;
      Sample previous = !isWeighted ? null : isReverse ? view.after() : view.before();
      Sample beyond = !isWeighted ? null : isReverse ? view.before() : view.after();
      BucketSummary summary =
          new BucketSummary(swapsEnds ? how.aggregator.mirrored() : how.aggregator, budget);
      long unreported = buckets.of(isReverse ? to : from);
      long last = buckets.of(isReverse ? from : to);
      boolean hasNext = next(cursor);
      while (hasNext && result.size() < count) {
        long bucket = buckets.of(cursor.time());
        fill(unreported, bucket - step, previous, cursor.sample());
        long low = buckets.start(bucket);
        long high = buckets.last(bucket);
        summary.clear();
        summary.enter(edge(bucket, isReverse), previous, cursor.sample());
        long time;
        double value;
        do {
          time = cursor.time();
          value = cursor.value();
          summary.add(time, value);
          hasNext = next(cursor);
        } while (hasNext && cursor.time() >= low && cursor.time() <= high);
        summary.leave(edge(bucket, !isReverse), hasNext ? cursor.sample() : beyond);
        report(bucket, summary.value());
        previous = new Sample(time, value);
        unreported = bucket + step;
      }
      if (!hasNext) {
        fill(unreported, last, previous, beyond);
      }
    }

    /** Where the part of a bucket that is in the range begins or ends. */
    private long edge(long bucket, boolean isEnd) {
      return isEnd ? Math.min(buckets.end(bucket), to) : Math.max(buckets.start(bucket), from);
    }

    /** Reports the buckets from one to another as empty, if they lie between two samples. */
    private void fill(long first, long last, @Nullable Sample previous, @Nullable Sample next) {
      if (!how.reportsEmpty || previous == null || next == null) {
        return;
      }
      long distance = Math.min((last - first) * step, Integer.MAX_VALUE);
      long number = Math.min(distance + 1, count - result.size());
      result.expect(number);
      for (long i = 0; i < number; i++) {
        long bucket = first + i * step;
        report(bucket, emptyValue(bucket, previous, next));
      }
    }

    private double emptyValue(long bucket, Sample previous, Sample next) {
      return switch (how.aggregator.kind()) {
        case SUM, COUNT -> 0;
        case LAST -> (swapsEnds ? next : previous).value();
        case TWA ->
            (previous.interpolate(next, edge(bucket, false))
                    + previous.interpolate(next, edge(bucket, true)))
                / 2;
        case MIN, MAX, AVG, FIRST, RANGE, STD_P, STD_S, VAR_P, VAR_S, PERCENTILE -> Double.NaN;
      };
    }

    private void report(long bucket, double value) {
      if (result.size() < count) {
        result.add(buckets.time(bucket, how.offsetMillis), value);
      }
    }
  }
}
