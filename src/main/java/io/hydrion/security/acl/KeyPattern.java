package io.hydrion.security.acl;

import io.hydrion.util.Bytes;
import io.hydrion.util.text.Glob;
import java.nio.ByteBuffer;

/** Keys that a user may read, write, or both. Immutable. */
final class KeyPattern {
  static final int READ = 1;
  static final int WRITE = 2;

  private final String text;
  private final byte[] bytes;
  private final int access;

  /**
   * @param text a glob pattern, with one character per byte
   * @param access bits of {@link #READ} and {@link #WRITE}
   */
  KeyPattern(String text, int access) {
    this.text = text;
    this.access = access;
    bytes = Bytes.of(text);
  }

  /** What a command does to a key, by the flags of its key spec. */
  static int accessOf(String keyFlags) {
    boolean writes =
        keyFlags.contains("UPDATE") || keyFlags.contains("INSERT") || keyFlags.contains("DELETE");
    return (keyFlags.contains("ACCESS") ? READ : 0) | (writes ? WRITE : 0);
  }

  String text() {
    return text;
  }

  byte[] bytes() {
    return bytes;
  }

  boolean allows(int wanted) {
    return (access & wanted) == wanted;
  }

  /** Returns whether this pattern matches every key with the given prefix. */
  boolean matchesAllAfter(String prefix) {
    return Glob.matchesAllWithPrefix(bytes, Bytes.of(prefix));
  }

  /** Returns the same key pattern with additional access bits. */
  KeyPattern with(int more) {
    return new KeyPattern(text, access | more);
  }

  /** The rule that adds this pattern. */
  @Override
  public String toString() {
    return switch (access) {
      case READ -> "%R~" + text;
      case WRITE -> "%W~" + text;
      // The rule ~* is not a pattern like the others: no further pattern may follow it.
      default -> (text.equals("*") ? "%RW~" : "~") + text;
    };
  }

  boolean matches(byte[] key, int offset, int length) {
    return Glob.matches(bytes, 0, bytes.length, ByteBuffer.wrap(key), offset, length);
  }
}
