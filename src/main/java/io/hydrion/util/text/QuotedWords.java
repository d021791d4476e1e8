package io.hydrion.util.text;

import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The syntax of inline commands and of redis.conf: words separated by white space; double quotes
 * with C's escapes and {@code \xHH}; single quotes with only {@code \'}. Works on strings with one
 * character per byte.
 */
public final class QuotedWords {
  private static final String HEX = "0123456789abcdef";

  private QuotedWords() {}

  /** Receives the position of a word in the line. */
  public interface Sink {
    void add(int offset, int length);
  }

  /** The words of a line; null when a quote is not closed, or not followed by a space. */
  public static @Nullable List<String> split(String line) {
    byte[] a = Bytes.of(line);
    List<String> words = new ArrayList<>();
    return split(a, 0, a.length, (offset, length) -> words.add(Bytes.string(a, offset, length)))
        ? words
        : null;
  }

  /**
   * Passes on the words of a line, up to a zero byte. Unescaping overwrites the line.
   *
   * @return false when a quote is not closed, or closed in the middle of a word
   */
  public static boolean split(byte[] a, int from, int end, Sink words) {
    int at = from;
    while (true) {
      while (at < end && isSpace(a[at])) {
        at++;
      }
      if (at == end || a[at] == 0) {
        return true;
      }
      int start = at;
      int write = at;
      byte quote = 0;
      while (true) {
        if (at == end || a[at] == 0) {
          if (quote != 0) {
            return false;
          }
          break;
        }
        byte c = a[at];
        if (quote == '"') {
          if (c == '\\' && at + 3 < end && a[at + 1] == 'x' && isHex(a[at + 2], a[at + 3])) {
            a[write++] =
                (byte) (Character.digit(a[at + 2], 16) << 4 | Character.digit(a[at + 3], 16));
            at += 3;
          } else if (c == '\\' && at + 1 < end) {
            a[write++] = unescape(a[++at]);
          } else if (c == '"') {
            if (at + 1 < end && !isSpace(a[at + 1])) {
              return false;
            }
            at++;
            break;
          } else {
            a[write++] = c;
          }
        } else if (quote == '\'') {
          if (c == '\\' && at + 1 < end && a[at + 1] == '\'') {
            a[write++] = '\'';
            at++;
          } else if (c == '\'') {
            if (at + 1 < end && !isSpace(a[at + 1])) {
              return false;
            }
            at++;
            break;
          } else {
            a[write++] = c;
          }
        } else if (c == ' ' || c == '\n' || c == '\r' || c == '\t') {
          break;
        } else if (c == '"' || c == '\'') {
          quote = c;
        } else {
          a[write++] = c;
        }
        at++;
      }
      words.add(start, write - start);
    }
  }

  /** Whether a line may contain escapes. */
  public static boolean hasQuote(byte[] a, int from, int end) {
    for (int i = from; i < end; i++) {
      if (a[i] == '"' || a[i] == '\'') {
        return true;
      }
    }
    return false;
  }

  /** Joins words, such that {@link #split} restores them; quotes only those that need it. */
  public static String join(List<String> words) {
    return words.stream()
        .map(word -> isPlain(word) ? word : quote(word))
        .collect(Collectors.joining(" "));
  }

  private static boolean isPlain(String word) {
    return !word.isEmpty()
        && word.chars().allMatch(c -> c > ' ' && c < 0x7f && c != '"' && c != '\'');
  }

  /** Quotes a word in printable ASCII, such that {@link #split} restores it. */
  public static String quote(String word) {
    StringBuilder out = new StringBuilder(word.length() + 2).append('"');
    for (int i = 0; i < word.length(); i++) {
      char c = word.charAt(i);
      switch (c) {
        case '\\', '"' -> out.append('\\').append(c);
        case '\n' -> out.append("\\n");
        case '\r' -> out.append("\\r");
        case '\t' -> out.append("\\t");
        case '\b' -> out.append("\\b");
        case 7 -> out.append("\\a");
        default -> {
          if (c >= ' ' && c < 0x7f) {
            out.append(c);
          } else {
            out.append("\\x").append(HEX.charAt(c >> 4)).append(HEX.charAt(c & 15));
          }
        }
      }
    }
    return out.append('"').toString();
  }

  /** White space in C's default locale. */
  public static boolean isSpace(int c) {
    return c == ' ' || (c >= '\t' && c <= '\r');
  }

  private static boolean isHex(byte high, byte low) {
    return Character.digit(high, 16) >= 0 && Character.digit(low, 16) >= 0;
  }

  private static byte unescape(byte c) {
    return switch (c) {
      case 'n' -> '\n';
      case 'r' -> '\r';
      case 't' -> '\t';
      case 'b' -> '\b';
      case 'a' -> 7;
      default -> c;
    };
  }
}
