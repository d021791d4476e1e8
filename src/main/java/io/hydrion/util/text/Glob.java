package io.hydrion.util.text;

import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Glob patterns as in KEYS and PSUBSCRIBE: {@code *}, {@code ?}, {@code [a-z]}, {@code [^a]}, and a
 * backslash before literal characters.
 */
public final class Glob {
  /*
   * Backtracking is limited to the last star: on a mismatch, only that star takes one more
   * character. That is sufficient, and makes the worst case quadratic instead of exponential. For
   * long names that could still take seconds, so the steps for a client's pattern are limited.
   */

  /**
   * A glob pattern with more {@code *} wildcards than this does not match, as in Redis. Consecutive
   * stars count as one, and a trailing star is not counted.
   */
  private static final int STARS_MAX = 1000;

  /**
   * The work limit for one glob match, roughly in pattern bytes examined, which takes about ten
   * milliseconds. It applies only to {@link #match}.
   */
  private static final long STEPS_MAX = 10_000_000;

  /** The work that each byte of the text adds to the limit, so that simple patterns never fail. */
  private static final long STEPS_PER_BYTE = 8;

  /** The result of {@link #match}. */
  public enum Outcome {
    MATCH,
    MISMATCH,
    /** The work limit was reached before the answer was known. */
    TOO_COSTLY
  }

  private Glob() {}

  public static boolean matches(byte[] pattern, byte[] text) {
    return matches(pattern, 0, pattern.length, ByteBuffer.wrap(text), 0, text.length);
  }

  /**
   * Whether the whole text matches, however long that takes. So the pattern must be an operator's,
   * or have a small {@link #stepsPerByte}.
   */
  public static boolean matches(
      byte[] pattern,
      int patternOffset,
      int patternLength,
      ByteBuffer text,
      int offset,
      int length) {
    return match(pattern, patternOffset, patternLength, text, offset, length, false, Long.MAX_VALUE)
        == Outcome.MATCH;
  }

  /** Matches the whole text against a glob pattern, within the work limit. */
  public static Outcome match(byte[] pattern, byte[] text) {
    return match(pattern, 0, pattern.length, ByteBuffer.wrap(text), 0, text.length, false);
  }

  /**
   * Matches the whole text against a glob pattern, within the work limit.
   *
   * @param ignoresCase whether to ignore the case of ASCII letters
   */
  public static Outcome match(
      byte[] pattern,
      int patternOffset,
      int patternLength,
      ByteBuffer text,
      int offset,
      int length,
      boolean ignoresCase) {
    long stepsMax = STEPS_MAX + STEPS_PER_BYTE * length;
    return match(
        pattern, patternOffset, patternLength, text, offset, length, ignoresCase, stepsMax);
  }

  private static Outcome match(
      byte[] pattern,
      int patternOffset,
      int patternLength,
      ByteBuffer text,
      int offset,
      int length,
      boolean ignoresCase,
      long stepsMax) {
    int p = patternOffset;
    int patternEnd = patternOffset + patternLength;
    int t = offset;
    int end = offset + length;
    if (length == 0) {
      // In Redis, "*" does not match an empty string.
      return patternLength == 0 ? Outcome.MATCH : Outcome.MISMATCH;
    }
    int starPattern = -1;
    int starText = 0;
    int stars = 0;
    long steps = 0;
    while (t < end) {
      int next = ~p;
      if (p < patternEnd) {
        if (pattern[p] == '*') {
          while (p < patternEnd && pattern[p] == '*') {
            p++;
          }
          if (p == patternEnd) {
            return Outcome.MATCH;
          }
          if (++stars > STARS_MAX) {
            return Outcome.MISMATCH;
          }
          starPattern = p;
          starText = t;
          continue;
        }
        next = matchOne(pattern, p, patternEnd, Buffers.get(text, t), ignoresCase);
        steps += Math.max(next, ~next) - p + 1;
        if (steps > stepsMax) {
          return Outcome.TOO_COSTLY;
        }
      }
      if (next >= 0) {
        p = next;
        t++;
      } else if (starPattern >= 0) {
        p = starPattern;
        starText = nextStart(pattern[p], text, starText + 1, end, ignoresCase);
        t = starText;
      } else {
        return Outcome.MISMATCH;
      }
    }
    while (p < patternEnd && pattern[p] == '*') {
      p++;
    }
    return p == patternEnd ? Outcome.MATCH : Outcome.MISMATCH;
  }

  /** Skips the bytes of a text that cannot match an element which begins with {@code first}. */
  private static int nextStart(
      byte first, ByteBuffer text, int from, int end, boolean ignoresCase) {
    int t = from;
    if (!isSpecial(first)) {
      while (t < end && !equal(first, Buffers.get(text, t), ignoresCase)) {
        t++;
      }
    }
    return t;
  }

  /**
   * Matches the pattern's next element against a character. Returns the offset after the element on
   * success, or else the bitwise complement of the offset reached.
   */
  private static int matchOne(byte[] pattern, int p, int end, byte c, boolean ignoresCase) {
    switch (pattern[p]) {
      case '?':
        return p + 1;
      case '[':
        return matchClass(pattern, p + 1, end, c, ignoresCase);
      case '\\':
        int literal = p + 1 < end ? p + 1 : p;
        return equal(pattern[literal], c, ignoresCase) ? literal + 1 : ~p;
      default:
        return equal(pattern[p], c, ignoresCase) ? p + 1 : ~p;
    }
  }

  private static boolean equal(byte a, byte b, boolean ignoresCase) {
    return a == b || (ignoresCase && Bytes.lower(a) == Bytes.lower(b));
  }

  private static int matchClass(byte[] pattern, int from, int end, byte c, boolean ignoresCase) {
    int p = from;
    boolean negated = p < end && pattern[p] == '^';
    if (negated) {
      p++;
    }
    boolean found = false;
    int wanted = (ignoresCase ? Bytes.lower(c) : c) & 0xff;
    while (p < end && pattern[p] != ']') {
      if (pattern[p] == '\\' && p + 1 < end) {
        p++;
        found |= equal(pattern[p], c, ignoresCase);
        p++;
      } else if (p + 2 < end && pattern[p + 1] == '-') {
        int low = pattern[p] & 0xff;
        int high = pattern[p + 2] & 0xff;
        int least = Math.min(low, high);
        int most = Math.max(low, high);
        found |=
            ignoresCase
                ? wanted >= Bytes.lower(least) && wanted <= Bytes.lower(most)
                : wanted >= least && wanted <= most;
        p += 3;
      } else {
        found |= equal(pattern[p], c, ignoresCase);
        p++;
      }
    }
    int next = Math.min(p + 1, end);
    return found == negated ? ~next : next;
  }

  /**
   * Returns how many bytes of a pattern a match may examine for each byte of a text. That is the
   * length of the longest part that follows a {@code *}, up to the next one.
   */
  public static int stepsPerByte(byte[] pattern, int offset, int length) {
    int end = offset + length;
    int longest = 0;
    int start = -1;
    for (int p = offset; p < end; ) {
      start = pattern[p] == '*' ? p + 1 : start;
      p = skipOne(pattern, p, end);
      longest = start < 0 ? 0 : Math.max(longest, p - start);
    }
    return longest;
  }

  /** Returns how many bytes at the end of a pattern stand for themselves. */
  public static int literalSuffixLength(byte[] pattern, int offset, int length) {
    int end = offset + length;
    int start = offset;
    for (int p = offset, next; p < end; p = next) {
      next = skipOne(pattern, p, end);
      start = isSpecial(pattern[p]) ? next : start;
    }
    return end - start;
  }

  /** Returns the offset after the pattern's next element. */
  private static int skipOne(byte[] pattern, int p, int end) {
    if (pattern[p] == '[') {
      int next = matchClass(pattern, p + 1, end, (byte) 0, false);
      return Math.max(next, ~next);
    }
    return Math.min(end, p + (pattern[p] == '\\' ? 2 : 1));
  }

  /**
   * Whether a pattern is certain to match every non-empty text that begins with a prefix. That
   * holds if its last element is the wildcard {@code *}, and it matches the prefix itself.
   */
  public static boolean matchesAllWithPrefix(byte[] pattern, byte[] prefix) {
    boolean endsWithStar = false;
    boolean hasOnlyStars = true;
    int p = 0;
    while (p < pattern.length) {
      endsWithStar = pattern[p] == '*';
      hasOnlyStars &= endsWithStar;
      p = skipOne(pattern, p, pattern.length);
    }
    return endsWithStar && (hasOnlyStars || matches(pattern, prefix));
  }

  /** Returns a pattern that matches only the given text. */
  public static byte[] escape(byte[] text) {
    ByteArrayOutputStream pattern = new ByteArrayOutputStream();
    for (byte c : text) {
      if (isWildcard(c) || c == '\\') {
        pattern.write('\\');
      }
      pattern.write(c);
    }
    return pattern.toByteArray();
  }

  /** Returns the only text that a pattern matches, or null if the pattern has wildcards. */
  public static byte @Nullable [] unescape(byte[] pattern) {
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    for (int p = 0; p < pattern.length; p++) {
      if (isWildcard(pattern[p])) {
        return null;
      }
      text.write(pattern[pattern[p] == '\\' && p + 1 < pattern.length ? ++p : p]);
    }
    return text.toByteArray();
  }

  private static boolean isWildcard(byte c) {
    return c == '*' || c == '?' || c == '[';
  }

  /** Whether a string contains wildcards. */
  public static boolean isPattern(String text) {
    return text.indexOf('*') >= 0 || text.indexOf('?') >= 0 || text.indexOf('[') >= 0;
  }

  /** Whether the whole text matches a glob pattern, comparing their UTF-8 bytes. */
  public static boolean matches(String pattern, String text) {
    return matches(Bytes.utf8(pattern), Bytes.utf8(text));
  }

  /** Whether a byte of a pattern stands for something other than itself. */
  public static boolean isSpecial(byte c) {
    return c == '*' || c == '?' || c == '[' || c == '\\';
  }

  /** The slot of all keys that match a pattern, or -1 if it has no literal hash tag. */
  public static int slotOfTag(byte[] pattern, int offset, int length) {
    int open = -1;
    for (int i = offset; i < offset + length && !isSpecial(pattern[i]); i++) {
      if (pattern[i] == '{' && open < 0) {
        open = i;
      } else if (pattern[i] == '}' && open >= 0) {
        return i == open + 1 ? -1 : Slots.of(pattern, open, i + 1 - open);
      }
    }
    return -1;
  }
}
