package io.hydrion.testing;

/**
 * How long random tests go on: briefly in every build, as many times longer as {@code
 * -Dhydrion.test.effort} says.
 */
public final class TestEffort {
  private static final int FACTOR = Integer.getInteger("hydrion.test.effort", 1);

  private TestEffort() {}

  /** As many repetitions as {@code brief} stands for. */
  public static int times(int brief) {
    return Math.multiplyExact(brief, FACTOR);
  }
}
