package io.hydrion.lua;

import io.hydrion.util.Bytes;
import java.util.Arrays;

/** A growable string, bounded by the memory limit of its state. */
final class ByteBuilder {
  private static final int CAPACITY_MIN = 64;

  private final LuaState state;
  private byte[] bytes;
  private int length;

  ByteBuilder(LuaState state, int capacity) {
    this.state = state;
    state.reserve(capacity);
    bytes = capacity == 0 ? Bytes.EMPTY : new byte[capacity];
  }

  /** The backing array. Call {@link #reserve}, then write at {@link #length}. */
  byte[] bytes() {
    return bytes;
  }

  int length() {
    return length;
  }

  /** Sets the length after bytes have been written directly to the array. */
  void setLength(int end) {
    assert end <= bytes.length;
    length = end;
  }

  /** Makes room for the given number of additional bytes. */
  void reserve(long more) {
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

  void add(int b) {
    reserve(1);
    bytes[length++] = (byte) b;
  }

  void add(byte[] a, int off, int len) {
    reserve(len);
    System.arraycopy(a, off, bytes, length, len);
    length += len;
  }

  void add(byte[] a) {
    add(a, 0, a.length);
  }

  void add(LuaString s) {
    add(s.bytes());
  }

  /** Adds a number as {@code tostring} shows it. */
  void addNumber(double number) {
    reserve(Numbers.LENGTH_MAX);
    length = Numbers.put(bytes, length, number);
  }

  /** Adds a number with the given number of significant digits. */
  void addNumber(double number, int precision) {
    reserve(Numbers.LENGTH_MAX);
    length = Numbers.put(bytes, length, number, precision);
  }

  /** The text; the builder must not be used any more. */
  LuaString build() {
    return state.newString(length == bytes.length ? bytes : Arrays.copyOf(bytes, length));
  }
}
