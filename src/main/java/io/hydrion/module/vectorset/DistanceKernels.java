package io.hydrion.module.vectorset;

import io.hydrion.util.Bytes;

/**
 * The inner loops of distances, in plain Java, over the components from one index to before
 * another. On Java 25, {@code SimdKernels} overrides them with the Vector API.
 */
class DistanceKernels {
  private static final String VECTOR_API = "jdk.incubator.vector";

  /** Chosen when the first distance is needed. */
  private static final class Best {
    static final DistanceKernels KERNELS = choose();
  }

  static DistanceKernels best() {
    return Best.KERNELS;
  }

  /*
   * With --add-modules, the JVM prints a warning and starts without its cached module graph. So the
   * launcher only exports the package with which the JDK loads its own modules late.
   */
  private static DistanceKernels choose() {
    String mode = System.getProperty("java.vm.info", "");
    if (mode.contains("emulated-client") || mode.contains("interpreted")) {
      return new DistanceKernels(); // without C2, the Vector API is far slower than plain loops
    }
    try {
      if (ModuleLayer.boot().findModule(VECTOR_API).isEmpty()) {
        Class.forName("jdk.internal.module.Modules")
            .getMethod("loadModule", String.class)
            .invoke(null, VECTOR_API);
      }
      return Class.forName(DistanceKernels.class.getPackageName() + ".SimdKernels")
          .asSubclass(DistanceKernels.class)
          .getDeclaredConstructor()
          .newInstance();
    } catch (ReflectiveOperationException | LinkageError e) {
      return new DistanceKernels();
    }
  }

  float dot(VectorType type, byte[] a, byte[] b, int from, int to) {
    int i = from;
    double sum = 0;
    if (type == VectorType.FLOAT32) {
      float even = 0;
      float odd = 0;
      for (; i + 4 <= to; i += 4) {
        even += single(a, i) * single(b, i) + single(a, i + 2) * single(b, i + 2);
        odd += single(a, i + 1) * single(b, i + 1) + single(a, i + 3) * single(b, i + 3);
      }
      sum = even + odd;
    }
    for (; i < to; i++) {
      sum += type.get(a, i) * type.get(b, i);
    }
    return (float) sum;
  }

  float squaredDistance(VectorType type, byte[] a, byte[] b, int from, int to) {
    int i = from;
    double sum = 0;
    if (type == VectorType.FLOAT32) {
      float even = 0;
      float odd = 0;
      for (; i + 4 <= to; i += 4) {
        even += squaredGap(a, b, i) + squaredGap(a, b, i + 2);
        odd += squaredGap(a, b, i + 1) + squaredGap(a, b, i + 3);
      }
      sum = even + odd;
    }
    for (; i < to; i++) {
      double gap = type.get(a, i) - type.get(b, i);
      sum += gap * gap;
    }
    return (float) sum;
  }

  int dotOfBytes(byte[] a, byte[] b, int from, int to) {
    int sum = 0;
    for (int i = from; i < to; i++) {
      sum += a[i] * b[i];
    }
    return sum;
  }

  /** The Hamming distance of this many bytes, which are whole words. */
  static int differentBits(byte[] a, byte[] b, int length) {
    int count = 0;
    for (int at = 0; at < length; at += Long.BYTES) {
      count += Long.bitCount(Bytes.getLong(a, at) ^ Bytes.getLong(b, at));
    }
    return count;
  }

  private static float squaredGap(byte[] a, byte[] b, int i) {
    float gap = single(a, i) - single(b, i);
    return gap * gap;
  }

  private static float single(byte[] vector, int i) {
    return Float.intBitsToFloat(Bytes.getInt(vector, Float.BYTES * i));
  }
}
