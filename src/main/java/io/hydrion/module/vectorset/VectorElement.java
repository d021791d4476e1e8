package io.hydrion.module.vectorset;

import org.jspecify.annotations.Nullable;

/**
 * A member of a vector set. Its arrays must not be modified.
 *
 * @param attribute any text, usually a JSON object; null if it has none, never empty
 */
public record VectorElement(byte[] name, byte @Nullable [] attribute, Embedding embedding) {
  /**
   * A vector as stored in a vector set: normalized to length 1, then quantized.
   *
   * @param vector the components, encoded by the set's {@link VectorSpace}
   * @param norm the length before normalization
   * @param range with Q8 quantization, the component value that 127 represents; otherwise 0
   */
  public record Embedding(byte[] vector, float norm, float range) {}

  /**
   * Returns a copy of this element with the given attribute. An empty text removes the attribute.
   */
  public VectorElement withAttribute(byte[] text) {
    return new VectorElement(name, text.length == 0 ? null : text, embedding);
  }

  /** Returns the element's heap size, excluding its vector. */
  long bytes() {
    return 48
        + NodePage.arrayBytes(name.length)
        + (attribute == null ? 0 : NodePage.arrayBytes(attribute.length));
  }
}
