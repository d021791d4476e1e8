package io.hydrion.module.json;

/** A document or a path is invalid, or exceeds a limit. */
public final class JsonException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public JsonException(String message) {
    super(message, null, false, false);
  }
}
