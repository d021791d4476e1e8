package io.hydrion.testing;

/**
 * The seed of all random tests: 1, unless {@code -Dhydrion.test.seed} gives another. Do not keep it
 * in a static field: {@code FailedSeedsTest} repeats tests with other seeds in the same JVM.
 */
public final class TestSeed {
  static final String PROPERTY = "hydrion.test.seed";

  private TestSeed() {}

  /**
   * Returns the seed for randomized tests.
   *
   * @throws NumberFormatException if {@code hydrion.test.seed} is not a number
   */
  public static long get() {
    return Long.parseLong(System.getProperty(PROPERTY, "1"));
  }
}
