package io.hydrion.table.gpu;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import com.github.benmanes.caffeine.cache.RemovalCause;
import java.util.ArrayList;
import java.util.List;

/**
 * Manages device memory: per-query allocations, and column arrays, which are cached for later
 * queries until they are evicted or their table is dropped.
 */
final class DeviceMemory {
  /*
   * Arrays of encoded columns never change, so each array is its own cache key and table changes
   * need no invalidation. An evicted array is freed only when the query ends, because the query may
   * still read it.
   *
   * Columns of pinned tables have zero weight in the cache, so other columns never evict them.
   */

  /** The share of the device for columns; the rest is for what queries allocate. */
  private static final double COLUMNS_SHARE = 0.7;

  private static final long UNIT_BYTES = 1024;

  private record Buffer(long address, long bytes, boolean isPinned) {
    int weight() {
      return isPinned ? 0 : (int) (bytes / UNIT_BYTES) + 1;
    }
  }

  private final Device device;
  private final Cache<Object, Buffer> columns;
  private final List<Long> dropped = new ArrayList<>();
  private final List<Long> ofQuery = new ArrayList<>();
  private final long columnBytesMax;
  private long pinnedBytes;

  DeviceMemory(Device device) throws DeviceException {
    this.device = device;
    columnBytesMax = (long) (device.freeBytes() * COLUMNS_SHARE);
    columns =
        Caffeine.newBuilder()
            .weakKeys()
            .executor(Runnable::run)
            .maximumWeight(columnBytesMax / UNIT_BYTES)
            .weigher((Object array, Buffer buffer) -> buffer.weight())
            .removalListener(
                (array, buffer, cause) -> {
                  if (buffer != null) {
                    pinnedBytes -= buffer.isPinned ? buffer.bytes : 0;
                    if (cause != RemovalCause.REPLACED) {
                      dropped.add(buffer.address);
                    }
                  }
                })
            .build();
  }

  /**
   * The address of an array that never changes.
   *
   * @param isWanted whether to exempt it from eviction, up to a limit
   */
  long addressOf(Object array, boolean isWanted) throws DeviceException {
    Buffer known = columns.getIfPresent(array);
    if (known != null && known.isPinned == isWanted) {
      return known.address;
    }
    long bytes = bytes(array);
    boolean isPinned = isWanted && pinnedBytes + bytes <= columnBytesMax / 2;
    long address = known == null ? device.allocate(Math.max(1, bytes)) : known.address;
    pinnedBytes += isPinned ? bytes : 0;
    columns.put(array, new Buffer(address, bytes, isPinned));
    if (known == null) {
      device.upload(array, address);
    }
    return address;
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

  /** The same, with a copy of an array in it. */
  long upload(Object array) throws DeviceException {
    long address = allocate(bytes(array));
    device.upload(array, address);
    return address;
  }

  /** Frees what the query has allocated, and columns that have been dropped. */
  void endQuery() throws DeviceException {
    columns.cleanUp();
    free(ofQuery);
    free(dropped);
  }

  private void free(List<Long> addresses) throws DeviceException {
    while (!addresses.isEmpty()) {
      device.free(addresses.removeLast());
    }
  }

  /** Drops all columns. */
  void clear() throws DeviceException {
    columns.invalidateAll();
    endQuery();
  }
}
