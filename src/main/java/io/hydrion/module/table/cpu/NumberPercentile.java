package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.aggregate.Accumulator;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.SortKey;
import io.hydrion.util.Quickselect;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Computes a percentile of numbers or times with a selection algorithm instead of a full sort. */
final class NumberPercentile extends Accumulator {
  /**
   * A percentile's position among sorted values: a rank, plus the fraction of the way to the next
   * rank.
   */
  record Place(int rank, double share) {
    static Place of(AggregateCall call, int n) {
      // Use exact decimal arithmetic: 0.28 * 25 must be 7, but is slightly more with doubles.
      Object parameter = Objects.requireNonNull(call.parameter()).value();
      BigDecimal fraction = BigDecimal.valueOf((double) Objects.requireNonNull(parameter));
      if (call.kind() == AggregateCall.Kind.PERCENTILE_DISC) {
        BigDecimal count =
            fraction.multiply(BigDecimal.valueOf(n)).setScale(0, RoundingMode.CEILING);
        return new Place(Math.max(0, count.intValue() - 1), 0);
      }
      BigDecimal place = fraction.multiply(BigDecimal.valueOf(n - 1L));
      int rank = place.intValue();
      return new Place(rank, place.subtract(BigDecimal.valueOf(rank)).doubleValue());
    }

    double between(double value, double next) {
      return value == next ? value : value * (1 - share) + next * share;
    }
  }

  /**
   * A batch of non-NULL values, encoded as order-preserving longs.
   *
   * @param groups the group of each value, or null if all belong to group 0
   */
  private record Chunk(long[] keys, int @Nullable [] groups) {
    int group(int i) {
      return groups == null ? 0 : groups[i];
    }
  }

  private static final int CHUNK_OVERHEAD = 64;

  private final AggregateCall call;
  private final Query query;
  private final Budget memory;
  private final List<Chunk> chunks = new ArrayList<>();

  /** The XOR mask for sort keys: all ones for descending order, and 0 for ascending. */
  private final long inversion;

  NumberPercentile(AggregateCall call, Query query) {
    this.call = call;
    this.query = query;
    memory = query.budget().child();
    inversion = call.order().stream().anyMatch(SortKey::descending) ? -1 : 0;
  }

  static boolean computes(AggregateCall call) {
    return (call.kind() == AggregateCall.Kind.PERCENTILE_CONT
            || call.kind() == AggregateCall.Kind.PERCENTILE_DISC)
        && !call.distinct()
        && call.type().storage() != Type.Storage.BYTES;
  }

  @Override
  public void add(List<Vector> arguments, int @Nullable [] groups, int n, int known) {
    Vector values = arguments.getFirst();
    boolean isFloat = values.type().isFloat();
    long[] keys = new long[n];
    int[] of = groups == null ? null : new int[n];
    int size = 0;
    for (int row = 0; row < n; row++) {
      if (!values.isNull(row)) {
        if (of != null && groups != null) {
          of[size] = groups[row];
        }
        keys[size++] =
            inversion ^ (isFloat ? Doubles.totalOrder(values.doubles()[row]) : values.longs()[row]);
      }
    }
    keep(keys, of, size);
  }

  private void keep(long[] keys, int @Nullable [] groups, int size) {
    if (size > 0) {
      memory.reserve(CHUNK_OVERHEAD + (groups == null ? 8L : 12L) * size);
      chunks.add(
          size == keys.length
              ? new Chunk(keys, groups)
              : new Chunk(
                  Arrays.copyOf(keys, size), groups == null ? null : Arrays.copyOf(groups, size)));
    }
  }

  @Override
  public void merge(Accumulator other, int[] groups, int known) {
    for (Chunk chunk : ((NumberPercentile) other).chunks) {
      query.check();
      if (chunk.groups == null && groups[0] == 0) {
        keep(chunk.keys, null, chunk.keys.length);
        continue;
      }
      long[] keys = new long[chunk.keys.length];
      int[] of = new int[keys.length];
      int size = 0;
      for (int i = 0; i < keys.length; i++) {
        keys[size] = chunk.keys[i];
        of[size] = groups[chunk.group(i)];
        size += of[size] >= 0 ? 1 : 0;
      }
      keep(keys, of, size);
    }
  }

  @Override
  public void finish(int known, ColumnBuilder to) {
    memory.reserve(4L * known);
    int[] ends = new int[known];
    long[] keys = byGroup(ends);
    for (int group = 0; group < known; group++) {
      if (group % Scratch.ROWS == 0) {
        query.check();
      }
      int start = group == 0 ? 0 : ends[group - 1];
      if (start == ends[group]) {
        to.appendNull();
      } else {
        percentile(keys, start, ends[group], to);
      }
    }
  }

  /** Returns all values arranged by group, and stores each group's end offset in {@code ends}. */
  private long[] byGroup(int[] ends) {
    long total = chunks.stream().mapToLong(chunk -> chunk.keys.length).sum();
    if (total > Integer.MAX_VALUE - Scratch.ROWS) {
      throw NoMemoryException.forWork("a percentile has too many values");
    }
    memory.reserve(8 * total);
    long[] all = Heap.allocate(8 * total, () -> new long[(int) total]);
    for (Chunk chunk : chunks) {
      if (chunk.groups == null) {
        ends[0] += chunk.keys.length;
      } else {
        for (int group : chunk.groups) {
          ends[group]++;
        }
      }
    }
    for (int group = 0, start = 0; group < ends.length; group++) {
      int count = ends[group];
      ends[group] = start;
      start += count;
    }
    for (Chunk chunk : chunks) {
      query.check();
      if (chunk.groups == null) {
        System.arraycopy(chunk.keys, 0, all, ends[0], chunk.keys.length);
        ends[0] += chunk.keys.length;
      } else {
        for (int i = 0; i < chunk.keys.length; i++) {
          all[ends[chunk.groups[i]]++] = chunk.keys[i];
        }
      }
    }
    return all;
  }

  private void percentile(long[] keys, int start, int end, ColumnBuilder to) {
    Place place = Place.of(call, end - start);
    int at = start + place.rank;
    Quickselect.select(keys, start, end, at, query::check);
    long key = keys[at] ^ inversion;
    if (!call.type().isFloat()) {
      to.append(key);
    } else if (place.share == 0) {
      to.append(Doubles.value(key));
    } else {
      long next = Long.MAX_VALUE;
      for (int i = at + 1; i < end; i++) {
        next = Math.min(next, keys[i]);
      }
      to.append(place.between(Doubles.value(key), Doubles.value(next ^ inversion)));
    }
  }

  @Override
  public void release() {
    chunks.clear();
    memory.releaseAll();
  }
}
