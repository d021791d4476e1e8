package io.hydrion.module.timeseries.command;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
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
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the series that match a filter, on this server or on all shards of its cluster. It is
 * prepared in a handler, and runs on one thread that holds no lock, or all.
 */
public final class SeriesSearch {
  private static final String DENIED =
      "NOPERM TSDB: current user doesn't have read permission to one or more keys that match the"
          + " specified filter";

  /** How many series are read under a lock at a time. */
  private static final int STEP = 128;

  /** About what a match takes, here and in a reply, besides its key, labels and samples. */
  private static final int MATCH_BYTES = 256;

  /** A series that has been found, with one character for each byte of its key. */
  public record Match(String key, Labels labels, SampleList samples) {}

  /** What is wanted of each series. */
  interface Reading {
    /**
     * Keeps what it needs of a series, under its lock, and returns what is done without.
     *
     * @param latest the open bucket of its source, if that is wanted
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
   * @param part what a coordinator has asked for; null: everything
   * @param command the words that make another node do its part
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
        part == null && cluster != null && !FanOut.isNeedless(request, cluster)
            ? new FanOut(cluster, request)
            : null;
    this.command = fanOut == null ? List.of() : command.get();
    if (request.isNested()) {
      request.worker().locks().holdMore(keyspace.allShards());
    }
  }

  /**
   * Prepares to read all samples, as TS.MRANGE would, whose permissions the client needs.
   *
   * @param from the position of the first condition
   * @param to the position after the last one
   */
  public static SeriesSearch ofAllSamples(LabelIndex index, Request request, int from, int to) {
    KeyPermission permission = Authorization.keysOf(request, "ts.mrange");
    RangeQuery all = new RangeQuery(0, Long.MAX_VALUE, false);
    return new SeriesSearch(
        index,
        request,
        permission,
        RangeArguments.filter(request, from, to),
        (series, latest) -> capture(all, series, latest),
        null,
        () ->
            Stream.concat(
                    Stream.of("TS.MRANGE", "-", "+", "FILTER").map(Bytes::of),
                    IntStream.range(from, to).mapToObj(request::copy))
                .toList());
  }

  static Function<Budget, SampleList> capture(
      RangeQuery query, TimeSeries series, @Nullable Sample latest) {
    SampleView view = query.view(series, latest);
    return budget -> query.run(view, budget);
  }

  /**
   * Returns the matches in the order of their keys.
   *
   * @throws CommandError when the user may not read one, or a shard cannot answer
   */
  public Collection<Match> run(Budget budget) {
    SortedMap<String, Match> matches = new TreeMap<>();
    Consumer<Match> to =
        match -> {
          budget.reserve(MATCH_BYTES + 2L * (match.key.length() + match.labels.packed().length));
          matches.put(match.key, match); // of a key that is moving, the later is the newer
        };
    if (fanOut != null) {
      fanOut.run(command, budget).forEach(each -> read(each, budget, to));
      return matches.values();
    }
    List<long[]> terms = filter.terms();
    for (int i = 0; i < keyspace.shardCount(); i++) {
      search(keyspace.shard(i), terms, budget, to);
    }
    if (part != null) {
      part.confirm();
    }
    return matches.values();
  }

  // ---- between nodes

  /** Writes a node's part for its coordinator. */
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

  // ---- on this server

  private void search(Shard shard, List<long[]> terms, Budget budget, Consumer<Match> to) {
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
      budget.check();
      for (Captured each : capture(shard, keys.subList(from, Math.min(from + STEP, keys.size())))) {
        to.accept(new Match(each.key.toString(), each.labels, each.samples.apply(budget)));
      }
    }
  }

  /**
   * Reads some keys of a shard. If it lacks the lock of a source, it takes that too, and repeats.
   */
  private List<Captured> capture(Shard shard, List<ByteKey> keys) {
    for (long shards = 1L << shard.index(); ; ) {
      Step step = new Step(shards);
      keyspace.underLocks(
          shards, () -> keys.forEach(key -> lend(key, series -> step.read(key, series))));
      if (step.missing == 0) {
        return step.captured;
      }
      shards |= step.missing;
    }
  }

  /** Lends the series of a key, if it has one that this search is to see. Its lock is held. */
  private void lend(ByteKey key, Consumer<TimeSeries> to) {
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

  /** What is read while some shards are locked. */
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
        throw new CommandError(DENIED);
      }
      @Nullable Sample[] latest = {null};
      ByteKey name = series.source();
      if (reading.wantsLatest() && name != null) {
        int slot = Slots.of(name.bytes(), 0, name.bytes().length);
        missing |= (1L << keyspace.shardIndexOfSlot(slot)) & ~shards;
        if (missing == 0) {
          lend(
              name,
              source -> {
                CompactionRule rule = source.rule(key);
                latest[0] = rule != null ? rule.latest(source) : null;
              });
        }
      }
      captured.add(new Captured(key, series.labels(), reading.capture(series, latest[0])));
    }
  }
}
