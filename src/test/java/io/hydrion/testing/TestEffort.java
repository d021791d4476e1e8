package io.hydrion.testing;

/**
 * Scales the length of randomized tests. They are short by default, and {@code
 * -Dhydrion.test.effort} multiplies their repetitions. Like the {@link TestSeed}, the value must
 * not be kept in a static field.
 */
public final class TestEffort {
  static final String PROPERTY = "hydrion.test.effort";

  private TestEffort() {}

  /** Multiplies a default number of repetitions by the configured test effort. */
  public static int times(int baseCount) {
    return Math.multiplyExact(baseCount, Integer.parseInt(System.getProperty(PROPERTY, "1")));
  }
}
