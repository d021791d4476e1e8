package io.hydrion.persistence.rdb;

/**
 * The variants of RDB encodings that differ between Redis and Valkey versions. Hydrion reads all of
 * them.
 */
public enum RdbDialect {
  /** The RDB encodings of Redis before 8.8 and of Valkey before 9.0. */
  REDIS,
  REDIS_8_8,
  VALKEY_9_0,
  VALKEY_9_1;

  /** Returns the RDB dialect for a Valkey version string such as 9.1.2. */
  public static RdbDialect ofValkey(String version) {
    if (version.startsWith("9.0.")) {
      return VALKEY_9_0;
    }
    return version.matches("(9|[1-9]\\d+)\\..*") ? VALKEY_9_1 : REDIS;
  }

  /** The dialect for data that needs this version of Redis's format. */
  public RdbDialect forData(int neededVersion) {
    return neededVersion >= RdbWriter.VERSION_OF_ARRAYS ? REDIS_8_8 : this;
  }

  /**
   * Returns the version to write in the RDB header for data that needs the given Redis RDB version.
   * Valkey reads Redis's older versions unchanged.
   */
  public int fileVersion(int neededVersion) {
    return isValkey() && neededVersion == RdbWriter.VERSION_OF_FIELD_EXPIRIES
        ? RdbVersion.VALKEY
        : neededVersion;
  }

  boolean isValkey() {
    return this == VALKEY_9_0 || this == VALKEY_9_1;
  }

  /**
   * Returns whether this RDB dialect encodes certain trailing lengths of listpack elements with an
   * extra byte, as servers before Redis 8.8 and Valkey 9.1 do.
   */
  boolean padsListpacks() {
    return this == REDIS || this == VALKEY_9_0;
  }
}
