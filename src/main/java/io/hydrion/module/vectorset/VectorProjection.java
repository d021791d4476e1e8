package io.hydrion.module.vectorset;

import io.hydrion.memory.Copies;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import java.io.IOException;
import java.nio.ByteBuffer;

/** The matrix of REDUCE, which maps vectors to fewer dimensions. Immutable. */
public final class VectorProjection {
  /**
   * The maximum number of entries in a new projection matrix. Projecting a vector costs one
   * multiplication per entry.
   */
  public static final int ENTRIES_MAX = 1 << 22;

  private static final int BYTES_PER_STEP = 8 * Float.BYTES;

  private final int inputs;

  /** The projection matrix as FLOAT32 values, with one row per output dimension. */
  private final byte[] matrix;

  private VectorProjection(int inputs, byte[] matrix) {
    this.inputs = inputs;
    this.matrix = matrix;
  }

  /**
   * Creates a projection from the first rows of Sylvester's Hadamard matrix, so that replicas and
   * Redis compute the same projection.
   */
  public static VectorProjection of(int inputs, int outputs) {
    int length = Float.BYTES * inputs * outputs;
    byte[] matrix = Copies.make(length, () -> new byte[length]);
    float entry = 1 / (float) Math.sqrt(inputs);
    for (int i = 0; i < inputs * outputs; i++) {
      boolean isNegative = Integer.bitCount(i / inputs & i % inputs) % 2 == 1;
      VectorType.FLOAT32.set(matrix, i, isNegative ? -entry : entry);
    }
    return new VectorProjection(inputs, matrix);
  }

  static VectorProjection load(ModuleInput in, int outputs) throws IOException {
    int inputs = VectorSetCodec.number(in.unsigned(), 1, VectorSpace.DIMENSIONS_MAX, "dimension");
    ByteBuffer matrix = in.string();
    VectorSetCodec.check(matrix.remaining() == (long) Float.BYTES * inputs * outputs, "matrix");
    return new VectorProjection(inputs, Copies.of(matrix, matrix.position(), matrix.remaining()));
  }

  void save(ModuleOutput out) throws IOException {
    out.unsigned(inputs);
    out.string(matrix, 0, matrix.length);
  }

  /** Returns the number of dimensions of the projection's input vectors. */
  public int inputs() {
    return inputs;
  }

  /** Estimates the work of {@link #apply}, in the steps of a budget. */
  public long steps() {
    return matrix.length / BYTES_PER_STEP;
  }

  long bytes() {
    return 24 + NodePage.arrayBytes(matrix.length);
  }

  public float[] apply(float[] vector) {
    float[] projected = new float[matrix.length / Float.BYTES / inputs];
    for (int row = 0; row < projected.length; row++) {
      float sum = 0;
      for (int i = 0; i < inputs; i++) {
        sum += (float) VectorType.FLOAT32.get(matrix, row * inputs + i) * vector[i];
      }
      projected[row] = sum;
    }
    return projected;
  }
}
