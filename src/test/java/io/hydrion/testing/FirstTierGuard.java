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
 * Fails a test of the first tier, one without a tag, that starts a program from outside the JDK. It
 * applies to all tests, and relies on a JVM running one at a time.
 */
public final class FirstTierGuard
    implements BeforeAllCallback, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
  private static final String JDK = System.getProperty("java.home") + File.separator;

  /** The JDK reports each new process here, on the thread that has started it. */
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

  /** Libraries may start what they like: some ask the system which native code they need. */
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
