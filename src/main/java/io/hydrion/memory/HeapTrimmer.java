package io.hydrion.memory;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.ManagementFactory;
import java.lang.ref.WeakReference;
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

  /** The heap may exceed what the server holds by this much more than after the last cycle. */
  private static final long SLACK_BYTES = 16L << 20;

  /** What the heap of a busy server takes besides what it holds. */
  private static final long USUAL_BYTES = Heap.YOUNG_BYTES + (32L << 20);

  /** Cycles take at most this share (one nth) of the time, unless the excess is a multiple. */
  private static final int TIME_SHARE = 20;

  /** G1 prepares its mixed collections in one, and aims for eight. */
  private static final int MIXED_MAX = 9;

  private static final int FILLER_BYTES = 64 * 1024;

  private static volatile boolean isRunning;
  private static volatile boolean isConcurrent;
  private static volatile boolean isRequested;

  // Guarded by the class's lock.
  private static long endNanos = System.nanoTime();
  private static long durationNanos;
  private static final CollectionBackoff BACKOFF = new CollectionBackoff();

  /** By how much the heap has exceeded what the server holds after the last cycle. */
  private static long level = USUAL_BYTES;

  @SuppressWarnings("unused") // so that the compiler keeps the allocation
  private static volatile byte @Nullable [] filler;

  private HeapTrimmer() {}

  /**
   * Allows collections: G1's concurrent ones, by which a thread also shrinks the heap, and those of
   * the serial collector, which has no cheaper ones.
   */
  public static void start() {
    Thread.ofPlatform().daemon().name("hydrion-heap-trimmer").start(HeapTrimmer::run);
  }

  static boolean isConcurrent() {
    return isConcurrent;
  }

  /** Whether the server has the JVM to itself, and may ask for collections. */
  public static boolean isRunning() {
    return isRunning;
  }

  /** Asks for a cycle soon, whatever it gains (MEMORY PURGE). */
  public static void request() {
    isRequested = true;
  }

  /** Runs a cycle and waits for it; does nothing in an embedded server. */
  public static synchronized void collect() {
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
   * Frees what it can until a condition holds, and returns whether it does. An embedded server
   * leaves that to the JVM, and gets true.
   *
   * @param wouldBeEnough whether the condition would hold if this many more bytes of garbage were
   *     freed
   */
  public static boolean collectUnless(LongPredicate wouldBeEnough) {
    return !isRunning || wouldBeEnough.test(0) || collectUntil(wouldBeEnough);
  }

  private static synchronized boolean collectUntil(LongPredicate wouldBeEnough) {
    BooleanSupplier isEnough = () -> wouldBeEnough.test(0);
    if (!isEnough.getAsBoolean()) { // it may have waited for another thread's collection
      Heap.dropIdle();
    }
    long counted = Heap.countedBytes(); // what is released during the cycles may survive them
    if (!BACKOFF.allows(usage(counted), wouldBeEnough)) {
      return isEnough.getAsBoolean();
    }
    if (!isEnough.getAsBoolean() && wouldBeEnough.test(Heap.YOUNG_BYTES)) {
      collectYoung(); // most garbage is there, and this takes a fraction of a cycle's time
    }
    // The second cycle finds floating garbage, and gives back what the first has emptied.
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
   * Garbage that shares regions with live objects is freed by the mixed collections that follow a
   * cycle, and these happen only as the young generation fills. A server whose data is native
   * hardly fills it, so this does.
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
      trimIfWorthIt();
    }
  }

  private static boolean isOn(HotSpotDiagnosticMXBean vm, String option) {
    return Boolean.parseBoolean(vm.getVMOption(option).getValue());
  }

  private static synchronized void trimIfWorthIt() {
    long held = Heap.heldBytes();
    long excess = Runtime.getRuntime().totalMemory() - held;
    long usual = USUAL_BYTES + held / 3;
    // The level sinks slowly, so that what survived the last cycle is looked at again.
    level = Math.max(usual, Math.min(level - (level - usual) / 64, excess));
    long urgency =
        (excess - level) / (SLACK_BYTES + held / 32) + (isRequested ? TIME_SHARE / 4 : 0);
    if (urgency > 0 && System.nanoTime() - endNanos >= TIME_SHARE * durationNanos / urgency) {
      collect();
      awaitMixedCollections(() -> Heap.usedBytes() - Heap.heldBytes() < usual);
    }
  }
}
