package io.hydrion.module.table.service;

import io.hydrion.cluster.Cluster;
import io.hydrion.execution.Request;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.table.sql.text.SourceCall;
import io.hydrion.module.table.sql.text.SourceKind;
import io.hydrion.module.timeseries.command.LabelIndex;
import io.hydrion.module.timeseries.command.SeriesSearch;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/** Opens the live data of a server or cluster for queries and for TABLE.LOAD. Thread-safe. */
final class LiveSources {
  private final ModuleContext context;
  private final LabelIndex labels;
  private final EventService events;
  private final LongAdder keysRead = new LongAdder();
  final ClusterWatches watches;

  LiveSources(ModuleContext context) {
    this.context = context;
    labels = LabelIndex.of(context);
    watches = context.shared(ClusterWatches.class, ClusterWatches::new);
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
  SourceIsolation newIsolation(Request request) {
    return new SourceIsolation(context, watches, request);
  }

  LiveSource open(Request request, SourceCall call, SourceIsolation isolation) {
    return open(
        request, call.kind(), call.arguments().stream().map(Bytes::utf8).toList(), isolation);
  }

  /** Checks the arguments and the client's permissions. Nothing is read yet. */
  LiveSource open(
      Request request, SourceKind kind, List<byte[]> arguments, SourceIsolation isolation) {
    byte[] pattern = arguments.getFirst();
    return switch (kind) {
      case HASHES -> openKeys(request, KeyScan.Source.HASHES, pattern, isolation);
      case JSON -> openKeys(request, KeyScan.Source.JSON, pattern, isolation);
      case KEYS -> openKeys(request, KeyScan.Source.KEYS, pattern, isolation);
      case SERIES -> {
        isolation.include(SourceIsolation.SERIES);
        yield new SeriesSource(SeriesSearch.ofSamples(labels, request, arguments), isolation);
      }
      case EVENTS -> new EventSource(events, request, pattern);
    };
  }

  private LiveSource openKeys(
      Request request, KeyScan.Source source, byte[] pattern, SourceIsolation isolation) {
    isolation.include(pattern);
    return new KeySource(
        request, scan(request, source, pattern), pattern, context.cluster(), isolation);
  }
}
