package io.hydrion.module.vectorset;

import org.jspecify.annotations.Nullable;

/**
 * What the first element of a vector set decides for all.
 *
 * @param dimensions of the stored vectors, after the projection
 * @param m as the client has asked for it; the graph uses at most 128
 */
public record VectorSetShape(
    Quantization quantization, int dimensions, int m, @Nullable VectorProjection projection) {
  public static final int M_DEFAULT = 16;
  public static final int M_MAX = 4096;

  public VectorSpace space() {
    return quantization.space(dimensions);
  }
}
