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
 * one. A rule works only while its two series name each other.
 */
public final class TimeSeries implements ObjectValue {
  public static final ObjectType TYPE = new ObjectType("TSDB-TYPE", 8, new SeriesFormat.Loader());

  /** A late sample makes each rule read its bucket again, under the lock of the series. */
  public static final int RULES_MAX = 64;

  /** A percentile reads it even for a sample that only begins the next bucket. */
  public static final int PERCENTILE_RULES_MAX = 16;

  private static final int OWN_BYTES = 32;
  private static final int KEY_BYTES = 40;

  /** What has become of a sample. */
  public enum Outcome {
    ADDED,
    /** It is too close to the last one; see {@link SeriesOptions}. */
    IGNORED,
    /** It is older than the retention. */
    TOO_OLD,
    /** Its time has a sample, and the policy does not merge the two. */
    BLOCKED
  }

  /** Finds what a change of a source needs. If a method throws, nothing has changed. */
  public interface Destinations {
    /** Checks that this many bytes are free for a moment. */
    void reserve(long bytes);

    /** Checks that the rules may read samples again. The statistics have a count for each rule. */
    void checkReads(LongSummaryStatistics samples);

    /** The destination of a rule, which is about to change; null if it is gone. */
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

  /** Changes all but the encoding. A longer retention does not bring samples back. */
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

  /** 0 if there is no sample. */
  public long lastTime() {
    return samples.lastTime();
  }

  /** 0 if there is no sample. */
  public double lastValue() {
    return samples.lastValue();
  }

  public @Nullable Sample last() {
    return isEmpty() ? null : new Sample(lastTime(), lastValue());
  }

  /** Samples before this time have outlived the retention. They stay until their chunk goes. */
  long horizon() {
    long retention = options.retentionMillis();
    return retention == 0 ? 0 : Math.max(0, lastTime() - retention);
  }

  /** The samples from one time to another, inclusive. It takes time by the number of chunks. */
  public SampleView view(long from, long to) {
    return new SampleView(samples.around(from, to), horizon(), from, to);
  }

  /** As above, with the {@linkplain CompactionRule#latest open bucket} of its source, if any. */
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
      purge(); // the horizon may move back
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

  // ---- rules

  /** The key of the series that it is a compaction of, unless that has no rule for it any more. */
  public @Nullable ByteKey source() {
    return source;
  }

  public void setSource(ByteKey key) {
    source = key;
  }

  /** Its rules, including those whose destinations are gone. */
  public List<CompactionRule> rules() {
    return rules;
  }

  /** The rule for a destination. */
  public @Nullable CompactionRule rule(ByteKey destination) {
    for (CompactionRule rule : rules) {
      if (rule.destination().equals(destination)) {
        return rule;
      }
    }
    return null;
  }

  /** Why a series may not have these rules and one more; null if it may. */
  public static @Nullable String checkLimits(List<CompactionRule> rules, Aggregator added) {
    if (rules.size() >= RULES_MAX) {
      return "a series has at most " + RULES_MAX + " rules";
    }
    return added.kind() == Aggregator.Kind.PERCENTILE
            && rules.stream().filter(CompactionRule::isPercentile).count() >= PERCENTILE_RULES_MAX
        ? "a series has at most " + PERCENTILE_RULES_MAX + " rules with a percentile"
        : null;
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
      relink(to, null); // the series that had this name is gone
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

  // ---- as a value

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

  /** A copy has no rules, and is no compaction. */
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
