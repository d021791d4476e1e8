package io.hydrion.module.table.typed;

/** A condition on rows of type {@code R}, as an expression of the FILTER stage. */
public record Condition<R>(String expression) {
  public Condition<R> and(Condition<R> other) {
    return new Condition<>("(" + expression + ") AND (" + other.expression + ")");
  }

  public Condition<R> or(Condition<R> other) {
    return new Condition<>(expression + " OR " + other.expression);
  }

  public Condition<R> negate() {
    return new Condition<>("NOT (" + expression + ")");
  }
}
