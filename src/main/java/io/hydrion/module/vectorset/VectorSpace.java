package io.hydrion.module.vectorset;

import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;

/**
 * Vectors of one type and length, and their distance.
 *
 * <p>A <i>vector</i> in this package is an array that a space has made, and that nobody changes. It
 * begins with the components, so {@link VectorType#get} reads them.
 *
 * @param dimensions from 1 to {@link #DIMENSIONS_MAX}
 */
public record VectorSpace(VectorType type, int dimensions, VectorMetric metric) {
  public static final int DIMENSIONS_MAX = 65_536;

  /*
   * Two numbers follow the components: a float that scales them to the length 1, and for INT8 the
   * sum of their squares. So one kernel, the inner product, serves all metrics of that type.
   */
  private static final int TRAILER = 8;

  public VectorSpace {
    if (dimensions < 1 || dimensions > DIMENSIONS_MAX) {
      throw new IllegalArgumentException("a vector has 1 to " + DIMENSIONS_MAX + " dimensions");
    }
  }

  /** The length of a client's blob, in bytes. */
  public int blobBytes() {
    return type.bytes(dimensions);
  }

  /**
   * The vector in a client's blob, from the buffer's position to its limit, which stay as they are.
   *
   * @throws IllegalArgumentException if the length is wrong, or a component is not finite
   */
  public byte[] fromBlob(ByteBuffer blob) {
    if (blob.remaining() != blobBytes()) {
      throw new IllegalArgumentException(
          "the vector has " + blob.remaining() + " bytes instead of " + blobBytes());
    }
    byte[] vector = blank();
    blob.get(blob.position(), vector, 0, blobBytes());
    return checked(vector);
  }

  /**
   * The vector with these components, rounded to the type.
   *
   * @throws IllegalArgumentException if their count is wrong, or the type cannot hold one
   */
  public byte[] fromNumbers(double... numbers) {
    if (numbers.length != dimensions) {
      throw new IllegalArgumentException(
          "the vector has " + numbers.length + " components instead of " + dimensions);
    }
    byte[] vector = blank();
    for (int i = 0; i < dimensions; i++) {
      if (!type.admits(numbers[i])) {
        throw new IllegalArgumentException(numbers[i] + " is not of the type " + type);
      }
      type.set(vector, i, numbers[i]);
    }
    return checked(vector);
  }

  private byte[] checked(byte[] vector) {
    double squares = 0;
    for (int i = 0; i < dimensions; i++) {
      double component = type.get(vector, i);
      if (!Double.isFinite(component)) {
        throw new IllegalArgumentException("the vector has a component that is not finite");
      }
      squares += component * component;
    }
    Bytes.putInt(vector, vector.length - Integer.BYTES, (int) squares);
    return scaled(vector, squares == 0 ? 0 : (float) (1 / Math.sqrt(squares)));
  }

  /** An array whose components are yet to be set. */
  byte[] blank() {
    return new byte[blobBytes() + TRAILER];
  }

  /** Completes a {@link #blank} for the cosine, with the factor that gives it the length 1. */
  static byte[] scaled(byte[] vector, float scale) {
    Bytes.putInt(vector, vector.length - TRAILER, Float.floatToRawIntBits(scale));
    return vector;
  }

  /** The distance of two vectors. It is never NaN: what overflows is infinitely far. */
  public float distance(byte[] a, byte[] b) {
    float distance =
        switch (metric) {
          case L2 -> squaredDistance(a, b);
          case IP -> 1 - dot(a, b);
          case COSINE -> Math.min(2, Math.max(0, cosineDistance(a, b)));
        };
    return Float.isNaN(distance) ? Float.POSITIVE_INFINITY : distance;
  }

  private float cosineDistance(byte[] a, byte[] b) {
    return type == VectorType.BIT
        ? 2f * DistanceKernels.differentBits(a, b, blobBytes()) / dimensions
        : 1 - dot(a, b) * (scale(a) * scale(b));
  }

  private float dot(byte[] a, byte[] b) {
    DistanceKernels kernels = KernelChoice.best();
    return type == VectorType.INT8
        ? (float) kernels.dotOfBytes(a, b, 0, dimensions)
        : kernels.sum(false, type, a, b, dimensions);
  }

  private float squaredDistance(byte[] a, byte[] b) {
    DistanceKernels kernels = KernelChoice.best();
    return type == VectorType.INT8
        ? (float) (squares(a) + squares(b) - 2L * kernels.dotOfBytes(a, b, 0, dimensions))
        : kernels.sum(true, type, a, b, dimensions);
  }

  private static float scale(byte[] vector) {
    return Float.intBitsToFloat(Bytes.getInt(vector, vector.length - TRAILER));
  }

  private static long squares(byte[] vector) {
    return Bytes.getInt(vector, vector.length - Integer.BYTES);
  }
}
