package io.hydrion.module.timeseries;

import io.hydrion.memory.Budget;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.util.ByteKey;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Aggregates the samples of a source series into a destination, a sample for each bucket. The
 * bucket of the source's last sample is open: it reaches the destination when a later one begins.
 */
public final class CompactionRule {
  /*
   * The open bucket is summarized as its samples arrive, so the retention may be shorter than a
   * bucket. Any other change reads its bucket from the source again. So does a percentile, which
   * has no short summary.
   *
   * Counters replace their last sample, and a backfill moves forward through its buckets. So reading
   * leaves a checkpoint about a chunk before the change, and the next change continues from there.
   * That gives the same bits as reading the whole bucket, which a replica may have to do.
   */
  private static final long NO_BUCKET = Long.MIN_VALUE;

  /** The rule, its parts and two summaries. */
  private static final int BYTES = 400;

  private final Aggregator aggregator;
  private final TimeBuckets buckets;
  private ByteKey destination;
  private long open = NO_BUCKET;
  private BucketSummary summary;

  private @Nullable Checkpoint checkpoint;

  /**
   * The beginning of the bucket that was read last.
   *
   * @param from the time of the oldest sample that it depends on, or an earlier one
   * @param to the last time that it covers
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

  private boolean isWeighted() {
    return aggregator.kind() == Aggregator.Kind.TWA;
  }

  /** The summary of the open bucket. */
  private BucketSummary current(TimeSeries source) {
    BucketSummary current = summary;
    if (isPercentile()) {
      current = new BucketSummary(aggregator, Budget.NONE);
      read(source.view(buckets.start(open), buckets.last(open)), current);
    }
    return current;
  }

  /** The value of the open bucket so far; null if there is none. */
  public @Nullable Sample latest(TimeSeries source) {
    if (open == NO_BUCKET) {
      return null;
    }
    BucketSummary current = current(source);
    return current.isEmpty() ? null : new Sample(buckets.start(open), current.value());
  }

  /** Whether a sample at a time would change the destination. */
  boolean writesAt(TimeSeries source, long time) {
    return time > source.lastTime() || source.isEmpty()
        ? open != NO_BUCKET && buckets.of(time) != open
        : buckets.of(time) != buckets.of(source.lastTime());
  }

  /** The memory that it needs to compute the bucket of a time. */
  long workBytes(TimeSeries source, long time) {
    return isPercentile() ? 3L * Double.BYTES * samplesIn(source, time) : 0;
  }

  /** Whether the retention has left all samples of the bucket of a time. */
  boolean isComplete(TimeSeries source, long time) {
    return buckets.start(buckets.of(time)) >= source.horizon();
  }

  /**
   * Takes a sample that is about to become the source's last.
   *
   * @param target null if the destination is gone, or the sample does not {@link #writesAt write}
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

  /** At most how many samples it reads when the bucket of a time is computed again. */
  long samplesIn(TimeSeries source, long time) {
    long bucket = buckets.of(time);
    return source.view(buckets.start(bucket), buckets.last(bucket)).countMax();
  }

  /** At most how many samples {@link #changed} reads. */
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

  /** Follows a sample that has been added before the source's last, or has replaced any. */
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

  /** Follows the deletion of the samples from one time to another, which is not after the last. */
  void deleted(TimeSeries source, long from, long to, @Nullable TimeSeries target) {
    dropCheckpoint();
    long first = buckets.of(from);
    long last = buckets.of(to);
    long current = source.isEmpty() ? NO_BUCKET : buckets.of(source.lastTime());
    if (target != null) {
      target.deleteSamples(buckets.start(first), buckets.start(last));
      if (current != NO_BUCKET && last > current) { // it is open again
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

  /** Is called when the source may have lost samples. */
  void dropCheckpoint() {
    checkpoint = null;
  }

  /** Makes the bucket of a time the open one. */
  private void reopen(TimeSeries source, long time) {
    open = buckets.of(time);
    if (!isPercentile()) {
      summary = summarize(source, time);
    }
  }

  /** Writes the bucket of a time to the destination. */
  private void rewrite(TimeSeries source, long time, @Nullable TimeSeries target) {
    if (target != null) {
      long last = buckets.last(buckets.of(time));
      Sample next = isWeighted() ? source.view(last, last).after() : null;
      BucketSummary whole = summarize(source, time);
      if (whole.isEmpty()) { // for COUNTNAN, a number may have replaced the only NaN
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

  /** Reads the bucket of a time that has changed. */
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

  /** A checkpoint before the first sample of a bucket. */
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

  // ---- in Redis's files, after the destination

  void save(ModuleOutput out) throws IOException {
    out.unsigned(buckets.durationMillis());
    out.unsigned(buckets.alignment());
    out.unsigned(aggregator.kind().id);
    if (isPercentile()) {
      out.real(aggregator.percent());
    }
    // Redis 8.0's format cannot describe an open bucket whose samples have all been skipped.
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
