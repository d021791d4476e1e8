package io.hydrion.module.vectorset;

import io.hydrion.util.Bytes;

/**
 * The inner loops of vector distance computations, in plain Java. {@code SimdKernels} overrides
 * them on Java 25 with bit-identical results; {@link KernelChoice} selects the implementation.
 */
class DistanceKernels {
  /**
   * The number of vector components that a distance computation sums per block: two for each of
   * eight SIMD lanes.
   */
  static final int BLOCK = 16;

  /**
   * Returns the sum of the squared differences of two vectors' components if {@code ofGaps} is set,
   * otherwise their dot product.
   */
  final float sum(boolean ofGaps, VectorType type, byte[] a, byte[] b, int dimensions) {
    boolean hasBlocks =
        type == VectorType.FLOAT32 || type == VectorType.FLOAT16 || type == VectorType.BFLOAT16;
    int end = hasBlocks ? dimensions & -BLOCK : 0;
    double sum = end == 0 ? 0 : sumOfBlocks(ofGaps, type, a, b, end);
    for (int i = end; i < dimensions; i++) {
      double x = type.get(a, i);
      double y = type.get(b, i);
      sum += ofGaps ? (x - y) * (x - y) : x * y;
    }
    return (float) sum;
  }

  /**
   * Sums the squared differences or the products of the vector components before {@code end}, which
   * is a multiple of the block size.
   */
  float sumOfBlocks(boolean ofGaps, VectorType type, byte[] a, byte[] b, int end) {
    int stride = type == VectorType.FLOAT32 ? 1 : 2;
    int second = type == VectorType.FLOAT32 ? BLOCK / 2 : 1;
    float[] lanes = new float[BLOCK / 2];
    for (int block = 0; block < end; block += BLOCK) {
      for (int lane = 0; lane < BLOCK / 2; lane++) {
        int i = block + stride * lane;
        lanes[lane] += term(ofGaps, type, a, b, i) + term(ofGaps, type, a, b, i + second);
      }
    }
    return ((lanes[0] + lanes[1]) + (lanes[2] + lanes[3]))
        + ((lanes[4] + lanes[5]) + (lanes[6] + lanes[7]));
  }

  private static float term(boolean ofGaps, VectorType type, byte[] a, byte[] b, int i) {
    float x = component(type, a, i);
    float y = component(type, b, i);
    return ofGaps ? (x - y) * (x - y) : x * y;
  }

  /**
   * Reads a floating-point vector component like {@link VectorType#get}, but avoids that method's
   * switch.
   */
  private static float component(VectorType type, byte[] vector, int i) {
    return type == VectorType.FLOAT32
        ? Float.intBitsToFloat(Bytes.getInt(vector, Float.BYTES * i))
        : type == VectorType.FLOAT16
            ? Float.float16ToFloat((short) Bytes.getShort(vector, 2 * i))
            : Float.intBitsToFloat(Bytes.getShort(vector, 2 * i) << 16);
  }

  /** Returns the inner product of the signed bytes in the index range [from, to). */
  int dotOfBytes(byte[] a, byte[] b, int from, int to) {
    int sum = 0;
    for (int i = from; i < to; i++) {
      sum += a[i] * b[i];
    }
    return sum;
  }

  /**
   * Returns the Hamming distance of the first {@code length} bytes. The length must be a multiple
   * of 8.
   */
  static int differentBits(byte[] a, byte[] b, int length) {
    int count = 0;
    for (int at = 0; at < length; at += Long.BYTES) {
      count += Long.bitCount(Bytes.getLong(a, at) ^ Bytes.getLong(b, at));
    }
    return count;
  }
}
