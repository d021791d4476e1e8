package io.hydrion.command.array;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;

/** Parses array index arguments, which are unsigned 64-bit numbers other than the maximum value. */
final class ArrayIndex {
  static final String INVALID = "ERR invalid array index";

  private ArrayIndex() {}

  /** Throws a {@link CommandError} unless the argument is a valid array index. */
  static void check(Request request, int i) {
    if (isUnsigned(request, i) && get(request, i) != -1) {
      return;
    }
    throw new CommandError(INVALID);
  }

  /**
   * Checks that every {@code step}-th argument, starting at {@code first}, is a valid array index.
   */
  static void checkAll(Request request, int first, int step) {
    for (int i = first; i < request.argc(); i += step) {
      check(request, i);
    }
  }

  /** Whether an argument is an unsigned number; as in Redis, a zero byte ends it. */
  static boolean isUnsigned(Request request, int i) {
    return Bytes.isUnsigned(request.bytes(i), request.offset(i), length(request, i));
  }

  /** Parses an argument for which {@link #isUnsigned} is true. */
  static long get(Request request, int i) {
    return Bytes.parseUnsigned(request.bytes(i), request.offset(i), length(request, i));
  }

  private static int length(Request request, int i) {
    int off = request.offset(i);
    int zero = Bytes.indexOf(request.bytes(i), off, off + request.length(i), '\0');
    return zero < 0 ? request.length(i) : zero - off;
  }
}
