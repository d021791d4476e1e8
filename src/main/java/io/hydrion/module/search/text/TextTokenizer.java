package io.hydrion.module.search.text;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.util.Bytes;

/**
 * Splits a text into words. Whitespace and all punctuation except the underscore separate words,
 * unless escaped with a backslash.
 */
public final class TextTokenizer {
  private final String text;
  private int start;
  private int end;
  private boolean hasEscapes;

  public TextTokenizer(String text) {
    this.text = text;
  }

  /** Whether a byte can be part of a word without a backslash. */
  public static boolean isWordByte(char c) {
    return c >= 0x80
        || c == '_'
        || (c >= 'a' && c <= 'z')
        || (c >= 'A' && c <= 'Z')
        || (c >= '0' && c <= '9');
  }

  /**
   * Converts text to lower case. If the text is not valid UTF-8, only ASCII letters are converted.
   */
  public static String fold(String text) {
    int bits = 0;
    for (int i = 0; i < text.length(); i++) {
      bits |= text.charAt(i);
    }
    if (bits < 0x80) {
      return Bytes.lower(text);
    }
    String decoded = decode(text);
    if (encode(decoded).equals(text)) {
      return encode(lower(decoded));
    }
    return Bytes.lower(text);
  }

  /**
   * Converts to lower case by the Unicode rules, like {@code String.toLowerCase}, but always in
   * linear time.
   */
  private static String lower(String characters) {
    StringBuilder lower = new StringBuilder(characters.length());
    boolean isInWord = false;
    for (int i = 0; i < characters.length(); ) {
      int c = characters.codePointAt(i);
      i += Character.charCount(c);
      if (c == 'İ') {
        lower.append("i\u0307");
      } else if (c == 'Σ'
          && isInWord
          && (i == characters.length() || !Character.isLetter(characters.codePointAt(i)))) {
        lower.append('ς');
      } else {
        lower.appendCodePoint(Character.toLowerCase(c));
      }
      isInWord =
          Character.isLetter(c) || (isInWord && Character.getType(c) == Character.NON_SPACING_MARK);
    }
    return lower.toString();
  }

  /** Decodes a string that holds one UTF-8 byte per char into a regular Java string. */
  public static String decode(String text) {
    return new String(Bytes.of(text), UTF_8);
  }

  static String encode(String characters) {
    return Bytes.string(Bytes.utf8(characters));
  }

  /** Moves to the next word; false if there is none. */
  public boolean next() {
    start = end;
    while (start < text.length() && !isWordByte(text.charAt(start)) && !isEscape(start)) {
      start++;
    }
    hasEscapes = false;
    for (end = start; end < text.length(); end++) {
      if (isEscape(end)) {
        hasEscapes = true;
        end++;
      } else if (!isWordByte(text.charAt(end))) {
        break;
      }
    }
    return end > start;
  }

  private boolean isEscape(int at) {
    return text.charAt(at) == '\\' && at + 1 < text.length();
  }

  /** The current word in lower case, without its backslashes. */
  public String word() {
    String word = text.substring(start, end);
    return fold(hasEscapes ? unescape(word) : word);
  }

  /** A text without the backslashes that precede blanks and punctuation. */
  public static String unescape(String text) {
    StringBuilder plain = new StringBuilder(text.length());
    for (int i = 0; i < text.length(); i++) {
      if (text.charAt(i) == '\\' && i + 1 < text.length()) {
        char next = text.charAt(i + 1);
        i += next == '_' || !isWordByte(next) ? 1 : 0;
      }
      plain.append(text.charAt(i));
    }
    return plain.toString();
  }

  /** Where the current word begins in the text. */
  int start() {
    return start;
  }

  int end() {
    return end;
  }
}
