package io.hydrion.module.table.data;

import io.hydrion.memory.Heap;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import java.util.Arrays;

/**
 * Byte strings stored contiguously: string {@code i} lies in {@code bytes} from {@code offsets[i]}
 * to {@code offsets[i + 1]}. Strings below index {@code size} never change. Even an empty pool has
 * an empty string 0, which NULLs may point to.
 */
public record StringPool(byte[] bytes, int[] offsets, int size) {
  public static final StringPool EMPTY = new StringPool(Bytes.EMPTY, new int[2], 0);

  /** A pool of one string. */
  public static StringPool of(byte[] value) {
    return new StringPool(value, new int[] {0, value.length}, 1);
  }

  public int start(int i) {
    return offsets[i];
  }

  public int length(int i) {
    return offsets[i + 1] - offsets[i];
  }

  public byte[] get(int i) {
    return Heap.copy(bytes, offsets[i], length(i));
  }

  public boolean equal(int i, StringPool other, int j) {
    int length = length(i);
    return length == other.length(j)
        && Bytes.equal(bytes, offsets[i], other.bytes, other.offsets[j], length);
  }

  /** Compares two strings by unsigned bytes, which orders UTF-8 by code point. */
  public int compare(int i, StringPool other, int j) {
    return Bytes.compare(
        bytes, offsets[i], length(i), other.bytes, other.offsets[j], other.length(j));
  }

  public long hash(int i, long seed) {
    return SeededHash.of(bytes, offsets[i], length(i), seed);
  }

  /** The same strings in arrays without spare capacity. */
  public StringPool trimmed() {
    byte[] exact = bytes.length == offsets[size] ? bytes : Heap.copy(bytes, 0, offsets[size]);
    return new StringPool(exact, Arrays.copyOf(offsets, Math.max(size + 1, 2)), size);
  }

  public long memoryBytes() {
    return bytes.length + 4L * offsets.length;
  }
}
