package io.hydrion.config;

import org.jspecify.annotations.Nullable;

/** An invalid configuration, with which a server cannot start. */
public final class ConfigException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final transient @Nullable Origin origin;
  private final @Nullable String directive;

  ConfigException(String message) {
    this(message, null, null);
  }

  ConfigException(String message, @Nullable Origin origin, @Nullable String directive) {
    super(message);
    this.origin = origin;
    this.directive = directive;
  }

  /** The directive's name as it was written; null when the error concerns no single directive. */
  public @Nullable String directive() {
    return directive;
  }

  /**
   * Returns the message and the directive's name. The arguments are left out, since they may be
   * secret.
   */
  @Override
  @SuppressWarnings("OverrideThrowableToString") // getMessage() must match Redis's text
  public String toString() {
    return super.toString() + (directive == null ? "" : " (directive '" + directive + "')");
  }

  /**
   * The message to print before exiting with status 1: Redis's lines, and the name of the file.
   *
   * @param product name and version, such as "Hydrion 0.1.0"
   */
  public String report(String product) {
    StringBuilder out = new StringBuilder();
    out.append("\n*** FATAL CONFIG FILE ERROR (").append(product).append(") ***\n");
    if (origin != null) {
      out.append("Reading the ").append(origin.source());
      if (origin.line() > 0) {
        out.append(", at line ").append(origin.line());
      }
      if (origin.file() != null) {
        out.append(origin.line() > 0 ? " of " : " ").append(origin.file());
      }
      out.append("\n>>> '").append(origin.text()).append("'\n");
    }
    return out.append(getMessage()).append('\n').toString();
  }
}
