package io.hydrion.memory;

import org.jspecify.annotations.Nullable;

/** Memory outside the Java heap. It needs Java 25, for which this class has another version. */
public final class NativeMemory {
  private NativeMemory() {}

  /** Returns null unless this is Linux, and the JVM allows native access. */
  public static @Nullable VirtualMemory open() {
    return null;
  }
}
