package io.hydrion.module.timeseries;

import io.hydrion.memory.Budget;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.util.ByteKey;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Downsamples a source series into a destination series, with one sample per time bucket. The
 * bucket that contains the source's newest sample is called open, and is written to the destination
 * only when a later bucket begins.
 */
public final class CompactionRule {
  /*
   * The newest bucket is aggregated incrementally as samples are appended, so the retention may be
   * shorter than a bucket. Any other change recomputes its bucket from the source series.
   * Percentiles are always recomputed, because they have no compact running state.
   *
   * Typical changes cluster: counters replace their last sample, and a backfill moves forward in
   * time. A recomputation therefore leaves a checkpoint about one chunk before the change, from
   * which the next one resumes. The result is bit-identical to reading the whole bucket, which a
   * replica may have to do.
   */
  private static final long NO_BUCKET = Long.MIN_VALUE;

  /**
   * The estimated heap size of a compaction rule in bytes, including its fields and two bucket
   * summaries.
   */
  private static final int BYTES = 400;

  private final Aggregator aggregator;
  private final TimeBuckets buckets;
  private ByteKey destination;
  private long open = NO_BUCKET;
  private BucketSummary summary;

  private @Nullable Checkpoint checkpoint;

  /**
   * The saved aggregation state for the first part of the most recently recomputed bucket.
   *
   * @param from a lower bound for the timestamps of the samples that the state depends on
   * @param to the last timestamp that the state covers
   */
  private record Checkpoint(long bucket, long from, long to, BucketSummary summary) {}

  public CompactionRule(ByteKey destination, Aggregator aggregator, TimeBuckets buckets) {
    this.destination = destination;
    this.aggregator = aggregator;
    this.buckets = buckets;
    summary = new BucketSummary(aggregator, Budget.NONE);
  }

  public ByteKey destination() {
    return destination;
  }

  void setDestination(ByteKey key) {
    destination = key;
  }

  public Aggregator aggregator() {
    return aggregator;
  }

  public TimeBuckets buckets() {
    return buckets;
  }

  CompactionRule copy() {
    CompactionRule copy = new CompactionRule(destination, aggregator, buckets);
    copy.open = open;
    copy.summary = summary.copy();
    return copy;
  }

  long bytes() {
    return (long) BYTES + destination.bytes().length;
  }

  boolean isPercentile() {
    return aggregator.kind() == Aggregator.Kind.PERCENTILE;
  }

  /** Whether the source's retention is long enough: a percentile needs all samples of a bucket. */
  public boolean suits(long retentionMillis) {
    return !isPercentile() || retentionMillis == 0 || retentionMillis >= buckets.durationMillis();
  }

  private boolean isWeighted() {
    return aggregator.kind() == Aggregator.Kind.TWA;
  }

  /** Returns the aggregation state of the newest, still unfinished bucket. */
  private BucketSummary current(TimeSeries source) {
    BucketSummary current = summary;
    if (isPercentile()) {
      current = new BucketSummary(aggregator, Budget.NONE);
      read(source.view(buckets.start(open), buckets.last(open)), current);
    }
    return current;
  }

  /**
   * Returns the aggregate so far of the newest, still unfinished bucket, or null if there is none.
   */
  public @Nullable Sample latest(TimeSeries source) {
    if (open == NO_BUCKET) {
      return null;
    }
    BucketSummary current = current(source);
    return current.isEmpty() ? null : new Sample(buckets.start(open), current.value());
  }

  /**
   * Returns whether adding a sample with this timestamp would write to the rule's destination
   * series.
   */
  boolean writesAt(TimeSeries source, long time) {
    return time > source.lastTime() || source.isEmpty()
        ? open != NO_BUCKET && buckets.of(time) != open
        : buckets.of(time) != buckets.of(source.lastTime());
  }

  /**
   * Returns the temporary memory in bytes needed to recompute the bucket that contains {@code
   * time}.
   */
  long workBytes(TimeSeries source, long time) {
    return isPercentile() ? 3L * Double.BYTES * samplesIn(source, time) : 0;
  }

  /**
   * Returns whether the bucket that contains {@code time} lies entirely within the retention
   * period.
   */
  boolean isComplete(TimeSeries source, long time) {
    return buckets.start(buckets.of(time)) >= source.horizon();
  }

  /**
   * Updates this rule for a sample that is about to be appended to the source series.
   *
   * @param target the destination series; null if it no longer exists, or if {@link #writesAt} is
   *     false for the sample
   */
  void append(TimeSeries source, long time, double value, @Nullable TimeSeries target) {
    long bucket = buckets.of(time);
    if (bucket != open) {
      Sample next = new Sample(time, value);
      Sample previous = open == NO_BUCKET ? null : source.last();
      if (target != null) {
        write(open, current(source), next, target);
      }
      open = bucket;
      summary.clear();
      summary.enter(buckets.start(bucket), previous, next);
    }
    if (!isPercentile()) {
      summary.add(time, value);
    }
  }

  /**
   * Returns an upper bound on the samples read when recomputing the bucket that contains {@code
   * time}.
   */
  long samplesIn(TimeSeries source, long time) {
    long bucket = buckets.of(time);
    return source.view(buckets.start(bucket), buckets.last(bucket)).countMax();
  }

  /**
   * Returns an upper bound on the samples that {@link #changed} would read for a change at this
   * timestamp.
   */
  long samplesToFollow(TimeSeries source, long time) {
    long bucket = buckets.of(time);
    if (isPercentile() && bucket == buckets.of(source.lastTime())) {
      return 0;
    }
    Checkpoint begun = usableCheckpoint(source, bucket);
    return begun != null && time > begun.to
        ? source.view(begun.to + 1, buckets.last(bucket)).countMax()
        : samplesIn(source, time);
  }

  private @Nullable Checkpoint usableCheckpoint(TimeSeries source, long bucket) {
    return checkpoint != null && checkpoint.bucket == bucket && checkpoint.from >= source.horizon()
        ? checkpoint
        : null;
  }

  /** Updates this rule after a source sample has been inserted out of order or replaced. */
  void changed(TimeSeries source, long time, @Nullable TimeSeries target) {
    if (checkpoint != null && time <= checkpoint.to) {
      checkpoint = null;
    }
    if (buckets.of(time) == buckets.of(source.lastTime())) {
      reopen(source, time);
    } else {
      rewrite(source, time, target);
    }
  }

  /**
   * Updates this rule after a range of source samples has been deleted. {@code to} must not be
   * later than the source's last sample before the deletion.
   */
  void deleted(TimeSeries source, long from, long to, @Nullable TimeSeries target) {
    dropCheckpoint();
    long first = buckets.of(from);
    long last = buckets.of(to);
    long current = source.isEmpty() ? NO_BUCKET : buckets.of(source.lastTime());
    if (target != null) {
      target.deleteSamples(buckets.start(first), buckets.start(last));
      // The deletion has made an earlier bucket the newest, unfinished one, so remove its aggregate
      // from the destination series.
      if (current != NO_BUCKET && last > current) {
        target.deleteSamples(buckets.start(current), buckets.start(current));
      }
    }
    if (first < current) {
      rewrite(source, from, target);
    }
    if (last < current && last != first) {
      rewrite(source, to, target);
    }
    if (source.isEmpty()) {
      open = NO_BUCKET;
      summary.clear();
    } else if (last >= current) {
      reopen(source, source.lastTime());
    }
  }

  /** Discards the cached partial aggregate. Called when the source series may have lost samples. */
  void dropCheckpoint() {
    checkpoint = null;
  }

  /**
   * Makes the bucket that contains {@code time} the current unfinished bucket, and recomputes its
   * state.
   */
  private void reopen(TimeSeries source, long time) {
    open = buckets.of(time);
    if (!isPercentile()) {
      summary = summarize(source, time);
    }
  }

  /** Recomputes the bucket that contains {@code time}, and writes it to the destination series. */
  private void rewrite(TimeSeries source, long time, @Nullable TimeSeries target) {
    if (target != null) {
      long last = buckets.last(buckets.of(time));
      Sample next = isWeighted() ? source.view(last, last).after() : null;
      BucketSummary whole = summarize(source, time);
      // Remove the old aggregate of a bucket that is now empty, as with COUNTNAN after its only NaN
      // was overwritten.
      if (whole.isEmpty()) {
        long start = buckets.start(buckets.of(time));
        target.deleteSamples(start, start);
      }
      write(buckets.of(time), whole, next, target);
    }
  }

  private void write(long bucket, BucketSummary whole, @Nullable Sample next, TimeSeries target) {
    if (!whole.isEmpty()) {
      whole.leave(buckets.end(bucket), next);
      target.putCompacted(buckets.start(bucket), whole.value());
    }
  }

  /**
   * Recomputes the aggregation state of the bucket that contains a changed sample, resuming from
   * the checkpoint if possible.
   */
  private BucketSummary summarize(TimeSeries source, long time) {
    long bucket = buckets.of(time);
    Checkpoint known = usableCheckpoint(source, bucket);
    Checkpoint begun = known != null ? known : begin(source, bucket);
    long safe = source.view(time, time).chunks().getFirst().firstTime() - 1;
    if (!isPercentile() && safe > begun.to && safe < time) {
      read(source.view(begun.to + 1, safe), begun.summary);
      begun = new Checkpoint(bucket, begun.from, safe, begun.summary);
      checkpoint = isWeighted() && begun.summary.isEmpty() ? null : begun;
    }
    BucketSummary whole = begun.summary.copy();
    read(source.view(begun.to + 1, buckets.last(bucket)), whole);
    return whole;
  }

  /** Creates the initial aggregation checkpoint, positioned before a bucket's first sample. */
  private Checkpoint begin(TimeSeries source, long bucket) {
    long start = buckets.start(bucket);
    BucketSummary empty = new BucketSummary(aggregator, Budget.NONE);
    if (isWeighted()) {
      SampleView view = source.view(start, buckets.last(bucket));
      SampleView.Cursor first = view.cursor();
      Sample before = view.before();
      if (before != null && first.next()) {
        empty.enter(start, before, first.sample());
        return new Checkpoint(bucket, before.time(), start - 1, empty);
      }
    }
    return new Checkpoint(bucket, start, start - 1, empty);
  }

  private static void read(SampleView view, BucketSummary into) {
    for (SampleView.Cursor sample = view.cursor(); sample.next(); ) {
      into.add(sample.time(), sample.value());
    }
  }

  // ---- RDB serialization of a rule, following its destination key

  void save(ModuleOutput out) throws IOException {
    out.unsigned(buckets.durationMillis());
    out.unsigned(buckets.alignment());
    out.unsigned(aggregator.kind().id);
    if (isPercentile()) {
      out.real(aggregator.percent());
    }
    // Redis 8.0's format cannot represent an unfinished bucket in which the aggregator skipped
    // every sample (such as NaN).
    boolean isOpen = open != NO_BUCKET && (isPercentile() || !summary.isEmpty());
    out.unsigned(isOpen ? buckets.start(open) : -1);
    summary.save(out, isOpen ? buckets.start(open) : 0, isOpen ? buckets.end(open) : 0);
  }

  static CompactionRule load(ByteKey destination, ModuleInput in) throws IOException {
    TimeBuckets buckets = new TimeBuckets(in.unsigned(), in.unsigned());
    long id = in.unsigned();
    Aggregator.Kind kind =
        Arrays.stream(Aggregator.Kind.values())
            .filter(each -> each.id == id)
            .findAny()
            .orElseThrow(() -> new IOException("unknown aggregator " + id));
    double percent = kind == Aggregator.Kind.PERCENTILE ? in.real() : 0;
    long start = in.unsigned();
    boolean hasSamples = in.version() < SeriesFormat.VERSION_WITH_NAN || in.unsigned() != 0;
    SeriesFormat.require(
        buckets.durationMillis() > 0
            && buckets.alignment() >= 0
            && start >= -1
            && percent >= 0
            && percent <= 100,
        "a rule");
    CompactionRule rule = new CompactionRule(destination, new Aggregator(kind, percent), buckets);
    rule.open = start < 0 ? NO_BUCKET : buckets.of(start);
    rule.summary.load(in, start >= 0 && hasSamples);
    return rule;
  }
}
