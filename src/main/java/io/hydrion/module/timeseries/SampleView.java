package io.hydrion.module.timeseries;

import io.hydrion.memory.Budget;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An immutable snapshot of a series' samples in a time range, plus the nearest sample on each side
 * of the range.
 */
public final class SampleView {
  private final List<SampleChunk> chunks;
  private final long horizon;
  private final long from;
  private final long to;

  /**
   * Creates a view of a time range.
   *
   * @param horizon the retention cutoff; earlier samples are hidden
   */
  SampleView(List<SampleChunk> chunks, long horizon, long from, long to) {
    this.chunks = chunks;
    this.horizon = horizon;
    this.from = Math.max(from, horizon);
    this.to = to;
  }

  /**
   * Returns a copy of this view with one extra sample, which must be newer than all samples of the
   * series.
   */
  SampleView with(Sample last) {
    SampleCodec codec = new SampleCodec(last.time(), true);
    codec.write(last.time(), last.value());
    List<SampleChunk> more = new ArrayList<>(chunks);
    more.add(codec.toChunk());
    return new SampleView(more, horizon, from, to);
  }

  /** Returns the chunks behind this view. They may also contain samples outside its range. */
  public List<SampleChunk> chunks() {
    return Collections.unmodifiableList(chunks);
  }

  /**
   * Returns the total sample count of this view's chunks, which is an upper bound for the samples
   * in its range.
   */
  public long countMax() {
    long count = 0;
    for (SampleChunk chunk : chunks) {
      count += chunk.count();
    }
    return count;
  }

  /** How many samples are in the range. */
  public long count() {
    long count = 0;
    for (SampleChunk chunk : chunks) {
      if (chunk.firstTime() >= from && chunk.lastTime() <= to) {
        count += chunk.count();
      } else {
        for (Cursor cursor = new SampleView(List.of(chunk), 0, from, to).cursor();
            cursor.next(); ) {
          count++;
        }
      }
    }
    return count;
  }

  /** Returns an upper bound for the time between this view's first and last samples. */
  long spanMax() {
    return chunks.isEmpty()
        ? 0
        : Math.min(to, chunks.getLast().lastTime()) - Math.max(from, chunks.getFirst().firstTime());
  }

  /** The last sample before the range. */
  @Nullable Sample before() {
    return outside(false).first();
  }

  /** The first sample after the range. */
  @Nullable Sample after() {
    return outside(true).first();
  }

  /** The nearest sample outside the range that is not NaN, if the view's chunks have one. */
  @Nullable Sample nearestNumber(boolean isAfter) {
    for (Cursor cursor = outside(isAfter); cursor.next(); ) {
      if (!Double.isNaN(cursor.value())) {
        return cursor.sample();
      }
    }
    return null;
  }

  /** Returns a cursor over the samples before or after the range, starting with the nearest. */
  private Cursor outside(boolean isAfter) {
    if (!isAfter) {
      return new Cursor(horizon, from - 1, true, Budget.NONE);
    }
    return to == Long.MAX_VALUE
        ? new Cursor(0, -1, false, Budget.NONE)
        : new Cursor(Math.max(horizon, to + 1), Long.MAX_VALUE, false, Budget.NONE);
  }

  /** Returns a cursor over the range, oldest sample first. */
  public Cursor cursor() {
    return cursor(false, Budget.NONE);
  }

  Cursor cursor(boolean isReverse, Budget budget) {
    return new Cursor(from, to, isReverse, budget);
  }

  /** A cursor over samples that decodes one chunk at a time. It starts before the first sample. */
  public final class Cursor {
    private final SampleList decoded = new SampleList(Budget.NONE);
    private final Budget budget;
    private final long low;
    private final long high;
    private final int step;
    private int nextChunk;
    private int at;
    private int left;

    private Cursor(long low, long high, boolean isReverse, Budget budget) {
      this.low = low;
      this.high = high;
      this.budget = budget;
      step = isReverse ? -1 : 1;
      nextChunk = SampleChunk.search(chunks, isReverse ? high : low);
      if (isReverse && (nextChunk == chunks.size() || chunks.get(nextChunk).firstTime() > high)) {
        nextChunk--;
      }
    }

    /** Moves to the next sample; false if there is none. */
    public boolean next() {
      at += step;
      while (left <= 0) {
        SampleChunk chunk =
            nextChunk >= 0 && nextChunk < chunks.size() ? chunks.get(nextChunk) : null;
        if (chunk == null || chunk.firstTime() > high || chunk.lastTime() < low) {
          return false;
        }
        nextChunk += step;
        budget.spend(chunk.count());
        decoded.clear();
        decoded.add(chunk);
        int start = decoded.search(low);
        int end = high >= chunk.lastTime() ? decoded.size() : decoded.search(high + 1);
        left = end - start;
        at = step > 0 ? start : end - 1;
      }
      left--;
      return true;
    }

    public long time() {
      return decoded.time(at);
    }

    public double value() {
      return decoded.value(at);
    }

    Sample sample() {
      return new Sample(time(), value());
    }

    private @Nullable Sample first() {
      return next() ? sample() : null;
    }
  }
}
