package io.hydrion.util.logging;

import java.util.ResourceBundle;
import org.jspecify.annotations.Nullable;

/** Stands in for Log4j's {@code LogManager}. */
public final class BridgeLoggers {
  private BridgeLoggers() {}

  public static BridgeLogger getLogger(Class<?> owner) {
    return new Named(System.getLogger(owner.getName()));
  }

  private record Named(System.Logger target) implements BridgeLogger {
    @Override
    public String getName() {
      return target.getName();
    }

    @Override
    public boolean isLoggable(Level level) {
      return target.isLoggable(level);
    }

    @Override
    public void log(
        Level level, @Nullable ResourceBundle bundle, String message, @Nullable Throwable thrown) {
      target.log(level, bundle, message, thrown);
    }

    @Override
    public void log(
        Level level, @Nullable ResourceBundle bundle, String format, Object... parameters) {
      target.log(level, bundle, format, parameters);
    }
  }
}
