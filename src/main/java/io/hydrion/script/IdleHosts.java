package io.hydrion.script;

import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The Lua states that no script is using. A thread mostly gets back the state that it used last,
 * which is still in its core's cache. Thread-safe.
 */
final class IdleHosts {
  private static final int SLOTS =
      Integer.highestOneBit(8 * Runtime.getRuntime().availableProcessors());

  /**
   * The spacing of the array elements that hold each thread's idle Lua state. It keeps them in
   * separate cache lines, to avoid false sharing.
   */
  private static final int STRIDE = 32;

  private static final AtomicInteger THREADS = new AtomicInteger();
  private static final ThreadLocal<Integer> SLOT =
      ThreadLocal.withInitial(() -> ((THREADS.getAndIncrement() & SLOTS - 1) + 1) * STRIDE);

  private final AtomicReferenceArray<@Nullable LuaHost> slots =
      new AtomicReferenceArray<>((SLOTS + 1) * STRIDE);
  private final Deque<LuaHost> others = new ConcurrentLinkedDeque<>();

  /** Takes an idle Lua state from the pool, or returns null if the caller must create one. */
  @Nullable LuaHost take() {
    LuaHost own = slots.getAndSet(SLOT.get(), null);
    return own != null ? own : others.pollFirst();
  }

  void release(LuaHost host) {
    if (!slots.compareAndSet(SLOT.get(), null, host)) {
      others.addFirst(host);
    }
  }

  long bytes() {
    return Stream.concat(IntStream.range(0, slots.length()).mapToObj(slots::get), others.stream())
        .mapToLong(host -> host == null ? 0 : host.preparedBytes())
        .sum();
  }
}
