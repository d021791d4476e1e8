package io.hydrion.testing;

/**
 * How long random tests go on: briefly in every build, as many times longer as {@code
 * -Dhydrion.test.effort} says. Like the {@link TestSeed}, it does not belong in a static field.
 */
public final class TestEffort {
  static final String PROPERTY = "hydrion.test.effort";

  private TestEffort() {}

  /** As many repetitions as {@code brief} stands for. */
  public static int times(int brief) {
    return Math.multiplyExact(brief, Integer.parseInt(System.getProperty(PROPERTY, "1")));
  }
}
