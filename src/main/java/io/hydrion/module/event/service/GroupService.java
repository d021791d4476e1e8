package io.hydrion.module.event.service;

import static io.hydrion.execution.metrics.MetricFamily.counter;
import static io.hydrion.execution.metrics.MetricFamily.gauge;

import io.hydrion.execution.metrics.HealthWarning;
import io.hydrion.execution.metrics.MetricFamily;
import io.hydrion.execution.metrics.MetricSink;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.group.EventGroups;
import io.hydrion.module.event.group.GroupStatus;
import io.hydrion.module.event.segment.DiskHealth;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.GroupLog;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * The consumer groups of the server's current event store, with their timers and metrics.
 * Thread-safe.
 */
public final class GroupService {
  /** How often blocked consumers are woken for timeouts. */
  private static final long WAKE_MILLIS = 100;

  private static final long MEASURE_MILLIS = 1000;

  private static final MetricFamily GROUPS =
      gauge("event_groups", "Consumer groups of events; 0 on a replica");
  private static final MetricFamily LAG =
      gauge("event_group_lag", "Undelivered events, with the label group");
  private static final MetricFamily LAG_SUM =
      gauge("event_groups_lag", "Undelivered events of all consumer groups");
  private static final MetricFamily PENDING =
      gauge("event_group_pending", "Unacknowledged events, with the label group");
  private static final MetricFamily PENDING_SUM =
      gauge("event_groups_pending", "Unacknowledged events of all consumer groups");
  private static final MetricFamily PARKED =
      gauge("event_group_parked", "Parked events, with the label group");
  private static final MetricFamily PARKED_SUM =
      gauge("event_groups_parked", "Parked events of all consumer groups");

  private static final MetricFamily SKIPPED =
      counter(
          "event_group_skipped",
          "Events that were gone before their delivery, with the label group");
  private static final MetricFamily SKIPPED_SUM =
      counter(
          "event_groups_skipped", "Events that all consumer groups have skipped since the start");

  private record Opened(EventStore store, EventGroups groups) {}

  private final ModuleContext context;
  private final EventService events;
  private final AtomicBoolean isMeasuring = new AtomicBoolean();
  private volatile @Nullable Opened opened;
  private volatile List<GroupStatus> measured = List.of();

  /**
   * Whether the store from before a restart is yet to be opened. Its lag matters most if no worker
   * comes to open it.
   */
  private volatile boolean opensStore;

  public GroupService(ModuleContext context, EventService events) {
    this.context = context;
    this.events = events;
    opensStore = events.exists();
    context.onStart(() -> context.environment().timers().every(MEASURE_MILLIS, this::measure));
  }

  /** Returns the groups of the store that {@link EventService#store} has returned. */
  public EventGroups of(EventStore store) {
    Opened current = opened;
    return current != null && current.store == store ? current.groups : open(store);
  }

  private synchronized EventGroups open(EventStore store) {
    Opened current = opened;
    if (store != events.ifOpen()) {
      throw new AppendException(
          AppendException.Reason.BUSY, "the events are being replaced; try again", -1);
    } else if (current != null && current.store == store) {
      return current.groups;
    }
    EventGroups groups =
        new EventGroups(
            store,
            events.readMemory(),
            context.environment().clock(),
            context.data().budget()::smallShare);
    opened = new Opened(store, groups);
    if (current == null) {
      context
          .environment()
          .timers()
          .every(WAKE_MILLIS, () -> Objects.requireNonNull(opened).groups.wakeDue());
    }
    return groups;
  }

  /**
   * Blocks until the keys that workers have written are durable. This precedes an acknowledgement,
   * so that no crash leaves a group ahead of its workers' keys.
   */
  public void syncKeys() throws IOException {
    context.automaticLog().sync();
  }

  /** See {@link EventGroups#compact}. A replica only reads its groups. */
  public Set<String> compact(EventStore store) throws IOException {
    return GroupLog.isUsed(store)
        ? of(store).compact(context.replication().link() == null)
        : Set.of();
  }

  /** The estimated memory of all groups, in bytes. */
  public long memory() {
    Opened current = opened;
    return current == null ? 0 : current.groups.bytes();
  }

  /** Returns a warning while a group is throttled for lack of memory; else null. */
  public @Nullable HealthWarning checkMemory() {
    Opened current = opened;
    return current == null || !current.groups.isThrottled()
        ? null
        : HealthWarning.warning(
            "event-groups-memory",
            "The pending and parked events of a consumer group take all of its memory, so it"
                + " delivers only a few events at a time.",
            "EVENT.GROUP LIST shows which groups have them. Acknowledge or discard those events,"
                + " destroy unused groups, or raise maxmemory.");
  }

  /** Returns a warning while a group cannot be loaded; else null. */
  public @Nullable HealthWarning checkDamage() {
    Opened current = opened;
    return current == null || !current.groups.isDamaged()
        ? null
        : HealthWarning.critical(
            "event-groups-damaged",
            "A consumer group has a damaged record. Its workers get errors, and EVENT.GROUP LIST"
                + " leaves it out.",
            DiskHealth.REMEDY);
  }

  /** Updates the metrics in the background, so that INFO never waits for the disk. */
  private void measure() {
    if (context.isLoading()
        || context.replication().link() != null
        || context.environment().settings().isSharded()) {
      measured = List.of();
    } else if ((opensStore || events.ifOpen() != null) && isMeasuring.compareAndSet(false, true)) {
      opensStore = false;
      // After a failure, which the store reports itself, the last figures stay.
      events
          .<List<GroupStatus>>call(
              store ->
                  GroupLog.isUsed(store) ? of(store).list(EventGroups.Caller.INTERNAL) : List.of())
          .thenAccept(groups -> measured = groups)
          .whenComplete((none, failure) -> isMeasuring.set(false));
    }
  }

  /** Reports the figures of the last second. */
  public void report(MetricSink out) {
    out.put(GROUPS, measured.size());
    report(out, LAG, LAG_SUM, GroupStatus::lag);
    report(out, PENDING, PENDING_SUM, GroupStatus::pending);
    report(out, PARKED, PARKED_SUM, GroupStatus::parked);
    // This is not the sum of the groups' figures, which would fall when a group is destroyed.
    Opened current = opened;
    out.put(SKIPPED_SUM, current == null ? 0 : current.groups.skipped());
    reportEach(out, SKIPPED, GroupStatus::skipped);
  }

  private void report(
      MetricSink out, MetricFamily each, MetricFamily sum, ToLongFunction<GroupStatus> figure) {
    out.put(sum, measured.stream().mapToLong(figure).sum());
    reportEach(out, each, figure);
  }

  private void reportEach(MetricSink out, MetricFamily each, ToLongFunction<GroupStatus> figure) {
    for (GroupStatus group : measured) {
      String name = group.settings().name();
      if (out.mayName(0, Bytes.utf8(name))) {
        out.sample(each, figure.applyAsLong(group), "group", name);
      }
    }
  }
}
