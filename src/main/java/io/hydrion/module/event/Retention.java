package io.hydrion.module.event;

/**
 * Limits which events an event stream keeps. An event expires as soon as it exceeds either limit.
 *
 * @param maxCount how many of the newest events to keep, or 0 for no limit
 * @param maxAgeMillis how long to keep events after they are appended, or 0 for no limit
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
