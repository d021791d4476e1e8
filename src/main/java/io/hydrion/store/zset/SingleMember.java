package io.hydrion.store.zset;

import java.nio.ByteBuffer;

/** A {@link ScoredSource} that supplies exactly one member. */
final class SingleMember implements ScoredSource {
  private final ByteBuffer bytes;
  private final int offset;
  private final int length;
  private final double score;
  private boolean isGiven;

  SingleMember(ByteBuffer bytes, int offset, int length, double score) {
    this.bytes = bytes;
    this.offset = offset;
    this.length = length;
    this.score = score;
  }

  @Override
  public boolean next() {
    boolean isNew = !isGiven;
    isGiven = true;
    return isNew;
  }

  @Override
  public ByteBuffer bytes() {
    return bytes;
  }

  @Override
  public int offset() {
    return offset;
  }

  @Override
  public int length() {
    return length;
  }

  @Override
  public double score() {
    return score;
  }
}
