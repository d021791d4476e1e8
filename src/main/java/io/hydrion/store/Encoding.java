package io.hydrion.store;

/** The memory layout of a value. */
public enum Encoding {
  /** Bytes. */
  RAW(0),
  /** A signed 64-bit integer, stored in decimal. */
  INT(1),
  /**
   * Bytes that have been appended to or partially written: OBJECT ENCODING says raw at any length.
   */
  EDITED(2),
  /** The elements of a collection, concatenated. */
  PACKED(3),
  /** The sorted elements of a set of integers, each in the same number of bytes. */
  INTEGERS(4),
  /** A root that refers to blocks outside the record ({@link OverflowBlocks}). */
  LINKED(5),
  /** An object's handle of 4 bytes, then the name of its type. */
  HANDLE(6),
  /** Bytes, followed beyond the value's length by a media type: its length (2 bytes) and text. */
  TYPED(7),
  /** The stub of a value that is on disk; see {@link ColdRecord}. */
  COLD(8),
  /** A compressed string; see {@link ColdRecord}. */
  COMPRESSED(9);

  private static final Encoding[] BY_ID = new Encoding[16];

  static {
    for (Encoding encoding : values()) {
      BY_ID[encoding.id] = encoding;
    }
  }

  private final int id;

  Encoding(int id) {
    this.id = id;
  }

  /** The number of the encoding in a record, 0 to 15. */
  public int id() {
    return id;
  }

  static Encoding of(int id) {
    return BY_ID[id];
  }
}
