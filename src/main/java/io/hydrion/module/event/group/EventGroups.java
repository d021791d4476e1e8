package io.hydrion.module.event.group;

import io.hydrion.module.event.Event;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.GroupLog;
import io.hydrion.module.event.store.GroupReads;
import io.hydrion.module.event.store.ReadMemory;
import io.hydrion.module.event.store.ReadMemory.Held;
import io.hydrion.module.event.store.ReadMemory.Reader;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The consumer groups of an event store. Operations block until their effect is as durable as an
 * acknowledged event. They throw {@link GroupException} for an unknown group, and fail like an
 * append if the store refuses the write. Thread-safe.
 */
public final class EventGroups {
  /** The start of a group that reads only new events. */
  public static final long NEW_ONLY = -1;

  static final int GROUPS_MAX = 1000;

  /** The most pending events of a group, and the most parked ones. */
  static final int EVENTS_MAX = 10_000;

  /** Replaces {@link #EVENTS_MAX} while all groups together exceed their memory. */
  static final int EVENTS_MIN = 10;

  /** The work that one request may spend on counting lag, and what each group gets beyond that. */
  private static final long COUNT_COST = 16 * GroupReads.COST_MAX;

  private static final long COUNT_COST_MIN = COUNT_COST / GROUPS_MAX;

  /**
   * The client of an operation.
   *
   * @param mayUse whether it has the permissions for a group and its events
   * @param denial creates the exception for the name of a group that it may not use
   */
  public record Caller(
      Reader reader, Predicate<GroupSettings> mayUse, Function<String, RuntimeException> denial) {
    /** The server itself. */
    public static final Caller INTERNAL =
        new Caller(new Reader(List.of(), () -> true), any -> true, IllegalStateException::new);
  }

  /**
   * The result of a read.
   *
   * @param deliveries how often each of the events has now been delivered
   * @param signal if there are no events, completes when there may be some; the caller must
   *     complete it if it does not wait that long
   */
  public record Delivery(List<Event> events, long deliveries, CompletableFuture<Void> signal) {}

  private interface Change {
    int apply(GroupState state);
  }

  private final EventStore store;
  private final ReadMemory memory;
  private final Clock clock;
  private final LongSupplier bytesMax;
  private final AtomicLong bytes = new AtomicLong();
  private final List<EventGroup> groups;

  /** Whether a consumer may be blocked only because of {@link #EVENTS_MIN}. */
  private final AtomicBoolean hasThrottled = new AtomicBoolean();

  /** Held while a group is created or destroyed, and while {@link #names} is rebuilt. */
  private final ReentrantLock namesLock = new ReentrantLock();

  /** Where each group was last seen. */
  private volatile Map<String, EventGroup> names = Map.of();

  /**
   * @param bytesMax the memory for the pending and parked events of all groups
   */
  public EventGroups(EventStore store, ReadMemory memory, Clock clock, LongSupplier bytesMax) {
    this.store = store;
    this.memory = memory;
    this.clock = clock;
    this.bytesMax = bytesMax;
    groups = IntStream.range(0, GROUPS_MAX).mapToObj(i -> new EventGroup(store, i, bytes)).toList();
  }

  /** The estimated memory of all groups, in bytes. Does not block. */
  public long bytes() {
    return bytes.get();
  }

  /** Whether all groups together exceed their memory, and so have lower limits. Does not block. */
  public boolean isThrottled() {
    return bytes.get() >= bytesMax.getAsLong();
  }

  /**
   * Wakes the blocked consumers of groups in which a timeout or delay has ended, and all of them
   * when the throttling has ended. Does not block.
   */
  public void wakeDue() {
    if (!isThrottled() && hasThrottled.getAndSet(false)) {
      names.values().forEach(EventGroup::wake);
    }
    long now = clock.millis();
    names.values().forEach(group -> group.wakeIfDue(now));
  }

  private int limit() {
    if (!isThrottled()) {
      return EVENTS_MAX;
    }
    hasThrottled.set(true);
    return EVENTS_MIN;
  }

  // ---- finding groups

  private Map<String, EventGroup> findAll() throws IOException {
    namesLock.lock();
    try {
      Map<String, EventGroup> found = new TreeMap<>();
      for (EventGroup group : groups) {
        found.put(nameOf(group), group);
      }
      found.remove("");
      names = found;
      return found;
    } finally {
      namesLock.unlock();
    }
  }

  private static String nameOf(EventGroup group) throws IOException {
    return group.locked(state -> state == null ? "" : state.settings.name());
  }

  private EventGroup find(String name) throws IOException {
    EventGroup group = names.get(name);
    if (group == null || !nameOf(group).equals(name)) {
      group = findAll().get(name);
    }
    if (group == null) {
      GroupLog.confirmRead(store);
      throw noGroup();
    }
    return group;
  }

  /**
   * Checks that a group has not been destroyed since it was found, and that the caller may use it.
   */
  private static GroupState check(Caller caller, String name, @Nullable GroupState state) {
    if (state == null || !state.settings.name().equals(name)) {
      throw noGroup();
    } else if (!caller.mayUse.test(state.settings)) {
      throw caller.denial.apply(name);
    }
    return state;
  }

  private static GroupException noGroup() {
    return new GroupException("NOGROUP No such consumer group");
  }

  // ---- creating and destroying

  /**
   * Creates a group.
   *
   * @param from its first position, or version if it reads one event stream; or {@link #NEW_ONLY}
   */
  public void create(Caller caller, GroupSettings settings, long from) throws IOException {
    GroupState created = check(caller, settings.name(), new GroupState(settings));
    String stream = settings.stream();
    long end = stream == null ? store.end() : store.versions(stream).next();
    if (from > end) {
      throw new GroupException("ERR FROM is beyond the end of the events, which is " + end);
    }
    created.cursor = from == NEW_ONLY ? end : from;
    namesLock.lock();
    try {
      if (findAll().containsKey(settings.name())) {
        GroupLog.confirmRead(store);
        throw new GroupException("BUSYGROUP Consumer Group name already exists");
      }
      for (EventGroup group : groups) {
        if (nameOf(group).isEmpty() && group.create(created)) {
          return;
        }
      }
      throw new GroupException("ERR there are already " + GROUPS_MAX + " consumer groups");
    } finally {
      namesLock.unlock();
    }
  }

  /** Destroys a group; returns whether it existed. Its events stay. */
  public boolean destroy(Caller caller, String name) throws IOException {
    namesLock.lock();
    try {
      EventGroup group = findAll().get(name);
      if (group == null) {
        GroupLog.confirmRead(store);
        return false;
      }
      return group.confirmed(
          state -> {
            check(caller, name, state);
            group.destroy();
            return true;
          });
    } finally {
      namesLock.unlock();
    }
  }

  // ---- consuming

  /**
   * Leases up to {@code count} events to a consumer. Their memory is reserved until the result is
   * closed.
   */
  public Held<Delivery> read(Caller caller, String name, String consumer, int count)
      throws IOException {
    EventGroup group = find(name);
    CompletableFuture<Void> signal =
        group.locked(state -> group.newSignal(check(caller, name, state).settings.selection()));
    GroupReads.Task<GroupBatch> step =
        reads ->
            group.confirmed(
                state -> deliver(group, check(caller, name, state), reads, consumer, count));
    try {
      while (true) {
        Held<GroupBatch> held = GroupReads.run(store, memory, caller.reader, step);
        GroupBatch batch = held.value();
        if (!batch.events().isEmpty() || !batch.isCutShort()) {
          return new Held<>(
              new Delivery(batch.events(), batch.deliveries(), signal), held.release());
        }
        held.close();
      }
    } catch (IOException | RuntimeException e) {
      signal.complete(null);
      throw e;
    }
  }

  private GroupBatch deliver(
      EventGroup group, GroupState state, GroupReads reads, String consumer, int count)
      throws IOException {
    group.requireWritable();
    int limit = limit();
    GroupBatch batch = new GroupBatch(state, reads, consumer, clock.millis(), count, limit);
    batch.fill();
    // Deliveries would never stop using up the disk space that is reserved for scavenging.
    group.save(false);
    wakeIfDeliverable(group, state, limit);
    return batch;
  }

  /**
   * Wakes blocked consumers if a stream has become free, or the group is no longer at its limit.
   */
  private static void wakeIfDeliverable(EventGroup group, GroupState state, int limit) {
    boolean isFull = !state.canDeliver(limit);
    if (!isFull && (state.wasFull || state.nextReady() != null)) {
      group.wake();
    }
    state.wasFull = isFull;
  }

  /** Finishes those of the events that a consumer holds, and returns their number. */
  public int acknowledge(Caller caller, String name, String consumer, long[] positions)
      throws IOException {
    return change(
        caller,
        name,
        state -> {
          int count = 0;
          for (long position : positions) {
            if (state.held(consumer, position) != null) {
              state.remove(position);
              count++;
            }
          }
          state.acknowledged += count;
          return count;
        });
  }

  /**
   * Takes an event and the later ones of its stream back from a consumer, to deliver them again
   * after a delay. Returns 1, or 0 if the consumer does not hold it.
   */
  public int release(Caller caller, String name, String consumer, long position, long delayMillis)
      throws IOException {
    return change(
        caller,
        name,
        state -> {
          PendingEvent event = state.heldOrDelayed(consumer, position, clock.millis());
          if (event == null) {
            return 0;
          }
          state.releaseAfter(event, clock.millis());
          if (!state.parkIfExhausted(event, limit())) {
            state.put(event.released(clock.millis() + delayMillis));
          }
          return 1;
        });
  }

  /** Parks an event at once. Returns 1, or 0 if the consumer does not hold it. */
  public int park(Caller caller, String name, String consumer, long position) throws IOException {
    return change(
        caller,
        name,
        state -> {
          PendingEvent event = state.heldOrDelayed(consumer, position, clock.millis());
          if (event == null) {
            return 0;
          } else if (!state.canPark(limit())) {
            throw new GroupException(
                "ERR too many events are parked; use EVENT.GROUP REPLAY or DISCARD");
          }
          state.park(event);
          return 1;
        });
  }

  /**
   * Replays or discards parked events, and returns their number.
   *
   * @param positions the events; empty for all
   */
  public int unpark(Caller caller, String name, long[] positions, boolean replays)
      throws IOException {
    long[] sorted = Arrays.stream(positions).sorted().toArray();
    return change(
        caller,
        name,
        state -> {
          List<PendingEvent> events =
              state.parked().values().stream()
                  .filter(
                      event ->
                          sorted.length == 0 || Arrays.binarySearch(sorted, event.position()) >= 0)
                  .toList();
          long now = clock.millis();
          for (PendingEvent event : events) {
            state.remove(event.position());
            if (replays) {
              state.put(event.with(0, event.lease()).released(now));
            }
          }
          return events.size();
        });
  }

  /**
   * Changes pending or parked events. Their number is bounded, so this may use the disk reserve.
   */
  private int change(Caller caller, String name, Change change) throws IOException {
    EventGroup group = find(name);
    int count =
        group.confirmed(
            found -> {
              GroupState state = check(caller, name, found);
              group.requireWritable();
              int changed = change.apply(state);
              group.save(true);
              wakeIfDeliverable(group, state, limit());
              return changed;
            });
    group.wakeIfDue(clock.millis());
    return count;
  }

  // ---- inspecting

  /** Returns up to {@code count} pending or parked events from a position on, in order. */
  public List<PendingEvent> unfinished(
      Caller caller, String name, boolean isParked, long from, int count) throws IOException {
    return find(name)
        .confirmed(
            found -> {
              GroupState state = check(caller, name, found);
              return (isParked ? state.parked().values() : state.pending())
                  .stream()
                      .filter(event -> event.position() >= from)
                      .sorted(Comparator.comparingLong(PendingEvent::position))
                      .limit(count)
                      .toList();
            });
  }

  /** Returns a group's progress. */
  public GroupStatus status(Caller caller, String name) throws IOException {
    EventGroup group = find(name);
    group.confirmed(state -> check(caller, name, state));
    return statuses(caller, Map.of(name, group)).stream()
        .findFirst()
        .orElseThrow(EventGroups::noGroup);
  }

  /** Returns the progress of all groups that the caller may use, by name. */
  public List<GroupStatus> list(Caller caller) throws IOException {
    return statuses(caller, findAll());
  }

  private List<GroupStatus> statuses(Caller caller, Map<String, EventGroup> wanted)
      throws IOException {
    List<GroupStatus> all = new ArrayList<>();
    long costLeft = COUNT_COST;
    for (Map.Entry<String, EventGroup> group : wanted.entrySet()) {
      Count step;
      long costMax;
      do { // in steps, so that consumers get the lock in between
        costMax = Math.clamp(costLeft, COUNT_COST_MIN, GroupReads.COST_MAX);
        step = count(caller, group.getKey(), group.getValue(), costMax);
        costLeft -= step.cost;
      } while (step.cost >= costMax && costLeft > 0);
      if (step.status != null) {
        all.add(step.status);
      }
    }
    GroupLog.confirmRead(store);
    return all;
  }

  private record Count(@Nullable GroupStatus status, long cost) {}

  private Count count(Caller caller, String name, EventGroup group, long costMax)
      throws IOException {
    GroupReads.Task<Count> task =
        reads ->
            group.locked(
                state ->
                    state != null
                            && state.settings.name().equals(name)
                            && caller.mayUse.test(state.settings)
                        ? new Count(state.status(reads, costMax), reads.cost())
                        : new Count(null, 0));
    try (Held<Count> held = GroupReads.run(store, memory, caller.reader, task)) {
      return held.value();
    }
  }
}
