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
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The consumer groups of an event store. Operations block until their effect is as durable as an
 * acknowledged event. They throw {@link GroupException} for an unknown group, and fail like an
 * append if the store refuses the write. A group with a damaged record can only be destroyed; its
 * other operations throw {@link IOException}. Thread-safe.
 */
public final class EventGroups {
  /** The start of a group that reads only new events. */
  public static final long NEW_ONLY = -1;

  static final int GROUPS_MAX = 1000;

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
  public record Delivery(
      List<Event> events, List<Long> deliveries, CompletableFuture<Void> signal) {}

  private interface Change {
    int apply(GroupState state, long bytesMax);
  }

  private interface Rewrite {
    GroupState apply(GroupState state) throws IOException;
  }

  private final EventStore store;
  private final ReadMemory memory;
  private final Clock clock;
  private final GroupMemory groupMemory;
  private final LongAdder skipped = new LongAdder();
  private final List<EventGroup> groups;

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
    groupMemory = new GroupMemory(bytesMax);
    groups =
        IntStream.range(0, GROUPS_MAX)
            .mapToObj(i -> new EventGroup(store, i, groupMemory))
            .toList();
  }

  /** The estimated memory of all groups, in bytes. Does not block. */
  public long bytes() {
    return groupMemory.bytes();
  }

  /** The number of events that groups have skipped since this was created. Does not block. */
  public long skipped() {
    return skipped.sum();
  }

  /** Whether some group is at its limit on memory. Does not block. */
  public boolean isThrottled() {
    return groups.stream().anyMatch(EventGroup::isThrottled);
  }

  /** Whether some group could not be loaded because of a damaged record. Does not block. */
  public boolean isDamaged() {
    return groups.stream().anyMatch(EventGroup::isDamaged);
  }

  /**
   * Wakes the blocked consumers of groups in which a timeout or delay has ended, or that have
   * memory again. Does not block.
   */
  public void wakeDue() {
    long now = clock.millis();
    names.values().forEach(group -> group.wakeIfDue(now));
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
      for (EventGroup other : groups) {
        if (other.isDamaged() && nameOf(other).isEmpty()) {
          other.requireIntact(); // it may be the one with this name
        }
      }
      GroupLog.confirmRead(store);
      throw noGroup();
    }
    return group;
  }

  /**
   * Checks that a group has not been destroyed since it was found, and that the caller may use it.
   */
  private static GroupState authorize(Caller caller, String name, @Nullable GroupState state) {
    if (state == null || !state.settings.name().equals(name)) {
      throw noGroup();
    } else if (!caller.mayUse.test(state.settings)) {
      throw caller.denial.apply(name);
    }
    return state;
  }

  /** Like {@link #authorize}, but also checks that the group is not damaged. */
  private static GroupState check(
      Caller caller, String name, EventGroup group, @Nullable GroupState found) throws IOException {
    GroupState state = authorize(caller, name, found);
    group.requireIntact();
    return state;
  }

  private static GroupException noGroup() {
    return new GroupException("NOGROUP No such consumer group");
  }

  // ---- creating, changing and destroying

  /**
   * Creates a group.
   *
   * @param from its first position, or version if it reads one event stream; or {@link #NEW_ONLY}
   */
  public void create(Caller caller, GroupSettings settings, long from) throws IOException {
    GroupState created = authorize(caller, settings.name(), new GroupState(settings));
    created.cursor = start(settings, from);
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

  private long start(GroupSettings settings, long from) throws IOException {
    String stream = settings.stream();
    long end = stream == null ? store.end() : store.versions(stream).next();
    if (from > end) {
      throw new GroupException("ERR " + from + " is beyond the end of the events, which is " + end);
    }
    return from == NEW_ONLY ? end : from;
  }

  /** Changes a group's settings, except those that are {@link GroupSettings#UNCHANGED}. */
  public void alter(Caller caller, String name, long timeoutMillis, long maxDeliveries)
      throws IOException {
    rewrite(
        caller,
        name,
        state -> {
          state.alter(state.settings.with(timeoutMillis, maxDeliveries));
          return state;
        });
  }

  /**
   * Makes a group go on from another place, and takes all events from its consumers.
   *
   * @param from as for {@link #create}
   */
  public void move(Caller caller, String name, long from) throws IOException {
    rewrite(caller, name, state -> state.movedTo(start(state.settings, from)));
  }

  private void rewrite(Caller caller, String name, Rewrite rewrite) throws IOException {
    EventGroup group = find(name);
    group.confirmed(
        found -> {
          GroupState state = check(caller, name, group, found);
          group.requireWritable();
          group.replace(rewrite.apply(state));
          return true;
        });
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
            authorize(caller, name, state);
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
        group.locked(
            state -> group.newSignal(check(caller, name, group, state).settings.selection()));
    GroupReads.Task<GroupBatch> step =
        reads ->
            group.confirmed(
                state -> deliver(group, check(caller, name, group, state), reads, consumer, count));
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
    long bytesMax = group.bytesMax();
    long skippedBefore = state.skipped;
    GroupBatch batch = new GroupBatch(state, reads, consumer, clock.millis(), count, bytesMax);
    try {
      batch.fill();
    } finally {
      skipped.add(state.skipped - skippedBefore);
    }
    // Deliveries would never stop using up the disk space that is reserved for scavenging.
    group.save(false);
    wakeIfDeliverable(group, state, bytesMax);
    return batch;
  }

  /**
   * Wakes blocked consumers if a stream has become free, or the group is no longer at its limit.
   */
  private static void wakeIfDeliverable(EventGroup group, GroupState state, long bytesMax) {
    boolean isFull = !state.canDeliver(bytesMax);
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
        (state, bytesMax) -> {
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
   * Restarts the timeout of events, and of the others that the consumer holds in their streams.
   * Returns how many of the given events it holds.
   */
  public int extend(Caller caller, String name, String consumer, long[] positions)
      throws IOException {
    return change(
        caller,
        name,
        (state, bytesMax) -> {
          Set<String> streams = new HashSet<>();
          int count = 0;
          for (long position : positions) {
            PendingEvent event = state.held(consumer, position);
            if (event != null) {
              streams.add(event.stream());
              count++;
            }
          }
          streams.forEach(stream -> state.extend(stream, clock.millis()));
          return count;
        });
  }

  /**
   * Takes events and the later ones of their streams back from a consumer, to deliver them again
   * after a delay. Returns how many of the given events the consumer held when their turn came.
   */
  public int release(
      Caller caller, String name, String consumer, long delayMillis, long... positions)
      throws IOException {
    return change(
        caller,
        name,
        (state, bytesMax) -> {
          long now = clock.millis();
          int count = 0;
          for (long position : sorted(positions)) {
            PendingEvent event = state.heldOrDelayed(consumer, position, now);
            if (event != null) {
              state.releaseAfter(event, now, bytesMax);
              if (!state.parkIfExhausted(event, bytesMax)) {
                state.put(event.released(now + delayMillis));
              }
              count++;
            }
          }
          return count;
        });
  }

  /**
   * Parks events at once, and returns how many of them the consumer held. The limit is checked only
   * before the first, so that a call parks all of them or none.
   */
  public int park(Caller caller, String name, String consumer, long... positions)
      throws IOException {
    return change(
        caller,
        name,
        (state, bytesMax) -> {
          int count = 0;
          for (long position : sorted(positions)) {
            PendingEvent event = state.heldOrDelayed(consumer, position, clock.millis());
            if (event != null) {
              if (count++ == 0 && !state.canPark(bytesMax)) {
                throw new GroupException(
                    "ERR too many events are parked; use EVENT.GROUP REPLAY or DISCARD");
              }
              state.park(event);
            }
          }
          return count;
        });
  }

  private static long[] sorted(long[] positions) {
    return Arrays.stream(positions).sorted().distinct().toArray();
  }

  /**
   * Replays or discards parked events, and returns their number.
   *
   * @param positions the events; empty for all
   */
  public int unpark(Caller caller, String name, long[] positions, boolean replays)
      throws IOException {
    long[] sorted = sorted(positions);
    return change(
        caller,
        name,
        (state, bytesMax) -> {
          List<PendingEvent> events =
              state.parked().values().stream()
                  .filter(
                      event ->
                          sorted.length == 0 || Arrays.binarySearch(sorted, event.position()) >= 0)
                  .toList();
          for (PendingEvent event : events) {
            if (replays) {
              state.moveToBacklog(event);
            } else {
              state.remove(event.position());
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
              GroupState state = check(caller, name, group, found);
              group.requireWritable();
              long bytesMax = group.bytesMax();
              int changed = change.apply(state, bytesMax);
              group.save(true);
              wakeIfDeliverable(group, state, bytesMax);
              return changed;
            });
    group.wakeIfDue(clock.millis());
    return count;
  }

  // ---- inspecting

  /** Fails unless a group exists. */
  public void require(String name) throws IOException {
    find(name);
  }

  /** Returns up to {@code count} pending or parked events from a position on, in order. */
  public List<PendingEvent> unfinished(
      Caller caller, String name, boolean isParked, long from, int count) throws IOException {
    EventGroup group = find(name);
    return group.confirmed(
        found -> {
          GroupState state = check(caller, name, group, found);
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
    group.confirmed(state -> check(caller, name, group, state));
    return statuses(caller, Map.of(name, group)).stream()
        .findFirst()
        .orElseThrow(EventGroups::noGroup);
  }

  /** Returns the progress of all intact groups that the caller may use, by name. */
  public List<GroupStatus> list(Caller caller) throws IOException {
    return statuses(caller, findAll());
  }

  /**
   * Returns the event streams that groups refer to.
   *
   * @param rewrites whether to save each group anew, so that no earlier record of it is needed
   */
  public Set<String> compact(boolean rewrites) throws IOException {
    Set<String> streams = new HashSet<>();
    for (EventGroup group : findAll().values()) {
      streams.addAll(
          group.confirmed(
              state -> {
                if (state == null) {
                  return Set.<String>of();
                } else if (rewrites && !group.isDamaged()) {
                  group.compact(state);
                }
                return state.passedVersions().keySet();
              }));
    }
    return streams;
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
                            && !group.isDamaged()
                            && state.settings.name().equals(name)
                            && caller.mayUse.test(state.settings)
                        ? new Count(state.status(reads, costMax), reads.cost())
                        : new Count(null, 0));
    try (Held<Count> held = GroupReads.run(store, memory, caller.reader, task)) {
      return held.value();
    }
  }
}
