package io.hydrion.store.tier;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A sorted map of bytes that holds the cold data of all stores with ENGINE hybrid or disk. Keys are
 * compared as unsigned bytes, and are at most 64 bytes long. Values have less than 1 MiB; they come
 * checksummed, compressed and encrypted. No array is changed once it has been passed or returned.
 *
 * <p>Nothing has to survive a crash: the server then starts with an empty directory, and fills it
 * from its snapshot and append log. What is there at {@link #close} must be there at the next open.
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
     * Opens a storage engine.
     *
     * @param directory an existing directory for the engine's exclusive use
     * @param memoryBytes approximately how much memory the engine may use
     */
    StorageEngine open(Path directory, long memoryBytes) throws IOException;
  }

  /** Read access to a storage engine's key-value entries. */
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

    /** Returns the value stored for a key, or null if there is none. */
    byte @Nullable [] get(byte[] key) throws IOException;

    /**
     * Returns up to {@code limit} entries in the key range {@code [from, below)}, in order. Returns
     * fewer only at the end of the range, or once their values total {@link #SCAN_BYTES}. Fails if
     * any of them is damaged.
     */
    List<Map.Entry<byte[], byte[]>> scan(byte[] from, byte[] below, int limit) throws IOException;

    /**
     * Lists the keys that can still be found in a range where {@link #scan} has failed, so that
     * {@link #get} can try each of them. The list may include deleted keys.
     *
     * @return the first {@code limit} such keys in {@code [from, below)}, in order
     */
    default List<byte[]> salvageKeys(byte[] from, byte[] below, int limit) throws IOException {
      return List.of();
    }
  }

  /** A point-in-time view of the storage engine's entries. */
  interface Snapshot extends Reader, AutoCloseable {
    @Override
    void close();
  }

  /** Returns a live reader, which always sees the latest writes. */
  Reader current();

  /**
   * Takes a point-in-time snapshot. It must be fast, because all commands are blocked meanwhile.
   */
  Snapshot snapshot() throws IOException;

  /** Stores a value. After a failure, the key may have either its old or its new value. */
  void put(byte[] key, byte[] value) throws IOException;

  void delete(byte[] key) throws IOException;

  /** Deletes all entries in the key range {@code [from, below)}. */
  void deleteRange(byte[] from, byte[] below) throws IOException;

  /**
   * Physically removes all deleted and overwritten data from the files. This may take a long time.
   */
  default void compact() throws IOException {}

  /** Whether writes come faster than the disk takes them. Clients then wait for a moment. */
  default boolean isBehind() {
    return false;
  }

  /**
   * Whether this engine is permanently unable to write, for example after file corruption. The
   * server then opens a second engine for all changes, and only reads from this one.
   */
  default boolean isBroken() {
    return false;
  }

  /** The memory that this engine uses, in bytes. It counts towards maxmemory. */
  long memory();
}
