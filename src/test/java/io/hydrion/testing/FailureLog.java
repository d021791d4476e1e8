package io.hydrion.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/**
 * Holds back what tests and their servers print, and shows it when a test fails, with the command
 * that repeats the test. It applies to all tests.
 */
public final class FailureLog implements TestExecutionListener {
  private static final int KEPT_BYTES = 256 << 10;

  // There is one of each, because loggers keep the stream that they find first.
  private static final Tail HELD = new Tail();
  private static final PrintStream CAPTURE = new PrintStream(HELD, false, UTF_8);
  private static PrintStream console = System.out;

  private TestPlan plan;

  /** Forgets all but the last {@link #KEPT_BYTES} when it has twice as many. */
  private static final class Tail extends ByteArrayOutputStream {
    @Override
    public void write(int b) {
      write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public synchronized void write(byte[] bytes, int offset, int length) {
      super.write(bytes, offset, length);
      if (count > 2 * KEPT_BYTES) {
        System.arraycopy(buf, count - KEPT_BYTES, buf, 0, KEPT_BYTES);
        count = KEPT_BYTES;
      }
    }
  }

  @Override
  public void testPlanExecutionStarted(TestPlan plan) {
    this.plan = plan;
    // The progress of a fuzzer is worth seeing, and its findings end the JVM.
    if (System.out != CAPTURE && System.getenv("JAZZER_FUZZ") == null) {
      console = System.out;
      System.setOut(CAPTURE);
      System.setErr(CAPTURE);
    }
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    if (result.getStatus() == TestExecutionResult.Status.FAILED) {
      result.getThrowable().ifPresent(failure -> failure.printStackTrace(CAPTURE));
      // In one piece, or the other JVM's report might come in between.
      console.print(
          "%nFAILED: mvn test -Dtest='%s' -D%s=%d -D%s=%d%n%s"
              .formatted(
                  name(test),
                  TestSeed.PROPERTY,
                  TestSeed.get(),
                  TestEffort.PROPERTY,
                  TestEffort.times(1),
                  HELD.toString(UTF_8)));
    }
    HELD.reset();
  }

  /** The class, and the method if the failure was in one. */
  private String name(TestIdentifier test) {
    return switch (test.getSource().orElse(null)) {
      case MethodSource method -> method.getClassName() + "#" + method.getMethodName();
      case ClassSource type -> type.getClassName();
      case null, default -> plan.getParent(test).map(this::name).orElse("*");
    };
  }
}
