package io.hydrion.module.event.command;

import static io.hydrion.execution.metrics.MetricFamily.gauge;

import io.hydrion.cluster.agent.Watchdog;
import io.hydrion.config.Directive;
import io.hydrion.config.Settings;
import io.hydrion.execution.metrics.HealthWarning;
import io.hydrion.execution.metrics.InfoSection;
import io.hydrion.execution.metrics.InfoSection.Shown;
import io.hydrion.execution.metrics.MetricFamily;
import io.hydrion.execution.metrics.MetricSink;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.module.event.http.ConsumerRoutes;
import io.hydrion.module.event.http.EventGrpc;
import io.hydrion.module.event.http.EventRoutes;
import io.hydrion.module.event.segment.DiskHealth;
import io.hydrion.module.event.service.ClusterEvents;
import io.hydrion.module.event.service.EventDirectives;
import io.hydrion.module.event.service.EventService;
import io.hydrion.module.event.service.GroupService;
import io.hydrion.module.event.store.EventStores;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The event store, with its commands, REST routes and gRPC service. */
public final class EventModule implements ServerModule {
  /** The interval between attempts to open an event store that has reported a fault. */
  private static final long RETRY_MILLIS = 5000;

  /** How often subscribers look for events on other nodes. */
  private static final long POLL_MILLIS = 100;

  private static final MetricFamily WRITE_STATUS =
      gauge("events_last_write_status", "1 if events can be written");
  private static final MetricFamily DAMAGED =
      gauge("events_damaged", "1 if damage has been found in the files of events");

  @Override
  public String name() {
    return "event";
  }

  @Override
  public List<Directive<?>> directives() {
    return Directive.declaredIn(EventDirectives.class);
  }

  @Override
  public List<String> directories(Settings settings) {
    return EventService.directoryNames(settings);
  }

  @Override
  public void checkFormats(Settings settings, Disk disk) throws IOException {
    for (String name : directories(settings)) {
      EventStores.checkFormats(disk, settings.resolve(name));
    }
  }

  @Override
  public void load(ModuleContext context) {
    EventService events = context.shared(EventService.class, EventService::new);
    context.addCommands(new EventCommands(events).table());
    GroupService groups = new GroupService(context, events);
    context.addCommands(new GroupCommands(events, groups, context.environment().clock()).table());
    context.addRoutes(gateway -> new EventGrpc(gateway, events));
    context.addRoutes(gateway -> new EventRoutes(gateway, events));
    context.addRoutes(gateway -> new ConsumerRoutes(gateway));
    context.addInfo(new InfoSection("Stats", Shown.BY_DEFAULT, out -> report(events, out)));
    context.addInfo(new InfoSection("Stats", Shown.BY_DEFAULT, groups::report));
    context.addHealthCheck(() -> check(events));
    context.addHealthCheck(groups::checkMemory);
    context.addHealthCheck(groups::checkDamage);
    context.addReadinessCheck(events::fault);
    context.addLivenessCheck(
        new Watchdog.Part(
            "Its event store", events::currentBatch, () -> Watchdog.DISK_TIMEOUT_MILLIS));
    context.setExternalState(
        events.replication(),
        (cluster, migrations) -> {
          ClusterEvents streams =
              new ClusterEvents(
                  events,
                  migrations,
                  cluster,
                  context.environment().settings().isReplicationGroup());
          events.setPeers(streams);
          context.environment().timers().every(POLL_MILLIS, streams::poll);
          return streams;
        });
    context
        .data()
        .budget()
        .register(MemoryBudget.Part.EVENTS, () -> events.indexMemory() + groups.memory());
    context.data().budget().register(MemoryBudget.Part.APPENDS, events::appendsMemory);
    context.environment().timers().every(RETRY_MILLIS, () -> retryOpen(context, events));
    context.onPurge(() -> events.purge(groups::compact));
    context.onClientReset(events.subscriptions()::forget);
    context.onClose(events::close);
  }

  private static void retryOpen(ModuleContext context, EventService events) {
    if (!context.isLoading()) {
      events.retryOpen();
    }
  }

  private static void report(EventService events, MetricSink out) {
    out.status(WRITE_STATUS, events.isWritable());
    out.put(DAMAGED, events.isDamaged() ? 1 : 0);
  }

  private static @Nullable HealthWarning check(EventService events) {
    if (events.isDamaged()) {
      return HealthWarning.critical(
          "events-damaged",
          "Files of the event store are damaged.",
          "The server's log names them. " + DiskHealth.REMEDY);
    }
    return events.isWritable()
        ? null
        : HealthWarning.critical(
            "events-failed", "Events cannot be written.", HealthWarning.REPAIR_DISK);
  }
}
