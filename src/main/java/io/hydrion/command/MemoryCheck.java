package io.hydrion.command;

import io.hydrion.execution.Request;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;

/** Admits a size that the client has chosen, before the command's first change. */
public final class MemoryCheck {
  /**
   * The maximum length of a string that fits into a record with its key, whatever the settings say.
   */
  private static final long LENGTH_MAX = Integer.MAX_VALUE - (1 << 20);

  private MemoryCheck() {}

  /**
   * Checks that there is enough memory for a value that will be built incrementally. Replayed and
   * replicated writes are always attempted.
   */
  public static void forValue(Request request, long bytes) {
    if (request.db().wouldEmptyTheCache(bytes)) {
      throw new CommandError(Errors.OUT_OF_MEMORY);
    } else if (bytes > SlabAllocator.SMALL_MAX && !request.isReplaying()) {
      request.keyspace().slabs().requireRoom(bytes + bytes / 8);
    }
  }

  /**
   * Checks that a value may grow to {@code totalBytes}, of which {@code newBytes} are still to be
   * allocated.
   */
  public static void forGrowth(Request request, long totalBytes, long newBytes) {
    if (totalBytes > valueBytesMax(request)) {
      throw new CommandError(Errors.OUT_OF_MEMORY);
    }
    request.db().requireFit(totalBytes);
    forValue(request, newBytes);
  }

  /**
   * The maximum size of one value in bytes. A larger value would evict all other keys, and then be
   * evicted itself.
   */
  public static long valueBytesMax(Request request) {
    return request.isReplaying() || request.session().isPrimary()
        ? Long.MAX_VALUE
        : request.worker().context().budget().limit();
  }

  /** Whether the sum of two lengths exceeds the maximum length of strings. */
  public static boolean isTooLong(Request request, long length, long more) {
    long max = Math.min(request.stringLengthMax(), LENGTH_MAX);
    return length > max || more > max - length;
  }
}
