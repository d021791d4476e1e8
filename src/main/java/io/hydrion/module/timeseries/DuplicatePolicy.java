package io.hydrion.module.timeseries;

import org.jspecify.annotations.Nullable;

/** How a time series handles a new sample whose timestamp already exists. */
public enum DuplicatePolicy {
  BLOCK(1),
  LAST(2),
  FIRST(3),
  MIN(4),
  MAX(5),
  SUM(6);

  /** The policy's numeric ID in RDB files. */
  final int id;

  DuplicatePolicy(int id) {
    this.id = id;
  }

  /** Returns the duplicate policy with this name, ignoring case, or null if there is none. */
  public static @Nullable DuplicatePolicy named(String name) {
    for (DuplicatePolicy policy : values()) {
      if (policy.name().equalsIgnoreCase(name)) {
        return policy;
      }
    }
    return null;
  }

  /**
   * Returns whether this policy can merge two values with the same timestamp. MIN, MAX and SUM
   * cannot combine a number with NaN.
   */
  boolean allows(double old, double next) {
    return switch (this) {
      case BLOCK -> false;
      case FIRST, LAST -> true;
      case MIN, MAX, SUM -> Double.isNaN(old) == Double.isNaN(next);
    };
  }

  /** Merges two values with the same timestamp. FIRST and LAST both prefer a number to NaN. */
  double merge(double old, double next) {
    return switch (this) {
      case BLOCK -> old;
      case FIRST -> Double.isNaN(old) ? next : old;
      case LAST -> Double.isNaN(next) ? old : next;
      case MIN -> next < old ? next : old;
      case MAX -> next > old ? next : old;
      case SUM -> old + next;
    };
  }
}
