package io.hydrion.module.vectorset;

/** How the distance of two vectors is measured; less is nearer. */
public enum VectorMetric {
  /** The square of the Euclidean distance. */
  L2,

  /** One minus the inner product. It may be negative. */
  IP,

  /** One minus the cosine of the angle, from 0 to 2. A zero vector is at 1 from any vector. */
  COSINE
}
