package io.hydrion.testing;

import java.util.Random;

/** Generates names and values that are hard to write to a text file. */
public final class RandomBytes {
  private static final String SYNTAX = "\"\"''\\()**#$={} \t\n\0\u001c\u0085\u00a0ax";

  private RandomBytes() {}

  /** Returns up to five bytes, one per character. Most of them have a meaning to some parser. */
  public static String word(Random random) {
    StringBuilder word = new StringBuilder();
    for (int i = random.nextInt(6); i > 0; i--) {
      word.append(
          random.nextInt(3) == 0
              ? (char) random.nextInt(256)
              : SYNTAX.charAt(random.nextInt(SYNTAX.length())));
    }
    return word.toString();
  }
}
