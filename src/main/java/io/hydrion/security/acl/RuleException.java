package io.hydrion.security.acl;

/** A rule of a user that cannot be applied; the message is Redis's. */
public final class RuleException extends Exception {
  private static final long serialVersionUID = 1;

  private final boolean isUnknownName;

  private RuleException(String message, boolean isUnknownName) {
    super(message, null, false, false);
    this.isUnknownName = isUnknownName;
  }

  static RuleException of(String message) {
    return new RuleException(message, false);
  }

  static RuleException syntax() {
    return of("Syntax error");
  }

  /** Creates the exception for an ACL rule that names an unknown command or category. */
  static RuleException unknownName() {
    return new RuleException("Unknown command or category name in ACL", true);
  }

  /** Whether the rule names a command or a category that does not exist. */
  boolean isUnknownName() {
    return isUnknownName;
  }

  @Override
  public String getMessage() {
    return String.valueOf(super.getMessage());
  }
}
