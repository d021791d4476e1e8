package io.hydrion.script.lua;

import io.hydrion.memory.Heap;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** An immutable string of bytes. */
public final class LuaString implements Comparable<LuaString> {
  public static final LuaString EMPTY = new LuaString(Bytes.EMPTY);

  private static final LuaString[] SINGLE = new LuaString[256];

  static {
    for (int i = 0; i < SINGLE.length; i++) {
      SINGLE[i] = new LuaString(new byte[] {(byte) i});
    }
  }

  /**
   * The length at which {@link #toString} truncates, because messages are copied several times
   * without being charged to any script's memory.
   */
  private static final int TEXT_MAX = 32 * 1024;

  private static final int UNCHECKED_MAX = 1024;

  private final byte[] bytes;
  private int hash;

  private LuaString(byte[] bytes) {
    this.bytes = bytes;
  }

  /** The string of these bytes, which must not change any more: they are not copied. */
  public static LuaString of(byte[] bytes) {
    return bytes.length > 1 ? new LuaString(bytes) : small(bytes, 0, bytes.length);
  }

  /** A copy of a range of bytes. */
  public static LuaString copyOf(byte[] a, int off, int len) {
    return len > 1 ? new LuaString(Bytes.copy(a, off, len)) : small(a, off, len);
  }

  /**
   * The string of an ASCII or Latin-1 text, one byte per character.
   *
   * @throws LuaError "not enough memory"
   */
  public static LuaString of(String text) {
    if (text.length() > UNCHECKED_MAX && !Heap.fits(text.length())) {
      throw LuaError.outOfMemory();
    }
    return of(Bytes.of(text));
  }

  private static LuaString small(byte[] a, int off, int len) {
    return len == 0 ? EMPTY : SINGLE[a[off] & 0xff];
  }

  /** Whether this is one of the short strings that exist only once, and are never collected. */
  boolean isShared() {
    return bytes.length <= 1;
  }

  public int length() {
    return bytes.length;
  }

  /** The byte at an offset from 0, as an unsigned number. */
  public int at(int offset) {
    return bytes[offset] & 0xff;
  }

  /** The bytes themselves, not a copy: never write to them. */
  public byte[] bytes() {
    return bytes;
  }

  /** Compares as sequences of unsigned bytes. */
  @Override
  public int compareTo(LuaString other) {
    return Arrays.compareUnsigned(bytes, other.bytes);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return this == other
        || (other instanceof LuaString that
            && hashCode() == that.hashCode()
            && Arrays.equals(bytes, that.bytes));
  }

  /**
   * The hash that Redis's Lua 5.1 gives this string; it decides the order in which {@code next}
   * finds the fields of a table. Other builds of Lua 5.1 skip some bytes of strings longer than 31
   * bytes.
   */
  @Override
  public int hashCode() {
    int h = hash;
    if (h == 0) {
      h = bytes.length;
      for (int i = bytes.length; i > 0; i--) {
        h ^= (h << 5) + (h >>> 2) + (bytes[i - 1] & 0xff);
      }
      hash = h;
    }
    return h;
  }

  /** The text for names and messages, one character per byte; at most its first 32 KiB. */
  @Override
  public String toString() {
    return Bytes.string(bytes, 0, Math.min(bytes.length, TEXT_MAX));
  }
}
