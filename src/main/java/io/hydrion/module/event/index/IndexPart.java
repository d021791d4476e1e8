package io.hydrion.module.event.index;

import io.hydrion.module.event.segment.Digest;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The index for the events in a range of positions. */
interface IndexPart {
  /** Returns the first event position that this index part covers. */
  long first();

  /** Returns the exclusive end of the event positions that this index part covers. */
  long end();

  /** The estimated size in memory, in bytes; for any thread. */
  long memory();

  /**
   * Returns the positions of an event stream's events in this index part, or null if there are
   * none.
   */
  @Nullable Versions find(Digest stream) throws IOException;

  /** Returns a cursor over all event streams, sorted by digest. */
  StreamCursor streams() throws IOException;

  /** Returns a cursor over all event IDs, sorted by hash. */
  IdCursor ids() throws IOException;

  /** Whether this index part has any tombstone entry, such as that of a deleted event stream. */
  boolean hasTombstones();

  /** The positions of a stream's events, whose versions are contiguous. */
  interface Versions {
    /** Returns the version of the event stream's first event in this index part. */
    long first();

    int count();

    /** Copies positions, starting at the given index. */
    void positions(int index, long[] into, int off, int n) throws IOException;
  }

  /** Iterates over streams and the positions of their events. */
  interface StreamCursor {
    boolean next() throws IOException;

    Digest stream();

    long firstVersion();

    int count();

    /**
     * Returns the position of the current event stream's next event. Call it {@link #count} times.
     */
    long nextPosition() throws IOException;
  }

  /** Iterates over the ids of events. */
  interface IdCursor {
    boolean next() throws IOException;

    /** Returns the current event ID's {@link Digest#idHash}. */
    long hash();

    long position();
  }
}
