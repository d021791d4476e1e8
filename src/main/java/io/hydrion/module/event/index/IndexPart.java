package io.hydrion.module.event.index;

import io.hydrion.module.event.segment.Digest;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The index for the events in a range of positions. */
interface IndexPart {
  /** The first position. */
  long first();

  /** The position after the last. */
  long end();

  /** The estimated size in memory, in bytes; for any thread. */
  long memory();

  /** A stream's events in the range; null when there are none. */
  @Nullable Versions find(Digest stream) throws IOException;

  /** All streams, by their digests in order. */
  StreamCursor streams() throws IOException;

  /** All ids, by their hashes in order. */
  IdCursor ids() throws IOException;

  /** Whether a stream was deleted in the range. */
  boolean hasTombstones();

  /** The positions of a stream's events, whose versions are contiguous. */
  interface Versions {
    /** The version of the first. */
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

    /** To be called as often as {@link #count} says. */
    long nextPosition() throws IOException;
  }

  /** Iterates over the ids of events. */
  interface IdCursor {
    boolean next() throws IOException;

    /** See {@link Digest#idHash}. */
    long hash();

    long position();
  }
}
