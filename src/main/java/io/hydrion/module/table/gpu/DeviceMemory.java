package io.hydrion.module.table.gpu;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.RemovalCause;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;

/**
 * Manages device memory: per-query allocations, and column arrays, which are cached for later
 * queries until they are evicted or their table is dropped.
 */
final class DeviceMemory {
  /*
   * Arrays of encoded columns never change, so each array is its own cache key and table changes
   * need no invalidation. An evicted array is freed only when a scan has finished a part of its
   * table, because the kernel may still read it.
   *
   * Columns of pinned tables have zero weight in the cache, so other columns never evict them.
   * The cache shrinks by their size instead.
   *
   * A table has thousands of small arrays, so they are allocated and copied in batches. A batch is
   * dropped whole once a quarter of it is no longer cached, which bounds the waste.
   */

  /** The fraction of GPU memory used to cache columns. The rest is for per-query allocations. */
  private static final double COLUMNS_SHARE = 0.6;

  /** The fraction for one part of a table, and again for what a launch makes of its rows. */
  private static final double PART_SHARE = 0.1;

  private static final long UNIT_BYTES = 1024;

  /** Frees memory at the end of a try-with-resources statement. */
  interface Scope extends AutoCloseable {
    @Override
    void close() throws DeviceException;
  }

  /** A single GPU memory allocation that holds several column arrays. */
  private static final class Batch {
    final long address;
    final long bytes;
    long droppedBytes;

    Batch(long address, long bytes) {
      this.address = address;
      this.bytes = bytes;
    }

    boolean isSparse() {
      return droppedBytes > bytes / 4;
    }
  }

  private record Buffer(Batch batch, long address, long bytes, boolean isPinned) {
    int weight() {
      return isPinned ? 0 : (int) (bytes / UNIT_BYTES) + 1;
    }
  }

  private final Device device;
  private final Cache<Object, Buffer> columns;
  private final List<Batch> dropped = new ArrayList<>();
  private final Set<Long> ofQuery = new HashSet<>();

  /** The memory that was free or held columns when the query began. */
  private long usableBytes;

  private long pinnedBytes;
  private long columnBytes;

  DeviceMemory(Device device) {
    this.device = device;
    columns =
        Caffeine.newBuilder()
            .weakKeys()
            .executor(Runnable::run)
            .maximumWeight(0)
            .weigher((Object array, Buffer buffer) -> buffer.weight())
            .removalListener(
                (array, buffer, cause) -> {
                  if (buffer != null) {
                    removed(buffer, cause);
                  }
                })
            .build();
  }

  /** Adapts the limits to the free memory, which other processes may have changed. */
  void beginQuery() throws DeviceException {
    usableBytes = device.freeBytes() + columnBytes;
    freeEvicted();
  }

  private long columnBytesMax() {
    return (long) (usableBytes * COLUMNS_SHARE);
  }

  /** Returns the size of the parts in which a table is scanned. */
  long partBytes() {
    return (long) (usableBytes * PART_SHARE);
  }

  private void removed(Buffer buffer, RemovalCause cause) {
    pinnedBytes -= buffer.isPinned ? buffer.bytes : 0;
    if (cause != RemovalCause.REPLACED && !buffer.batch.isSparse()) {
      buffer.batch.droppedBytes += buffer.bytes;
      if (buffer.batch.isSparse()) {
        dropped.add(buffer.batch);
      }
    }
  }

  /** The memory that cached columns hold. */
  long columnBytes() {
    return columnBytes;
  }

  /**
   * Uploads those of the given immutable arrays that are not yet cached on the GPU.
   *
   * @param isPinned whether to exempt them from eviction, up to a limit
   * @param check called before each batch; may throw
   * @return each array's device address, valid until {@link #freeEvicted}; 0 for an empty array
   */
  IdentityHashMap<Object, Long> load(List<Object> arrays, boolean isPinned, Runnable check)
      throws DeviceException {
    IdentityHashMap<Object, Long> addresses = new IdentityHashMap<>();
    List<Object> missing = new ArrayList<>();
    for (Object array : arrays) {
      Buffer known = columns.getIfPresent(array);
      if (addresses.put(array, known == null ? 0 : known.address) != null) {
        continue;
      }
      if (known == null && bytes(array) > 0) {
        missing.add(array);
      } else if (known != null && known.isPinned != isPinned) {
        cache(array, known.batch, known.address, isPinned);
      }
    }
    for (int from = 0; from < missing.size(); ) {
      check.run();
      int end = from + 1;
      long bytes = paddedBytes(missing.get(from));
      while (end < missing.size() && bytes + paddedBytes(missing.get(end)) <= Device.BATCH_BYTES) {
        bytes += paddedBytes(missing.get(end++));
      }
      List<Object> together = missing.subList(from, end);
      Batch batch = new Batch(device.allocate(bytes), bytes);
      columnBytes += bytes;
      device.upload(together, batch.address);
      long address = batch.address;
      for (Object array : together) {
        addresses.put(array, address);
        cache(array, batch, address, isPinned);
        address += paddedBytes(array);
      }
      from = end;
    }
    return addresses;
  }

  private void cache(Object array, Batch batch, long address, boolean isWanted) {
    long bytes = paddedBytes(array);
    boolean isPinned = isWanted && pinnedBytes + bytes <= columnBytesMax() / 2;
    pinnedBytes += isPinned ? bytes : 0;
    columns.put(array, new Buffer(batch, address, bytes, isPinned));
  }

  private static long paddedBytes(Object array) {
    return Device.aligned(bytes(array));
  }

  /** The size of an array of primitive values. */
  static long bytes(Object array) {
    return switch (array) {
      case byte[] a -> a.length;
      case char[] a -> 2L * a.length;
      case int[] a -> 4L * a.length;
      case float[] a -> 4L * a.length;
      case long[] a -> 8L * a.length;
      case double[] a -> 8L * a.length;
      default -> throw new IllegalArgumentException(array.getClass().toString());
    };
  }

  /** Allocates memory that is freed when the query ends. */
  long allocate(long bytes) throws DeviceException {
    long address = device.allocate(Math.max(1, bytes));
    ofQuery.add(address);
    return address;
  }

  /** Allocates memory that is filled with zeros, and freed when the query ends. */
  long zeroed(long bytes) throws DeviceException {
    long address = allocate(bytes);
    device.clear(address, Math.max(1, bytes));
    return address;
  }

  /** Copies an array into newly allocated GPU memory, which is freed when the query ends. */
  long upload(Object array) throws DeviceException {
    long address = allocate(bytes(array));
    device.upload(List.of(array), address);
    return address;
  }

  /** Frees memory of the query before it ends. */
  void free(long... addresses) throws DeviceException {
    for (long address : addresses) {
      ofQuery.remove(address);
      device.free(address);
    }
  }

  /** Frees what the query has allocated, and columns that have been dropped. */
  void endQuery() throws DeviceException {
    free(ofQuery.stream().mapToLong(Long::longValue).toArray());
    freeEvicted();
  }

  /** Frees the columns that no longer fit into the cache, or whose table has been dropped. */
  void freeEvicted() throws DeviceException {
    long bytes = Math.max(0, columnBytesMax() - pinnedBytes);
    columns.policy().eviction().orElseThrow().setMaximum(bytes / UNIT_BYTES);
    columns.cleanUp();
    if (!dropped.isEmpty()) {
      columns.asMap().values().removeIf(buffer -> buffer.batch.isSparse());
    }
    while (!dropped.isEmpty()) {
      Batch batch = dropped.removeLast();
      columnBytes -= batch.bytes;
      device.free(batch.address);
    }
  }

  /** Evicts all cached columns from GPU memory. */
  void clear() throws DeviceException {
    columns.invalidateAll();
    endQuery();
  }
}
