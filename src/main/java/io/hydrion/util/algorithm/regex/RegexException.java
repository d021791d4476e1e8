package io.hydrion.util.algorithm.regex;

/** A regular expression is invalid or too costly; the message says why. */
public final class RegexException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  public RegexException(String message) {
    super(message, null, false, false);
  }

  /** The regular expression is too large: it would compile to too many NFA states. */
  public static RegexException tooLarge() {
    return new RegexException("invalid regular expression: Out of memory");
  }
}
