package io.hydrion.module.event.segment;

import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * A file of events. Scavenging rewrites it as a file of the next generation.
 *
 * @param first a lower bound on the positions of its events
 * @param offsets where events begin in it
 */
public record EventSegment(long first, int generation, Path file, OffsetIndex offsets) {
  private static final String SUFFIX = ".events";
  private static final int DIGITS = 20;

  public static EventSegment of(Path directory, long first, int generation) {
    String name = digits(first) + "." + generation + SUFFIX;
    return new EventSegment(first, generation, directory.resolve(name), new OffsetIndex());
  }

  /** The segment for a file name; null if it is not a segment's name. */
  static @Nullable EventSegment of(Path directory, String name) {
    int end = name.length() - SUFFIX.length();
    if (!name.matches("00[0-9]{18}\\.[0-9]{1,9}\\.events")) {
      return null;
    }
    long first = Long.parseLong(name.substring(0, DIGITS));
    return of(directory, first, Integer.parseInt(name.substring(DIGITS + 1, end)));
  }

  /** Whether the other segment refers to the same file. */
  boolean isSame(@Nullable EventSegment other) {
    return other != null && offsets == other.offsets;
  }

  public static String digits(long number) {
    String text = Long.toString(number);
    return "0".repeat(DIGITS - text.length()) + text;
  }
}
