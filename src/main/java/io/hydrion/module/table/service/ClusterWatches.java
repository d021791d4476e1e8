package io.hydrion.module.table.service;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.execution.change.CompoundWriteWatcher;
import io.hydrion.execution.change.KeyChange;
import io.hydrion.execution.change.KeyListeners;
import io.hydrion.module.ModuleContext;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.util.Slots;
import io.hydrion.util.time.Clock;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Watches this node's keys for the queries of a sharded cluster; see {@link SourceIsolation}.
 * Thread-safe.
 */
final class ClusterWatches {
  /** The length of the patterns of one watch, including one byte more for each. */
  static final int PATTERN_BYTES_MAX = 4096;

  /** Beyond this number, the oldest watch is dropped, and its query starts over. */
  private static final int WATCHES_MAX = 256;

  /** When a watch is dropped, in case its query's node has failed. */
  private static final long LIFE_MILLIS = TimeUnit.MINUTES.toMillis(30);

  private static final long SWEEP_MILLIS = TimeUnit.MINUTES.toMillis(1);

  private record Watch(CompoundWriteWatcher watcher, long endMillis) {}

  private final KeyListeners listeners;
  private final Clock clock;
  private final SequencedMap<Long, Watch> watches = new LinkedHashMap<>();

  ClusterWatches(ModuleContext context) {
    listeners = context.data().keyListeners();
    clock = context.environment().clock();
    context.environment().timers().every(SWEEP_MILLIS, this::sweep);
  }

  /** Implements TABLE.SCAN id WATCH. An empty pattern stands for all time series. */
  void watch(Request request, long id, RespWriter out) {
    if (IntStream.range(3, request.argc()).mapToLong(i -> 1L + request.length(i)).sum()
        > PATTERN_BYTES_MAX) {
      throw new CommandError(Errors.SYNTAX);
    }
    KeyPermission permission = Authorization.keys(request, false);
    List<byte[]> patterns = IntStream.range(3, request.argc()).mapToObj(request::copy).toList();
    start(id, request.db().index(), permission, patterns);
    out.ok();
  }

  synchronized void start(long id, int database, KeyPermission permission, List<byte[]> patterns) {
    Predicate<KeyChange> isRead =
        change ->
            patterns.stream().anyMatch(pattern -> SourceIsolation.covers(pattern, change))
                && permission.allows(change.key().bytes(), 0, change.key().bytes().length);
    CompoundWriteWatcher watcher = new CompoundWriteWatcher(database, isRead);
    remove(id);
    watches.put(id, new Watch(watcher, clock.monotonicMillis() + LIFE_MILLIS));
    listeners.add(watcher);
    sweep();
  }

  /** Ends a watch, and returns the slots of its conflicts: all of them if it has been dropped. */
  synchronized BitSet end(long id) {
    Watch watch = remove(id);
    if (watch != null) {
      return watch.watcher.slots();
    }
    BitSet all = new BitSet();
    all.set(0, Slots.COUNT);
    return all;
  }

  private @Nullable Watch remove(long id) {
    Watch watch = watches.remove(id);
    if (watch != null) {
      listeners.remove(watch.watcher);
    }
    return watch;
  }

  private synchronized void sweep() {
    while (watches.size() > WATCHES_MAX
        || (!watches.isEmpty()
            && watches.firstEntry().getValue().endMillis < clock.monotonicMillis())) {
      remove(watches.firstEntry().getKey());
    }
  }
}
