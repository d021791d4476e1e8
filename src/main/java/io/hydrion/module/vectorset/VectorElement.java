package io.hydrion.module.vectorset;

import org.jspecify.annotations.Nullable;

/**
 * A member of a vector set. Nobody changes its arrays.
 *
 * @param attribute any text, usually a JSON object; null if it has none, never empty
 */
public record VectorElement(byte[] name, byte @Nullable [] attribute, Embedding embedding) {
  /**
   * A vector as a set stores it: scaled to the length 1, and then quantized.
   *
   * @param vector of the set's space
   * @param norm the length that it had
   * @param range with Q8, the component that 127 stands for; else 0
   */
  public record Embedding(byte[] vector, float norm, float range) {}

  /** The same with another attribute; an empty one is none. */
  public VectorElement withAttribute(byte[] text) {
    return new VectorElement(name, text.length == 0 ? null : text, embedding);
  }

  /** The heap that it takes, without its vector. */
  long bytes() {
    return 48
        + NodePage.arrayBytes(name.length)
        + (attribute == null ? 0 : NodePage.arrayBytes(attribute.length));
  }
}
