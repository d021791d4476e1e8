package io.hydrion.util;

/** Tells tables from other strings, in constant time. {@code TableLog} describes the format. */
public final class TableHeader {
  /** "HYL" and the version of the format. */
  public static final int MAGIC = 0x01_4c_59_48;

  /** The bytes of a part besides its body: a length before it and a seal behind it. */
  public static final int FRAME = 24;

  private TableHeader() {}

  /**
   * Whether bytes begin with a table's definition: a length that fits, the magic number, and a seal
   * that points back at the start. Of random strings, fewer than one in 2^64 do.
   */
  public static boolean matches(byte[] a, int off, int len) {
    if (len < FRAME + 4 || Bytes.getInt(a, off + 4) != MAGIC) {
      return false;
    }
    int body = Bytes.getInt(a, off);
    return body >= 4 && body <= len - FRAME && Bytes.getInt(a, off + 4 + body) == 0;
  }
}
