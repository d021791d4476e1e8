package io.hydrion.util.logging;

import org.jspecify.annotations.Nullable;

/**
 * Stands in for Log4j's {@code Logger}, with the same signatures. {@code BridgeLoggerTest} fails
 * when the server calls a method that is missing here. As it is a {@link System.Logger} itself, the
 * platform skips it when finding the caller of a log statement.
 */
public interface BridgeLogger extends System.Logger {
  default boolean isDebugEnabled() {
    return isLoggable(Level.DEBUG);
  }

  default void debug(String message) {
    write(BridgeLevel.DEBUG, message);
  }

  default void debug(String format, @Nullable Object a) {
    write(BridgeLevel.DEBUG, format, a);
  }

  default void debug(String format, @Nullable Object a, @Nullable Object b) {
    write(BridgeLevel.DEBUG, format, a, b);
  }

  default void debug(String format, @Nullable Object a, @Nullable Object b, @Nullable Object c) {
    write(BridgeLevel.DEBUG, format, a, b, c);
  }

  default void debug(
      String format,
      @Nullable Object a,
      @Nullable Object b,
      @Nullable Object c,
      @Nullable Object d) {
    write(BridgeLevel.DEBUG, format, a, b, c, d);
  }

  default void debug(String message, Throwable thrown) {
    log(BridgeLevel.DEBUG.platform, message, thrown);
  }

  default void info(String message) {
    write(BridgeLevel.INFO, message);
  }

  default void info(String format, @Nullable Object a) {
    write(BridgeLevel.INFO, format, a);
  }

  default void info(String format, @Nullable Object a, @Nullable Object b) {
    write(BridgeLevel.INFO, format, a, b);
  }

  default void info(String format, @Nullable Object a, @Nullable Object b, @Nullable Object c) {
    write(BridgeLevel.INFO, format, a, b, c);
  }

  default void info(
      String format,
      @Nullable Object a,
      @Nullable Object b,
      @Nullable Object c,
      @Nullable Object d) {
    write(BridgeLevel.INFO, format, a, b, c, d);
  }

  default void info(String message, Throwable thrown) {
    log(BridgeLevel.INFO.platform, message, thrown);
  }

  default void warn(String message) {
    write(BridgeLevel.WARN, message);
  }

  default void warn(String format, @Nullable Object a) {
    write(BridgeLevel.WARN, format, a);
  }

  default void warn(String format, @Nullable Object a, @Nullable Object b) {
    write(BridgeLevel.WARN, format, a, b);
  }

  default void warn(String format, @Nullable Object a, @Nullable Object b, @Nullable Object c) {
    write(BridgeLevel.WARN, format, a, b, c);
  }

  default void warn(
      String format,
      @Nullable Object a,
      @Nullable Object b,
      @Nullable Object c,
      @Nullable Object d) {
    write(BridgeLevel.WARN, format, a, b, c, d);
  }

  default void warn(String message, Throwable thrown) {
    log(BridgeLevel.WARN.platform, message, thrown);
  }

  default void error(String message) {
    write(BridgeLevel.ERROR, message);
  }

  default void error(String format, @Nullable Object a) {
    write(BridgeLevel.ERROR, format, a);
  }

  default void error(String format, @Nullable Object a, @Nullable Object b) {
    write(BridgeLevel.ERROR, format, a, b);
  }

  default void error(String format, @Nullable Object a, @Nullable Object b, @Nullable Object c) {
    write(BridgeLevel.ERROR, format, a, b, c);
  }

  default void error(
      String format,
      @Nullable Object a,
      @Nullable Object b,
      @Nullable Object c,
      @Nullable Object d) {
    write(BridgeLevel.ERROR, format, a, b, c, d);
  }

  default void error(String message, Throwable thrown) {
    log(BridgeLevel.ERROR.platform, message, thrown);
  }

  default void log(BridgeLevel level, String message) {
    write(level, message);
  }

  default void log(BridgeLevel level, String format, @Nullable Object a) {
    write(level, format, a);
  }

  default void log(BridgeLevel level, String format, @Nullable Object a, @Nullable Object b) {
    write(level, format, a, b);
  }

  /** As in Log4j, each {} takes a parameter, and an exception that is left over is the cause. */
  private void write(BridgeLevel level, String format, @Nullable Object... parameters) {
    if (!isLoggable(level.platform)) {
      return;
    }
    StringBuilder text = new StringBuilder();
    int from = 0;
    Throwable thrown = null;
    for (Object parameter : parameters) {
      int at = format.indexOf("{}", from);
      if (at >= 0) {
        text.append(format, from, at).append(parameter);
        from = at + 2;
      } else if (parameter instanceof Throwable cause) {
        thrown = cause;
      }
    }
    log(level.platform, text.append(format, from, format.length()).toString(), thrown);
  }
}
