package io.hydrion.command;

import io.hydrion.util.Bytes;
import io.hydrion.util.text.Glob;
import java.nio.ByteBuffer;

/** The glob pattern of KEYS or of a MATCH option; without one everything matches. */
public final class MatchPattern {
  private byte[] pattern = Bytes.EMPTY;
  private int offset;
  private int length;
  private boolean matchesAll = true;

  /** Sets the glob pattern, replacing any earlier one. */
  public void set(byte[] a, int off, int len) {
    pattern = a;
    offset = off;
    length = len;
    matchesAll = len == 1 && a[off] == '*';
  }

  public boolean matches(ByteBuffer a, int off, int len) {
    return matchesAll || Glob.matches(pattern, offset, length, a, off, len);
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
