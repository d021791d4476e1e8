package io.hydrion.module.event.group;

import io.hydrion.module.event.group.PendingEvent.Lease;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.store.GroupReads;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What a consumer group has yet to finish. It records its changes for the log. Not thread-safe. */
final class GroupState {
  /*
   * The group passes over its events once, with a cursor. Each event before the cursor is finished,
   * pending, parked, or in a backlog. An event joins the backlog of its event stream when that
   * stream has pending events, when an earlier event of the stream fails, or when it is replayed. A
   * backlog is only ranges of versions, so the cursor can pass any number of events of a stuck
   * stream. There is one range, unless events in between are finished or parked. Such gaps count
   * towards the limit of parked events, so that they never stop deliveries by their number.
   *
   * The events that a consumer holds are always the first in their stream's queue, and share a
   * lease. So the first event says when the stream may go to another consumer.
   *
   * A window of buffered events would fill up with one hot stream, and stop all others. Assigning
   * streams to consumers by hash would need a membership, and a stream could change hands while it
   * has events in flight.
   */

  /** The most pending events of a group, and the most parked ones. */
  static final int EVENTS_MAX = 10_000;

  /** How many pending events, and how many parked ones, a group may have even without memory. */
  static final int EVENTS_MIN = 10;

  /** The estimated memory of a pending or parked event, a queue or a gap, with a short name. */
  private static final int UNIT_BYTES = 320;

  /** An event counts once more for each time that its stream's name has this many characters. */
  private static final int UNIT_CHARS = 64;

  /** The {@link StreamQueue#window} after a failure. */
  private static final int WINDOW_MIN = 64;

  /** How far the cursor may move before that alone is worth a record. */
  private static final int UNSAVED_MAX = 1 << 16;

  /** The unfinished events of one event stream: the pending ones, and then the backlog. */
  static final class StreamQueue {
    final String stream;
    private final ArrayDeque<Long> positions = new ArrayDeque<>(2);

    final VersionRanges backlog = new VersionRanges();

    /**
     * The most events that the next reply takes from the backlog. It is small after a failure and
     * doubles with each reply, so that few events are sent only to be given back. Not saved.
     */
    private int window = EVENTS_MAX;

    /**
     * The version after the events whose time has run out. Any of them may have crashed or held up
     * the worker, so replies take them one at a time. Not saved.
     */
    private long timedOutEnd;

    /** The last version whose position was looked up, and that position. */
    private long knownVersion = -1;

    private long knownPosition;

    private StreamQueue(String stream) {
      this.stream = stream;
    }

    int pendingCount() {
      return positions.size();
    }

    /** Returns how many events a new reply may take from the backlog. */
    int nextWindow() {
      if (!backlog.isEmpty() && backlog.first() < timedOutEnd) {
        return 1;
      }
      int most = window;
      window = Math.min(2 * window, EVENTS_MAX);
      return most;
    }
  }

  GroupSettings settings;

  /** The next position to look at; for a group over one event stream, the next version. */
  long cursor;

  long acknowledged;
  long skipped;

  /** Whether the last reply had a redelivery. Not saved. */
  boolean hasJustRetried;

  /** Whether the last operation left the group at its limit of pending events. Not saved. */
  boolean wasFull;

  /** The group has {@code counted} events from the cursor up to this position. Not saved. */
  private long countedTo;

  private long counted;

  private Map<Long, PendingEvent> pending = new HashMap<>();
  private Map<String, StreamQueue> queues = new HashMap<>();
  private final NavigableMap<Long, PendingEvent> parked = new TreeMap<>();

  /** The queues that have only a backlog, the longest waiting first. */
  private SequencedSet<StreamQueue> ready = new LinkedHashSet<>();

  /** The first pending event of each queue, by the time at which it is due. */
  private final NavigableSet<PendingEvent> heads = new TreeSet<>(GroupState::compareDue);

  private long backlog;
  private int pendingUnits;
  private int parkedUnits;
  private int queueUnits;
  private int gaps;

  private GroupRecord changes = new GroupRecord();
  private Set<StreamQueue> changedBacklogs = new LinkedHashSet<>();
  private long savedCursor;
  private long savedSkipped;

  GroupState(GroupSettings settings) {
    this.settings = settings;
  }

  private static int compareDue(PendingEvent a, PendingEvent b) {
    int order = Long.compare(a.lease().dueMillis(), b.lease().dueMillis());
    return order != 0 ? order : Long.compare(a.position(), b.position());
  }

  private static int units(String stream) {
    return 1 + stream.length() / UNIT_CHARS;
  }

  // ---- queries

  Collection<PendingEvent> pending() {
    return pending.values();
  }

  NavigableMap<Long, PendingEvent> parked() {
    return parked;
  }

  /** Returns the event at a position if the consumer holds it; else null. */
  @Nullable PendingEvent held(String consumer, long position) {
    PendingEvent event = pending.get(position);
    return event != null && event.lease().isHeld() && event.lease().consumer().equals(consumer)
        ? event
        : null;
  }

  /**
   * Returns the event at a position if the consumer holds it, or is still delaying it; else null.
   */
  @Nullable PendingEvent heldOrDelayed(String consumer, long position, long nowMillis) {
    PendingEvent event = pending.get(position);
    return event != null
            && event.lease().dueMillis() > nowMillis
            && event.lease().consumer().equals(consumer)
        ? event
        : held(consumer, position);
  }

  /** Returns the event that is next to be delivered again; null if none is pending. */
  @Nullable PendingEvent nextDue() {
    return heads.isEmpty() ? null : heads.first();
  }

  /** Returns a queue whose backlog can be delivered now, or null. */
  @Nullable StreamQueue nextReady() {
    return ready.isEmpty() ? null : ready.getFirst();
  }

  /** For each event stream, the version after the last one that this state refers to. */
  Map<String, Long> passedVersions() {
    Map<String, Long> passed = new HashMap<>();
    String stream = settings.stream();
    if (stream != null) {
      passed.put(stream, cursor);
    }
    Stream.concat(pending.values().stream(), parked.values().stream())
        .forEach(event -> passed.merge(event.stream(), event.version() + 1, Math::max));
    for (StreamQueue queue : queues.values()) {
      queue.backlog.ranges().values().forEach(to -> passed.merge(queue.stream, to, Math::max));
    }
    return passed;
  }

  /** Whether an event stream has pending events or a backlog. */
  boolean isBusy(String stream) {
    return queues.containsKey(stream);
  }

  /** Returns the queue of a pending event. */
  StreamQueue queueOf(PendingEvent event) {
    return Objects.requireNonNull(queues.get(event.stream()));
  }

  boolean canDeliver(long bytesMax) {
    return hasRoom(pendingUnits, bytesMax);
  }

  boolean canPark(long bytesMax) {
    return hasRoom(parkedUnits + gaps, bytesMax);
  }

  private boolean hasRoom(int units, long bytesMax) {
    return units < EVENTS_MIN || (units < EVENTS_MAX && bytes() < bytesMax);
  }

  long bytes() {
    return (long) UNIT_BYTES * (pendingUnits + parkedUnits + queueUnits + gaps);
  }

  // ---- changes

  /** Updates a pending event, or adds it to the end of its queue. */
  void put(PendingEvent event) {
    changes.event(event, false);
    Long position = event.position();
    StreamQueue queue = queue(event.stream());
    PendingEvent old = pending.put(position, event);
    if (old == null) {
      queue.positions.add(position);
      pendingUnits += units(queue.stream);
    } else {
      heads.remove(old);
    }
    if (position.equals(queue.positions.peek())) {
      heads.add(event);
      if (!queue.backlog.isEmpty()) {
        ready.remove(queue);
      }
    }
  }

  void park(PendingEvent event) {
    remove(event.position());
    changes.event(event, true);
    parked.put(event.position(), event);
    parkedUnits += units(event.stream());
  }

  /** Forgets a pending or parked event. */
  void remove(long position) {
    changes.removed(position);
    PendingEvent event = pending.remove(position);
    if (event == null) {
      event = parked.remove(position);
      parkedUnits -= event == null ? 0 : units(event.stream());
      return;
    }
    pendingUnits -= units(event.stream());
    StreamQueue queue = queue(event.stream());
    if (queue.positions.getLast() == position) {
      queue.positions.removeLast();
    } else {
      queue.positions.remove(position);
    }
    if (heads.remove(event) && !queue.positions.isEmpty()) {
      heads.add(pending.get(queue.positions.peek()));
    }
    settle(queue);
  }

  /**
   * Returns the events behind a failed one to their stream's backlog. Those for which there is no
   * room for another gap stay pending, as events that were never delivered.
   */
  void releaseAfter(PendingEvent failed, long nowMillis, long bytesMax) {
    StreamQueue queue = queueOf(failed);
    queue.window = WINDOW_MIN;
    List<PendingEvent> later =
        events(queue).dropWhile(event -> event.position() != failed.position()).skip(1).toList();
    boolean fits = true;
    for (PendingEvent event : later.reversed()) {
      fits &= !queue.backlog.isApart(event.version()) || canPark(bytesMax);
      if (fits) {
        moveToBacklog(event);
      } else {
        put(event.with(0, event.lease()).released(nowMillis));
      }
    }
  }

  /** Notes that a consumer has not finished an event, nor those behind it, in time. */
  void timedOut(PendingEvent first) {
    StreamQueue queue = queueOf(first);
    events(queue)
        .forEach(each -> queue.timedOutEnd = Math.max(queue.timedOutEnd, each.version() + 1));
  }

  private Stream<PendingEvent> events(StreamQueue queue) {
    return queue.positions.stream().map(position -> Objects.requireNonNull(pending.get(position)));
  }

  /** Makes a pending or parked event wait like one that was never delivered. */
  void moveToBacklog(PendingEvent event) {
    remove(event.position());
    addBacklog(event.stream(), event.version(), event.version() + 1);
  }

  /** Restarts the timeout of the events of a stream that a consumer holds. */
  void extend(String stream, long nowMillis) {
    renew(queue(stream), held -> settings.lease(held.consumer(), nowMillis));
  }

  /** Changes the settings. The new timeout also applies to the events that consumers hold. */
  void alter(GroupSettings changed) {
    settings = changed;
    for (StreamQueue queue : queues.values()) {
      renew(queue, held -> changed.lease(held.consumer(), held.sinceMillis()));
    }
  }

  private void renew(StreamQueue queue, UnaryOperator<Lease> change) {
    for (PendingEvent event : events(queue).takeWhile(each -> each.lease().isHeld()).toList()) {
      put(event.with(event.deliveries(), change.apply(event.lease())));
    }
  }

  /**
   * Returns this group as it goes on from a position or version. It has nothing pending, and keeps
   * only the parked events that it will not come to again.
   */
  GroupState movedTo(long from) {
    GroupState moved = new GroupState(settings);
    moved.cursor = from;
    moved.acknowledged = acknowledged;
    moved.skipped = skipped;
    parked.values().stream().filter(event -> place(event) < from).forEach(moved::park);
    return moved;
  }

  /** The position or version of an event, whichever the cursor counts. */
  private long place(PendingEvent event) {
    return settings.stream() == null ? event.position() : event.version();
  }

  /** Parks an event whose last permitted delivery has failed, if the limit allows that. */
  boolean parkIfExhausted(PendingEvent event, long bytesMax) {
    boolean parks =
        settings.maxDeliveries() > 0
            && event.deliveries() >= settings.maxDeliveries()
            && canPark(bytesMax);
    if (parks) {
      park(event);
    }
    return parks;
  }

  /** Adds the versions from {@code from} to before {@code to} to an event stream's backlog. */
  void addBacklog(String stream, long from, long to) {
    changeBacklog(stream, versions -> versions.add(from, to));
  }

  /** Removes the versions before one from an event stream's backlog. */
  void dropBacklog(String stream, long before) {
    changeBacklog(stream, versions -> versions.removeBefore(before));
  }

  private void changeBacklog(String stream, Consumer<VersionRanges> change) {
    StreamQueue queue = queue(stream);
    backlog -= queue.backlog.size();
    gaps -= queue.backlog.gaps();
    change.accept(queue.backlog);
    backlog += queue.backlog.size();
    gaps += queue.backlog.gaps();
    if (queue.backlog.isEmpty()) {
      ready.remove(queue);
    }
    changedBacklogs.add(queue);
    settle(queue);
  }

  private StreamQueue queue(String stream) {
    StreamQueue queue = queues.get(stream);
    if (queue == null) {
      queue = new StreamQueue(stream);
      queues.put(stream, queue);
      queueUnits += units(stream);
    }
    return queue;
  }

  /** Marks a queue without pending events as ready, or drops it if it has no backlog either. */
  private void settle(StreamQueue queue) {
    if (!queue.positions.isEmpty()) {
      return;
    } else if (!queue.backlog.isEmpty()) {
      ready.add(queue);
      return;
    }
    queues.remove(queue.stream);
    queueUnits -= units(queue.stream);
    if (queues.isEmpty()) {
      // Hash tables never shrink, and an idle group should not keep large ones.
      queues = new HashMap<>();
      pending = new HashMap<>();
      ready = new LinkedHashSet<>();
    }
  }

  // ---- the cursor and the lag

  /** Returns the name of a record's event stream if the record is one of the group's events. */
  @Nullable String streamOf(EventRecord record) {
    String stream = GroupReads.streamOf(record);
    return stream != null && stream.startsWith(settings.prefix()) ? stream : null;
  }

  /** Moves the cursor past a record. */
  void pass(long position, boolean isOwnEvent) {
    cursor = position + 1;
    if (cursor >= countedTo) {
      counted = 0; // a purge may have dropped events since they were counted
    } else if (isOwnEvent) {
      counted--;
    }
  }

  /**
   * Returns the group's progress. The count of the events after the cursor continues from the last
   * call until the reads have cost {@code costMax}, and each position beyond counts as an event.
   */
  GroupStatus status(GroupReads reads, long costMax) throws IOException {
    String stream = settings.stream();
    long ahead = stream == null ? countAhead(reads, costMax) : reads.nextVersion(stream) - cursor;
    return new GroupStatus(
        settings,
        position(reads),
        backlog + Math.max(0, ahead),
        pending.size(),
        parked.size(),
        acknowledged,
        skipped);
  }

  /** The position or version of the oldest event that is pending or still to be delivered. */
  private long position(GroupReads reads) throws IOException {
    long oldest = cursor;
    for (PendingEvent event : pending.values()) {
      oldest = Math.min(oldest, place(event));
    }
    for (StreamQueue queue : queues.values()) {
      oldest = queue.backlog.isEmpty() ? oldest : Math.min(oldest, backlogPlace(queue, reads));
    }
    return oldest;
  }

  private long backlogPlace(StreamQueue queue, GroupReads reads) throws IOException {
    long version = queue.backlog.first();
    if (settings.stream() != null) {
      return version;
    } else if (queue.knownVersion != version) {
      long[] found = reads.positions(queue.stream, version, 1);
      queue.knownPosition = found.length == 0 ? Long.MAX_VALUE : found[0];
      queue.knownVersion = version;
    }
    return queue.knownPosition;
  }

  private long countAhead(GroupReads reads, long costMax) throws IOException {
    countedTo = Math.max(countedTo, cursor);
    try {
      while (countedTo < reads.end() && reads.cost() < costMax) {
        EventRecord record = reads.atOrAfter(countedTo);
        counted += record != null && streamOf(record) != null ? 1 : 0;
        countedTo = record == null ? reads.end() : record.position() + 1;
      }
    } catch (IOException e) {
      // Damage ahead of one group only ends its count, so that all groups can still be listed.
      if (!reads.reportIfDamage(e)) {
        throw e;
      }
    }
    return counted + reads.end() - countedTo;
  }

  // ---- saving

  /** Whether there are changes that the group could not cheaply repeat after a restart. */
  boolean needsSaving() {
    return !changes.isEmpty() || skipped != savedSkipped || cursor - savedCursor >= UNSAVED_MAX;
  }

  /** Returns a record of the whole state, or of the changes since the last record. */
  byte[] save(boolean isBase) {
    GroupRecord record = isBase ? new GroupRecord() : changes;
    if (isBase) {
      record.settings(settings);
      parked.values().forEach(event -> record.event(event, true));
      for (StreamQueue queue : queues.values()) {
        queue.positions.forEach(at -> record.event(Objects.requireNonNull(pending.get(at)), false));
      }
    }
    for (StreamQueue queue : isBase ? queues.values() : changedBacklogs) {
      record.backlog(queue.stream, queue.backlog);
    }
    markSaved();
    return record.finish(this);
  }

  void markSaved() {
    changes = new GroupRecord();
    changedBacklogs = new LinkedHashSet<>();
    savedCursor = cursor;
    savedSkipped = skipped;
  }
}
