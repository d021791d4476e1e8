package io.hydrion;

import io.hydrion.execution.dispatch.DirectAccess;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.util.Bytes;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Direct access to the keys of a server's database 0, without commands. It shares the keys with all
 * clients, and its changes trigger WATCH and keyspace events. On a node of a cluster it falls back
 * to sending commands, one at a time, so that each reaches the node that has its key. Thread-safe.
 *
 * <p>A call waits during CLIENT PAUSE, and is refused whenever a client's command would be, for
 * example with NOREPLICAS, MASTERDOWN or BUSY. It then throws a {@link CommandException}. When a
 * call returns, its change is in the append log, if there is one, as the settings demand; the call
 * throws an {@link java.io.UncheckedIOException} when the log fails.
 */
public final class Store {
  private final DirectAccess access;
  private final @Nullable Supplier<HydrionClient> cluster;

  /**
   * @param cluster supplies the client that routes commands in a cluster; null if the server is not
   *     a cluster node
   */
  Store(DirectAccess access, @Nullable Supplier<HydrionClient> cluster) {
    this.access = access;
    this.cluster = cluster;
  }

  /**
   * The value of a key, as a new array; null when the key does not exist.
   *
   * @throws CommandException.WrongType when the key holds another type than a string
   */
  public byte @Nullable [] get(byte[] key) {
    try {
      return cluster == null ? access.get(key) : (byte[]) cluster.get().call(Bytes.of("GET"), key);
    } catch (CommandError | NoMemoryException e) {
      throw refusal(e, "GET", key);
    }
  }

  /**
   * Copies the value of a key into an array.
   *
   * @return the value's length, which may exceed the array's; -1 when the key does not exist
   * @throws CommandException.WrongType when the key holds another type than a string
   */
  public int get(byte[] key, byte[] into) {
    if (cluster == null) {
      try {
        return access.get(key, into);
      } catch (CommandError e) {
        throw refusal(e, "GET", key);
      }
    }
    byte[] value = get(key);
    if (value == null) {
      return -1;
    }
    System.arraycopy(value, 0, into, 0, Math.min(value.length, into.length));
    return value.length;
  }

  /**
   * Sets a key, and removes its expiry.
   *
   * @throws CommandException.StorageFull when there is no memory, and nothing to evict
   */
  public void set(byte[] key, byte[] value) {
    put(key, value, 0);
  }

  /**
   * Sets a key with a time to live in milliseconds, at least 1.
   *
   * @throws CommandException when the time of expiry would overflow, as for {@link Long#MAX_VALUE}
   */
  public void set(byte[] key, byte[] value, long ttlMillis) {
    if (ttlMillis < 1) {
      throw new IllegalArgumentException("ttlMillis: " + ttlMillis);
    }
    put(key, value, ttlMillis);
  }

  private void put(byte[] key, byte[] value, long ttlMillis) {
    try {
      if (cluster == null) {
        access.set(key, value, ttlMillis);
      } else if (ttlMillis == 0) {
        cluster.get().call(Bytes.of("SET"), key, value);
      } else {
        cluster.get().call(Bytes.of("SET"), key, value, Bytes.of("PX"), Bytes.of("" + ttlMillis));
      }
    } catch (CommandError | NoMemoryException e) {
      throw refusal(e, "SET", key);
    }
  }

  /** Deletes a key; false when it did not exist. */
  public boolean delete(byte[] key) {
    try {
      return cluster == null ? access.delete(key) : isOne(cluster.get().call(Bytes.of("DEL"), key));
    } catch (CommandError e) {
      throw refusal(e, "DEL", key);
    }
  }

  /** Whether a key exists. */
  public boolean exists(byte[] key) {
    try {
      return cluster == null
          ? access.exists(key)
          : isOne(cluster.get().call(Bytes.of("EXISTS"), key));
    } catch (CommandError e) {
      throw refusal(e, "EXISTS", key);
    }
  }

  /**
   * The number of keys on this server only. In a cluster, use DBSIZE to count the keys of all
   * nodes.
   */
  public long size() {
    try {
      return access.size();
    } catch (CommandError e) {
      throw refusal(e, "DBSIZE", null);
    }
  }

  private static boolean isOne(@Nullable Object reply) {
    return reply instanceof Long count && count == 1;
  }

  private static CommandException refusal(
      RuntimeException cause, String operation, byte @Nullable [] key) {
    String reply = cause instanceof CommandError error ? error.getMessage() : Errors.OUT_OF_MEMORY;
    return CommandException.of(reply, operation, key);
  }
}
