package io.hydrion.persistence.rdb.encoding;

/** Reads the elements of one of Redis's packed encodings, and validates it. */
public interface PackedInput {
  /**
   * Reads the next element.
   *
   * @return false at the end, when the encoding has been validated to its last byte
   */
  boolean next(RdbString s);

  /** Reads an element that must be there. */
  default void require(RdbString s) {
    if (!next(s)) {
      throw new RdbFormatException("integrity check failed: an element is missing");
    }
  }
}
