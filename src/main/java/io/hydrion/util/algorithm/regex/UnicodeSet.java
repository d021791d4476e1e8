package io.hydrion.util.algorithm.regex;

import java.util.Map;
import java.util.TreeMap;

/** A set of characters, of which only those beyond ASCII are looked up. */
final class UnicodeSet {
  /** The first and last characters of ranges that do not overlap. */
  private final TreeMap<Integer, Integer> ranges = new TreeMap<>();

  /** The letters of escapes such as {@code \w} and {@code \D}. */
  private String classes = "";

  private final boolean ignoresCase;
  private final boolean isNegated;

  UnicodeSet(boolean ignoresCase, boolean isNegated) {
    this.ignoresCase = ignoresCase;
    this.isNegated = isNegated;
  }

  void add(int from, int to) {
    int low = from;
    int high = to;
    for (Map.Entry<Integer, Integer> other;
        (other = ranges.floorEntry(high)) != null && other.getValue() >= low; ) {
      low = Math.min(low, other.getKey());
      high = Math.max(high, other.getValue());
      ranges.remove(other.getKey());
    }
    ranges.put(low, high);
  }

  void addClass(int letter) {
    classes += classes.indexOf(letter) < 0 ? Character.toString(letter) : "";
  }

  boolean contains(int c) {
    boolean isListed =
        isInRange(c)
            || (ignoresCase
                && (isInRange(Character.toLowerCase(c)) || isInRange(Character.toUpperCase(c))));
    for (int i = 0; i < classes.length(); i++) {
      isListed |= isInClass(classes.charAt(i), c);
    }
    return isListed != isNegated;
  }

  private boolean isInRange(int c) {
    Map.Entry<Integer, Integer> range = ranges.floorEntry(c);
    return range != null && range.getValue() >= c;
  }

  private static boolean isInClass(int letter, int c) {
    return switch (letter) {
      case 'w' -> isWord(c);
      case 'd' -> Character.isDigit(c);
      case 's' -> Character.isSpaceChar(c);
      default -> !isInClass(Character.toLowerCase(letter), c);
    };
  }

  static boolean isWord(int c) {
    return c == '_'
        || Character.isAlphabetic(c)
        || Character.isDigit(c)
        || Character.getType(c) == Character.NON_SPACING_MARK;
  }

  /** Returns how many bytes the UTF-8 sequence with this first byte has. */
  static int width(byte lead) {
    return Math.max(1, Integer.numberOfLeadingZeros(~lead << 24));
  }

  /** Decodes the character that begins at a position in valid UTF-8. */
  static int decode(byte[] a, int at) {
    int width = width(a[at]);
    int c = a[at] & 0xff >> width;
    for (int i = 1; i < width; i++) {
      c = c << 6 | a[at + i] & 0x3f;
    }
    return c;
  }
}
