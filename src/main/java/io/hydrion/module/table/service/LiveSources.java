package io.hydrion.module.table.service;

import io.hydrion.cluster.Cluster;
import io.hydrion.command.KeyWalk;
import io.hydrion.execution.Request;
import io.hydrion.execution.change.KeyChange;
import io.hydrion.execution.query.ReadIsolation;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.table.sql.text.SourceCall;
import io.hydrion.module.table.sql.text.SourceKind;
import io.hydrion.module.timeseries.command.LabelIndex;
import io.hydrion.module.timeseries.command.SeriesSearch;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Glob;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Opens the live data of a server or cluster for queries and for TABLE.LOAD. Thread-safe. */
final class LiveSources {
  private final ModuleContext context;
  private final LabelIndex labels;
  private final EventService events;
  private final LongAdder keysRead = new LongAdder();

  LiveSources(ModuleContext context) {
    this.context = context;
    labels = LabelIndex.of(context);
    events = context.shared(EventService.class, EventService::new);
  }

  @Nullable Cluster cluster() {
    return context.cluster();
  }

  /** Returns how many keys of this node have been read as rows. */
  long keysRead() {
    return keysRead.sum();
  }

  /** Opens the keys of this node alone. */
  KeyScan scan(Request request, KeyScan.Source source, byte[] pattern) {
    return new KeyScan(request, source, pattern, context.cluster(), keysRead);
  }

  /** Creates the isolation that all sources of one command share. */
  ReadIsolation newIsolation(Request request) {
    return new ReadIsolation(context.data(), request.db().index(), request.clock());
  }

  LiveSource open(Request request, SourceCall call, ReadIsolation isolation) {
    return open(
        request, call.kind(), call.arguments().stream().map(Bytes::utf8).toList(), isolation);
  }

  /** Checks the arguments and the client's permissions. Nothing is read yet. */
  LiveSource open(
      Request request, SourceKind kind, List<byte[]> arguments, ReadIsolation isolation) {
    byte[] pattern = arguments.getFirst();
    return switch (kind) {
      case HASHES -> openKeys(request, KeyScan.Source.HASHES, pattern, isolation);
      case JSON -> openKeys(request, KeyScan.Source.JSON, pattern, isolation);
      case KEYS -> openKeys(request, KeyScan.Source.KEYS, pattern, isolation);
      case SERIES -> {
        include(isolation, SeriesSearch::mayBeSeries);
        yield new SeriesSource(SeriesSearch.ofSamples(labels, request, arguments), isolation);
      }
      case EVENTS -> new EventSource(events, request, pattern);
    };
  }

  private LiveSource openKeys(
      Request request, KeyScan.Source source, byte[] pattern, ReadIsolation isolation) {
    include(isolation, change -> Glob.matches(pattern, change.key().bytes()));
    return new KeySource(
        request, scan(request, source, pattern), pattern, context.cluster(), isolation);
  }

  /**
   * A node of a sharded cluster must not wait for others while it holds locks. A transaction stays
   * within a slot there, which {@link KeyWalk} reads in one step.
   */
  private void include(ReadIsolation isolation, Predicate<KeyChange> keys) {
    if (context.cluster() == null) {
      isolation.include(keys);
    }
  }
}
