package io.hydrion.persistence.rdb;

import io.hydrion.util.Bytes;
import java.util.Locale;

/**
 * The versions of the RDB format. Redis counts them from 1 on; Valkey left that format with its
 * release 9.0 and counts from 80 on, so that the number alone tells the two apart.
 */
public final class RdbVersion {
  /** The RDB version of Valkey 9.0, the first in Valkey's own numbering. */
  public static final int VALKEY = 80;

  /** The version of Redis 8.10, which adds hash templates. */
  private static final int REDIS_8_10 = 15;

  /** The highest possible RDB version, because Valkey's header has three digits for it. */
  private static final int MAX = 999;

  private RdbVersion() {}

  /**
   * Whether a number can be a version. New versions add types and opcodes but do not change the old
   * ones, so any version can be read until one of those additions occurs.
   */
  public static boolean isValid(int version) {
    return version <= MAX;
  }

  /** Whether a version may have types and opcodes that are not known here. */
  static boolean mayHaveUnknownTypes(int version) {
    return version > (isValkey(version) ? VALKEY : REDIS_8_10);
  }

  /** Whether a version is that of Redis 8.10, or of a later Redis. */
  public static boolean hasTemplates(int version) {
    return version >= REDIS_8_10 && !isValkey(version);
  }

  static boolean isValkey(int version) {
    return version >= VALKEY;
  }

  /** Returns the magic string and version number that start an RDB file. */
  static byte[] header(int version) {
    return Bytes.of(
        String.format(Locale.ROOT, isValkey(version) ? "VALKEY%03d" : "REDIS%04d", version));
  }
}
