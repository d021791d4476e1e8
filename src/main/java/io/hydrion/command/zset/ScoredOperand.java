package io.hydrion.command.zset;

import io.hydrion.store.set.SetValue;
import io.hydrion.store.zset.SortedSetValue;
import io.hydrion.store.zset.SortedSetValue.MemberVisitor;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** An operand of a set operation: a sorted set, or a plain set whose members all have score 1. */
final class ScoredOperand {
  private final @Nullable SetValue plain;
  private final @Nullable SortedSetValue sorted;

  /** The WEIGHTS factor by which this set's scores are multiplied. */
  double weight = 1;

  /** Wraps either a plain set or a sorted set; the other argument must be null. */
  ScoredOperand(@Nullable SetValue plain, @Nullable SortedSetValue sorted) {
    this.plain = plain;
    this.sorted = sorted;
  }

  long size() {
    return plain != null ? plain.size() : sorted != null ? sorted.size() : 0;
  }

  /** Whether both operands are the value of the same key. */
  boolean isSameAs(ScoredOperand other) {
    return plain != null && other.plain != null
        ? plain.isSameAs(other.plain)
        : sorted != null && other.sorted != null && sorted.isSameAs(other.sorted);
  }

  boolean find(ByteBuffer a, int off, int len) {
    return plain != null ? plain.contains(a, off, len) : sorted != null && sorted.find(a, off, len);
  }

  /** The score of the member found last. */
  double score() {
    return sorted != null ? sorted.score() : 1;
  }

  void forEach(MemberVisitor visitor) {
    if (sorted != null) {
      sorted.forEach(visitor);
    } else if (plain != null) {
      plain.forEach((a, at, n) -> visitor.visit(a, at, n, 1));
    }
  }

  /**
   * Passes a few members from a cursor on to the visitor, and returns the next cursor; 0 begins and
   * ends a scan.
   */
  long scan(long cursor, MemberVisitor visitor) {
    if (sorted != null) {
      return sorted.scan(cursor, 1, visitor);
    }
    return plain == null ? 0 : plain.scan(cursor, 1, (a, at, n) -> visitor.visit(a, at, n, 1));
  }
}
