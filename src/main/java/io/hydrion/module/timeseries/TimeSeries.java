package io.hydrion.module.timeseries;

import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A series of samples with labels. It may be the source of compaction rules, or the destination of
 * one. A rule is active only while its source and destination both refer to each other's keys.
 */
public final class TimeSeries implements ObjectValue {
  public static final ObjectType TYPE = new ObjectType("TSDB-TYPE", 8, new SeriesFormat.Loader());

  /**
   * The maximum number of compaction rules per series. It is limited because an out-of-order sample
   * makes every rule recompute a bucket while the series is locked.
   */
  public static final int RULES_MAX = 64;

  /**
   * The maximum number of percentile rules per series. It is lower than the general limit, because
   * a percentile rule rereads each bucket even when samples arrive in order.
   */
  public static final int PERCENTILE_RULES_MAX = 16;

  private static final int OWN_BYTES = 32;
  private static final int KEY_BYTES = 40;

  /** The result of adding a sample to a series. */
  public enum Outcome {
    ADDED,
    /**
     * The IGNORE option dropped the sample, because it is too close to the previous one in time and
     * value; see {@link SeriesOptions}.
     */
    IGNORED,
    /** The sample was rejected because it is older than the retention period. */
    TOO_OLD,
    /** The timestamp already has a sample, and the duplicate policy forbids merging the two. */
    BLOCKED
  }

  /**
   * Provides the destination series and the resource checks needed to update compaction rules. If a
   * method throws, no series has been changed.
   */
  public interface Destinations {
    /** Checks that this many bytes of temporary memory are available. */
    void reserve(long bytes);

    /**
     * Checks that recomputing the rules' buckets would not read too many samples. The statistics
     * hold one sample count per rule.
     */
    void checkReads(LongSummaryStatistics samples);

    /** Looks up a rule's destination series for writing. Returns null if it no longer exists. */
    @Nullable TimeSeries open(CompactionRule rule);
  }

  private final Samples samples;
  private SeriesOptions options;
  private Labels labels;
  private @Nullable ByteKey source;
  private List<CompactionRule> rules = List.of();

  public TimeSeries(SeriesOptions options, Labels labels) {
    this(options, labels, new Samples(options.isCompressed()));
  }

  TimeSeries(SeriesOptions options, Labels labels, Samples samples) {
    this.options = options.shared();
    this.labels = labels;
    this.samples = samples;
  }

  public SeriesOptions options() {
    return options;
  }

  public Labels labels() {
    return labels;
  }

  /**
   * Replaces the series' labels and options, except for its encoding. Extending the retention does
   * not restore expired samples.
   */
  public void alter(SeriesOptions nextOptions, Labels nextLabels) {
    purge();
    options = nextOptions.shared();
    labels = nextLabels;
    rules.forEach(CompactionRule::dropCheckpoint);
    samples.dropChunksBefore(horizon());
  }

  // ---- reading

  public boolean isEmpty() {
    return samples.isEmpty();
  }

  /** Returns the timestamp of the newest sample, or 0 if the series is empty. */
  public long lastTime() {
    return samples.lastTime();
  }

  /** Returns the value of the newest sample, or 0 if the series is empty. */
  public double lastValue() {
    return samples.lastValue();
  }

  public @Nullable Sample last() {
    return isEmpty() ? null : new Sample(lastTime(), lastValue());
  }

  /**
   * Returns the retention cutoff time. Older samples have expired, but stay in memory until their
   * whole chunk is dropped.
   */
  long horizon() {
    long retention = options.retentionMillis();
    return retention == 0 ? 0 : Math.max(0, lastTime() - retention);
  }

  /**
   * Returns a snapshot of the samples in an inclusive time range. The cost is proportional to the
   * number of chunks.
   */
  public SampleView view(long from, long to) {
    return new SampleView(samples.around(from, to), horizon(), from, to);
  }

  /**
   * Returns a snapshot of the samples in an inclusive time range. It also includes {@code latest},
   * the {@linkplain CompactionRule#latest unfinished bucket} of the source series, if given.
   */
  public SampleView view(long from, long to, @Nullable Sample latest) {
    return latest != null && (isEmpty() || latest.time() > lastTime())
        ? view(from, to).with(latest)
        : view(from, to);
  }

  public SampleView all() {
    return view(0, Long.MAX_VALUE);
  }

  // ---- writing

  /** Adds a sample, and updates the destinations of the rules. */
  public Outcome add(long time, double value, DuplicatePolicy policy, Destinations destinations) {
    if (time < horizon()) {
      return Outcome.TOO_OLD;
    } else if (policy == DuplicatePolicy.LAST && ignores(time, value)) {
      return Outcome.IGNORED;
    } else if (!rules.isEmpty()) {
      return addWithRules(time, value, policy, destinations);
    } else if (!samples.put(time, value, policy)) {
      return Outcome.BLOCKED;
    }
    samples.dropChunksBefore(horizon());
    return Outcome.ADDED;
  }

  private boolean ignores(long time, double value) {
    return source == null
        && !isEmpty()
        && time >= lastTime()
        && time - lastTime() <= options.ignoredMillis()
        && Math.abs(value - lastValue()) <= options.ignoredDifference();
  }

  private Outcome addWithRules(
      long time, double value, DuplicatePolicy policy, Destinations destinations) {
    boolean isAppended = isEmpty() || time > lastTime();
    @Nullable TimeSeries[] targets = new TimeSeries[rules.size()];
    for (int i = 0; i < targets.length; i++) {
      if (rules.get(i).writesAt(this, time)) {
        destinations.reserve(rules.get(i).workBytes(this, isAppended ? lastTime() : time));
        targets[i] = destinations.open(rules.get(i));
      }
    }
    if (isAppended) {
      for (int i = 0; i < targets.length; i++) {
        rules.get(i).append(this, time, value, targets[i]);
      }
      samples.append(time, value);
      samples.dropChunksBefore(horizon());
      return Outcome.ADDED;
    }
    destinations.checkReads(
        rules.stream().mapToLong(rule -> rule.samplesToFollow(this, time)).summaryStatistics());
    if (!samples.put(time, value, policy)) {
      return Outcome.BLOCKED;
    }
    for (int i = 0; i < targets.length; i++) {
      rules.get(i).changed(this, time, targets[i]);
    }
    return Outcome.ADDED;
  }

  /**
   * Deletes the samples from one time to another, inclusive, and updates the destinations.
   *
   * @return their number; -1 if a rule would need samples that the retention has removed
   */
  public long delete(long from, long to, Destinations destinations) {
    long end = Math.min(to, lastTime());
    @Nullable TimeSeries[] targets = new TimeSeries[rules.size()];
    for (int i = 0; i < targets.length; i++) {
      CompactionRule rule = rules.get(i);
      destinations.reserve(Math.max(rule.workBytes(this, from), rule.workBytes(this, end)));
      targets[i] = destinations.open(rule);
      if (targets[i] != null && !rule.isComplete(this, from)) {
        return -1;
      }
    }
    destinations.checkReads(
        rules.stream()
            .mapToLong(rule -> rule.samplesIn(this, from) + rule.samplesIn(this, end))
            .summaryStatistics());
    long deleted = deleteSamples(from, to);
    for (int i = 0; i < targets.length && deleted > 0; i++) {
      rules.get(i).deleted(this, from, end, targets[i]);
    }
    return deleted;
  }

  long deleteSamples(long from, long to) {
    if (to >= lastTime()) {
      // Remove expired samples first. Deleting the newest sample moves the retention cutoff back,
      // which would make them visible again.
      purge();
    }
    return samples.delete(Math.max(from, horizon()), to);
  }

  void putCompacted(long time, double value) {
    if (time >= horizon()) {
      samples.put(time, value, DuplicatePolicy.LAST);
      samples.dropChunksBefore(horizon());
    }
  }

  private void purge() {
    samples.delete(0, horizon() - 1);
  }

  // ---- compaction rules

  /**
   * Returns the key of the series that is compacted into this one, or null. The link is stale if
   * that series no longer has the rule.
   */
  public @Nullable ByteKey source() {
    return source;
  }

  public void setSource(ByteKey key) {
    source = key;
  }

  /** Returns this series' compaction rules, including those whose destinations no longer exist. */
  public List<CompactionRule> rules() {
    return rules;
  }

  /** Returns the compaction rule that writes to the given key, or null if there is none. */
  public @Nullable CompactionRule rule(ByteKey destination) {
    for (CompactionRule rule : rules) {
      if (rule.destination().equals(destination)) {
        return rule;
      }
    }
    return null;
  }

  /**
   * Returns an error message if one more compaction rule would exceed a limit, or null if it is
   * allowed.
   */
  public static @Nullable String checkLimits(List<CompactionRule> rules, Aggregator added) {
    if (rules.size() >= RULES_MAX) {
      return "a series has at most " + RULES_MAX + " rules";
    }
    return added.kind() == Aggregator.Kind.PERCENTILE
            && rules.stream().filter(CompactionRule::isPercentile).count() >= PERCENTILE_RULES_MAX
        ? "a series has at most " + PERCENTILE_RULES_MAX + " rules with a percentile"
        : null;
  }

  /** Whether a retention keeps the whole buckets that the rules with a percentile read. */
  public boolean suitsPercentiles(long retentionMillis) {
    return rules.stream().allMatch(rule -> rule.suits(retentionMillis));
  }

  /** Whether a sample would make a percentile be computed from the rest of an expired bucket. */
  public boolean isTooLateForPercentiles(long time) {
    for (int i = 0; i < rules.size() && !isEmpty() && time <= lastTime(); i++) {
      if (rules.get(i).isPercentile() && !rules.get(i).isComplete(this, time)) {
        return true;
      }
    }
    return false;
  }

  public void addRule(CompactionRule rule) {
    rules = Stream.concat(rules.stream(), Stream.of(rule)).toList();
  }

  @Override
  public List<ByteKey> links() {
    if (rules.isEmpty() && source == null) {
      return List.of();
    }
    List<ByteKey> links = new ArrayList<>(rules.size() + 1);
    rules.forEach(rule -> links.add(rule.destination()));
    if (source != null) {
      links.add(source);
    }
    return links;
  }

  @Override
  public void relink(ByteKey from, @Nullable ByteKey to) {
    if (to != null) {
      // A rename overwrites its target key, so drop compaction links to the series that was there.
      relink(to, null);
    }
    if (from.equals(source)) {
      source = to;
    }
    if (to == null) {
      rules = rules.stream().filter(rule -> !rule.destination().equals(from)).toList();
    } else {
      CompactionRule rule = rule(from);
      if (rule != null) {
        rule.setDestination(to);
      }
    }
  }

  // ---- ObjectValue methods

  @Override
  public ObjectType type() {
    return TYPE;
  }

  @Override
  public long bytes() {
    long bytes = OWN_BYTES + options.bytes() + labels.bytes() + samples.bytes();
    for (int i = 0; i < rules.size(); i++) {
      bytes += rules.get(i).bytes();
    }
    return source == null ? bytes : bytes + KEY_BYTES + source.bytes().length;
  }

  @Override
  public void save(ModuleOutput out) throws IOException {
    save(out, Bytes.EMPTY, true);
  }

  @Override
  public void save(ModuleOutput out, byte[] key, boolean hasLinks) throws IOException {
    SeriesFormat.write(this, key, hasLinks, out);
  }

  /** Copies this series without its compaction rules and without the link to its source. */
  @Override
  public TimeSeries copy() {
    return new TimeSeries(options, labels, samples.copy());
  }

  @Override
  public TimeSeries capture() {
    TimeSeries capture = copy();
    capture.source = source;
    capture.rules = rules.stream().map(CompactionRule::copy).toList();
    return capture;
  }
}
