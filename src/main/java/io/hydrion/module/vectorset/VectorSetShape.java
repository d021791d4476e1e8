package io.hydrion.module.vectorset;

import org.jspecify.annotations.Nullable;

/**
 * The parameters of a vector set, which are fixed when its first element is added.
 *
 * @param dimensions the dimensions of the stored vectors, after any projection
 * @param m the HNSW parameter M as requested by the client; the graph uses at most 128
 */
public record VectorSetShape(
    Quantization quantization, int dimensions, int m, @Nullable VectorProjection projection) {
  public static final int M_DEFAULT = 16;
  public static final int M_MAX = 4096;

  public VectorSpace space() {
    return quantization.space(dimensions);
  }
}
