package io.hydrion.script.lua.stdlib;

import io.hydrion.script.lua.LuaState;
import io.hydrion.script.lua.LuaString;
import io.hydrion.script.lua.Numbers;
import io.hydrion.util.Bytes;
import java.util.Arrays;

/** A growable string, bounded by the memory limit of its state. */
public final class ByteBuilder {
  private static final int CAPACITY_MIN = 64;

  private final LuaState state;
  private byte[] bytes;
  private int length;

  public ByteBuilder(LuaState state, int capacity) {
    this.state = state;
    state.reserve(capacity);
    bytes = capacity == 0 ? Bytes.EMPTY : new byte[capacity];
  }

  /** The backing array. Call {@link #reserve}, then write at {@link #length}. */
  byte[] bytes() {
    return bytes;
  }

  public int length() {
    return length;
  }

  /** Sets the length after bytes have been written directly to the array. */
  void setLength(int end) {
    assert end <= bytes.length;
    length = end;
  }

  /** Reserves space for the given number of additional bytes. */
  public void reserve(long more) {
    if (bytes.length - length < more) {
      grow(more);
    }
  }

  private void grow(long more) {
    long least = length + more;
    long capacity = Math.max(Math.max(least, CAPACITY_MIN), bytes.length * 2L);
    state.reserve(capacity);
    bytes = Arrays.copyOf(bytes, Math.toIntExact(capacity));
  }

  public void add(int b) {
    reserve(1);
    bytes[length++] = (byte) b;
  }

  public void add(byte[] a, int off, int len) {
    reserve(len);
    System.arraycopy(a, off, bytes, length, len);
    length += len;
  }

  public void add(byte[] a) {
    add(a, 0, a.length);
  }

  public void add(LuaString s) {
    add(s.bytes());
  }

  /** Adds a number as {@code tostring} shows it. */
  void addNumber(double number) {
    reserve(Numbers.LENGTH_MAX);
    length = Numbers.put(bytes, length, number);
  }

  /** Adds a number with the given number of significant digits. */
  public void addNumber(double number, int precision) {
    reserve(Numbers.LENGTH_MAX);
    length = Numbers.put(bytes, length, number, precision);
  }

  /** Returns the built string. The builder must not be used afterwards. */
  public LuaString build() {
    return state.newString(length == bytes.length ? bytes : Arrays.copyOf(bytes, length));
  }
}
