package io.hydrion.security.audit;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The ids of an HTTP or gRPC request. They are safe to write to logs and headers.
 *
 * @param traceparent as in W3C Trace Context, without the fields of later versions
 */
public record RequestIds(@Nullable String requestId, @Nullable String traceparent) {
  private static final Pattern REQUEST_ID = Pattern.compile("[A-Za-z0-9_.:;=+/@-]{1,128}");
  private static final Pattern TRACEPARENT =
      Pattern.compile("(?!ff)[0-9a-f]{2}-(?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2}");
  private static final int TRACEPARENT_LENGTH = 55;

  /** Replaces an invalid request ID or traceparent with null. */
  public RequestIds {
    if (requestId != null && !REQUEST_ID.matcher(requestId).matches()) {
      requestId = null;
    }
    if (traceparent != null) {
      if (!traceparent.startsWith("00") && traceparent.startsWith("-", TRACEPARENT_LENGTH)) {
        traceparent = traceparent.substring(0, TRACEPARENT_LENGTH);
      }
      if (!TRACEPARENT.matcher(traceparent).matches()) {
        traceparent = null;
      }
    }
  }

  @Nullable String traceId() {
    return traceparent == null ? null : traceparent.substring(3, 35);
  }

  /** Returns the caller's span ID from the traceparent header, or null if there is none. */
  @Nullable String spanId() {
    return traceparent == null ? null : traceparent.substring(36, 52);
  }
}
