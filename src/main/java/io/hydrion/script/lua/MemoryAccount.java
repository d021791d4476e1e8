package io.hydrion.script.lua;

import io.hydrion.memory.Heap;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;

/**
 * Estimates and limits the memory that a program holds. For every {@link #STEP} bytes that it
 * allocates, one object is tracked by a weak reference and represents them all.
 */
final class MemoryAccount {
  /*
   * The estimate includes garbage, so only samples that have survived a collection count. When the
   * estimate exceeds the limit by an eighth, a server with a JVM of its own waits for a concurrent
   * cycle. An embedded one relies on the collections that happen anyway. These may not find old
   * garbage for long, so a program that catches the error is believed once to have freed all.
   */
  private static final int STEP = 1 << 16;

  /** A program that holds less has the share of small commands. */
  private static final int SMALL = 4 * STEP;

  /** So much all programs may hold together even when other work has taken the rest. */
  private static final int WITHIN_MARGIN = 32 * STEP;

  /** A program that catches the error and frees nothing causes at most this many collections. */
  private static final int FUTILE_COLLECTIONS_MAX = 3;

  private final LuaMemory shared;
  private final List<Sample> samples = new ArrayList<>();

  /** Bytes until the next sample. */
  private long credit = STEP;

  /** The bytes of all samples, and of those that have survived a collection. */
  private long sampled;

  private long survived;
  private int futileCollections;

  /** How much of what has survived is believed to be garbage. */
  private long forgiven;

  /** Cleared by the next collection. */
  private WeakReference<Object> sentinel = new WeakReference<>(null);

  /** This account's part of {@link LuaMemory#claimed}. */
  private long claimed;

  /** What had survived when the last program ended. */
  private volatile long retained;

  private static final class Sample extends WeakReference<Object> {
    final long bytes;

    Sample(Object holder, long bytes) {
      super(holder);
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
    retained = 0;
  }

  /** A program has ended. */
  void endRun() {
    if (sampled >= SMALL && !shared.canCollect() && sampled > shared.limit() / 4) {
      clear(); // its garbage must not make the next one fail
    }
    futileCollections = 0;
    forgiven = 0;
    claim(0);
    retained = survived;
  }

  /**
   * Counts bytes that belong to a new or growing object.
   *
   * @throws LuaError "not enough memory"; the bytes are not counted then
   */
  void charge(Object holder, long bytes) {
    if (bytes > credit) {
      long steps = Math.ceilDiv(bytes - credit, STEP) * STEP;
      check(steps);
      samples.add(new Sample(holder, steps));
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
    if (bytes >= SMALL) {
      check(bytes);
    }
  }

  private void check(long bytes) {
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
    claim(survived);
    futileCollections++;
    if (!shared.canCollect() && forgiven == 0) {
      forgiven = survived;
    }
    throw LuaError.outOfMemory();
  }

  /** Whether it fits beside what all programs hold. */
  private boolean fits(long bytes) {
    if (sentinel.refersTo(null)) {
      review();
    }
    claim(survived + bytes);
    // A large object bypasses the young generation, so no collection has to count it before the
    // next.
    boolean isWithinMargin = bytes < SMALL && shared.claimed() <= WITHIN_MARGIN;
    return survived - forgiven + bytes <= shared.limit()
        && (isWithinMargin || (shared.available() + forgiven >= 0 && Heap.fits(shared.claimed())));
  }

  private void claim(long bytes) {
    if (bytes != claimed) {
      shared.claim(bytes - claimed);
      claimed = bytes;
    }
  }

  private void review() {
    samples.removeIf(sample -> sample.refersTo(null)); // get() would keep the object alive
    sampled = samples.stream().mapToLong(sample -> sample.bytes).sum();
    survived = sampled;
    sentinel = new WeakReference<>(new Object());
  }

  /** Refuses bytes that are certainly held all at once, if they exceed the limit. */
  void checkHeld(long bytes) {
    if (bytes > shared.limit()) {
      throw LuaError.outOfMemory();
    }
  }

  long retained() {
    return retained;
  }

  /** The estimate, in bytes. */
  long held() {
    return sampled + STEP - credit;
  }
}
