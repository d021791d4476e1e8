package io.hydrion.command.key;

import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** Byte strings, concatenated in one array. */
final class StringList {
  private static final int NONE = -1;
  private static final int INITIAL = 16;
  private static final int BYTES_MAX = Integer.MAX_VALUE - 16;

  private final Request request;
  private byte[] bytes = new byte[INITIAL * INITIAL];
  private int[] offsets = new int[INITIAL];
  private int[] lengths = new int[INITIAL];
  private int size;
  private int used;

  /** Creates an empty list, whose memory is charged to the request. */
  StringList(Request request) {
    this.request = request;
  }

  void add(ByteBuffer a, int off, int len) {
    if (used > bytes.length - len) {
      long grown = Math.min(BYTES_MAX, Math.max(used + (long) len, bytes.length * 2L));
      if (used + (long) len > grown) {
        throw new NoMemoryException("the strings have more than 2 GiB");
      }
      bytes = request.budget().grow(bytes, (int) grown);
    }
    Buffers.copy(a, off, bytes, used, len);
    put(used, len);
    used += len;
  }

  /** Appends a placeholder for a missing (nil) string. */
  void addNone() {
    put(0, NONE);
  }

  private void put(int offset, int length) {
    if (size == offsets.length) {
      // Reserve memory for the larger arrays, and for sorting the strings later.
      request.budget().reserve(size * 16L);
      offsets = Arrays.copyOf(offsets, size * 2);
      lengths = Arrays.copyOf(lengths, size * 2);
    }
    offsets[size] = offset;
    lengths[size++] = length;
  }

  /** The backing array of all strings. Valid only until the next string is added. */
  byte[] bytes() {
    return bytes;
  }

  int offset(int i) {
    return offsets[i];
  }

  int length(int i) {
    return lengths[i];
  }

  /** Compares two of the strings as unsigned bytes; a missing one sorts first. */
  int compare(int i, int j) {
    if (lengths[i] == NONE || lengths[j] == NONE) {
      return Integer.compare(lengths[i] == NONE ? 0 : 1, lengths[j] == NONE ? 0 : 1);
    }
    return Bytes.compare(bytes, offsets[i], lengths[i], bytes, offsets[j], lengths[j]);
  }

  /** The indexes of all strings, in the order in which they were added. */
  int[] indexes() {
    int[] indexes = new int[size];
    Arrays.setAll(indexes, i -> i);
    return indexes;
  }
}
