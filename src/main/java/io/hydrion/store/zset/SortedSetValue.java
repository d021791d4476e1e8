package io.hydrion.store.zset;

import static io.hydrion.config.Directives.ZSET_MAX_LISTPACK_ENTRIES;
import static io.hydrion.config.Directives.ZSET_MAX_LISTPACK_VALUE;

import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.SlabAllocator.Promise;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.Partition;
import io.hydrion.store.ValueType;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.store.index.HashTable;
import io.hydrion.util.Buffers;
import io.hydrion.util.Varint;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.random.RandomGenerator;

/**
 * A sorted set: members with scores, ordered by score and then by their bytes. Ranks start at 0 for
 * the lowest.
 */
public final class SortedSetValue extends AggregateValue {
  /*
   * A packed value: the number of members (2), then the members in order, in the format of
   * ScoredMember. Commands store a score of -0 there as 0, as in Redis's packed sorted sets.
   * The root of a value that is not packed: see LinkedMembers.
   *
   * The position of a packed value's current member is an offset in the value, since the record may
   * move. Ranges of scores and members are converted to ranges of ranks, by counting the members
   * below their ends.
   */
  private static final int HEAD = 2;
  private static final int PACKED_MEMBERS_MAX = 0xffff;
  private static final int PACKED_BYTES_MAX = 1 << 20;

  /** About what the tree and the hash table take for each member. */
  private static final int LINK_BYTES = 24;

  /** Receives members one by one; must not change the set. */
  @FunctionalInterface
  public interface MemberVisitor {
    /** Receives a member: {@code n} bytes starting at {@code at}, valid only during the call. */
    void visit(ByteBuffer a, int at, int n, double score);
  }

  private final LinkedMembers linked;

  // The current member of a packed value: its position and rank, and, after a lookup by rank, the
  // positions of the members before it.
  private int cell;
  private int place;
  private int[] cells = new int[16];
  private boolean keepsSign;

  public SortedSetValue(Owner owner, Partition partition, Entry entry) {
    super(ValueType.SORTED_SET, owner, partition, entry);
    linked = new LinkedMembers(overflow, partition.seed());
  }

  @Override
  public int rootBytes() {
    return LinkedMembers.ROOT_BYTES;
  }

  @Override
  public long size() {
    return !keyEntry.exists() ? 0 : isLinked() ? linked.size() : count();
  }

  private int count() {
    return Buffers.getShort(record(), keyEntry.valueOffset);
  }

  private int end() {
    return keyEntry.valueOffset + keyEntry.valueLength;
  }

  // ---- the current member

  /** The buffer that contains the current member. Valid until the next change. */
  public ByteBuffer bytes() {
    return isLinked() ? linked.bytes() : record();
  }

  private int at() {
    return isLinked() ? linked.offset() : keyEntry.valueOffset + cell;
  }

  /** The start of the current member in {@link #bytes}. */
  public int offset() {
    return ScoredMember.member(bytes(), at());
  }

  public int length() {
    return ScoredMember.length(bytes(), at());
  }

  public double score() {
    return ScoredMember.score(bytes(), at());
  }

  /** Looks up a member and makes it the current one. */
  public boolean find(ByteBuffer a, int off, int len) {
    if (!keyEntry.exists()) {
      return false;
    }
    if (isLinked()) {
      return linked.find(a, off, len);
    }
    ByteBuffer r = record();
    int rank = 0;
    for (int at = keyEntry.valueOffset + HEAD, end = end(); at < end; rank++) {
      if (ScoredMember.hasMember(r, at, a, off, len)) {
        cell = at - keyEntry.valueOffset;
        place = rank;
        return true;
      }
      at = ScoredMember.end(r, at);
    }
    return false;
  }

  /** The rank of the current member. */
  public long rank() {
    return isLinked() ? linked.rank() : place;
  }

  /** Returns an identifier for the current member, valid until the set changes. */
  public long place() {
    return isLinked() ? linked.place() : place;
  }

  /** Whether this flyweight and the other point at the same key's sorted set. */
  public boolean isSameAs(SortedSetValue other) {
    return partition == other.partition && keyEntry.address == other.keyEntry.address;
  }

  /**
   * Selects a random member, with equal probability, as the current one; the set must not be empty.
   */
  public void random(RandomGenerator random) {
    if (isLinked()) {
      linked.random(random);
    } else {
      seek(random.nextInt(count()));
    }
  }

  // ---- adding and changing

  /**
   * Sets a member's score and makes the member the current one. It must not be in this partition's
   * memory.
   *
   * @return whether the member is new
   */
  public boolean put(ByteBuffer a, int off, int len, double score) {
    boolean isNew = !find(a, off, len);
    if (isNew) {
      insert(a, off, len, score);
    } else {
      change(a, off, len, score);
    }
    return isNew;
  }

  /**
   * Preserves a score of -0 in members added from now on, since members loaded from a file may have
   * that score.
   */
  public void keepSign() {
    keepsSign = true;
  }

  /** Adds a member known to be absent, and makes it the current one. */
  public void insert(ByteBuffer a, int off, int len, double score) {
    if (!isLinked()) {
      double packed = keepsSign ? score : score + 0.0; // converts -0 to 0
      long n = ScoredMember.bytes(packed, len);
      int old = keyEntry.exists() ? keyEntry.valueLength : HEAD;
      int count = keyEntry.exists() ? count() : 0;
      if (isSmall(count + 1, len) && old + n <= PACKED_BYTES_MAX) {
        resize(Encoding.PACKED, old + (int) n);
        Buffers.putShort(record(), keyEntry.valueOffset, count + 1);
        putCell(old, (int) n, a, off, len, packed);
        grew(1);
        return;
      }
      if (!keyEntry.exists()) {
        link(1, 0, new SingleMember(a, off, len, score));
        grew(1);
        linked.find(a, off, len);
        return;
      }
      link(count, 0, packedSource());
    }
    settle();
    linked.insert(a, off, len, score);
    grew(1);
  }

  private boolean isSmall(long members, long longest) {
    return longest <= owner.limits().get(ZSET_MAX_LISTPACK_VALUE)
        && members <= Math.min(owner.limits().get(ZSET_MAX_LISTPACK_ENTRIES), PACKED_MEMBERS_MAX);
  }

  /**
   * Inserts a member at its sorted position in a packed set whose existing content takes {@code
   * bytes} bytes.
   */
  private void putCell(int bytes, int n, ByteBuffer a, int off, int len, double score) {
    ByteBuffer r = record();
    int at = keyEntry.valueOffset + HEAD;
    int end = keyEntry.valueOffset + bytes;
    int rank = 0;
    while (at < end && isBefore(r, at, score, a, off, len)) {
      at = ScoredMember.end(r, at);
      rank++;
    }
    Buffers.copy(r, at, r, at + n, end - at);
    ScoredMember.put(r, at, score, a, off, len);
    cell = at - keyEntry.valueOffset;
    place = rank;
  }

  private static boolean isBefore(
      ByteBuffer r, int at, double score, ByteBuffer a, int off, int len) {
    double there = ScoredMember.score(r, at);
    return there < score || (there == score && ScoredMember.compareMember(r, at, a, off, len) < 0);
  }

  /** Changes the score of the current member. The caller passes that member's bytes again. */
  public void change(ByteBuffer a, int off, int len, double score) {
    if (isLinked()) {
      linked.change(a, off, len, score);
      return;
    }
    ByteBuffer r = record();
    int at = keyEntry.valueOffset + cell;
    int old = ScoredMember.end(r, at) - at;
    double packed = score + 0.0;
    int n = (int) ScoredMember.bytes(packed, len);
    int length = keyEntry.valueLength;
    if (n > old) {
      resize(Encoding.PACKED, length - old + n);
      r = record();
      at = keyEntry.valueOffset + cell;
    }
    Buffers.copy(r, at + old, r, at, keyEntry.valueOffset + length - at - old);
    putCell(length - old, n, a, off, len, packed);
    if (n < old) {
      resize(Encoding.PACKED, length - old + n);
    }
  }

  /**
   * Builds the LINKED encoding (hash table and tree) from a source of members, replacing any
   * existing value.
   *
   * @param bytes about how large it will be, or 0 if that is unknown
   */
  private void link(long members, long bytes, ScoredSource source) {
    OverflowBlocks built = newBlocks(bytes);
    LinkedMembers into = new LinkedMembers(built, partition.seed());
    into.build(members, source);
    link(built);
  }

  private ScoredSource packedSource() {
    int members = count();
    return new ScoredSource() {
      private int rank = -1;

      @Override
      public boolean next() {
        if (rank < 0) {
          seek(0);
        } else {
          SortedSetValue.this.next();
        }
        return ++rank < members;
      }

      @Override
      public ByteBuffer bytes() {
        return record();
      }

      @Override
      public int offset() {
        return SortedSetValue.this.offset();
      }

      @Override
      public int length() {
        return SortedSetValue.this.length();
      }

      @Override
      public double score() {
        return SortedSetValue.this.score();
      }
    };
  }

  /**
   * Fills this set, which must be empty and without a record; packs the members if they are few and
   * short.
   *
   * @param longest the length of the longest member
   * @param bytes the total length of all members
   * @throws NoMemoryException when there is no room for them; nothing has changed then
   */
  public void build(long members, long longest, long bytes, ScoredSource source) {
    long most = bytes + members * (Score.BYTES_MAX + Varint.size(longest));
    if (isSmall(members, longest) && most <= PACKED_BYTES_MAX) {
      resize(Encoding.PACKED, HEAD + (int) most);
      ByteBuffer r = record();
      Buffers.putShort(r, keyEntry.valueOffset, (int) members);
      int at = keyEntry.valueOffset + HEAD;
      while (source.next()) {
        at =
            ScoredMember.put(
                r, at, source.score() + 0.0, source.bytes(), source.offset(), source.length());
      }
      resize(Encoding.PACKED, at - keyEntry.valueOffset);
      grew(members);
      return;
    }
    long estimate = most + members * LINK_BYTES;
    // If the estimate leads to the wrong arena, the members are copied.
    try (Promise promise = partition.arena().slabs().promise(2 * estimate)) {
      link(members, estimate, source);
      grew(members);
      settle();
    }
  }

  // ---- removing

  /**
   * Removes a member; false when it does not exist. Removing the last one leaves an empty value.
   */
  public boolean remove(ByteBuffer a, int off, int len) {
    if (!find(a, off, len)) {
      return false;
    }
    if (isLinked()) {
      linked.removeFound();
      grew(-1);
      settle();
    } else {
      cut(cell, ScoredMember.end(record(), at()) - keyEntry.valueOffset, 1);
    }
    return true;
  }

  /** Removes this many members, which must exist, starting at a rank. */
  public void removeRange(long rank, long count) {
    if (count == 0) {
      return;
    }
    if (isLinked()) {
      linked.removeRange(rank, count);
      grew(-count);
      settle();
      return;
    }
    seek(rank);
    int to = keyEntry.valueOffset + cell;
    ByteBuffer r = record();
    for (long i = 0; i < count; i++) {
      to = ScoredMember.end(r, to);
    }
    cut(cell, to - keyEntry.valueOffset, (int) count);
  }

  /** Receives a member that is about to be removed. If it throws, the member stays. */
  @FunctionalInterface
  public interface PopVisitor {
    void visit(ByteBuffer a, int off, int len, double score);
  }

  /** Passes the lowest or highest member to a visitor, and then removes it. */
  public void pop(boolean isMax, PopVisitor visitor) {
    long size = size();
    long rank = isMax ? size - 1 : 0;
    if (isLinked()) {
      linked.pop(rank, size, visitor);
      resized(size, size - 1);
      settle();
    } else {
      seek(rank);
      visitor.visit(bytes(), offset(), length(), score());
      removeRange(rank, 1);
    }
  }

  private void cut(int from, int to, int members) {
    ByteBuffer r = record();
    int value = keyEntry.valueOffset;
    Buffers.copy(r, value + to, r, value + from, keyEntry.valueLength - to);
    Buffers.putShort(r, value, count() - members);
    resize(Encoding.PACKED, keyEntry.valueLength - (to - from));
    grew(-members);
  }

  // ---- ranks and ranges

  /**
   * Counts the members whose score is less than the bound, or also equal to it if {@code
   * includesBound}.
   */
  public long countBelow(double bound, boolean includesBound) {
    if (!keyEntry.exists()) {
      return 0;
    }
    if (bound == (includesBound ? Double.POSITIVE_INFINITY : Double.NEGATIVE_INFINITY)) {
      return includesBound ? size() : 0;
    }
    if (isLinked()) {
      return linked.tree().countBelow(bound, includesBound);
    }
    ByteBuffer r = record();
    int rank = 0;
    for (int at = keyEntry.valueOffset + HEAD, end = end(); at < end; rank++) {
      double score = ScoredMember.score(r, at);
      if (includesBound ? score > bound : score >= bound) {
        break;
      }
      at = ScoredMember.end(r, at);
    }
    return rank;
  }

  /**
   * Counts the members that are lexicographically less than the bound, or also equal to it if
   * {@code includesBound}. Only meaningful if all scores are the same.
   */
  public long countBelow(ByteBuffer a, int off, int len, boolean includesBound) {
    if (!keyEntry.exists()) {
      return 0;
    }
    if (isLinked()) {
      return linked.tree().countBelow(a, off, len, includesBound);
    }
    ByteBuffer r = record();
    int rank = 0;
    for (int at = keyEntry.valueOffset + HEAD, end = end(); at < end; rank++) {
      int order = ScoredMember.compareMember(r, at, a, off, len);
      if (includesBound ? order > 0 : order >= 0) {
        break;
      }
      at = ScoredMember.end(r, at);
    }
    return rank;
  }

  /** Moves to the member with a rank, which must exist. */
  public void seek(long rank) {
    if (isLinked()) {
      linked.seek(rank);
      return;
    }
    ByteBuffer r = record();
    int at = keyEntry.valueOffset + HEAD;
    place = (int) rank;
    if (cells.length <= place) {
      cells = Arrays.copyOf(cells, Math.max(place + 1, cells.length * 2));
    }
    for (int i = 0; i < place; i++) {
      cells[i] = at - keyEntry.valueOffset;
      at = ScoredMember.end(r, at);
    }
    cell = at - keyEntry.valueOffset;
  }

  /** Moves to the next higher member; false when there is none. Start with {@link #seek}. */
  public boolean next() {
    if (isLinked()) {
      return linked.next();
    }
    int next = ScoredMember.end(record(), keyEntry.valueOffset + cell);
    cell = next - keyEntry.valueOffset;
    place++;
    return next < end();
  }

  /** Moves to the next lower member; false when there is none. Only after {@link #seek}. */
  public boolean previous() {
    if (isLinked()) {
      return linked.previous();
    }
    if (place == 0) {
      return false;
    }
    cell = cells[--place];
    return true;
  }

  /** Passes all members to the visitor, lowest first. */
  public void forEach(MemberVisitor visitor) {
    if (isEmpty()) {
      return;
    }
    seek(0);
    do {
      visit(visitor, bytes(), at());
    } while (next());
  }

  private static void visit(MemberVisitor visitor, ByteBuffer a, int at) {
    visitor.visit(
        a, ScoredMember.member(a, at), ScoredMember.length(a, at), ScoredMember.score(a, at));
  }

  /**
   * Passes the members with scores from one bound (inclusive) to another (exclusive) to the
   * visitor, lowest first.
   */
  public void walk(double from, double end, ScoreWalk to) {
    if (!keyEntry.exists()) {
      return;
    }
    if (isLinked()) {
      linked.tree().walk(from, end, to);
      return;
    }
    ByteBuffer r = record();
    double score;
    for (int at = keyEntry.valueOffset + HEAD, last = end();
        at < last && (score = ScoredMember.score(r, at)) < end;
        at = ScoredMember.end(r, at)) {
      if (score >= from
          && !to.visit(r, ScoredMember.member(r, at), ScoredMember.length(r, at), score)) {
        return;
      }
    }
  }

  /**
   * Passes members from a cursor on to the visitor, as {@link HashTable#scan} does; a packed set is
   * returned whole in one call.
   */
  public long scan(long cursor, long count, MemberVisitor visitor) {
    if (!isLinked()) {
      forEach(visitor);
      return 0;
    }
    return linked.scan(cursor, count, (a, at) -> visit(visitor, a, at));
  }

  // ---- blocks

  @Override
  public void copyTo(OverflowBlocks to) {
    new LinkedMembers(to, partition.seed()).build(linked.size(), linked.source());
  }

  @Override
  public void freeParts() {
    linked.freeAll();
  }

  @Override
  public boolean relocateParts(DefragCursor from) {
    return linked.relocate(from);
  }
}
