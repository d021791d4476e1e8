package io.hydrion.command;

import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;

/** Checks for free memory before a command that could otherwise run out of it half-way. */
public final class MemoryCheck {
  /** Requests smaller than this many bytes skip the up-front check for free memory. */
  private static final int LARGE = 256 * 1024;

  /**
   * The maximum length of a string that fits into a record with its key, whatever the settings say.
   */
  private static final long LENGTH_MAX = Integer.MAX_VALUE - (1 << 20);

  private MemoryCheck() {}

  /**
   * Checks that there is enough memory to store all of a command's arguments, before any is stored.
   *
   * @throws NoMemoryException if there is not
   * @throws CommandError OOM, if they are larger than the selected store
   */
  public static void forArguments(Request request) {
    request.db().requireFit(request.byteCount());
    if (request.byteCount() > LARGE) {
      forData(request, request.byteCount());
    }
  }

  private static void forData(Request request, long bytes) {
    if (bytes + bytes / 8 > request.keyspace().slabs().availableBytes()) {
      throw NoMemoryException.forData(bytes);
    }
  }

  /**
   * Checks that there is enough memory for a value that will be built incrementally. Replayed and
   * replicated writes are always attempted.
   */
  public static void forValue(Request request, long bytes) {
    if (request.db().wouldEmptyTheCache(bytes)) {
      throw new CommandError(Errors.OUT_OF_MEMORY);
    } else if (bytes > LARGE && !request.isReplaying()) {
      forData(request, bytes);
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
