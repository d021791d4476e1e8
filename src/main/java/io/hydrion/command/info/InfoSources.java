package io.hydrion.command.info;

import io.hydrion.cluster.Cluster;
import io.hydrion.durability.Persistence;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.eviction.Eviction;
import io.hydrion.execution.eviction.Reclaimer;
import io.hydrion.execution.expiry.ActiveExpiry;
import io.hydrion.execution.metrics.HealthWarning;
import io.hydrion.execution.metrics.InfoSection;
import io.hydrion.execution.metrics.InstantaneousMetrics;
import io.hydrion.execution.state.Pause;
import io.hydrion.replication.Replication;
import io.hydrion.script.Scripts;
import io.hydrion.security.tls.Tls;
import java.util.List;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The parts of a server that INFO and MEMORY report on.
 *
 * @param runId 40 hexadecimal digits, new at every start
 */
public record InfoSources(
    ServerContext context,
    String runId,
    InstantaneousMetrics metrics,
    Pause pause,
    Eviction eviction,
    Reclaimer reclaimer,
    ActiveExpiry expiry,
    LongSupplier cronNanos,
    Scripts scripts,
    Persistence persistence,
    Replication replication,
    Tls tls,
    List<InfoSection> moduleSections,
    List<Supplier<@Nullable HealthWarning>> moduleChecks,
    Supplier<@Nullable Cluster> cluster) {
  /** Resets the statistics (CONFIG RESETSTAT). */
  public void reset() {
    context.telemetry().counters().reset();
    context.telemetry().errors().reset();
    context.telemetry().users().reset();
    context.users().log().resetCounts();
    context.sessions().resetCounts();
    context.rateLimiter().resetCount();
    context.logins().resetCount();
    context.clientMemory().resetCount();
    context.tracking().resetCounts();
    eviction.resetCount();
    reclaimer.resetCounts();
    expiry.resetCounts();
    scripts.resetCount();
    replication.resetCounts();
    metrics.reset();
  }
}
