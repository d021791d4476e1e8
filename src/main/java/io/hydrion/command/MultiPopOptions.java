package io.hydrion.command;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;

/**
 * The arguments of commands that pop elements from the first non-empty of several keys: {@code
 * numkeys key [key ...] END [COUNT count]}, where END is one of two keywords, such as LEFT or
 * RIGHT.
 */
public final class MultiPopOptions {
  /*
   * The parsed options are packed into a long to avoid allocation. The low 31 bits hold the count
   * (no reply has more elements), the next bit is set for the first keyword (LEFT or MIN), and the
   * rest hold the number of keys.
   */
  private static final int COUNT_BITS = 31;
  private static final long COUNT_MAX = (1L << COUNT_BITS) - 1;

  private MultiPopOptions() {}

  /**
   * Parses the arguments starting at {@code numkeys}, and returns them packed into a long.
   *
   * @param first the lower-case keyword for one end, such as {@code left}
   * @param second the keyword for the other end
   */
  public static long of(Request request, int numkeysAt, String first, String second) {
    if (!request.isLong(numkeysAt) || request.longAt(numkeysAt) < 1) {
      throw new CommandError("ERR numkeys should be greater than 0");
    }
    long keys = request.longAt(numkeysAt);
    if (keys >= request.argc() - numkeysAt - 1) {
      throw new CommandError(Errors.SYNTAX);
    }
    int endAt = numkeysAt + (int) keys + 1;
    boolean isFirst = request.is(endAt, first);
    if (!isFirst && !request.is(endAt, second)) {
      throw new CommandError(Errors.SYNTAX);
    }
    long count = 0;
    for (int i = endAt + 1; i < request.argc(); i += 2) {
      if (count != 0 || !request.is(i, "count") || i + 1 == request.argc()) {
        throw new CommandError(Errors.SYNTAX);
      }
      if (!request.isLong(i + 1) || request.longAt(i + 1) < 1) {
        throw new CommandError("ERR count should be greater than 0");
      }
      count = Math.min(request.longAt(i + 1), COUNT_MAX);
    }
    return keys << COUNT_BITS + 1 | (isFirst ? 1L << COUNT_BITS : 0) | Math.max(count, 1);
  }

  /**
   * Extracts the number of keys from the packed options. The keys directly follow the {@code
   * numkeys} argument.
   */
  public static int keys(long options) {
    return (int) (options >>> COUNT_BITS + 1);
  }

  /** Whether the command gave the first of its two end keywords, such as LEFT rather than RIGHT. */
  public static boolean isFirst(long options) {
    return (options >>> COUNT_BITS & 1) != 0;
  }

  /** Extracts the maximum number of elements to pop, at least 1, from the packed options. */
  public static long count(long options) {
    return options & COUNT_MAX;
  }
}
