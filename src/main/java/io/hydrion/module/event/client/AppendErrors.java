package io.hydrion.module.event.client;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.vertx.core.MultiMap;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the reason of an {@link AppendException}: either in HTTP or gRPC response headers,
 * alongside the status and text that other clients use, or in the result of a batched append.
 */
public final class AppendErrors {
  private static final String REASON = "event-error";
  private static final String CURRENT_VERSION = "current-version";

  /** The reason code sent for an invalid request. */
  public static final String INVALID = "INVALID";

  private AppendErrors() {}

  /**
   * Adds the reason for a failed append, and the event stream's current version, to response
   * headers.
   */
  public static void put(MultiMap headers, Reason reason, long currentVersion) {
    headers.set(REASON, reason.name()).set(CURRENT_VERSION, Long.toString(currentVersion));
  }

  /**
   * Converts a server's refusal to an exception for the application.
   *
   * @param isWrong whether the request was invalid regardless of the store's state
   */
  static Exception read(MultiMap headers, boolean isWrong, @Nullable String text) {
    String message = text == null ? "refused" : text;
    String reason = headers.get(REASON);
    String version = headers.get(CURRENT_VERSION);
    if (reason != null && version != null) {
      return read(reason, version, message);
    }
    return isWrong ? new IllegalArgumentException(message) : new IOException(message);
  }

  /** Converts the failure reason in an append result to an exception for the application. */
  static Exception read(String reason, String currentVersion, String message) {
    if (reason.equals(INVALID)) {
      return new IllegalArgumentException(message);
    }
    try {
      return new AppendException(Reason.valueOf(reason), message, Long.parseLong(currentVersion));
    } catch (IllegalArgumentException e) {
      // An unknown reason code from a newer server.
      return new IOException(message + " (" + reason + ")", e);
    }
  }
}
