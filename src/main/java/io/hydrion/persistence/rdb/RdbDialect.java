package io.hydrion.persistence.rdb;

/** The encodings on which other servers disagree. Hydrion reads all of them. */
public enum RdbDialect {
  /** Redis before 8.8, and Valkey before 9.0. */
  REDIS,
  REDIS_8_8,
  VALKEY_9_0,
  VALKEY_9_1;

  /** The dialect of the version that a Valkey announces, such as 9.1.2. */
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

  /** The version in the header of such data. Valkey reads Redis's older versions as they are. */
  public int fileVersion(int neededVersion) {
    return isValkey() && neededVersion == RdbWriter.VERSION_OF_FIELD_EXPIRIES
        ? RdbVersion.VALKEY
        : neededVersion;
  }

  boolean isValkey() {
    return this == VALKEY_9_0 || this == VALKEY_9_1;
  }

  /** Whether some lengths in a listpack take a byte more than they need. */
  boolean padsListpacks() {
    return this == REDIS || this == VALKEY_9_0;
  }
}
