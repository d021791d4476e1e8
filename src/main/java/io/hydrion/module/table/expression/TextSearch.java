package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Searches a string for another, or matches it against a LIKE pattern. */
interface TextSearch {
  /**
   * The maximum length of a LIKE pattern in bytes. It bounds memory, because each literal part of
   * the pattern becomes an array.
   */
  int PATTERN_MAX = 1 << 16;

  boolean matches(byte[] text, int off, int len);

  /** Creates the matcher for CONTAINS, STARTS_WITH, ENDS_WITH or LIKE. */
  static TextSearch of(Function function, byte[] wanted) {
    return switch (function) {
      case CONTAINS -> contains(wanted);
      case STARTS_WITH -> startsWith(wanted);
      case ENDS_WITH -> endsWith(wanted);
      default -> like(wanted);
    };
  }

  static TextSearch contains(byte[] wanted) {
    return (text, off, len) -> indexOf(text, off, off + len, wanted) >= 0;
  }

  static TextSearch startsWith(byte[] wanted) {
    return (text, off, len) -> isAt(text, off, off + len, wanted);
  }

  static TextSearch endsWith(byte[] wanted) {
    return (text, off, len) ->
        len >= wanted.length && isAt(text, off + len - wanted.length, off + len, wanted);
  }

  /**
   * Compiles a LIKE pattern. A pattern without underscores or backslashes needs only a sequence of
   * substring searches.
   */
  static TextSearch like(byte[] pattern) {
    if (pattern.length > PATTERN_MAX) {
      throw TableException.invalid("a pattern of LIKE has at most %d bytes", PATTERN_MAX);
    }
    List<byte[]> parts = new ArrayList<>();
    int start = 0;
    boolean plain = true;
    for (int i = 0; i <= pattern.length; i++) {
      if (i == pattern.length || pattern[i] == '%') {
        parts.add(Arrays.copyOfRange(pattern, start, i));
        start = i + 1;
      } else {
        plain &= pattern[i] != '_' && pattern[i] != '\\';
      }
    }
    if (plain) {
      byte[][] all = parts.toArray(byte[][]::new);
      return (text, off, len) -> inOrder(text, off, off + len, all);
    }
    if (endsInEscape(pattern)) {
      throw TableException.invalid("a pattern of LIKE can't end in a single backslash");
    }
    return (text, off, len) -> like(text, off, off + len, pattern);
  }

  /**
   * Returns whether a string starts with a LIKE pattern's first literal part, ends with its last,
   * and contains the others in order between them.
   */
  private static boolean inOrder(byte[] text, int off, int end, byte[][] parts) {
    byte[] first = parts[0];
    byte[] last = parts[parts.length - 1];
    if (parts.length == 1) {
      return end - off == first.length && isAt(text, off, end, first);
    }
    int at = off + first.length;
    int stop = end - last.length;
    if (at > stop || !isAt(text, off, end, first) || !isAt(text, stop, end, last)) {
      return false;
    }
    for (int i = 1; i < parts.length - 1; i++) {
      int found = indexOf(text, at, stop, parts[i]);
      if (found < 0) {
        return false;
      }
      at = found + parts[i].length;
    }
    return true;
  }

  private static boolean endsInEscape(byte[] pattern) {
    int slashes = 0;
    while (slashes < pattern.length && pattern[pattern.length - 1 - slashes] == '\\') {
      slashes++;
    }
    return slashes % 2 == 1;
  }

  /**
   * Matches a general LIKE pattern. After a mismatch, it backtracks only to the last %, which then
   * consumes one more character.
   */
  private static boolean like(byte[] text, int off, int end, byte[] pattern) {
    int t = off;
    int p = 0;
    int retryText = -1;
    int retryPattern = -1;
    long steps = stepsMax(end - off);
    while (t < end || p < pattern.length) {
      if (p < pattern.length && pattern[p] == '%') {
        retryPattern = ++p;
        retryText = t;
        continue;
      }
      if (t < end && p < pattern.length) {
        if (pattern[p] == '_') {
          t = Utf8.skip(text, t, end, 1);
          p++;
          continue;
        }
        int escape = pattern[p] == '\\' ? 1 : 0;
        if (pattern[p + escape] == text[t]) {
          t++;
          p += 1 + escape;
          continue;
        }
      }
      if (retryText < 0 || retryText == end) {
        return false;
      }
      steps = spend(steps, p - retryPattern);
      retryText = Utf8.skip(text, retryText, end, 1);
      t = retryText;
      p = retryPattern;
    }
    return true;
  }

  /** The index of the first match at or after {@code off}, or -1. */
  static int indexOf(byte[] text, int off, int end, byte[] wanted) {
    if (wanted.length == 0) {
      return off;
    }
    byte first = wanted[0];
    int last = end - wanted.length;
    int at = off;
    // Test eight candidate positions at once, by comparing the search string's first and last
    // bytes.
    long ones = 0x0101010101010101L;
    long steps = stepsMax(end - off);
    long firsts = (first & 0xff) * ones;
    long lasts = (wanted[wanted.length - 1] & 0xff) * ones;
    // The last words may reach beyond the text, but not beyond its array.
    for (int stop = Math.min(last, text.length - wanted.length - 7); at <= stop; at += 8) {
      long differences =
          (Bytes.getLong(text, at) ^ firsts)
              | (Bytes.getLong(text, at + wanted.length - 1) ^ lasts);
      for (long zeros = (differences - ones) & ~differences & (ones << 7);
          zeros != 0;
          zeros &= zeros - 1) {
        int candidate = at + Long.numberOfTrailingZeros(zeros) / 8;
        if (candidate > last) {
          return -1;
        }
        int equal =
            Arrays.mismatch(text, candidate, candidate + wanted.length, wanted, 0, wanted.length);
        if (equal < 0) {
          return candidate;
        }
        // Charge only one unit of work per 32 bytes, since the comparison is vectorised.
        steps = spend(steps, equal / 32);
      }
    }
    for (; at <= last; at++) {
      if (text[at] == first && isAt(text, at, end, wanted)) {
        return at;
      }
    }
    return -1;
  }

  /**
   * Returns the work limit for searching one string. A long pattern that nearly matches everywhere
   * takes quadratic time, and the query timeout cannot interrupt it.
   */
  private static long stepsMax(int textBytes) {
    return 100_000 + 64L * textBytes;
  }

  private static long spend(long steps, int used) {
    if (used > steps) {
      throw TableException.invalid("the pattern nearly matches at too many places of a text");
    }
    return steps - used;
  }

  private static boolean isAt(byte[] text, int at, int end, byte[] wanted) {
    return end - at >= wanted.length && Bytes.equal(text, at, wanted, 0, wanted.length);
  }
}
