package io.hydrion.memory;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Cuts slabs of address space into runs of pages, best fit first, like TCMalloc's page heap.
 * Thread-safe; it holds no lock while the OS faults in or discards pages.
 */
final class PageHeap {
  /*
   * A free run is dirty (it has memory) or clean (it has none), as in jemalloc, and is coalesced with
   * neighbors of the same kind. Dirty runs are reused first. Those that stay unused are purged,
   * wherever they lie: a hole costs only address space, so no run ever has to move.
   */
  private static final int SLAB_BYTES = 1 << 30;

  /**
   * Dirty pages are purged when they have not been needed for this many calls of {@link #decay}.
   */
  private static final int DECAY_TICKS = 15;

  /**
   * A run of contiguous pages in a slab. Its range and neighbor links are guarded by the page
   * heap's lock.
   */
  static final class Run implements Comparable<Run> {
    final ByteBuffer slab;
    private final int slabNumber;
    int offset;
    int length;
    private @Nullable Run previous;
    private @Nullable Run next;

    /** The free set (dirty or clean) that contains this run, or null while it is in use. */
    private @Nullable NavigableSet<Run> freeIn;

    private Run(ByteBuffer slab, int slabNumber, int offset, int length) {
      this.slab = slab;
      this.slabNumber = slabNumber;
      this.offset = offset;
      this.length = length;
    }

    @Override
    public int compareTo(Run other) {
      return length != other.length
          ? Integer.compare(length, other.length)
          : Long.compare(
              (long) slabNumber << 32 | offset, (long) other.slabNumber << 32 | other.offset);
    }
  }

  private final VirtualMemory system;

  @GuardedBy("this")
  private final NavigableSet<Run> dirty = new TreeSet<>();

  @GuardedBy("this")
  private final NavigableSet<Run> clean = new TreeSet<>();

  @GuardedBy("this")
  private final Run probe = new Run(ByteBuffer.allocate(0), -1, 0, 0);

  @GuardedBy("this")
  private final List<ByteBuffer> slabs = new ArrayList<>();

  @GuardedBy("this")
  private int ticks;

  /**
   * The low-water mark of dirty (free but resident) bytes since the last purge by {@link #decay}.
   */
  @GuardedBy("this")
  private long idleBytes;

  private volatile long dirtyBytes;

  PageHeap(VirtualMemory system) {
    this.system = system;
  }

  /** Bytes of the free pages that have not been given back. */
  long dirtyBytes() {
    return dirtyBytes;
  }

  /**
   * Allocates contiguous pages that are already backed by physical memory. Returns null if no such
   * free run is long enough.
   */
  synchronized @Nullable Run takeDirty(int length) {
    Run found = bestFit(dirty, length);
    return found == null ? null : cut(found, length);
  }

  /**
   * Allocates contiguous pages that are not backed by physical memory yet. Returns null if the
   * system has no more address space.
   */
  synchronized @Nullable Run takeClean(int length) {
    Run found = bestFit(clean, length);
    if (found == null) {
      ByteBuffer slab = system.reserve(Math.max(length, SLAB_BYTES));
      if (slab == null) {
        return null;
      }
      found = new Run(slab, slabs.size(), 0, slab.capacity());
      slabs.add(slab);
      add(found, clean);
    }
    return cut(found, length);
  }

  synchronized void free(Run run) {
    add(run, dirty);
  }

  /**
   * Touches fresh pages and adds them to the free list, so that later allocations need not wait for
   * page faults.
   */
  void prefault(int length) {
    Run run = takeClean(length);
    if (run != null) {
      for (int at = 0; at < length; at += VirtualMemory.PAGE) {
        run.slab.put(run.offset + at, (byte) 0);
      }
      free(run);
    }
  }

  /** Purges the pages that have been idle for a while; to be called ten times a second. */
  void decay(long keptBytes) {
    long kept;
    synchronized (this) {
      if (++ticks % DECAY_TICKS != 0) {
        return;
      }
      kept = Math.max(keptBytes, dirtyBytes - idleBytes);
    }
    purge(kept);
    synchronized (this) {
      idleBytes = dirtyBytes;
    }
  }

  /**
   * Returns dirty pages to the OS until at most {@code keptBytes} remain. Short runs go first,
   * since they are least useful.
   */
  void purge(long keptBytes) {
    for (Run run; (run = takeExcess(keptBytes)) != null; ) {
      system.discard(run.slab, run.offset, run.length);
      synchronized (this) {
        add(run, clean);
      }
    }
  }

  synchronized void discardAll() {
    slabs.forEach(slab -> system.discard(slab, 0, slab.capacity()));
  }

  private synchronized @Nullable Run takeExcess(long keptBytes) {
    long excess =
        dirtyBytes - Math.max(0, keptBytes) + VirtualMemory.PAGE - 1 & -VirtualMemory.PAGE;
    return excess <= 0 ? null : cut(dirty.first(), (int) Math.min(dirty.first().length, excess));
  }

  @GuardedBy("this")
  private @Nullable Run bestFit(NavigableSet<Run> runs, int length) {
    probe.length = length;
    return runs.ceiling(probe);
  }

  /** Allocates the first {@code length} bytes of a free run, splitting off the rest. */
  @GuardedBy("this")
  private Run cut(Run run, int length) {
    NavigableSet<Run> runs = run.freeIn == dirty ? dirty : clean;
    remove(run, runs);
    if (run.length > length) {
      Run rest = new Run(run.slab, run.slabNumber, run.offset + length, run.length - length);
      link(rest, run.next);
      link(run, rest);
      run.length = length;
      add(rest, runs);
    }
    idleBytes = Math.min(idleBytes, dirtyBytes);
    return run;
  }

  @GuardedBy("this")
  private void add(Run run, NavigableSet<Run> runs) {
    Run merged = run;
    Run next = run.next;
    if (next != null && next.freeIn == runs) {
      remove(next, runs);
      run.length += next.length;
      link(run, next.next);
    }
    Run previous = run.previous;
    if (previous != null && previous.freeIn == runs) {
      remove(previous, runs);
      previous.length += run.length;
      link(previous, run.next);
      merged = previous;
    }
    merged.freeIn = runs;
    runs.add(merged);
    count(runs, merged.length);
  }

  @GuardedBy("this")
  private void remove(Run run, NavigableSet<Run> runs) {
    runs.remove(run);
    run.freeIn = null;
    count(runs, -run.length);
  }

  @GuardedBy("this")
  private void count(NavigableSet<Run> runs, long bytes) {
    if (runs == dirty) {
      dirtyBytes += bytes;
    }
  }

  private static void link(Run left, @Nullable Run right) {
    left.next = right;
    if (right != null) {
      right.previous = left;
    }
  }
}
