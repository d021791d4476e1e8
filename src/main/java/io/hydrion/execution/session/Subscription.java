package io.hydrion.execution.session;

import java.util.function.BooleanSupplier;

/**
 * One client's subscription to a channel or pattern. As a supplier, it returns true until the
 * subscription ends.
 */
public final class Subscription implements BooleanSupplier {
  private volatile boolean active = true;

  public void end() {
    active = false;
  }

  @Override
  public boolean getAsBoolean() {
    return active;
  }
}
