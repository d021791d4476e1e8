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

  // The capture buffer and stream are static, because loggers keep using the first output stream
  // that they see.
  private static final Tail HELD = new Tail();
  private static final PrintStream CAPTURE = new PrintStream(HELD, false, UTF_8);
  private static PrintStream console = System.out;

  private TestPlan plan;

  /**
   * An output buffer that keeps only the last {@link #KEPT_BYTES} bytes whenever it grows to twice
   * that size.
   */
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
    // Do not capture output while fuzzing, because the progress is worth seeing and a finding ends
    // the JVM.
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
      // Print the report in one call, so that it cannot interleave with another test JVM's output.
      console.print(
          "%nFAILED: mvn -Pquick test -Dtest='%s' -D%s=%d -D%s=%d%n%s"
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

  /**
   * Returns the name of the failed test's class, plus the method if the failure occurred in one.
   */
  private String name(TestIdentifier test) {
    return switch (test.getSource().orElse(null)) {
      case MethodSource method -> method.getClassName() + "#" + method.getMethodName();
      case ClassSource type -> type.getClassName();
      case null, default -> plan.getParent(test).map(this::name).orElse("*");
    };
  }
}
