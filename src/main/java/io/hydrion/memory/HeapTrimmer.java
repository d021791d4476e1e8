package io.hydrion.memory;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.ManagementFactory;
import java.lang.ref.WeakReference;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Returns unused heap to the operating system, in a server that has the JVM to itself. G1 does that
 * only in a concurrent cycle, and by itself starts none while the heap may still grow. Clients are
 * served during such a cycle. An embedded server never starts this. Thread-safe.
 */
public final class HeapTrimmer {
  private static final long PERIOD_NS = 100_000_000;
  private static final long FUTILE_NS = 1_000_000_000;

  /** The heap may exceed what the server holds by this much more than after the last cycle. */
  private static final long SLACK_BYTES = 16L << 20;

  /** Less floating garbage is not worth a second cycle. */
  private static final long FLOATING_MIN = 3L << 20;

  /** The smallest heap, as the launcher sets it. */
  private static final long USUAL_BYTES = 64L << 20;

  /** Cycles take at most this share (one nth) of the time, unless the excess is a multiple. */
  private static final int TIME_SHARE = 20;

  /** G1 prepares its mixed collections in one, and aims for eight. */
  private static final int MIXED_MAX = 9;

  private static final int FILLER_BYTES = 64 * 1024;

  private static final AtomicLong DROPPED = new AtomicLong();
  private static volatile boolean isRequested;
  private static volatile @Nullable HeapCompaction compaction;

  // As of the end of the last cycle; guarded by the class's lock.
  private static long endNs = System.nanoTime() - FUTILE_NS;
  private static long durationNs;
  private static long level = Long.MAX_VALUE;
  private static long unaccounted;

  /**
   * What was dropped before the last cycle. It may have survived as floating garbage: a dead old
   * object keeps a young one alive, and young objects are roots of the marking.
   */
  private static long floating;

  /** How many collections may still follow the last cycle. */
  private static int mixedLeft;

  @SuppressWarnings("unused") // so that the compiler keeps the allocation
  private static volatile byte @Nullable [] filler;

  private HeapTrimmer() {}

  /** Starts the thread, which ends at once unless the JVM collects concurrently on request. */
  public static void start() {
    Thread.ofPlatform().daemon().name("hydrion-heap-trimmer").start(HeapTrimmer::run);
  }

  /** Whether {@link #awaitCycle} can do anything. */
  public static boolean isRunning() {
    return compaction != null;
  }

  /** Asks for a cycle soon, whatever it gains (MEMORY PURGE). */
  public static void request() {
    isRequested = true;
  }

  /** See {@link HeapCompaction#prepare}. */
  static void prepareFor(long bytes) {
    HeapCompaction current = compaction;
    if (current != null) {
      current.prepare(bytes);
    }
  }

  /** Records that large arrays have been dropped. */
  static void recordGarbage(long bytes) {
    DROPPED.addAndGet(bytes);
  }

  /**
   * Runs a concurrent cycle and waits for it, unless the last one was less than a second ago and
   * too little has become garbage since.
   *
   * @param bytes how much the caller hopes to gain
   */
  public static synchronized void awaitCycle(long bytes) {
    long garbage =
        Math.max(DROPPED.get() + floating, Heap.usedBytes() - Heap.heldBytes() - unaccounted);
    if (isRunning() && (garbage >= bytes / 2 || System.nanoTime() - endNs >= FUTILE_NS)) {
      cycle();
    }
  }

  /** Runs a concurrent cycle and waits for it, however recent the last one is. */
  public static synchronized void awaitNewCycle() {
    if (isRunning()) {
      cycle();
    }
  }

  /**
   * Lets the last cycle finish its work. Garbage that shares regions with live objects is freed by
   * the mixed collections that follow a cycle, and these happen only as the young generation fills.
   * A server that waits for memory does not fill it, so this does.
   *
   * @param isEnough asked after each collection
   */
  static synchronized void awaitMixedCollections(BooleanSupplier isEnough) {
    long least = Long.MAX_VALUE;
    for (int futile = 0; mixedLeft > 0 && futile < 2 && !isEnough.getAsBoolean(); mixedLeft--) {
      WeakReference<Object> young = new WeakReference<>(new Object());
      for (long filled = 0; !young.refersTo(null) && filled < USUAL_BYTES; filled += FILLER_BYTES) {
        filler = new byte[FILLER_BYTES];
      }
      long used = Heap.usedBytes();
      futile = used < least - FILLER_BYTES * 16 ? 0 : futile + 1;
      least = Math.min(least, used);
      unaccounted = Math.min(unaccounted, used - Heap.heldBytes());
    }
    mixedLeft = isEnough.getAsBoolean() ? mixedLeft : 0;
  }

  private static void run() {
    HotSpotDiagnosticMXBean vm = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
    if (vm == null
        || !isOn(vm, "UseG1GC")
        || !isOn(vm, "ExplicitGCInvokesConcurrent")
        || isOn(vm, "DisableExplicitGC")) {
      return;
    }
    HeapCompaction own = new HeapCompaction(vm);
    compaction = own;
    while (isRunning()) {
      if (own.tick()) {
        request();
      }
      trimIfWorthIt();
      LockSupport.parkNanos(PERIOD_NS);
    }
  }

  private static boolean isOn(HotSpotDiagnosticMXBean vm, String option) {
    return Boolean.parseBoolean(vm.getVMOption(option).getValue());
  }

  private static synchronized void trimIfWorthIt() {
    long held = Heap.heldBytes();
    long excess = Runtime.getRuntime().totalMemory() - held;
    long usual = USUAL_BYTES + held / 50;
    // The level sinks slowly, so that what survived the last cycle is looked at again.
    level = Math.min(level - Math.max(0, level - usual) / 64, excess);
    long slack = SLACK_BYTES + held / 128;
    // Dropped slabs are a sure gain, also those that have raised the level during the last cycle.
    long sure = DROPPED.get() / (2 * slack) * TIME_SHARE / 2;
    long urgency = (excess - level) / slack + sure + (isRequested ? TIME_SHARE / 4 : 0);
    if (urgency > 0 && System.nanoTime() - endNs >= TIME_SHARE * durationNs / urgency) {
      cycle();
    }
  }

  private static void cycle() {
    isRequested = false;
    long dropped = DROPPED.getAndSet(0);
    floating = dropped < FLOATING_MIN ? 0 : dropped;
    long beganNs = System.nanoTime();
    long heldBefore = Heap.heldBytes();
    System.gc(); // concurrent, as run has checked
    mixedLeft = MIXED_MAX;
    endNs = System.nanoTime();
    durationNs = endNs - beganNs;
    long held = Math.max(heldBefore, Heap.heldBytes());
    level = Runtime.getRuntime().totalMemory() - held;
    unaccounted = Heap.usedBytes() - held;
  }
}
