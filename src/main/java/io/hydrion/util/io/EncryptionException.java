package io.hydrion.util.io;

import java.io.IOException;

/**
 * Thrown when a file cannot be decrypted with the given keys, or has been modified. Unlike a
 * damaged append log, this never makes the server repair or replace a file.
 */
public final class EncryptionException extends IOException {
  private static final long serialVersionUID = 1;

  public EncryptionException(String message) {
    super(message);
  }
}
