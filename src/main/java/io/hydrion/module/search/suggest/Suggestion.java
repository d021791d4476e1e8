package io.hydrion.module.search.suggest;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.Comparator;

/**
 * A string that can be suggested. Strings that differ only in case are different suggestions.
 *
 * @param text as it was added, usually UTF-8
 * @param folded in lower case, for matching
 * @param payload empty if there is none
 */
public record Suggestion(byte[] text, String folded, float score, byte[] payload) {
  static final Comparator<Suggestion> BY_TEXT =
      Comparator.comparing(Suggestion::folded)
          .thenComparing(Suggestion::text, Arrays::compareUnsigned);

  /**
   * The heap overhead per suggestion in bytes: this record, its string, three arrays and a tree
   * node.
   */
  private static final long OVERHEAD = 160;

  Suggestion(byte[] text, float score, byte[] payload) {
    this(text, fold(text), score, payload);
  }

  static String fold(byte[] text) {
    char[] chars = new String(text, UTF_8).toCharArray();
    for (int i = 0; i < chars.length; i++) {
      chars[i] = Character.toLowerCase(Character.toUpperCase(chars[i]));
    }
    return new String(chars);
  }

  /**
   * Estimates the heap size of a suggestion in bytes, assuming that its lower-case form is as long
   * as its text.
   */
  public static long heapBytes(long textLength, long payloadLength) {
    return OVERHEAD + 2 * textLength + payloadLength;
  }

  long heapBytes() {
    return heapBytes(text.length, payload.length);
  }
}
