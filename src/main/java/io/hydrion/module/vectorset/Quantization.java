package io.hydrion.module.vectorset;

import io.hydrion.module.vectorset.VectorElement.Embedding;

/** How a vector set stores components. The arithmetic is in floats, to round as Redis does. */
public enum Quantization {
  NOQUANT(0, "f32", VectorType.FLOAT32),
  Q8(1, "int8", VectorType.INT8),
  BIN(2, "bin", VectorType.BIT);

  /** The number that identifies this quantization in RDB snapshots. */
  final int id;

  private final String label;
  private final VectorType type;

  Quantization(int id, String label, VectorType type) {
    this.id = id;
    this.label = label;
    this.type = type;
  }

  /** Returns the name of this quantization in command replies. */
  public String label() {
    return label;
  }

  VectorSpace space(int dimensions) {
    return new VectorSpace(type, dimensions, VectorMetric.COSINE);
  }

  /**
   * Normalizes and quantizes a vector. A vector with non-finite components ends up similar to no
   * other vector.
   */
  public Embedding encode(float[] components) {
    float norm = norm(components);
    float range = 0;
    for (int i = 0; this == Q8 && i < components.length; i++) {
      range = Math.max(range, Math.abs(components[i]));
    }
    range /= norm;
    float steps = range == 0 ? 0 : Byte.MAX_VALUE / range;
    byte[] vector = space(components.length).blank();
    for (int i = 0; i < components.length; i++) {
      float unit = components[i] / norm;
      type.set(
          vector, i, this == Q8 ? Math.copySign(Math.round(Math.abs(unit) * steps), unit) : unit);
    }
    return embedding(vector, norm, range);
  }

  /**
   * Creates an embedding from an array that {@link VectorSpace#blank} allocated and the caller
   * filled with vector components.
   */
  Embedding embedding(byte[] vector, float norm, float range) {
    return new Embedding(
        VectorSpace.scaled(vector, this == Q8 ? range / Byte.MAX_VALUE : 1), norm, range);
  }

  /** Returns the Euclidean norm of a vector, or 1 for a zero vector. */
  private static float norm(float[] components) {
    float squares = 0;
    double wideSquares = 0;
    float group = 0;
    for (int i = 0; i < components.length; i++) {
      group += components[i] * components[i];
      wideSquares += (double) components[i] * components[i];
      // Summing in groups of four makes the result bit-identical to Redis's.
      if (i % 4 == 3 || i >= (components.length & -4)) {
        squares += group;
        group = 0;
      }
    }
    boolean fits = squares >= Float.MIN_NORMAL && squares <= Float.MAX_VALUE;
    return wideSquares == 0
        ? 1
        : (float) Math.min(Math.sqrt(fits ? squares : wideSquares), Float.MAX_VALUE);
  }

  /**
   * Reconstructs an approximation of the original vector. BIN quantization preserves only the
   * signs.
   */
  public float[] decode(Embedding embedding, int dimensions) {
    float[] components = new float[dimensions];
    for (int i = 0; i < dimensions; i++) {
      float stored = (float) type.get(embedding.vector(), i);
      components[i] =
          switch (this) {
            case NOQUANT -> stored * embedding.norm();
            case Q8 -> stored * embedding.range() / Byte.MAX_VALUE * embedding.norm();
            case BIN -> stored;
          };
    }
    return components;
  }
}
