package io.hydrion.command;

import io.hydrion.protocol.CommandError;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Glob;
import java.nio.ByteBuffer;

/** The glob pattern of KEYS or of a MATCH option; without one everything matches. */
public final class MatchPattern {
  public static final String TOO_COSTLY =
      "ERR the pattern is too costly for a string of this length";

  private byte[] pattern = Bytes.EMPTY;
  private int offset;
  private int length;
  private int suffixLength;
  private boolean matchesAll = true;

  /** Sets the glob pattern, replacing any earlier one. */
  public void set(byte[] a, int off, int len) {
    pattern = a;
    offset = off;
    length = len;
    suffixLength = Glob.literalSuffixLength(a, off, len);
    matchesAll = len == 1 && a[off] == '*';
  }

  /** Whether a string matches; throws a {@link CommandError} if it is too costly to tell. */
  public boolean matches(ByteBuffer a, int off, int len) {
    return matchesAll
        || (hasSuffix(a, off, len)
            && isMatch(Glob.match(pattern, offset, length, a, off, len, false)));
  }

  /** Rules out in one comparison what a match would only find at the string's end. */
  private boolean hasSuffix(ByteBuffer a, int off, int len) {
    int n = suffixLength;
    return n == 0 || (n <= len && Buffers.equal(a, off + len - n, pattern, offset + length - n, n));
  }

  /** As {@link #matches(ByteBuffer, int, int)}, for a pattern that is used once. */
  public static boolean matches(byte[] pattern, byte[] text) {
    return isMatch(Glob.match(pattern, text));
  }

  /** Whether an outcome is a match; throws a {@link CommandError} if that is unknown. */
  public static boolean isMatch(Glob.Outcome outcome) {
    if (outcome == Glob.Outcome.TOO_COSTLY) {
      throw new CommandError(TOO_COSTLY);
    }
    return outcome == Glob.Outcome.MATCH;
  }

  /** Whether the pattern can match more than one string. */
  public boolean hasWildcard() {
    for (int i = offset; i < offset + length; i++) {
      if (Glob.isSpecial(pattern[i])) {
        return true;
      }
    }
    return false;
  }

  /**
   * The slot of all keys that match the pattern, known when it contains a literal hash tag and no
   * wildcard before its end; otherwise -1.
   */
  public int slotOfTag() {
    return Glob.slotOfTag(pattern, offset, length);
  }
}
