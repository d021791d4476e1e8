package io.hydrion.script;

/** Thrown when the source of a script or library is rejected. The message is the error reply. */
public final class InvalidScriptException extends Exception {
  private static final long serialVersionUID = 1;

  InvalidScriptException(String message) {
    super(message, null, false, false);
  }
}
