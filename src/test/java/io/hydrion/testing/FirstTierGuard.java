package io.hydrion.testing;

import java.io.File;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicReference;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Fails any untagged (first-tier) test that starts a program from outside the JDK. This extension
 * applies to all tests, and assumes that each JVM runs one test at a time.
 */
public final class FirstTierGuard
    implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
  private static final String JDK = System.getProperty("java.home") + File.separator;

  /** The logger to which the JDK reports each new process, on the thread that started it. */
  private static final Logger PROCESSES = Logger.getLogger(ProcessBuilder.class.getName());

  private static final AtomicReference<AssertionError> VIOLATION = new AtomicReference<>();
  private static volatile boolean isFirstTier;

  static {
    PROCESSES.setLevel(Level.FINE);
    PROCESSES.setFilter(FirstTierGuard::inspect);
  }

  static void requireOtherTier(String program) {
    if (isFirstTier) {
      throw violation(program);
    }
  }

  private static AssertionError violation(String program) {
    return new AssertionError(
        "A test of the first tier needs " + program + ": mark it @Integration, and use Program");
  }

  /**
   * Checks a process start. Processes started by libraries are allowed, since some run a program to
   * choose their native code.
   */
  private static boolean inspect(LogRecord start) {
    String program = start.getMessage().replaceFirst("(?s).*cmd: \"(.*)\"", "$1");
    boolean isOurs =
        Arrays.stream(start.getThrown().getStackTrace())
            .map(StackTraceElement::getClassName)
            .dropWhile(caller -> caller.startsWith("java."))
            .limit(1)
            .anyMatch(caller -> caller.startsWith("io.hydrion."));
    if (isFirstTier && isOurs && !program.startsWith(JDK)) {
      VIOLATION.set(violation(program));
    }
    return false;
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    isFirstTier = context.getTags().isEmpty();
  }

  @Override
  public void beforeEach(ExtensionContext context) {
    isFirstTier = context.getTags().isEmpty();
  }

  @Override
  public void afterEach(ExtensionContext context) {
    afterAll(context);
  }

  @Override
  public void afterAll(ExtensionContext context) {
    AssertionError violation = VIOLATION.getAndSet(null);
    if (violation != null) {
      throw violation;
    }
  }
}
