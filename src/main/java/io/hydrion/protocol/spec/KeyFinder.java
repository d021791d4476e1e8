package io.hydrion.protocol.spec;

/** Finds the keys of a call when the command's key specs do not cover them all. */
@FunctionalInterface
public interface KeyFinder {
  /** Receives the position of each key, and how the command accesses it. */
  @FunctionalInterface
  interface Keys {
    void key(int position, String flags);
  }

  /**
   * Reports the keys.
   *
   * @return false when the arguments are wrong and their keys are not known
   */
  boolean find(Arguments arguments, Keys to);
}
