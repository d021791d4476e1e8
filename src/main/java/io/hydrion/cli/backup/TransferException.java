package io.hydrion.cli.backup;

import java.io.IOException;

/**
 * A permanent failure of a backup, restore or import. Unlike a lost connection or a failover, it is
 * not retried.
 */
final class TransferException extends IOException {
  private static final long serialVersionUID = 1;

  TransferException(String message) {
    super(message);
  }

  TransferException(String message, Throwable cause) {
    super(message, cause);
  }
}
