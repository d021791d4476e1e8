package io.hydrion.module.vectorset;

import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;

/**
 * Encodes vectors of one component type and dimension, and computes their distances.
 *
 * <p>A <i>vector</i> in this package is an immutable byte array created by this class. It begins
 * with the components, so {@link VectorType#get} can read them.
 *
 * @param dimensions from 1 to {@link #DIMENSIONS_MAX}
 */
public record VectorSpace(VectorType type, int dimensions, VectorMetric metric) {
  public static final int DIMENSIONS_MAX = 65_536;

  /*
   * Two numbers follow a vector's components: a float factor that normalizes the vector, and for
   * INT8 the sum of the squared components. With these, all INT8 metrics can be derived from the
   * inner product.
   */
  private static final int TRAILER = 8;

  public VectorSpace {
    if (dimensions < 1 || dimensions > DIMENSIONS_MAX) {
      throw new IllegalArgumentException("a vector has 1 to " + DIMENSIONS_MAX + " dimensions");
    }
  }

  /** Returns the length in bytes of a vector in the binary form that clients send. */
  public int blobBytes() {
    return type.bytes(dimensions);
  }

  /**
   * Creates a vector from the remaining bytes of a client's blob, without changing the buffer's
   * position or limit.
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

  /** Allocates a vector whose components the caller must set. */
  byte[] blank() {
    return new byte[blobBytes() + TRAILER];
  }

  /**
   * Stores the normalization factor, which cosine distances need, in a vector allocated by {@link
   * #blank}.
   */
  static byte[] scaled(byte[] vector, float scale) {
    Bytes.putInt(vector, vector.length - TRAILER, Float.floatToRawIntBits(scale));
    return vector;
  }

  /** Returns the distance between two vectors. An overflow yields infinity, never NaN. */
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
