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
 * Chooses the events of one reply, and leases them to a consumer. A reply has either new events or
 * a single redelivered one, so an event that crashes its worker uses up only its own deliveries.
 * The two kinds alternate, so that neither starves the other. Used under the group's lock.
 */
final class GroupBatch {
  private final GroupState state;
  private final GroupReads reads;
  private final Lease lease;
  private final int count;
  private final int limit;
  private final List<Event> events = new ArrayList<>();
  private final Set<String> streams = new HashSet<>();
  private long deliveries = 1;

  /**
   * @param count the most events in the reply
   * @param limit the most pending events of the group, and the most parked ones
   */
  GroupBatch(
      GroupState state, GroupReads reads, String consumer, long nowMillis, int count, int limit) {
    this.state = state;
    this.reads = reads;
    this.count = count;
    this.limit = limit;
    lease = new Lease(consumer, nowMillis, nowMillis + state.settings.timeoutMillis(), true);
  }

  List<Event> events() {
    return events;
  }

  /** How often each of the chosen events has now been delivered. */
  long deliveries() {
    return deliveries;
  }

  /** Whether the search ended at its limit of work, so that another one may find more. */
  boolean isCutShort() {
    return reads.cost() >= GroupReads.COST_MAX;
  }

  /** Chooses the events. Each is read before the state changes, so a failure skips nothing. */
  void fill() throws IOException {
    try {
      if (state.hasJustRetried || !retry()) {
        takeNew();
        state.hasJustRetried = false;
        if (events.isEmpty() && !retry()) {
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

  /** Takes one pending event that is due; returns whether there was one. */
  private boolean retry() throws IOException {
    long now = lease.sinceMillis();
    for (PendingEvent due;
        !isCutShort() && (due = state.nextDue()) != null && due.lease().dueMillis() <= now; ) {
      Event event = reads.event(due.position(), due.stream());
      state.releaseAfter(due, now);
      if (event == null) {
        state.remove(due.position());
        state.skipped++;
      } else if (!state.parkIfExhausted(due, limit)) {
        deliveries = due.deliveries() + 1;
        state.put(due.with(deliveries, lease));
        state.hasJustRetried = true;
        events.add(event);
        return true;
      }
    }
    return false;
  }

  private boolean wantsMore() {
    return events.size() < count && state.canDeliver(limit) && !isCutShort();
  }

  private void takeNew() throws IOException {
    String stream = state.settings.stream();
    if (stream != null) {
      long next = reads.nextVersion(stream);
      if (next > state.cursor) {
        state.extendBacklog(stream, state.cursor, next);
      }
      state.cursor = next;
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
    skipTo(queue, reads.firstVersion(queue.stream));
    while (queue.from < queue.to && wantsMore()) {
      int most = (int) Math.min(queue.to - queue.from, count - events.size());
      long[] positions = reads.positions(queue.stream, queue.from, most);
      if (positions.length == 0) {
        skipTo(queue, queue.to); // a repair has given these events up
      }
      for (int i = 0; i < positions.length && wantsMore(); i++) {
        take(reads.event(positions[i], queue.stream));
        state.setBacklog(queue.stream, queue.from + 1, queue.to);
      }
    }
  }

  private void skipTo(StreamQueue queue, long version) {
    long from = Math.min(version, queue.to);
    if (from > queue.from) {
      state.skipped += from - queue.from;
      state.setBacklog(queue.stream, from, queue.to);
    }
  }

  private void scan() throws IOException {
    for (EventRecord record; wantsMore() && (record = reads.atOrAfter(state.cursor)) != null; ) {
      String stream = state.streamOf(record);
      if (stream != null && state.isBusy(stream) && !streams.contains(stream)) {
        state.extendBacklog(stream, record.version(), record.version() + 1);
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
    }
  }
}
