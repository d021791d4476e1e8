package io.hydrion.module.event.group;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.group.GroupState.StreamQueue;
import io.hydrion.module.event.group.PendingEvent.Lease;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.segment.ReadLimitException;
import io.hydrion.module.event.store.GroupReads;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the events of one reply, and leases them to a consumer. An event that is delivered again
 * comes alone, so an event that crashes its worker uses up only its own deliveries. Such replies
 * alternate with others, so that neither kind starves. Used under the group's lock.
 *
 * <p>The exception is an event that a consumer gave back after its first delivery. It has not
 * crashed that consumer, and most failures are transient, so it does not cost a reply of its own.
 */
final class GroupBatch {
  private final GroupState state;
  private final GroupReads reads;
  private final Lease lease;
  private final int count;
  private final long bytesMax;
  private final List<Event> events = new ArrayList<>();
  private final List<Long> deliveries = new ArrayList<>();

  /** The event streams whose next events may follow in this reply. */
  private final Set<String> streams = new HashSet<>();

  /** The queues of the redelivered events that share this reply. */
  private final List<StreamQueue> retried = new ArrayList<>();

  /**
   * @param count the most events in the reply
   * @param bytesMax the group's limit on memory
   */
  GroupBatch(
      GroupState state,
      GroupReads reads,
      String consumer,
      long nowMillis,
      int count,
      long bytesMax) {
    this.state = state;
    this.reads = reads;
    this.count = count;
    this.bytesMax = bytesMax;
    lease = state.settings.lease(consumer, nowMillis);
  }

  List<Event> events() {
    return events;
  }

  /** How often each of the chosen events has now been delivered. */
  List<Long> deliveries() {
    return deliveries;
  }

  /** Whether the search ended at its limit of work, so that another one may find more. */
  boolean isCutShort() {
    return reads.cost() >= GroupReads.COST_MAX;
  }

  /** Chooses the events. Each is read before the state changes, so a failure skips nothing. */
  void fill() throws IOException {
    try {
      boolean mayComeAlone = !state.hasJustRetried;
      state.hasJustRetried = false;
      if (!retry(mayComeAlone)) {
        takeNew();
        if (events.isEmpty() && !retry(true)) {
          takeNew(); // parking or skipping an event may have freed its stream
        }
      }
    } catch (IOException | ReadLimitException | AppendException e) {
      if (events.isEmpty()) {
        throw e;
      }
      state.hasJustRetried = false; // deliver what there is; the next read meets the obstacle again
    }
  }

  /** Takes pending events that are due; returns whether it took one that comes alone. */
  private boolean retry(boolean mayComeAlone) throws IOException {
    long now = lease.sinceMillis();
    for (PendingEvent due;
        events.size() < count
            && !isCutShort()
            && (due = state.nextDue()) != null
            && due.lease().dueMillis() <= now; ) {
      boolean isAlone = comesAlone(due);
      if (isAlone && !(mayComeAlone && events.isEmpty())) {
        break;
      }
      Event event = reads.event(due.position(), due.stream());
      if (due.lease().isHeld()) {
        state.timedOut(due);
      }
      state.releaseAfter(due, now, bytesMax);
      if (event == null) {
        state.remove(due.position());
        state.skipped++;
      } else if (!state.parkIfExhausted(due, bytesMax)) {
        state.put(due.with(due.deliveries() + 1, lease));
        state.hasJustRetried = true;
        events.add(event);
        deliveries.add(due.deliveries() + 1);
        if (isAlone) {
          return true;
        }
        retried.add(state.queueOf(due));
      }
    }
    return false;
  }

  /** A last delivery always comes alone, or another event's crash would park this one. */
  private boolean comesAlone(PendingEvent due) {
    return due.lease().isHeld()
        || due.deliveries() > 1
        || due.deliveries() + 1 == state.settings.maxDeliveries();
  }

  private boolean wantsMore() {
    return events.size() < count && state.canDeliver(bytesMax) && !isCutShort();
  }

  private void takeNew() throws IOException {
    String stream = state.settings.stream();
    if (stream != null) {
      long next = reads.nextVersion(stream);
      if (next > state.cursor) {
        state.addBacklog(stream, state.cursor, next);
      }
      state.cursor = next;
    }
    for (StreamQueue queue : retried) {
      if (queue.pendingCount() == 1 && wantsMore()) {
        takeBacklog(queue);
      }
    }
    // Backlogs come first. So a new queue is only added while all others have pending events, which
    // bounds their number.
    for (StreamQueue queue; wantsMore() && (queue = state.nextReady()) != null; ) {
      takeBacklog(queue);
    }
    if (stream == null) {
      scan();
    }
  }

  private void takeBacklog(StreamQueue queue) throws IOException {
    VersionRanges backlog = queue.backlog;
    if (!backlog.isEmpty()) {
      skipTo(queue, reads.firstVersion(queue.stream));
    }
    int full = Math.min(count, events.size() + queue.nextWindow());
    while (!backlog.isEmpty() && events.size() < full && wantsMore()) {
      int most = (int) Math.min(backlog.firstEnd() - backlog.first(), full - events.size());
      long[] positions = reads.positions(queue.stream, backlog.first(), most);
      if (positions.length == 0) {
        skipTo(queue, backlog.firstEnd()); // a repair has given these events up
      }
      for (int i = 0; i < positions.length && wantsMore(); i++) {
        take(reads.event(positions[i], queue.stream));
        state.dropBacklog(queue.stream, backlog.first() + 1);
      }
    }
    if (backlog.isEmpty()) {
      streams.add(queue.stream);
    } else {
      streams.remove(queue.stream);
    }
  }

  private void skipTo(StreamQueue queue, long version) {
    if (version > queue.backlog.first()) {
      long before = queue.backlog.size();
      state.dropBacklog(queue.stream, version);
      state.skipped += before - queue.backlog.size();
    }
  }

  private void scan() throws IOException {
    for (EventRecord record; wantsMore() && (record = reads.atOrAfter(state.cursor)) != null; ) {
      String stream = state.streamOf(record);
      if (stream != null && state.isBusy(stream) && !streams.contains(stream)) {
        state.addBacklog(stream, record.version(), record.version() + 1);
      } else if (stream != null) {
        take(reads.event(record, stream));
      }
      state.pass(record.position(), stream != null);
    }
  }

  private void take(@Nullable Event event) {
    if (event == null) {
      state.skipped++;
    } else {
      state.put(new PendingEvent(event.position(), event.stream(), event.version(), 1, lease));
      streams.add(event.stream());
      events.add(event);
      deliveries.add(1L);
    }
  }
}
