package io.hydrion.config;

import java.util.EnumSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** How to shut down, with the names used by SHUTDOWN and the directives for signals. */
public enum ShutdownOption {
  /** Save an RDB file even without save points. */
  SAVE,
  /** Save no RDB file even with save points. */
  NOSAVE,
  /** Do not wait for replicas. */
  NOW,
  /** Shut down even if data cannot be saved. */
  FORCE,
  /** Refuse to shut down a cluster primary that still has slots, as in Valkey. */
  SAFE;

  /** The option with this name in any case; null when there is none. */
  public static @Nullable ShutdownOption named(String name) {
    for (ShutdownOption option : values()) {
      if (option.name().equalsIgnoreCase(name)) {
        return option;
      }
    }
    return null;
  }

  /** Whether the options include both SAVE and NOSAVE. */
  public static boolean contradict(Set<ShutdownOption> options) {
    return options.containsAll(EnumSet.of(SAVE, NOSAVE));
  }
}
