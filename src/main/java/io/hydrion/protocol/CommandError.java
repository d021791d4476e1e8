package io.hydrion.protocol;

import java.util.Objects;

/** Ends a command with an error reply. It has no stack trace, so it is cheap to throw. */
public class CommandError extends RuntimeException {
  private static final long serialVersionUID = 1;

  /**
   * @param reply the reply's text, which begins with its code, such as {@code ERR}
   */
  public CommandError(String reply) {
    super(reply, null, false, false);
  }

  @Override
  public String getMessage() {
    return Objects.requireNonNull(super.getMessage());
  }
}
