package io.hydrion.module.event;

/**
 * Which events a stream keeps. An event expires as soon as it exceeds either limit.
 *
 * @param maxCount how many of the newest events; 0 for any number
 * @param maxAgeMillis for how long after they were appended; 0 for ever
 */
public record Retention(long maxCount, long maxAgeMillis) {
  /** Keeps all events. */
  public static final Retention NONE = new Retention(0, 0);

  public Retention {
    if (maxCount < 0 || maxAgeMillis < 0) {
      throw new IllegalArgumentException("a limit of retention must not be negative");
    }
  }
}
