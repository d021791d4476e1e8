package io.hydrion.store.tier;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A sorted map of bytes that holds the cold data of all stores with ENGINE hybrid or disk. Keys are
 * compared as unsigned bytes, and have up to 64. Values have less than 1 MiB; they come
 * checksummed, compressed and encrypted. No array is changed once it has been passed or returned.
 *
 * <p>Nothing has to survive a crash: the server then starts with an empty directory, and fills it
 * from its snapshot and log. What is there at {@link #close} must be there at the next open.
 *
 * <p>Implementations are thread-safe. Writes and single reads may come under the locks of keys, and
 * should not wait for the disk. Calls after {@link #close} throw an {@link IOException}.
 */
public interface StorageEngine extends Closeable {
  /** Opens engines. Found by {@link java.util.ServiceLoader}. */
  interface Provider {
    /** The value of the directive storage-engine, in lower case. */
    String name();

    /**
     * @param directory exists, and belongs to the engine alone
     * @param memoryBytes about how much memory the engine may use
     */
    StorageEngine open(Path directory, long memoryBytes) throws IOException;
  }

  /** Reads entries. */
  interface Reader {
    /** A scan should stop once its values have this many bytes. */
    int SCAN_BYTES = 256 * 1024;

    /** Whether more entries may follow those that a scan has returned. */
    static boolean isFull(List<Map.Entry<byte[], byte[]>> batch, int limit) {
      long bytes = 0;
      for (Map.Entry<byte[], byte[]> entry : batch) {
        bytes += entry.getValue().length;
      }
      return batch.size() >= limit || bytes >= SCAN_BYTES;
    }

    /** Null if there is none. */
    byte @Nullable [] get(byte[] key) throws IOException;

    /**
     * The first entries from a key on and below another, in order; fewer only at the end, or if
     * their values have {@link #SCAN_BYTES} or more. If there is damage among them, it fails.
     */
    List<Map.Entry<byte[], byte[]>> scan(byte[] from, byte[] below, int limit) throws IOException;
  }

  /** The entries of one moment. */
  interface Snapshot extends Reader, AutoCloseable {
    @Override
    void close();
  }

  /** Reads the entries as they are at each call. */
  Reader current();

  /** Must be quick: no command runs meanwhile. */
  Snapshot snapshot() throws IOException;

  /** After a failure, the key may have either value. */
  void put(byte[] key, byte[] value) throws IOException;

  void delete(byte[] key) throws IOException;

  /** Deletes all entries from a key on and below another. */
  void deleteRange(byte[] from, byte[] below) throws IOException;

  /** Takes all that has been deleted or overwritten out of the files. This may take long. */
  default void compact() throws IOException {}

  /** Whether writes come faster than the disk takes them. Clients then wait for a moment. */
  default boolean isBehind() {
    return false;
  }

  /**
   * Whether it will never take a write again, as after damage to its files. The server then opens a
   * second engine for all changes, and only reads this one.
   */
  default boolean isBroken() {
    return false;
  }

  /** The memory that it holds, in bytes; this counts towards maxmemory. */
  long memory();
}
