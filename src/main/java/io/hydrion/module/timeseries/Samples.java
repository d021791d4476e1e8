package io.hydrion.module.timeseries;

import io.hydrion.memory.Budget;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The samples of a series, in the order of their times. */
final class Samples {
  /*
   * A series consists of immutable sealed chunks, then the head chunk that receives appends, then
   * the last sample. The last sample stays unencoded, because counters and duplicates replace it
   * repeatedly. Any other change to the head or the last sample first seals them into a chunk, and
   * afterwards reopens the last chunk as the head.
   */
  private static final int OWN_BYTES = 56;

  private final boolean isCompressed;
  private List<SampleChunk> sealed = List.of();
  private @Nullable SampleCodec head;
  private long sealedBytes;
  private long count;
  private long lastTime;
  private double lastValue;

  Samples(boolean isCompressed) {
    this.isCompressed = isCompressed;
  }

  /** Returns a copy that shares the immutable chunks with this instance. */
  Samples copy() {
    Samples copy = new Samples(isCompressed);
    copy.sealed = sealed.isEmpty() ? List.of() : new ArrayList<>(sealed);
    copy.head = head == null ? null : head.copy();
    copy.sealedBytes = sealedBytes;
    copy.count = count;
    copy.lastTime = lastTime;
    copy.lastValue = lastValue;
    return copy;
  }

  boolean isEmpty() {
    return count == 0;
  }

  /** Returns the timestamp of the newest sample, or 0 if the series is empty. */
  long lastTime() {
    return lastTime;
  }

  /** Returns the value of the newest sample, or 0 if the series is empty. */
  double lastValue() {
    return lastValue;
  }

  long bytes() {
    return OWN_BYTES + sealedBytes + (head == null ? 0 : head.bytes());
  }

  /** Adds a sample that is later than all others. */
  void append(long time, double value) {
    if (count > 0) {
      if (head == null) {
        head = new SampleCodec(lastTime, isCompressed);
      }
      head.write(lastTime, lastValue);
      if (head.count() == SampleChunk.COUNT_MAX) {
        replace(sealed.size(), sealed.size(), List.of(head.toChunk()));
        head = null;
      }
    }
    lastTime = time;
    lastValue = value;
    count++;
  }

  /**
   * Inserts a sample at any timestamp, merging it with an existing sample there.
   *
   * @return false if the duplicate policy forbids the merge
   */
  boolean put(long time, double value, DuplicatePolicy policy) {
    if (count == 0 || time > lastTime) {
      append(time, value);
      return true;
    } else if (time == lastTime) {
      boolean isAllowed = policy.allows(lastValue, value);
      lastValue = isAllowed ? policy.merge(lastValue, value) : lastValue;
      return isAllowed;
    }
    boolean isNearEnd = isBeyondSealed(time);
    int chunk = isNearEnd ? sealed.size() : SampleChunk.search(sealed, time);
    SampleList list = new SampleList(Budget.NONE);
    list.expect(SampleChunk.COUNT_MAX + 1);
    list.add(isNearEnd ? tail() : sealed.get(chunk));
    int at = list.search(time);
    double merged = value;
    if (list.time(at) != time) {
      count++;
    } else if (!policy.allows(list.value(at), value)) {
      return false;
    } else {
      merged = policy.merge(list.value(at), value);
      list.remove(at, at + 1);
    }
    list.insert(at, time, merged);
    if (isNearEnd) {
      open(list);
    } else {
      replace(chunk, chunk + 1, encode(list));
    }
    return true;
  }

  /** Removes the samples from one time to another, inclusive, and returns their number. */
  long delete(long from, long to) {
    if (count == 0 || from > to || from > lastTime) {
      return 0;
    }
    boolean isNearEnd = isBeyondSealed(to);
    if (isNearEnd) {
      replace(sealed.size(), sealed.size(), List.of(tail()));
    }
    // The chunks at both ends of the deleted range may have surviving samples. Re-encode those
    // together with any small neighboring chunk.
    int first = SampleChunk.search(sealed, from);
    int last = Math.min(SampleChunk.search(sealed, to), sealed.size() - 1);
    int start = first > 0 && isSmall(sealed.get(first - 1)) ? first - 1 : first;
    int end = last + 1 < sealed.size() && isSmall(sealed.get(last + 1)) ? last + 2 : last + 1;
    SampleList kept = new SampleList(Budget.NONE);
    long removed = 0;
    for (int i = start; i < end; i++) {
      removed += sealed.get(i).count();
      if (i <= first || i >= last) {
        kept.add(sealed.get(i));
      }
    }
    kept.remove(kept.search(from), to == Long.MAX_VALUE ? kept.size() : kept.search(to + 1));
    removed -= kept.size();
    count -= removed;
    replace(start, end, encode(kept));
    if (isNearEnd) {
      kept.clear();
      if (!sealed.isEmpty()) {
        kept.add(sealed.getLast());
        replace(sealed.size() - 1, sealed.size(), List.of());
      }
      open(kept);
    }
    return removed;
  }

  /** Removes the sealed chunks that end before a time. */
  void dropChunksBefore(long time) {
    if (!sealed.isEmpty() && sealed.getFirst().lastTime() < time) {
      int end = SampleChunk.search(sealed, time);
      count -= sealed.subList(0, end).stream().mapToLong(SampleChunk::count).sum();
      replace(0, end, List.of());
    }
  }

  /**
   * Returns the chunks that cover a time range, including the nearest sample on each side of it.
   */
  List<SampleChunk> around(long from, long to) {
    int first = Math.max(0, SampleChunk.search(sealed, from) - 1);
    int end = SampleChunk.search(sealed, Math.max(from, to)) + 2;
    List<SampleChunk> chunks = new ArrayList<>(sealed.subList(first, Math.min(end, sealed.size())));
    if (end > sealed.size() && count > 0) {
      chunks.add(tail());
    }
    return chunks;
  }

  private boolean isBeyondSealed(long time) {
    return sealed.isEmpty() || time > sealed.getLast().lastTime();
  }

  private static boolean isSmall(SampleChunk chunk) {
    return chunk.count() < SampleChunk.COUNT_MAX / 4;
  }

  /**
   * Returns the samples that are not sealed yet, including the newest one, as an immutable chunk.
   */
  private SampleChunk tail() {
    SampleCodec codec = head == null ? new SampleCodec(lastTime, isCompressed) : head.copy();
    codec.write(lastTime, lastValue);
    return codec.toChunk();
  }

  /**
   * Makes the given samples the appendable end of the series. The total count already includes
   * them, and is not changed.
   */
  private void open(SampleList list) {
    long total = count;
    head = null;
    count = 0;
    lastTime = 0;
    lastValue = 0;
    for (int i = 0; i < list.size(); i++) {
      append(list.time(i), list.value(i));
    }
    count = total;
  }

  /** Encodes samples into evenly sized chunks, so that each has capacity for later inserts. */
  private List<SampleChunk> encode(SampleList list) {
    int parts = Math.ceilDiv(list.size(), SampleChunk.COUNT_MAX);
    List<SampleChunk> chunks = new ArrayList<>(parts);
    for (int part = 1, i = 0; part <= parts; part++) {
      SampleCodec codec = new SampleCodec(list.time(i), isCompressed);
      for (int end = list.size() * part / parts; i < end; i++) {
        codec.write(list.time(i), list.value(i));
      }
      chunks.add(codec.toChunk());
    }
    return chunks;
  }

  private void replace(int from, int to, List<SampleChunk> chunks) {
    if (sealed.isEmpty()) {
      sealed = new ArrayList<>(1);
    }
    List<SampleChunk> range = sealed.subList(from, to);
    for (SampleChunk chunk : range) {
      sealedBytes -= chunk.bytes();
    }
    for (SampleChunk chunk : chunks) {
      sealedBytes += chunk.bytes();
    }
    if (chunks.size() == 1 && range.size() == 1) {
      range.set(0, chunks.getFirst());
    } else {
      boolean shrinks = range.size() > sealed.size() / 2;
      range.clear();
      sealed.addAll(from, chunks);
      if (shrinks) {
        sealed = sealed.isEmpty() ? List.of() : new ArrayList<>(sealed);
      }
    }
  }
}
