package io.hydrion.memory;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.ManagementFactory;
import java.lang.ref.WeakReference;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The one place that asks for garbage collections, in a server that has the JVM to itself. The JVM
 * does not know that slabs share its memory, and by itself collects only as the heap fills. With G1
 * these are concurrent cycles, during which clients are served. An embedded server never starts
 * this. Thread-safe.
 */
public final class HeapTrimmer {
  private static final long PERIOD_NANOS = 100_000_000;

  /**
   * How far the heap's overhead may grow beyond its level after the last GC cycle before another
   * cycle is due.
   */
  private static final long SLACK_BYTES = 16L << 20;

  /** The typical heap overhead of a busy server, beyond its data and idle buffers. */
  private static final long USUAL_BYTES = Heap.YOUNG_BYTES + (32L << 20);

  /**
   * Garbage collections that shrink the heap normally take at most 1 / TIME_SHARE of the time. That
   * share grows in proportion to the excess heap.
   */
  private static final int TIME_SHARE = 20;

  /**
   * The most young collections to force after a concurrent cycle: G1 needs one to prepare its mixed
   * collections, and aims for eight of those.
   */
  private static final int MIXED_MAX = 9;

  private static final int FILLER_BYTES = 64 * 1024;

  private static volatile boolean isRunning;
  private static volatile boolean isConcurrent;
  private static volatile boolean isRequested;

  // The following fields are guarded by the class monitor.
  private static long endNanos = System.nanoTime();
  private static long durationNanos;
  private static final CollectionBackoff BACKOFF = new CollectionBackoff();
  private static @Nullable HeapRoom room;

  /** The committed heap beyond the server's data and idle buffers, as of the last GC cycle. */
  private static long level = USUAL_BYTES;

  @SuppressWarnings("unused") // keeps the JIT compiler from removing the allocation
  private static volatile byte @Nullable [] filler;

  private HeapTrimmer() {}

  /**
   * Enables explicit garbage collections. With G1 they are concurrent, and a background thread also
   * uses them to shrink the heap. With the serial collector they are full collections.
   */
  public static void start() {
    Thread.ofPlatform().daemon().name("hydrion-heap-trimmer").start(HeapTrimmer::run);
  }

  static boolean isConcurrent() {
    return isConcurrent;
  }

  /** Whether the server has the JVM to itself, and may request garbage collections. */
  public static boolean isRunning() {
    return isRunning;
  }

  /** Requests a garbage collection soon, even if it gains little (MEMORY PURGE). */
  public static void request() {
    isRequested = true;
  }

  /** Runs a garbage collection and waits for it. Does nothing in an embedded server. */
  public static synchronized void collect() {
    if (room != null) {
      room.close();
    }
    collectKeepingRoom();
  }

  private static synchronized void collectKeepingRoom() {
    if (isRunning) {
      isRequested = false;
      long beganNanos = System.nanoTime();
      long held = Heap.heldBytes();
      System.gc();
      endNanos = System.nanoTime();
      durationNanos = endNanos - beganNanos;
      level = Runtime.getRuntime().totalMemory() - Math.max(held, Heap.heldBytes());
    }
  }

  /**
   * Drops idle buffers and runs garbage collections until the caller's condition on free memory
   * holds, and returns whether it does. In an embedded server, does nothing and returns true.
   *
   * @param wouldBeEnough whether the condition would hold if this many more bytes of garbage were
   *     freed
   */
  public static boolean collectUnless(LongPredicate wouldBeEnough) {
    return !isRunning || wouldBeEnough.test(0) || collectUntil(wouldBeEnough);
  }

  private static synchronized boolean collectUntil(LongPredicate wouldBeEnough) {
    BooleanSupplier isEnough = () -> wouldBeEnough.test(0);
    // recheck: another thread's garbage collection may have freed enough.
    if (!isEnough.getAsBoolean()) {
      Heap.dropIdle();
    }
    // Read the accounted memory before collecting, because memory released during a garbage
    // collection may survive it.
    long counted = Heap.countedBytes();
    if (!BACKOFF.allows(usage(counted), wouldBeEnough)) {
      return isEnough.getAsBoolean();
    }
    if (!isEnough.getAsBoolean() && wouldBeEnough.test(Heap.YOUNG_BYTES)) {
      collectYoung(); // try a young collection first: it is cheap, and frees most garbage
    }
    // A second GC cycle collects floating garbage, and uncommits the regions that the first has
    // emptied.
    for (int cycles = 0; cycles < 2 && !isEnough.getAsBoolean(); cycles++) {
      collect();
      awaitMixedCollections(isEnough);
    }
    if (isEnough.getAsBoolean()) {
      return true;
    }
    BACKOFF.recordFailure(usage(counted));
    return false;
  }

  private static CollectionBackoff.Usage usage(long counted) {
    return new CollectionBackoff.Usage(System.nanoTime(), Heap.usedBytes(), counted);
  }

  /**
   * Forces G1's mixed collections, which free garbage that shares regions with live objects. They
   * run only as the young generation fills, which rarely happens when the data is in native memory,
   * so this method fills it.
   */
  private static void awaitMixedCollections(BooleanSupplier isEnough) {
    long least = Long.MAX_VALUE;
    for (int i = 0, futile = 0; i < MIXED_MAX && futile < 2 && !isEnough.getAsBoolean(); i++) {
      collectYoung();
      long used = Heap.usedBytes();
      futile = used < least - FILLER_BYTES * 16 ? 0 : futile + 1;
      least = Math.min(least, used);
    }
  }

  /** Fills the young generation until the JVM collects it. */
  private static void collectYoung() {
    WeakReference<Object> young = new WeakReference<>(new Object());
    for (long filled = 0; !young.refersTo(null) && filled < USUAL_BYTES; filled += FILLER_BYTES) {
      filler = new byte[FILLER_BYTES];
    }
  }

  private static void run() {
    HotSpotDiagnosticMXBean vm = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
    isConcurrent = vm != null && isOn(vm, "UseG1GC") && isOn(vm, "ExplicitGCInvokesConcurrent");
    isRunning = isConcurrent || (vm != null && isOn(vm, "UseSerialGC"));
    while (isConcurrent) {
      LockSupport.parkNanos(PERIOD_NANOS);
      trimIfWorthIt(Objects.requireNonNull(vm));
    }
  }

  private static boolean isOn(HotSpotDiagnosticMXBean vm, String option) {
    return Boolean.parseBoolean(vm.getVMOption(option).getValue());
  }

  private static synchronized void trimIfWorthIt(HotSpotDiagnosticMXBean vm) {
    // What a query holds is no garbage. Shrinking the heap would only make it grow again.
    long held = Heap.neededBytes();
    room = room == null ? new HeapRoom(vm) : room;
    long roomBytes =
        isRequested
            ? 0
            : room.update(System.nanoTime(), Heap.queryBytes(), held, Heap.uncommittedBytes());
    long excess = Runtime.getRuntime().totalMemory() - held - roomBytes;
    long usual = USUAL_BYTES + held / 3;
    // Slowly lower the baseline against which heap overhead is compared, so that memory that
    // survived the last garbage collection eventually triggers another one.
    level = Math.max(usual, Math.min(level - (level - usual) / 64, excess));
    long urgency =
        (excess - level) / (SLACK_BYTES + held / 32) + (isRequested ? TIME_SHARE / 4 : 0);
    if (urgency > 0 && System.nanoTime() - endNanos >= TIME_SHARE * durationNanos / urgency) {
      if (roomBytes > 0) {
        collectKeepingRoom(); // the queries' garbage brings about the mixed collections
      } else {
        collect();
        awaitMixedCollections(() -> Heap.usedBytes() - Heap.neededBytes() < usual);
      }
    }
  }
}
