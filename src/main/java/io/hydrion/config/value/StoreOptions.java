package io.hydrion.config.value;

import io.hydrion.util.Bytes;
import io.hydrion.util.text.CNumbers;
import java.util.Arrays;
import java.util.List;

/**
 * The settings of a named store.
 *
 * @param maxmemory its limit in bytes; 0: only the server's
 * @param policy its eviction policy, with parameters; {@link #AUTOMATIC} if it names none
 * @param ttlSeconds the lifetime of keys that are written without one; 0: they do not expire
 * @param maxdisk the limit of its values on disk in bytes; 0: none
 * @param persists whether its keys are written to snapshots and the append log
 */
public record StoreOptions(
    long maxmemory,
    String policy,
    long ttlSeconds,
    Engine engine,
    long maxdisk,
    Compression compression,
    boolean persists) {
  /**
   * Selects the server's eviction policy or, for a store with its own memory limit, the default
   * store policy.
   */
  public static final String AUTOMATIC = "auto";

  /** The options of a plain database, with no limit, default TTL or compression. */
  public static final StoreOptions PLAIN =
      new StoreOptions(0, AUTOMATIC, 0, Engine.MEMORY, 0, Compression.NONE, true);

  private static final long TTL_MAX = 100L * 366 * 24 * 3600;
  private static final int POLICY_LENGTH_MAX = 256;

  /** Where cold data goes. */
  public enum Engine {
    /** Cold data is evicted. */
    MEMORY,
    /** Cold values move to disk, while their keys stay in memory. */
    HYBRID,
    /** Cold keys and their values move to disk. */
    DISK
  }

  /** The compression codecs. Do not reorder: the ordinals are stored with compressed values. */
  public enum Compression {
    NONE,
    LZ4,
    ZSTD,
    BROTLI
  }

  /**
   * Returns a copy of these options with the given changes.
   *
   * @param words pairs of a name and a value, as in STORE.CREATE
   * @throws IllegalArgumentException with a message for the client
   */
  public StoreOptions with(List<String> words) {
    require(words.size() % 2 == 0, "an option of a store lacks its value");
    long memory = maxmemory;
    String evicts = policy;
    long ttl = ttlSeconds;
    Engine kind = engine;
    long disk = maxdisk;
    Compression codec = compression;
    boolean isSaved = persists;
    for (int i = 0; i < words.size(); i += 2) {
      String name = Bytes.upper(words.get(i));
      String value = Bytes.lower(words.get(i + 1));
      switch (name) {
        case "MAXMEMORY" -> memory = bytes(name, value);
        case "POLICY" -> evicts = value;
        case "TTL" -> ttl = value.matches("\\d{1,10}") ? Long.parseLong(value) : -1;
        case "ENGINE" -> kind = choice(name, value, Engine.values());
        case "MAXDISK" -> disk = bytes(name, value);
        case "COMPRESSION" -> codec = choice(name, value, Compression.values());
        case "PERSIST" -> isSaved = choice(name, value, new String[] {"yes", "no"}).equals("yes");
        default ->
            throw new IllegalArgumentException(
                "the options of a store are MAXMEMORY, POLICY, TTL, ENGINE, MAXDISK, COMPRESSION"
                    + " and PERSIST");
      }
    }
    require(ttl >= 0 && ttl <= TTL_MAX, "TTL must be a number of seconds, 100 years at most");
    require(evicts.length() <= POLICY_LENGTH_MAX, "POLICY is too long");
    require(kind == Engine.MEMORY || memory > 0, "ENGINE " + text(kind) + " needs MAXMEMORY");
    require(kind != Engine.MEMORY || disk == 0, "MAXDISK needs ENGINE hybrid or disk");
    return new StoreOptions(memory, evicts, ttl, kind, disk, codec, isSaved);
  }

  private static void require(boolean holds, String message) {
    if (!holds) {
      throw new IllegalArgumentException(message);
    }
  }

  private static long bytes(String name, String value) {
    long bytes = CNumbers.parseMemory(value).orElse(-1);
    require(bytes >= 0 && !value.isEmpty(), name + " must be a number of bytes, such as 100mb");
    return bytes;
  }

  private static <T> T choice(String name, String value, T[] choices) {
    List<String> texts = Arrays.stream(choices).map(StoreOptions::text).toList();
    require(texts.contains(value), name + " must be one of " + String.join(", ", texts));
    return choices[texts.indexOf(value)];
  }

  private static String text(Object choice) {
    return Bytes.lower(choice.toString());
  }

  /** All options in the form that {@link #with} takes, with names in lower case. */
  public List<String> words() {
    return List.of(
        "maxmemory", Long.toString(maxmemory),
        "policy", policy,
        "ttl", Long.toString(ttlSeconds),
        "engine", text(engine),
        "maxdisk", Long.toString(maxdisk),
        "compression", text(compression),
        "persist", persists ? "yes" : "no");
  }
}
