package io.hydrion.execution.session;

import java.util.function.BooleanSupplier;

/** One client's subscription to one name; true until it ends. */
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
