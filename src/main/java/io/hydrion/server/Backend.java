package io.hydrion.server;

import io.hydrion.cluster.ReplicationGroup;
import io.hydrion.config.Settings;
import io.hydrion.durability.AppendLogService;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.Worker;
import io.hydrion.execution.context.ClientControls;
import io.hydrion.execution.dispatch.ClientLifecycle;
import io.hydrion.execution.dispatch.Dispatcher;
import io.hydrion.execution.session.AdmissionControl;
import io.hydrion.replication.Replication;
import io.hydrion.security.tls.Tls;
import io.hydrion.util.Scheduler;
import io.hydrion.util.time.Clock;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The parts of a server that a transport needs to admit clients and run their commands.
 *
 * @param unavailable the error reply that says why clients cannot be served now; null if they can
 * @param group null outside a replication group, and while the server starts
 * @param isOccupied whether a script has been running on a worker's thread for long
 */
public record Backend(
    ServerContext context,
    AdmissionControl admission,
    AcceptBackpressure backpressure,
    Tls tls,
    Dispatcher dispatcher,
    ClientLifecycle clients,
    AppendLogService durability,
    Replication replication,
    Scheduler timers,
    Supplier<@Nullable String> unavailable,
    Supplier<@Nullable ReplicationGroup> group,
    Predicate<Worker> isOccupied,
    long startMillis) {
  public ClientControls controls() {
    return context;
  }

  public Clock clock() {
    return context.clock();
  }

  public Settings settings() {
    return context.settings();
  }

  /** A worker for a thread that runs commands. */
  public Worker newWorker() {
    return new Worker(context);
  }
}
