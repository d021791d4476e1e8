package io.hydrion.lua;

import io.hydrion.util.Heap;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Estimates and limits the memory that a program holds. For every {@link #STEP} bytes that it
 * allocates, one object is tracked by a weak reference and represents them all.
 */
final class MemoryAccount {
  /*
   * The estimate includes garbage that has not been collected yet. So when it exceeds the limit, a
   * full collection decides. The estimate may exceed the limit by an eighth before that: a program
   * that stays just below the limit would otherwise cause one collection after the other.
   */
  private static final int STEP = 1 << 16;

  /** A program that holds less fits into the margin that {@link Heap} keeps free. */
  private static final int SMALL = 4 * STEP;

  /** A program that catches the error and frees nothing causes at most this many collections. */
  private static final int FUTILE_COLLECTIONS_MAX = 3;

  /** The memory that all running programs, except small ones, hold or are about to allocate. */
  private static final AtomicLong CLAIMED = new AtomicLong();

  private final long limit;
  private final long slack;
  private final List<Sample> samples = new ArrayList<>();

  /** Bytes until the next sample. */
  private long room = STEP;

  /** The bytes of all samples, now and after the last review. */
  private long sampled;

  private long reviewed;
  private int futileCollections;

  /** This account's part of {@link #CLAIMED}. */
  private long claimed;

  private static final class Sample extends WeakReference<Object> {
    final long bytes;

    Sample(Object holder, long bytes) {
      super(holder);
      this.bytes = bytes;
    }
  }

  MemoryAccount(long limit) {
    this.limit = limit;
    slack = limit / 8;
  }

  /** Forgets what earlier programs have allocated, none of which is reachable any more. */
  void clear() {
    if (sampled >= SMALL) {
      Heap.givenUp(sampled);
    }
    claim(0);
    samples.clear();
    sampled = 0;
    reviewed = 0;
  }

  /** A program has ended, so a collection may free something again. */
  void endRun() {
    claim(0);
    futileCollections = 0;
  }

  /**
   * Counts bytes that belong to a new or growing object.
   *
   * @throws LuaError "not enough memory"; the bytes are not counted then
   */
  void charge(Object holder, long bytes) {
    if (bytes > room) {
      long steps = Math.ceilDiv(bytes - room, STEP) * STEP;
      check(steps);
      samples.add(new Sample(holder, steps));
      sampled += steps;
      room += steps;
    }
    room -= bytes;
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
    checkHeld(futileCollections < FUTILE_COLLECTIONS_MAX ? bytes : sampled + bytes);
    if (sampled + bytes > Math.min(reviewed, limit) + slack) {
      review();
    }
    if (sampled + bytes > limit + slack) {
      futileCollections++;
      System.gc();
      review();
      checkHeld(sampled + bytes);
      futileCollections = 0;
    }
    if (sampled + bytes >= SMALL && !fitsInHeap(bytes)) {
      review(); // the heap has just been collected
      if (!fitsInHeap(bytes)) {
        claim(sampled);
        throw LuaError.outOfMemory();
      }
    }
  }

  /**
   * Programs leave as much free as they hold together. The JVM's figure of free memory includes the
   * gaps between large strings, and what other threads are just about to allocate.
   */
  private boolean fitsInHeap(long bytes) {
    claim(sampled + bytes);
    return Heap.hasRoomFor(CLAIMED.get());
  }

  private void claim(long bytes) {
    if (bytes != claimed) {
      CLAIMED.addAndGet(bytes - claimed);
      claimed = bytes;
    }
  }

  private void review() {
    samples.removeIf(sample -> sample.refersTo(null)); // get() would keep the object alive
    sampled = samples.stream().mapToLong(sample -> sample.bytes).sum();
    reviewed = sampled;
  }

  /** Refuses bytes that are certainly held all at once, if they exceed the limit. */
  void checkHeld(long bytes) {
    if (bytes > limit) {
      throw LuaError.outOfMemory();
    }
  }

  /** The estimate, in bytes. */
  long held() {
    return sampled + STEP - room;
  }
}
