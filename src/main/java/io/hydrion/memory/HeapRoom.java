package io.hydrion.memory;

import com.sun.management.HotSpotDiagnosticMXBean;

/**
 * Leaves G1 free heap for the garbage of large queries, while they keep coming and memory is
 * plentiful. In a tight heap, G1 marks without a pause, and each cycle returns the pages that the
 * next query needs again. Not thread-safe.
 */
final class HeapRoom {
  /** There is no room unless this much memory is unused. */
  static final long UNUSED_BYTES_MIN = 2L << 30;

  /** The room takes one part in this many of the unused memory. */
  private static final int UNUSED_SHARE = 8;

  private static final long ROOM_BYTES_MAX = 2L << 30;

  /** A cycle keeps one part in this many of the room. G1 then grows into the rest by itself. */
  private static final int KEPT_SHARE = 4;

  /** About what survives a cycle besides the data, once SQL has been used. */
  private static final long UNCOUNTED_BYTES = 64L << 20;

  /** How long the room stays after the last large query. */
  static final long KEPT_NANOS = 5_000_000_000L;

  private static final String FREE_MIN = "MinHeapFreeRatio";
  private static final String FREE_MAX = "MaxHeapFreeRatio";

  private final HotSpotDiagnosticMXBean vm;
  private final long usualMinPercent;
  private final long usualMaxPercent;
  private boolean isOpen;
  private long lastQueryNanos;

  HeapRoom(HotSpotDiagnosticMXBean vm) {
    this.vm = vm;
    usualMinPercent = Long.parseLong(vm.getVMOption(FREE_MIN).getValue());
    usualMaxPercent = Long.parseLong(vm.getVMOption(FREE_MAX).getValue());
  }

  /**
   * Opens, resizes or closes the room, and returns how many bytes it may take.
   *
   * @param queryBytes what queries hold now
   * @param neededBytes what the heap holds now, without garbage
   */
  long update(long nowNanos, long queryBytes, long neededBytes, long unusedBytes) {
    boolean isLarge = queryBytes >= Heap.UNCHECKED_MAX;
    lastQueryNanos = isLarge ? nowNanos : lastQueryNanos;
    if (unusedBytes < UNUSED_BYTES_MIN
        || !(isLarge || (isOpen && nowNanos - lastQueryNanos < KEPT_NANOS))) {
      close();
      return 0;
    }
    isOpen = true;
    long roomBytes = Math.min(unusedBytes / UNUSED_SHARE, ROOM_BYTES_MAX);
    long keptBytes = roomBytes / KEPT_SHARE;
    long percent = 100 * keptBytes / (neededBytes + UNCOUNTED_BYTES + keptBytes);
    setFreePercent(Math.max(usualMinPercent, percent), Math.max(usualMaxPercent, percent));
    return roomBytes;
  }

  /** Lets the next cycle shrink the heap. */
  void close() {
    if (isOpen) {
      isOpen = false;
      setFreePercent(usualMinPercent, usualMaxPercent);
    }
  }

  private void setFreePercent(long min, long max) {
    vm.setVMOption(FREE_MIN, "0"); // the JVM refuses a maximum below the minimum
    vm.setVMOption(FREE_MAX, Long.toString(max));
    vm.setVMOption(FREE_MIN, Long.toString(min));
  }
}
