package io.hydrion.module.json;

import java.io.IOException;
import java.io.Reader;

/**
 * Passes JSON text on, but cuts a long string into several. Jackson collects a whole string with
 * two bytes a character, for which a full server would have no memory when it starts again.
 */
final class StringCutter extends Reader {
  /** The characters of a part. No valid name has that many, even if all of it is escaped. */
  static final int PART = 7 * Json.NAME_MAX;

  private final Reader in;
  private final char[] buffer = new char[256];
  private int at;
  private int end;

  /** The characters of the current part so far; -1 outside of strings. */
  private int length = -1;

  private boolean isAfterBackslash;
  private int hexDigitsLeft;
  private boolean isCut;
  private boolean isInLaterPart;

  StringCutter(Reader in) {
    this.in = in;
  }

  /**
   * Whether the last string continues. What is read next is then another string, and no read goes
   * beyond its end, so that it can have a parser of its own.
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

  /** Leaves the text open, for the other parsers. */
  @Override
  public void close() {}
}
