package io.hydrion.util.io;

import java.io.IOException;

/**
 * A file cannot be read with the given keys, or has been changed. Unlike the damage of a log, this
 * never leads a server to repair or replace anything.
 */
public final class EncryptionException extends IOException {
  private static final long serialVersionUID = 1;

  public EncryptionException(String message) {
    super(message);
  }
}
