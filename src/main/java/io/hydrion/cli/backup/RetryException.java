package io.hydrion.cli.backup;

import java.io.IOException;

/** Ends a comparison or a switch that can begin again, because the target has missed nothing. */
final class RetryException extends IOException {
  private static final long serialVersionUID = 1;

  RetryException(String message) {
    super(message);
  }

  RetryException(IOException cause) {
    super(cause.getMessage(), cause);
  }
}
