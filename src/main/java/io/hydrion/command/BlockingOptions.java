package io.hydrion.command;

import io.hydrion.execution.Request;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.text.LongDouble;

/** The timeouts of blocking commands; 0 means no timeout. */
public final class BlockingOptions {
  /** An invalid timeout; the error has been replied. */
  public static final long REFUSED = -1;

  /** Whole seconds up to this value can be converted to milliseconds without overflow checks. */
  private static final long PLAIN_SECONDS_MAX = Long.MAX_VALUE / 1000;

  private BlockingOptions() {}

  /** An argument in seconds, possibly with a fraction, as milliseconds rounded up, or REFUSED. */
  public static long seconds(Request request, RespWriter out, int i) {
    if (request.isLong(i) && request.longAt(i) >= 0 && request.longAt(i) <= PLAIN_SECONDS_MAX) {
      return checked(request, out, request.longAt(i) * 1000);
    }
    LongDouble seconds = LongDouble.parse(request.bytes(), request.offset(i), request.length(i));
    if (seconds == null) {
      out.error(Errors.TIMEOUT_NOT_FLOAT);
      return REFUSED;
    }
    long millis = seconds.times(1000).ceil();
    return !seconds.negative() && millis < 0 // more than a long can hold
        ? refuse(out, Errors.TIMEOUT_TOO_LARGE)
        : checked(request, out, millis);
  }

  /** An argument in milliseconds, or REFUSED. */
  public static long millis(Request request, RespWriter out, int i) {
    if (!request.isLong(i)) {
      out.error(Errors.TIMEOUT_NOT_INTEGER);
      return REFUSED;
    }
    return checked(request, out, request.longAt(i));
  }

  private static long checked(Request request, RespWriter out, long millis) {
    if (millis < 0) {
      return refuse(out, Errors.TIMEOUT_NEGATIVE);
    }
    return millis > Long.MAX_VALUE - request.now() ? refuse(out, Errors.TIMEOUT_TOO_LARGE) : millis;
  }

  private static long refuse(RespWriter out, String error) {
    out.error(error);
    return REFUSED;
  }
}
