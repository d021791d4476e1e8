package io.hydrion.command;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.util.text.LongDouble;

/** The timeouts of blocking commands; 0 means no timeout. */
public final class BlockingOptions {

  /** Whole seconds up to this value can be converted to milliseconds without overflow checks. */
  private static final long PLAIN_SECONDS_MAX = Long.MAX_VALUE / 1000;

  private BlockingOptions() {}

  /**
   * Parses a timeout argument in seconds, possibly fractional, and returns it in milliseconds,
   * rounded up.
   */
  public static long seconds(Request request, int i) {
    if (request.isLong(i) && request.longAt(i) >= 0 && request.longAt(i) <= PLAIN_SECONDS_MAX) {
      return checked(request, request.longAt(i) * 1000);
    }
    LongDouble seconds = LongDouble.parse(request.bytes(i), request.offset(i), request.length(i));
    if (seconds == null) {
      throw new CommandError(Errors.TIMEOUT_NOT_FLOAT);
    }
    long millis = seconds.times(1000).ceil();
    if (!seconds.negative() && millis < 0) { // the timeout overflowed a long
      throw new CommandError(Errors.TIMEOUT_TOO_LARGE);
    }
    return checked(request, millis);
  }

  /** Parses a timeout argument in milliseconds. */
  public static long millis(Request request, int i) {
    return checked(request, request.integer(i, Errors.TIMEOUT_NOT_INTEGER));
  }

  private static long checked(Request request, long millis) {
    if (millis < 0) {
      throw new CommandError(Errors.TIMEOUT_NEGATIVE);
    }
    if (millis > Long.MAX_VALUE - request.now()) {
      throw new CommandError(Errors.TIMEOUT_TOO_LARGE);
    }
    return millis;
  }
}
