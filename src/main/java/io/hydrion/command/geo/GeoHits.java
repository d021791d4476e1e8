package io.hydrion.command.geo;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.store.zset.ScoredSource;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.ints.IntArrays;
import it.unimi.dsi.fastutil.ints.IntComparator;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.LongConsumer;

/** The members that a geospatial search has found, with their scores and distances. */
final class GeoHits {
  /*
   * Parallel arrays, so that a hit needs no object; the members are concatenated in one array. With
   * a limit on the nearest (or farthest) hits, the entries are a heap with the worst one at its
   * top, which a later, better hit replaces. Of two hits at the same distance, the one found first
   * is better.
   */
  private static final int INITIAL = 16;

  private final LongConsumer memory;
  private final long most;
  private final boolean farthest;
  private int count;
  private long found;
  private double[] distances = new double[INITIAL];
  private double[] scores = new double[INITIAL];
  private int[] offsets = new int[INITIAL];
  private int[] lengths = new int[INITIAL];
  private long[] sequenceNumbers = new long[INITIAL];
  private byte[] members = new byte[INITIAL * INITIAL];
  private int used;
  private int longest;
  private int[] order = {};

  /**
   * @param most the maximum number of hits to keep
   * @param farthest whether to keep the farthest hits instead of the nearest
   * @param memory reserves the given number of additional bytes, or throws
   */
  GeoHits(long most, boolean farthest, LongConsumer memory) {
    this.memory = memory;
    this.most = most;
    this.farthest = farthest;
  }

  /** The number of hits kept. */
  int count() {
    return count;
  }

  void add(ByteBuffer a, int off, int len, double score, double distance) {
    int i = count;
    if (i < most) {
      if (i == distances.length) {
        grow();
      }
      count++;
    } else if (isBetter(distance, distances[0])) {
      i = 0;
    } else {
      found++;
      return;
    }
    put(i, a, off, len, score, distance);
    sequenceNumbers[i] = found++;
    if (count == most) {
      if (i == 0 && most > 1) {
        sink(0);
      } else {
        heapify();
      }
    }
  }

  private boolean isBetter(double distance, double than) {
    return farthest ? distance > than : distance < than;
  }

  private void put(int i, ByteBuffer a, int off, int len, double score, double distance) {
    int at = used;
    if (i < count - 1 && lengths[i] >= len) {
      at = offsets[i]; // reuse the bytes of the worst hit, which is being replaced
    } else {
      if (used > members.length - len) {
        growMembers(len);
      }
      used += len;
    }
    Buffers.copy(a, off, members, at, len);
    offsets[i] = at;
    lengths[i] = len;
    scores[i] = score;
    distances[i] = distance;
    longest = Math.max(longest, len);
  }

  private void growMembers(int len) {
    long size = Math.min(Integer.MAX_VALUE - 16, Math.max(used + (long) len, members.length * 2L));
    if (used + (long) len > size) {
      throw new NoMemoryException("the members that were found have more than 2 GiB");
    }
    memory.accept(size - members.length);
    members = Arrays.copyOf(members, (int) size);
  }

  private void grow() {
    int size = count * 2;
    memory.accept(count * 36L);
    distances = Arrays.copyOf(distances, size);
    scores = Arrays.copyOf(scores, size);
    offsets = Arrays.copyOf(offsets, size);
    lengths = Arrays.copyOf(lengths, size);
    sequenceNumbers = Arrays.copyOf(sequenceNumbers, size);
  }

  // ---- the binary heap of hits

  /** Whether hit {@code i} ranks below hit {@code j}, and so would be dropped first. */
  private boolean isWorse(int i, int j) {
    if (distances[i] != distances[j]) {
      return isBetter(distances[j], distances[i]);
    }
    return sequenceNumbers[i] > sequenceNumbers[j];
  }

  private void heapify() {
    for (int i = count / 2 - 1; i >= 0; i--) {
      sink(i);
    }
  }

  private void sink(int from) {
    int i = from;
    while (2 * i + 1 < count) {
      int child = 2 * i + 1;
      if (child + 1 < count && isWorse(child + 1, child)) {
        child++;
      }
      if (!isWorse(child, i)) {
        return;
      }
      swap(i, child);
      i = child;
    }
  }

  private void swap(int i, int j) {
    double distance = distances[i];
    distances[i] = distances[j];
    distances[j] = distance;
    double score = scores[i];
    scores[i] = scores[j];
    scores[j] = score;
    int offset = offsets[i];
    offsets[i] = offsets[j];
    offsets[j] = offset;
    int length = lengths[i];
    lengths[i] = lengths[j];
    lengths[j] = length;
    long sequenceNumber = sequenceNumbers[i];
    sequenceNumbers[i] = sequenceNumbers[j];
    sequenceNumbers[j] = sequenceNumber;
  }

  // ---- results

  /** Sorts the hits in the order in which they were found. */
  void useOriginalOrder() {
    order = new int[count];
    Arrays.setAll(order, i -> i);
  }

  /** Sorts the hits, best first. */
  void sort() {
    useOriginalOrder();
    sortBy((i, j) -> isWorse(i, j) ? 1 : isWorse(j, i) ? -1 : 0);
  }

  private void sortBy(IntComparator comparator) {
    IntArrays.quickSort(order, comparator);
  }

  byte[] members() {
    return members;
  }

  int offset(int i) {
    return offsets[order[i]];
  }

  int length(int i) {
    return lengths[order[i]];
  }

  double score(int i) {
    return scores[order[i]];
  }

  double distance(int i) {
    return distances[order[i]];
  }

  int longest() {
    return longest;
  }

  /** The total length of all members, or a little more. */
  long memberBytes() {
    return used;
  }

  /**
   * The hits as members of a sorted set.
   *
   * @param unit if not 0, the scores are the distances in units of this many meters
   */
  ScoredSource source(double unit) {
    if (unit != 0) {
      for (int i = 0; i < count; i++) {
        scores[i] = distances[i] / unit;
      }
    }
    useOriginalOrder();
    sortBy(this::compareAsMembers);
    return new ScoredSource() {
      private int at = -1;

      @Override
      public boolean next() {
        return ++at < count;
      }

      @Override
      public ByteBuffer bytes() {
        return ByteBuffer.wrap(members);
      }

      @Override
      public int offset() {
        return GeoHits.this.offset(at);
      }

      @Override
      public int length() {
        return GeoHits.this.length(at);
      }

      @Override
      public double score() {
        return GeoHits.this.score(at);
      }
    };
  }

  private int compareAsMembers(int i, int j) {
    return scores[i] != scores[j]
        ? Double.compare(scores[i], scores[j])
        : Bytes.compare(members, offsets[i], lengths[i], members, offsets[j], lengths[j]);
  }
}
