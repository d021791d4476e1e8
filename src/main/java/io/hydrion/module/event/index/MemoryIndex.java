package io.hydrion.module.event.index;

import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.segment.Digest;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The index of the newest events, in memory. One thread at a time changes it, while others read the
 * streams' positions; ids are read by others only when nobody changes it any more.
 */
public final class MemoryIndex implements IndexPart {
  /**
   * The estimated memory per indexed event: a position and an ID, including unused table capacity.
   */
  private static final int EVENT_BYTES = 48;

  private final long first;
  private volatile long end;
  private final ConcurrentHashMap<Digest, Positions> streams;
  private final IdTable ids;
  private volatile boolean hasTombstones;

  /**
   * The positions of one event stream's events. The array grows before the count increases, so
   * concurrent readers stay in bounds.
   */
  private static final class Positions implements Versions {
    private final long firstVersion;
    private volatile long[] positions = new long[2];
    private volatile int count;

    Positions(long firstVersion) {
      this.firstVersion = firstVersion;
    }

    void add(long position) {
      int n = count;
      if (n == positions.length) {
        positions = Arrays.copyOf(positions, 2 * n);
      }
      positions[n] = position;
      count = n + 1;
    }

    @Override
    public long first() {
      return firstVersion;
    }

    @Override
    public int count() {
      return count;
    }

    @Override
    public void positions(int index, long[] into, int off, int n) {
      System.arraycopy(positions, index, into, off, n);
    }
  }

  MemoryIndex(long first) {
    this(first, 0, 0);
  }

  private MemoryIndex(long first, int streamCount, int idCount) {
    this.first = first;
    end = first;
    streams = new ConcurrentHashMap<>(Math.max(16, streamCount));
    ids = new IdTable(idCount);
  }

  /** Creates the next part, presized like this one so that it need not grow. */
  MemoryIndex following() {
    return new MemoryIndex(end, streams.size(), ids.size());
  }

  @Override
  public long first() {
    return first;
  }

  @Override
  public long end() {
    return end;
  }

  @Override
  public @Nullable Versions find(Digest stream) {
    return streams.get(stream);
  }

  @Nullable AppendResult findId(Digest id) {
    return ids.get(id);
  }

  // ---- updates

  public void add(Digest stream, long version, long position) {
    Positions positions = streams.get(stream);
    if (positions == null) {
      positions = new Positions(version);
      positions.add(position);
      streams.put(stream, positions);
    } else {
      assert version == positions.firstVersion + positions.count;
      positions.add(position);
    }
  }

  public void addId(Digest id, AppendResult where) {
    ids.put(id, where);
  }

  void delete(Digest stream, long nextVersion) {
    hasTombstones = true;
    streams.put(stream.ofTombstone(), new Positions(nextVersion));
  }

  /** Rolls back the newest event of a stream. */
  public void undo(Digest stream, @Nullable Digest id) {
    Positions positions = streams.get(stream);
    assert positions != null;
    int left = positions.count - 1;
    if (left == 0) {
      streams.remove(stream);
    } else {
      positions.count = left;
    }
    if (id != null) {
      ids.remove(id);
    }
  }

  /** Sets the position up to which this part is complete. */
  void end(long position) {
    end = position;
  }

  // ---- full scans

  @Override
  public boolean hasTombstones() {
    return hasTombstones;
  }

  @Override
  public StreamCursor streams() {
    List<Map.Entry<Digest, Positions>> sorted =
        streams.entrySet().stream().sorted(Map.Entry.comparingByKey()).toList();
    return new StreamCursor() {
      private int at = -1;
      private int read;

      @Override
      public boolean next() {
        read = 0;
        return ++at < sorted.size();
      }

      @Override
      public Digest stream() {
        return sorted.get(at).getKey();
      }

      @Override
      public long firstVersion() {
        return sorted.get(at).getValue().firstVersion;
      }

      @Override
      public int count() {
        return sorted.get(at).getValue().count;
      }

      @Override
      public long nextPosition() {
        return sorted.get(at).getValue().positions[read++];
      }
    };
  }

  @Override
  public IdCursor ids() {
    return ids.sorted();
  }

  @Override
  public long memory() {
    return (end - first) * EVENT_BYTES + streams.mappingCount() * EventIndex.STREAM_BYTES;
  }
}
