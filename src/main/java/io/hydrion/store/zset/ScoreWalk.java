package io.hydrion.store.zset;

import java.nio.ByteBuffer;

/** Receives the members within a range of scores, and can skip some in advance. */
public interface ScoreWalk {
  /**
   * Whether any member with a score between these two can be of interest. The scores span a block
   * of the order of doubles with the lower 32 bits free. Called more often than there are members
   * to visit, so that irrelevant ones need not be read.
   */
  boolean wants(double low, double high);

  /**
   * Receives a member: {@code n} bytes starting at {@code at}, valid only during the call.
   *
   * @return false to stop
   */
  boolean visit(ByteBuffer a, int at, int n, double score);
}
