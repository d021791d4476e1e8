package io.hydrion.module.timeseries.command;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.execution.change.KeyChange;
import io.hydrion.execution.query.ReadIsolation;
import io.hydrion.memory.Budget;
import io.hydrion.memory.Copies;
import io.hydrion.module.timeseries.CompactionRule;
import io.hydrion.module.timeseries.LabelConditions;
import io.hydrion.module.timeseries.Labels;
import io.hydrion.module.timeseries.RangeQuery;
import io.hydrion.module.timeseries.Sample;
import io.hydrion.module.timeseries.SampleList;
import io.hydrion.module.timeseries.SampleView;
import io.hydrion.module.timeseries.TimeSeries;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.Shard;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the time series that match a label filter, on this server or on all cluster shards. It is
 * created by a command handler, and runs on a single thread that holds either no shard locks or all
 * of them.
 */
public final class SeriesSearch {
  private static final String DENIED =
      "TSDB: current user doesn't have read permission to one or more keys that match the"
          + " specified filter";

  /** How many series are read under a lock at a time. */
  private static final int STEP = 128;

  /**
   * The estimated memory overhead in bytes per matching series, including its reply, but excluding
   * its key, labels and samples.
   */
  private static final int MATCH_BYTES = 256;

  /** A time series that matches the filter. Its key is a string with one char per byte. */
  public record Match(String key, Labels labels, SampleList samples) {}

  /** Specifies what to read from each matching series. */
  interface Reading {
    /**
     * Captures the required data while the series is locked, and returns a function that computes
     * the result without the lock.
     *
     * @param latest the unfinished bucket of the series' compaction source, if LATEST was requested
     */
    Function<Budget, SampleList> capture(TimeSeries series, @Nullable Sample latest);

    default boolean wantsLatest() {
      return false;
    }

    /** Whether a key that the user may not read is left out, rather than an error. */
    default boolean skipsDenied() {
      return false;
    }
  }

  private record Captured(ByteKey key, Labels labels, Function<Budget, SampleList> samples) {}

  private final LabelIndex index;
  private final LabelConditions filter;
  private final Reading reading;
  private final Keyspace keyspace;
  private final int database;
  private final LongSupplier clock;
  private final KeyPermission permission;
  private final FanOut.@Nullable Part part;
  private final @Nullable FanOut fanOut;
  private final List<byte[]> command;

  /**
   * Prepares a search by labels.
   *
   * @param part the slots that a coordinating node has requested, or null to search everything
   * @param command supplies the arguments of the command to send to other nodes
   */
  SeriesSearch(
      LabelIndex index,
      Request request,
      KeyPermission permission,
      LabelConditions filter,
      Reading reading,
      FanOut.@Nullable Part part,
      Supplier<List<byte[]>> command) {
    this.index = index;
    this.filter = filter;
    this.reading = reading;
    this.part = part;
    keyspace = request.keyspace();
    database = request.db().index();
    long now = request.now();
    clock = request.isNested() ? () -> now : request.clock()::millis;
    this.permission = permission;
    Cluster cluster = index.context.cluster();
    fanOut =
        part == null && cluster != null && !FanOut.canRunLocally(request, cluster)
            ? new FanOut(cluster, request)
            : null;
    this.command = fanOut == null ? List.of() : command.get();
  }

  /** Creates a copy of a search that reads a range of time. */
  private SeriesSearch(
      SeriesSearch search, long fromMillis, long toMillis, List<byte[]> conditions) {
    index = search.index;
    filter = search.filter;
    part = search.part;
    keyspace = search.keyspace;
    database = search.database;
    clock = search.clock;
    permission = search.permission;
    fanOut = search.fanOut;
    reading = range(fromMillis, toMillis);
    Stream<String> head =
        Stream.of("TS.MRANGE", Long.toString(fromMillis), Long.toString(toMillis), "FILTER");
    command = Stream.concat(head.map(Bytes::of), conditions.stream()).toList();
  }

  /** A search whose range of time is chosen when it runs. */
  public interface Samples {
    /** Runs the search for an inclusive range; see {@link SeriesSearch#run}. */
    Collection<Match> between(long fromMillis, long toMillis, Budget budget);
  }

  /**
   * Prepares to read samples of the series that match conditions. The user needs the ACL
   * permissions for TS.MRANGE.
   */
  public static Samples ofSamples(LabelIndex index, Request request, List<byte[]> conditions) {
    KeyPermission permission = Authorization.keysOf(request, "ts.mrange");
    conditions.forEach(
        each -> request.budget().reserve(RangeArguments.conditionBytes(each.length)));
    LabelConditions filter = RangeArguments.filter(conditions.stream().map(Bytes::string));
    SeriesSearch all =
        new SeriesSearch(
            index, request, permission, filter, range(0, Long.MAX_VALUE), null, List::of);
    return (from, to, budget) -> new SeriesSearch(all, from, to, conditions).run(budget);
  }

  private static Reading range(long fromMillis, long toMillis) {
    RangeQuery query = new RangeQuery(fromMillis, toMillis, false);
    return (series, latest) -> capture(query, series, latest);
  }

  static Function<Budget, SampleList> capture(
      RangeQuery query, TimeSeries series, @Nullable Sample latest) {
    SampleView view = query.view(series, latest);
    return budget -> query.run(view, budget);
  }

  /**
   * Returns the matches in the order of their keys.
   *
   * @throws CommandError when the user may not read a matching key, or a cluster shard cannot
   *     answer
   */
  public Collection<Match> run(Budget budget) {
    SortedMap<String, Match> matches = new TreeMap<>();
    Consumer<Match> to =
        match -> {
          budget.reserve(MATCH_BYTES + 2L * (match.key.length() + match.labels.packed().length));
          matches.put(match.key, match);
        };
    if (fanOut != null) {
      fanOut.run(command, budget).forEach(each -> read(each, budget, to));
      return matches.values();
    }
    ReadIsolation isolation =
        new ReadIsolation(index.context.data(), database, index.context.environment().clock());
    isolation.include(SeriesSearch::mayBeSeries);
    Consumer<Captured> compute =
        each -> to.accept(new Match(each.key.toString(), each.labels, each.samples.apply(budget)));
    if (!isolation.tryRead(budget, () -> search(isolation, budget, compute))) {
      matches.clear();
      List<Captured> all = new ArrayList<>();
      Consumer<Captured> keep =
          each -> {
            budget.reserve(MATCH_BYTES);
            all.add(each);
          };
      isolation.readLocked(() -> search(isolation, budget, keep));
      all.forEach(compute);
    }
    if (part != null) {
      part.confirm();
    }
    return matches.values();
  }

  // ---- exchanging results between cluster nodes

  /** Serializes this node's matching series for the coordinating node. */
  static void write(Collection<Match> matches, RespWriter out) {
    out.array(3L * matches.size());
    for (Match match : matches) {
      out.bulk(match.key);
      out.bulk(match.labels.packed());
      out.bulk(match.samples.toBytes());
    }
  }

  private static void read(byte[] reply, Budget budget, Consumer<Match> to) {
    List<?> words =
        (List<?>) requireNonNull(new RespReader(reply, reply.length).withViews().next());
    for (int i = 0; i < words.size(); i += 3) {
      to.accept(
          new Match(
              Bytes.string(copy((ByteBuffer) words.get(i))),
              Labels.ofPacked(copy((ByteBuffer) words.get(i + 1))),
              SampleList.of((ByteBuffer) words.get(i + 2), budget)));
    }
  }

  private static byte[] copy(ByteBuffer word) {
    return Copies.of(word, word.position(), word.remaining());
  }

  // ---- searching the local keys

  /** Whether a changed key is a time series, or may have been one before it was deleted. */
  public static boolean mayBeSeries(KeyChange change) {
    boolean[] mayBe = {true};
    change.read((partition, entry) -> mayBe[0] = SeriesLinks.isSeries(entry));
    return mayBe[0];
  }

  private void search(ReadIsolation isolation, Budget budget, Consumer<Captured> to) {
    List<long[]> terms = filter.terms();
    Runnable check =
        () -> {
          budget.check();
          isolation.check();
        };
    for (int i = 0; i < keyspace.shardCount(); i++) {
      search(keyspace.shard(i), terms, check, to);
    }
  }

  private void search(Shard shard, List<long[]> terms, Runnable check, Consumer<Captured> to) {
    List<ByteKey> keys = new ArrayList<>();
    keyspace.underLocks(
        1L << shard.index(),
        () -> {
          Partition partition = shard.partition(database);
          if (partition != null) {
            keys.addAll(index.candidates(partition, terms));
          }
        });
    for (int from = 0; from < keys.size(); from += STEP) {
      check.run();
      capture(shard, keys.subList(from, Math.min(from + STEP, keys.size()))).forEach(to);
    }
  }

  /**
   * Reads a batch of series under their shard's lock. If a compaction source is in a shard that is
   * not locked, retries with that lock too.
   */
  private List<Captured> capture(Shard shard, List<ByteKey> keys) {
    for (long shards = 1L << shard.index(); ; ) {
      Step step = new Step(shards);
      keyspace.underLocks(
          shards, () -> keys.forEach(key -> withSeries(key, series -> step.read(key, series))));
      if (step.missing == 0) {
        return step.captured;
      }
      shards |= step.missing;
    }
  }

  /**
   * Passes a key's time series to the consumer, if it exists, has not expired and is in a slot that
   * this search covers. The caller holds the key's shard lock.
   */
  private void withSeries(ByteKey key, Consumer<TimeSeries> to) {
    Entry entry = new Entry().key(key.bytes(), 0, key.bytes().length, keyspace.seed());
    Partition partition =
        (part == null || part.contains(entry.slot()))
            ? keyspace.shardOfSlot(entry.slot()).partition(database)
            : null;
    if (partition != null) {
      Entry found = partition.peek(entry);
      if (found != null
          && (!found.hasExpiry() || found.expireAt() > clock.getAsLong())
          && SeriesLinks.isSeries(found)) {
        partition.withValue(found, (in, whole) -> to.accept((TimeSeries) in.object(whole)));
      }
    }
  }

  /** One attempt to read a batch of series while holding a given set of shard locks. */
  private final class Step {
    final List<Captured> captured = new ArrayList<>();
    long missing;
    private final long shards;

    Step(long shards) {
      this.shards = shards;
    }

    void read(ByteKey key, TimeSeries series) {
      if (!filter.matches(series.labels())) {
        return;
      } else if (!permission.allows(key.bytes(), 0, key.bytes().length)) {
        if (reading.skipsDenied()) {
          return;
        }
        throw Authorization.keyDenied(key.toString(), DENIED);
      }
      @Nullable Sample[] latest = {null};
      ByteKey name = series.source();
      if (reading.wantsLatest() && name != null) {
        int slot = Slots.of(name.bytes(), 0, name.bytes().length);
        missing |= (1L << keyspace.shardIndexOfSlot(slot)) & ~shards;
        Consumer<TimeSeries> readLatest =
            source -> {
              CompactionRule rule = source.rule(key);
              latest[0] = rule != null ? rule.latest(source) : null;
            };
        if (missing == 0) {
          withSeries(name, readLatest);
        }
      }
      captured.add(new Captured(key, series.labels(), reading.capture(series, latest[0])));
    }
  }
}
