package io.hydrion.store.zset;

import java.nio.ByteBuffer;

/**
 * Visits the members within a range of scores, and can rule out subranges before their members are
 * read.
 */
public interface ScoreWalk {
  /**
   * Whether any member with a score between {@code low} and {@code high} may be of interest. The
   * range covers the doubles that share the same upper 32 bits. Called before members are visited,
   * so that irrelevant ones need not be read.
   */
  boolean wants(double low, double high);

  /**
   * Receives a member: {@code n} bytes starting at {@code at}, valid only during the call.
   *
   * @return false to stop
   */
  boolean visit(ByteBuffer a, int at, int n, double score);
}
