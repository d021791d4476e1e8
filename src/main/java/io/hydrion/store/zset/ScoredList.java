package io.hydrion.store.zset;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.arena.Arena;
import io.hydrion.util.Buffers;
import io.hydrion.util.SeededHash;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.LongConsumer;

/**
 * Members and scores that a command collects before it returns or stores them: they can be looked
 * up by member while they are collected, and are then returned in order.
 */
public final class ScoredList implements ScoredSource {
  /*
   * The members are concatenated in one array, with their end offsets in another. An
   * open-addressing table maps a member's hash to its index + 1. Sorting uses longs with a 32-bit
   * score prefix in the high half and the index in the low half; runs with equal prefixes are then
   * merge-sorted by the whole score and the member.
   */
  private static final int FIRST_TEXT = 1024;
  private static final int FIRST_MEMBERS = 64;
  private static final int BYTES_PER_MEMBER = 40;

  private final long seed;
  private final LongConsumer memory;
  private ByteBuffer text = ByteBuffer.allocate(FIRST_TEXT);
  private int textLength;
  private int[] starts = new int[FIRST_MEMBERS + 1];
  private double[] scores = new double[FIRST_MEMBERS];
  private int[] hashes = new int[FIRST_MEMBERS];
  private int[] table = new int[FIRST_MEMBERS * 2];
  private long[] order = {};
  private int size;
  private int longest;
  private int removed;
  private int walked = -1;

  /**
   * @param seed the seed of the hashes
   * @param memory reserves the given number of additional bytes, or throws
   */
  public ScoredList(long seed, LongConsumer memory) {
    this.memory = memory;
    this.seed = seed;
  }

  public int size() {
    return size - removed;
  }

  /** The length of the longest member. */
  public int longest() {
    return longest;
  }

  /** The total length of all members. */
  public long textBytes() {
    return textLength;
  }

  private int hash(ByteBuffer a, int off, int len) {
    return (int) (SeededHash.of(a, off, len, seed) >>> 32);
  }

  /** The index of a member, or -1. */
  public int find(ByteBuffer a, int off, int len) {
    return find(a, off, len, hash(a, off, len));
  }

  private int find(ByteBuffer a, int off, int len, int hash) {
    int mask = table.length - 1;
    for (int i = hash & mask; table[i] != 0; i = i + 1 & mask) {
      int at = table[i] - 1;
      int start = starts[at];
      if (hashes[at] == hash
          && starts[at + 1] - start == len
          && Buffers.equal(text, start, a, off, len)) {
        return at;
      }
    }
    return -1;
  }

  /**
   * Adds a member unless it exists.
   *
   * @return the index of the existing member, or -1
   * @throws NoMemoryException when there is no memory
   */
  public int addOrFind(ByteBuffer a, int off, int len, double score) {
    int hash = hash(a, off, len);
    int there = find(a, off, len, hash);
    if (there < 0) {
      add(a, off, len, score, hash);
    }
    return there;
  }

  /** Adds a member known to be absent. */
  public void add(ByteBuffer a, int off, int len, double score) {
    add(a, off, len, score, hash(a, off, len));
  }

  private void add(ByteBuffer a, int off, int len, double score, int hash) {
    if (size == scores.length) {
      growMembers();
    }
    if (text.capacity() - textLength < len) {
      growText(len);
    }
    Buffers.copy(a, off, text, textLength, len);
    textLength += len;
    longest = Math.max(longest, len);
    scores[size] = score;
    hashes[size] = hash;
    starts[++size] = textLength;
    link(size - 1);
  }

  private void link(int at) {
    int mask = table.length - 1;
    int i = hashes[at] & mask;
    while (table[i] != 0) {
      i = i + 1 & mask;
    }
    table[i] = at + 1;
  }

  private void growMembers() {
    int n = size * 2;
    if (n < 0) {
      throw NoMemoryException.forWork(2L * size * BYTES_PER_MEMBER);
    }
    memory.accept((long) size * BYTES_PER_MEMBER);
    starts = Arrays.copyOf(starts, n + 1);
    scores = Arrays.copyOf(scores, n);
    hashes = Arrays.copyOf(hashes, n);
    table = new int[2 * n];
    for (int i = 0; i < size; i++) {
      link(i);
    }
  }

  private void growText(int len) {
    long wanted = Math.max(text.capacity() * 2L, (long) textLength + len);
    if ((long) textLength + len > Arena.BLOCK_MAX) {
      throw NoMemoryException.forWork(wanted);
    }
    memory.accept(wanted - text.capacity());
    byte[] grown = new byte[(int) Math.min(wanted, Arena.BLOCK_MAX)];
    Buffers.copy(text, 0, grown, 0, textLength);
    text = ByteBuffer.wrap(grown);
  }

  public double scoreAt(int at) {
    return scores[at];
  }

  public void setScore(int at, double score) {
    scores[at] = score;
  }

  /** Removes a member found by {@link #find}; must not be called twice for the same one. */
  public void remove(int at) {
    assert !isRemoved(at);
    scores[at] = Double.NaN;
    removed++;
  }

  public boolean isRemoved(int at) {
    return Double.isNaN(scores[at]);
  }

  // ---- sorting and iteration

  /** Sorts the members and starts the iteration; nothing may be added any more. */
  public void sort() {
    order = new long[size()];
    int n = 0;
    for (int i = 0; i < size; i++) {
      if (!isRemoved(i)) {
        order[n++] = (Score.order(scores[i]) ^ Long.MIN_VALUE) & -1L << 32 | i;
      }
    }
    Arrays.sort(order);
    for (int from = 0, to; from < n; from = to) {
      to = from + 1;
      while (to < n && order[to] >> 32 == order[from] >> 32) {
        to++;
      }
      if (to - from > 1) {
        mergeSort(from, to, new long[(to - from) / 2 + 1]);
      }
    }
    walked = -1;
  }

  private void mergeSort(int from, int to, long[] spare) {
    if (to - from < 2) {
      return;
    }
    int middle = (from + to) >>> 1;
    mergeSort(from, middle, spare);
    mergeSort(middle, to, spare);
    if (compare((int) order[middle - 1], (int) order[middle]) <= 0) {
      return;
    }
    int n = middle - from;
    System.arraycopy(order, from, spare, 0, n);
    int left = 0;
    int right = middle;
    int at = from;
    while (left < n) {
      order[at++] =
          right < to && compare((int) order[right], (int) spare[left]) < 0
              ? order[right++]
              : spare[left++];
    }
  }

  private int compare(int a, int b) {
    if (scores[a] != scores[b]) {
      return scores[a] < scores[b] ? -1 : 1;
    }
    return Buffers.compare(
        text, starts[a], starts[a + 1] - starts[a], text, starts[b], starts[b + 1] - starts[b]);
  }

  @Override
  public boolean next() {
    return ++walked < order.length;
  }

  private int current() {
    return (int) order[walked];
  }

  @Override
  public ByteBuffer bytes() {
    return text;
  }

  @Override
  public int offset() {
    return starts[current()];
  }

  @Override
  public int length() {
    return starts[current() + 1] - starts[current()];
  }

  @Override
  public double score() {
    return scores[current()];
  }
}
