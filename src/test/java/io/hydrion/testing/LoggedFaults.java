package io.hydrion.testing;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.core.LogEvent;
import org.apache.logging.log4j.core.Logger;
import org.apache.logging.log4j.core.appender.AbstractAppender;
import org.apache.logging.log4j.core.config.Configurator;
import org.apache.logging.log4j.core.config.Property;

/**
 * Collects signs of bugs: logged stack traces, errors logged by libraries, and uncaught exceptions.
 */
public final class LoggedFaults extends AbstractAppender implements AutoCloseable {
  private final Queue<AssertionError> faults = new ConcurrentLinkedQueue<>();
  private final Logger root = (Logger) LogManager.getRootLogger();
  private final Level oldLevel = root.getLevel();
  private final Thread.UncaughtExceptionHandler oldHandler =
      Thread.getDefaultUncaughtExceptionHandler();

  public LoggedFaults() {
    super("faults", null, null, true, Property.EMPTY_ARRAY);
    start();
    root.addAppender(this);
    Configurator.setRootLevel(Level.WARN);
    Thread.setDefaultUncaughtExceptionHandler(
        (thread, thrown) -> faults.add(new AssertionError(thread.getName(), thrown)));
  }

  @Override
  public void append(LogEvent event) {
    String line = event.getLoggerName() + ": " + event.getMessage().getFormattedMessage();
    if (event.getThrown() != null
        || (event.getLevel() == Level.ERROR && !line.startsWith("io.hydrion."))) {
      faults.add(new AssertionError(line, event.getThrown()));
    }
  }

  public void requireNone() {
    if (!faults.isEmpty()) {
      throw faults.remove();
    }
  }

  void clear() {
    faults.clear();
  }

  @Override
  public void close() {
    Thread.setDefaultUncaughtExceptionHandler(oldHandler);
    Configurator.setRootLevel(oldLevel);
    root.removeAppender(this);
  }
}
