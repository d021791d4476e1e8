package io.hydrion.store.zset;

import java.nio.ByteBuffer;

/** Supplies members and their scores one by one, in the order of a sorted set. */
public interface ScoredSource {
  /** Moves to the first, then to the next member; false when there is none. */
  boolean next();

  /** The buffer that contains the current member. */
  ByteBuffer bytes();

  /** The offset of the current member in {@link #bytes}. */
  int offset();

  int length();

  double score();
}
