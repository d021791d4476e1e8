package io.hydrion.module.timeseries;

import org.jspecify.annotations.Nullable;

/** What happens to a sample whose time a series has already. */
public enum DuplicatePolicy {
  BLOCK(1),
  LAST(2),
  FIRST(3),
  MIN(4),
  MAX(5),
  SUM(6);

  /** Its number in files. */
  final int id;

  DuplicatePolicy(int id) {
    this.id = id;
  }

  /** The policy of a name, ignoring case. */
  public static @Nullable DuplicatePolicy named(String name) {
    for (DuplicatePolicy policy : values()) {
      if (policy.name().equalsIgnoreCase(name)) {
        return policy;
      }
    }
    return null;
  }

  /** Whether the two values may be merged. A number cannot be compared with NaN, or added to it. */
  boolean allows(double old, double next) {
    return switch (this) {
      case BLOCK -> false;
      case FIRST, LAST -> true;
      case MIN, MAX, SUM -> Double.isNaN(old) == Double.isNaN(next);
    };
  }

  /** The value to keep. FIRST and LAST both prefer a number to NaN. */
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
