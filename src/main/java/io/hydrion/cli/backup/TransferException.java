package io.hydrion.cli.backup;

import java.io.IOException;

/** A failure that another attempt would meet again, unlike a lost connection or a failover. */
final class TransferException extends IOException {
  private static final long serialVersionUID = 1;

  TransferException(String message) {
    super(message);
  }

  TransferException(String message, Throwable cause) {
    super(message, cause);
  }
}
