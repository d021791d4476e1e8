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
import org.jspecify.annotations.Nullable;

/** Opens the live data of a server or cluster for queries and for TABLE.LOAD. Thread-safe. */
final class LiveSources {
  private final ModuleContext context;
  private final LabelIndex labels;
  private final EventService events;

  LiveSources(ModuleContext context) {
    this.context = context;
    labels = LabelIndex.of(context);
    events = context.shared(EventService.class, EventService::new);
  }

  @Nullable Cluster cluster() {
    return context.cluster();
  }

  LiveSource open(Request request, SourceCall call) {
    return open(request, call.kind(), call.arguments().stream().map(Bytes::utf8).toList());
  }

  /** Checks the arguments and the client's permissions. Nothing is read yet. */
  LiveSource open(Request request, SourceKind kind, List<byte[]> arguments) {
    byte[] pattern = arguments.getFirst();
    return switch (kind) {
      case HASHES -> new KeySource(request, KeyScan.Source.HASHES, pattern, cluster());
      case JSON -> new KeySource(request, KeyScan.Source.JSON, pattern, cluster());
      case KEYS -> new KeySource(request, KeyScan.Source.KEYS, pattern, cluster());
      case SERIES -> new SeriesSource(SeriesSearch.ofSamples(labels, request, arguments));
      case EVENTS -> new EventSource(events, request, pattern);
    };
  }
}
