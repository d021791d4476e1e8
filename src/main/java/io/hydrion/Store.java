package io.hydrion;

import io.hydrion.execution.dispatch.DirectAccess;
import org.jspecify.annotations.Nullable;

/**
 * Direct access to the keys of a server's database 0, without commands. It shares the keys with all
 * clients, and its changes trigger WATCH and keyspace events. When a call returns, its change is in
 * the append log, if there is one, as the settings demand; the call throws an {@link
 * java.io.UncheckedIOException} when the log fails. Thread-safe.
 */
public final class Store {
  private final DirectAccess access;

  Store(DirectAccess access) {
    this.access = access;
  }

  /**
   * The value of a key, as a new array; null when the key does not exist.
   *
   * @throws ClassCastException when the key holds another type than a string
   */
  public byte @Nullable [] get(byte[] key) {
    return access.get(key);
  }

  /**
   * Copies the value of a key into an array.
   *
   * @return the value's length, which may exceed the array's; -1 when the key does not exist
   * @throws ClassCastException when the key holds another type than a string
   */
  public int get(byte[] key, byte[] into) {
    return access.get(key, into);
  }

  /** Sets a key, and removes its expiry. */
  public void set(byte[] key, byte[] value) {
    access.set(key, value, 0);
  }

  /** Sets a key with a time to live in milliseconds, at least 1. */
  public void set(byte[] key, byte[] value, long ttlMillis) {
    if (ttlMillis < 1) {
      throw new IllegalArgumentException("ttlMillis: " + ttlMillis);
    }
    access.set(key, value, ttlMillis);
  }

  /** Deletes a key; false when it did not exist. */
  public boolean delete(byte[] key) {
    return access.delete(key);
  }

  /** Whether a key exists. */
  public boolean exists(byte[] key) {
    return access.exists(key);
  }

  /** The number of keys. */
  public long size() {
    return access.size();
  }
}
