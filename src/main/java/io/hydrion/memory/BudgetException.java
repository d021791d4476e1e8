package io.hydrion.memory;

import java.util.Objects;

/** Ends work whose {@link Budget} has no time left. The message is the error for the client. */
public final class BudgetException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** Why the work has ended. */
  public enum Reason {
    TIMEOUT,
    CANCELLED,
    /** The work has exceeded the limit set by {@link Budget#limitSteps}. */
    STEPS
  }

  private final Reason reason;

  private BudgetException(Reason reason, String reply) {
    super(reply, null, false, false);
    this.reason = reason;
  }

  static BudgetException timeout(String text) {
    return new BudgetException(Reason.TIMEOUT, "TIMEOUT " + text);
  }

  public static BudgetException cancelled() {
    return new BudgetException(Reason.CANCELLED, "ERR the query was cancelled");
  }

  public static BudgetException tooManySteps() {
    return new BudgetException(Reason.STEPS, "ERR the command needs too much work");
  }

  public Reason reason() {
    return reason;
  }

  @Override
  public String getMessage() {
    return Objects.requireNonNull(super.getMessage());
  }
}
