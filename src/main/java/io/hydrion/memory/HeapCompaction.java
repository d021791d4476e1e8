package io.hydrion.memory;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.util.concurrent.atomic.LongAccumulator;

/**
 * Lets G1 compact the heap for a large array. It moves slabs only into committed regions, so the
 * holes of a trimmed heap would stay, and the process would end with memory to spare. While such
 * arrays are allocated, collections therefore commit the whole heap. Thread-safe.
 */
final class HeapCompaction {
  private static final String MIN_FREE = "MinHeapFreeRatio";
  private static final String MAX_FREE = "MaxHeapFreeRatio";

  /** So many ticks may pass between the check for an array and its allocation. */
  private static final int TICKS = 20;

  /** An array below this share (one nth) of the free heap is taken to fit into some hole. */
  private static final int HOLE_SHARE = 64;

  private final HotSpotDiagnosticMXBean vm;
  private final String minFree;
  private final String maxFree;
  private final LongAccumulator peakBytes = new LongAccumulator(Math::max, 0);
  private int ticksLeft;

  HeapCompaction(HotSpotDiagnosticMXBean vm) {
    this.vm = vm;
    minFree = vm.getVMOption(MIN_FREE).getValue();
    maxFree = vm.getVMOption(MAX_FREE).getValue();
  }

  /** Up to this many bytes are about to be allocated in one piece. */
  void prepare(long bytes) {
    long max = Runtime.getRuntime().maxMemory();
    long used = Heap.usedBytes();
    peakBytes.accumulate(used);
    // G1 fills the heap from its start, so one that has never been large has its end in one piece.
    if (bytes > Heap.REGION
        && bytes > (max - used) / HOLE_SHARE
        && peakBytes.get() + bytes > max / 3 * 2) {
      commitAll();
    }
  }

  private synchronized void commitAll() {
    if (ticksLeft == 0) {
      vm.setVMOption(MAX_FREE, "100");
      vm.setVMOption(MIN_FREE, "99");
    }
    ticksLeft = TICKS;
  }

  /** To be called ten times a second; true if the heap may shrink again from now on. */
  synchronized boolean tick() {
    peakBytes.accumulate(Heap.usedBytes());
    if (ticksLeft == 0 || --ticksLeft > 0) {
      return false;
    }
    vm.setVMOption(MIN_FREE, minFree);
    vm.setVMOption(MAX_FREE, maxFree);
    return true;
  }
}
