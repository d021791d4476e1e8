package io.hydrion.module.vectorset;

import java.util.List;
import java.util.function.ToDoubleFunction;

/**
 * Selects the fastest available {@link DistanceKernels}. Until it is JIT-compiled, Vector API code
 * is a thousand times slower than plain loops. The first distance computation therefore starts a
 * thread that loads and warms up that code, and plain loops are used meanwhile.
 */
final class KernelChoice {
  /*
   * Adding the Vector API with --add-modules makes the JVM print a warning at each start. Instead,
   * the launcher exports the JDK-internal package that can load modules at run time.
   *
   * With AVX2, the Vector API computes a cosine of 784 components five to nine times as fast as
   * plain loops.
   */
  private static final String VECTOR_API = "jdk.incubator.vector";
  private static final String LOADER_PACKAGE = "jdk.internal.module";

  private static final long WARM_UP_NANOS_MAX = 30_000_000_000L;
  private static final DistanceKernels PLAIN = new DistanceKernels();
  private static volatile DistanceKernels best = PLAIN;

  static {
    String mode = System.getProperty("java.vm.info", "");
    boolean hasC2 = !mode.contains("emulated-client") && !mode.contains("interpreted");
    if (hasC2 && mayLoad()) {
      Thread.ofPlatform().name("hydrion-kernels").daemon().start(KernelChoice::warmUp);
    }
  }

  private KernelChoice() {}

  static DistanceKernels best() {
    return best;
  }

  /** Whether the JVM's options allow the Vector API. */
  static boolean mayLoad() {
    return ModuleLayer.boot().findModule(VECTOR_API).isPresent()
        || Object.class.getModule().isExported(LOADER_PACKAGE, KernelChoice.class.getModule());
  }

  /**
   * Loads the distance kernels that use the Vector API, or returns the plain ones if the JVM or CPU
   * does not support them.
   */
  static synchronized DistanceKernels load() {
    try {
      if (ModuleLayer.boot().findModule(VECTOR_API).isEmpty()) {
        Class.forName(LOADER_PACKAGE + ".Modules")
            .getMethod("loadModule", String.class)
            .invoke(null, VECTOR_API);
      }
      return Class.forName(KernelChoice.class.getPackageName() + ".SimdKernels")
          .asSubclass(DistanceKernels.class)
          .getDeclaredConstructor()
          .newInstance();
    } catch (ReflectiveOperationException | LinkageError e) {
      return PLAIN;
    }
  }

  private static void warmUp() {
    DistanceKernels simd = load();
    byte[] vector = new byte[1024];
    List<ToDoubleFunction<DistanceKernels>> uses =
        List.of(
            kernels ->
                kernels.dotOfBytes(vector, vector, 0, 3)
                    + kernels.dotOfBytes(vector, vector, 0, 520),
            kernels -> bothSums(kernels, VectorType.FLOAT32, vector),
            kernels ->
                bothSums(kernels, VectorType.FLOAT16, vector)
                    + bothSums(kernels, VectorType.BFLOAT16, vector));
    long began = System.nanoTime();
    for (ToDoubleFunction<DistanceKernels> use : uses) {
      while (simd != PLAIN && nanos(use, simd) >= nanos(use, PLAIN)) {
        if (System.nanoTime() - began > WARM_UP_NANOS_MAX) {
          return;
        }
      }
    }
    best = simd;
  }

  private static double bothSums(DistanceKernels kernels, VectorType type, byte[] vector) {
    return kernels.sum(true, type, vector, vector, 128)
        + kernels.sum(false, type, vector, vector, 128);
  }

  /**
   * Returns the fastest of several timed runs, so that preemption by other threads does not distort
   * the measurement.
   */
  private static long nanos(ToDoubleFunction<DistanceKernels> use, DistanceKernels kernels) {
    long least = Long.MAX_VALUE;
    for (int i = 0; i < 20; i++) {
      long began = System.nanoTime();
      double zero = use.applyAsDouble(kernels);
      least = Math.min(least, System.nanoTime() - began + (long) zero);
    }
    return least;
  }
}
