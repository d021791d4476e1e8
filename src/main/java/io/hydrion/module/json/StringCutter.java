package io.hydrion.module.json;

import java.io.IOException;
import java.io.Reader;

/**
 * A reader that passes JSON text through, but splits long strings into several shorter ones.
 * Jackson buffers each whole string at two bytes per character, and a server that reloads a full
 * data set would not have the memory for that.
 */
final class StringCutter extends Reader {
  /**
   * The number of characters after which a long string is split. No valid member name is this long,
   * even when fully escaped.
   */
  static final int PART = 7 * Json.NAME_MAX;

  private final Reader in;
  private final char[] buffer = new char[256];
  private int at;
  private int end;

  /** The number of characters read so far in the current string part, or -1 outside a string. */
  private int length = -1;

  private boolean isAfterBackslash;
  private int hexDigitsLeft;
  private boolean isCut;
  private boolean isInLaterPart;

  StringCutter(Reader in) {
    this.in = in;
  }

  /**
   * Returns whether the string just read was split. If so, its continuation follows as a separate
   * JSON string. Reads stop at the end of that string, so that a separate parser can consume it.
   */
  boolean isCut() {
    return isCut;
  }

  @Override
  public int read(char[] into, int off, int len) throws IOException {
    int count = 0;
    while (count < len) {
      if (isCut || (length >= PART && !isAfterBackslash && hexDigitsLeft == 0)) {
        isCut = !isCut;
        isInLaterPart = true;
        length = 0;
        into[off + count] = '"';
        return count + 1;
      } else if (at == end && !fill()) {
        return count == 0 ? -1 : count;
      }
      into[off + count++] = buffer[at];
      pass(buffer[at++]);
      if (isInLaterPart && length < 0) {
        isInLaterPart = false;
        break;
      }
    }
    return count;
  }

  private boolean fill() throws IOException {
    at = 0;
    end = Math.max(0, in.read(buffer));
    return end > 0;
  }

  private void pass(char c) {
    if (c == '"' && !isAfterBackslash) {
      length = length < 0 ? 0 : -1;
    } else if (length >= 0) {
      length++;
      hexDigitsLeft = isAfterBackslash && c == 'u' ? 4 : Math.max(0, hexDigitsLeft - 1);
      isAfterBackslash = !isAfterBackslash && c == '\\';
    }
  }

  /** Does not close the underlying reader, because other parsers still read from it. */
  @Override
  public void close() {}
}
