package io.hydrion.store;

/** The memory layout of a value. */
public enum Encoding {
  /** A string stored as plain bytes. */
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
  /**
   * A large collection: the record holds only a root, which points to {@link OverflowBlocks}
   * outside the record.
   */
  LINKED(5),
  /** A heap object: the record holds its 4-byte handle, followed by the name of its type. */
  HANDLE(6),
  /**
   * A string followed by a media type (a 2-byte length and the text), which is not included in the
   * value's length.
   */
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
