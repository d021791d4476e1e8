package io.hydrion.script.lua;

import io.hydrion.memory.Heap;
import java.lang.ref.WeakReference;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Estimates and limits the memory that a program holds. For every {@link #STEP} bytes that it
 * allocates, one object is tracked by a weak reference and represents them all.
 */
final class MemoryAccount {
  /*
   * The estimate includes garbage, so only samples that have survived a garbage collection count.
   * When the estimate exceeds the limit by an eighth, a standalone server waits for a concurrent GC
   * cycle. An embedded server relies on the collections that happen anyway. Those may not find old
   * garbage for a long time, so a program that catches the out-of-memory error is assumed, once, to
   * have freed everything.
   */
  private static final int STEP = 1 << 16;

  /**
   * The most that is added to a step. With equal steps, a loop that allocates a power of two in
   * each round would always have the same one of its objects sampled.
   */
  private static final int JITTER = STEP / 16;

  /**
   * A Lua program that holds fewer bytes than this reserves no shared memory, like other small
   * commands.
   */
  private static final int SMALL = 4 * STEP;

  /**
   * The number of bytes that all Lua programs together may use even when the server's shared {@code
   * work-memory} budget is exhausted.
   */
  private static final int WITHIN_MARGIN = 32 * STEP;

  /**
   * The maximum number of garbage collections triggered by a program that keeps catching the
   * out-of-memory error without freeing anything.
   */
  private static final int FUTILE_COLLECTIONS_MAX = 3;

  /** About the size of the largest Java array. */
  private static final int OBJECT_MAX = Integer.MAX_VALUE - 64;

  private final LuaMemory shared;
  private final Queue<Sample> samples = new ConcurrentLinkedQueue<>();
  private final RandomGenerator random = new SplittableRandom(0);

  /** The number of bytes that may be allocated before the next allocation is sampled. */
  private long credit = STEP;

  /**
   * The bytes represented by all allocation samples, and by those that have survived a garbage
   * collection.
   */
  private long sampled;

  private long survived;

  /**
   * The size of the stacks of coroutines and deep calls. It is counted exactly, because their
   * lifetimes are known and no garbage collection is needed to free them.
   */
  private long stacks;

  /** The owner to which new samples are attributed, or null if there is none. */
  private @Nullable Object owner;

  private int futileCollections;

  /**
   * The bytes that a Lua program is assumed to have freed after an out-of-memory error. Used only
   * when no garbage collection can be requested to find out.
   */
  private long assumedGarbage;

  /** Detects garbage collections: the next one clears this weak reference. */
  private WeakReference<Object> sentinel = new WeakReference<>(null);

  /** The bytes that this Lua state has reserved in the shared total, {@link LuaMemory#claimed}. */
  private volatile long claimed;

  private static final class Sample extends WeakReference<Object> {
    final long bytes;
    final @Nullable Object owner;
    boolean hasSurvived;

    Sample(Object holder, long bytes, @Nullable Object owner) {
      super(holder);
      this.owner = owner;
      this.bytes = bytes;
    }
  }

  MemoryAccount(LuaMemory shared) {
    this.shared = shared;
  }

  /** Forgets what earlier programs have allocated, none of which is reachable any more. */
  void clear() {
    claim(0);
    samples.clear();
    sampled = 0;
    survived = 0;
  }

  void setOwner(Object value) {
    owner = value;
  }

  /** Forgets what has been allocated for the given owners, none of which is reachable any more. */
  void forget(Predicate<Object> isGone) {
    samples.removeIf(sample -> sample.owner != null && isGone.test(sample.owner));
    sumUp();
  }

  /** Releases the memory reservation when a Lua program ends. */
  void endRun() {
    if (sampled >= SMALL && !shared.canCollect() && sampled > shared.limit() / 4) {
      // Reset the memory estimate, so that this Lua program's uncollected garbage does not count
      // against the next program's limit.
      clear();
    }
    stacks = 0;
    futileCollections = 0;
    assumedGarbage = 0;
    claim(0);
  }

  /**
   * Counts bytes until {@code holder} is collected, so it must not outlive them.
   *
   * @throws LuaError "not enough memory"; the bytes are not counted then
   */
  void charge(Object holder, long bytes) {
    if (bytes > credit) {
      long steps = Math.ceilDiv(bytes - credit, STEP) * STEP + random.nextInt(JITTER);
      check(steps);
      samples.add(new Sample(holder, steps, owner));
      sampled += steps;
      credit += steps;
    }
    credit -= bytes;
  }

  /**
   * Refuses an object that would not fit, before it is allocated.
   *
   * @throws LuaError "not enough memory"
   */
  void reserve(long bytes) {
    if (bytes > OBJECT_MAX) {
      throw LuaError.outOfMemory();
    } else if (bytes >= SMALL) {
      check(bytes);
    }
  }

  /**
   * Counts more bytes of stack, until {@link #releaseStack} or the end of the program.
   *
   * @throws LuaError "not enough memory"; the bytes are not counted then
   */
  void chargeStack(long bytes) {
    check(bytes);
    stacks += bytes;
  }

  void releaseStack(long bytes) {
    stacks -= bytes;
  }

  private void check(long more) {
    long bytes = stacks + more;
    checkHeld(futileCollections < FUTILE_COLLECTIONS_MAX ? bytes : survived + bytes);
    if (sampled + bytes < SMALL) {
      return;
    }
    long limit = shared.limit();
    if (fits(bytes) && sampled + bytes <= limit + limit / 8) {
      return;
    }
    shared.collect();
    if (fits(bytes)) {
      futileCollections = 0;
      return;
    }
    claim(survived + stacks);
    futileCollections++;
    if (!shared.canCollect() && assumedGarbage == 0) {
      assumedGarbage = survived;
    }
    throw LuaError.outOfMemory();
  }

  /**
   * Returns whether an allocation fits both this program's limit and the memory shared by all
   * programs.
   */
  private boolean fits(long bytes) {
    if (sentinel.refersTo(null)) {
      review();
    }
    claim(survived + bytes);
    // Only small allocations may skip the check of the shared memory budget while Lua's total usage
    // is low. The usage estimate is updated after garbage collections, and large objects bypass the
    // young generation, so several could be allocated before they are counted.
    boolean isWithinMargin = bytes < SMALL && shared.claimed() <= WITHIN_MARGIN;
    return survived - assumedGarbage + bytes <= shared.limit()
        && (isWithinMargin || (shared.available() + assumedGarbage >= 0 && fitsOnHeap()));
  }

  /**
   * Returns whether the heap has room for what all programs have claimed. This program's survivors
   * are on the heap already; the others may be about to allocate their share.
   */
  private boolean fitsOnHeap() {
    long total = shared.claimed();
    return total <= Heap.UNCHECKED_MAX || Heap.fits(total, total - survived);
  }

  private void claim(long bytes) {
    if (bytes != claimed) {
      shared.claim(bytes - claimed);
      claimed = bytes;
    }
  }

  private void review() {
    // Use refersTo, because get() would keep the object alive.
    samples.removeIf(sample -> sample.refersTo(null));
    samples.forEach(sample -> sample.hasSurvived = true);
    sumUp();
    sentinel = new WeakReference<>(new Object());
  }

  private void sumUp() {
    sampled = 0;
    survived = 0;
    for (Sample sample : samples) {
      sampled += sample.bytes;
      survived += sample.hasSurvived ? sample.bytes : 0;
    }
  }

  /**
   * Throws "not enough memory" if an amount that is known to be live exceeds the per-program limit.
   */
  private void checkHeld(long bytes) {
    if (bytes > shared.limit()) {
      throw LuaError.outOfMemory();
    }
  }

  /**
   * Returns the bytes that are still live, less what a running program has claimed. Any thread may
   * call this. It is not cached, because a program's garbage may be collected long after its end.
   */
  long retained() {
    long live = 0;
    for (Sample sample : samples) {
      live += sample.hasSurvived && !sample.refersTo(null) ? sample.bytes : 0;
    }
    return Math.max(0, live - claimed);
  }

  /** Returns the estimated number of bytes that the program holds. */
  long held() {
    return sampled + STEP - credit;
  }
}
