package io.hydrion.store.zset;

import io.hydrion.store.OverflowBlocks;
import io.hydrion.store.arena.DefragCursor;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;
import java.util.function.IntUnaryOperator;

/**
 * The members of a sorted set, ordered by score and then by their bytes: a B+-tree in the blocks of
 * a value, in which each node knows the number of members below it. The members themselves are in
 * blocks of their own ({@link ScoredMember}). Not thread-safe.
 */
final class RankTree {
  /*
   * Fields of the root, from the offset that the constructor is given:
   *   4 bytes   address of the top node; 0 when the tree is empty
   *   4 bytes   height: the number of levels of inner nodes
   *
   * A leaf's entry is the upper half of the score's order (Score.order) above the address of the
   * member's block, so nearly all comparisons need no access to the member. An inner node has a
   * separator for each child, which is the child's smallest entry; the first one is undefined.
   * Separators only refer to blocks of existing members.
   *
   * All searches answer one question: how many entries precede a target? The target is a score and
   * a member, only a score, or only a member (when all scores are the same), inclusive or
   * exclusive. The path is kept for a subsequent change.
   *
   * Full nodes are split in the middle, or at the end if the new entry is the largest of all, so
   * that members added in order fill their leaves. Nodes less than a quarter full are merged with a
   * neighbor, or take entries from it; the first leaf only when it is empty.
   * All nodes except the top one have the maximum capacity and
   * at least two children. Blocks for splits are allocated before anything changes.
   *
   * A node replaces about six levels of a skip list. Its search is branch-free, and a score changes
   * in place: with a binary search and a new block for each score, ZADD took 1.33 times Redis's CPU
   * instead of about half.
   */
  static final int ROOT_BYTES = 8;

  private static final int SMALLEST_CAPACITY = 8;
  private static final int LEAF_MIN = RankNode.LEAF_MAX / 4;
  private static final int INNER_MIN = RankNode.INNER_MAX / 4;
  private static final int MERGED_MAX = 48;
  static final int LEVELS_MAX = 16;

  private enum Target {
    MEMBER,
    SCORE,
    TEXT
  }

  private final OverflowBlocks overflow;
  private final int rootField;

  // The target of the current tree search: a score, a member, or both.
  private Target target = Target.MEMBER;
  private boolean inclusive;
  private long prefix;
  private double score;
  private ByteBuffer text = Buffers.EMPTY;
  private int textOffset;
  private int textLength;
  private int blockAddress;

  // The path of the last tree search: the nodes from the top to the leaf, and the position in each.
  private final int[] path = new int[LEVELS_MAX];
  private final int[] places = new int[LEVELS_MAX];

  // The tree's cursor: the current leaf, and the index of the current entry in it.
  private int leaf;
  private int place;

  RankTree(OverflowBlocks overflow, int rootField) {
    this.overflow = overflow;
    this.rootField = rootField;
  }

  int top() {
    return overflow.getInt(rootField);
  }

  private int height() {
    return overflow.getInt(rootField + 4);
  }

  void setTop(int address, int height) {
    overflow.putInt(rootField, address);
    overflow.putInt(rootField + 4, height);
  }

  static long entry(double score, int address) {
    return Score.order(score) & -1L << 32 | address & 0xffffffffL;
  }

  // ---- searching

  private void setTarget(Target what, boolean includes, double ofScore) {
    target = what;
    inclusive = includes;
    score = ofScore;
    prefix = Score.order(ofScore) >>> 32;
    blockAddress = 0;
  }

  private void setText(ByteBuffer a, int off, int len) {
    text = a;
    textOffset = off;
    textLength = len;
  }

  /** Whether a tree entry sorts before the score or member being searched for. */
  private boolean isBefore(long entry) {
    long upper = entry >>> 32;
    if (upper != prefix && target != Target.TEXT) {
      return upper < prefix;
    }
    return isBeforeClosely((int) entry);
  }

  private boolean isBeforeClosely(int address) {
    if (address == blockAddress) {
      return inclusive;
    }
    ByteBuffer a = overflow.chunk(address);
    int at = overflow.offset(address);
    if (target != Target.TEXT) {
      double there = ScoredMember.score(a, at);
      if (there != score) {
        return there < score;
      }
      if (target == Target.SCORE) {
        return inclusive;
      }
    }
    int order = ScoredMember.compareMember(a, at, text, textOffset, textLength);
    return inclusive ? order <= 0 : order < 0;
  }

  /**
   * Returns the first position in a range of a node whose entry is not before the search target.
   */
  private int search(ByteBuffer a, int at, int from, int to) {
    if (target == Target.TEXT) {
      return searchClosely(a, at, from, to);
    }
    int low = RankNode.lowerBound(a, at, from, to, prefix);
    if (low == to || RankNode.entry(a, at, low) >>> 32 != prefix) {
      return low;
    }
    return searchClosely(a, at, low, RankNode.lowerBound(a, at, low + 1, to, prefix + 1));
  }

  private int searchClosely(ByteBuffer a, int at, int from, int to) {
    int low = from;
    int high = to;
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (isBeforeClosely((int) RankNode.entry(a, at, middle))) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  /**
   * Descends the tree to the position of the score or member being searched for. The tree must not
   * be empty.
   */
  private void descend() {
    int address = top();
    int height = height();
    for (int level = 0; level < height; level++) {
      ByteBuffer a = overflow.chunk(address);
      int at = overflow.offset(address);
      int i = search(a, at, 1, RankNode.count(a, at)) - 1;
      int child = RankNode.child(a, at, i);
      path[level] = address;
      places[level] = i;
      address = child;
    }
    ByteBuffer a = overflow.chunk(address);
    int at = overflow.offset(address);
    path[height] = address;
    places[height] = search(a, at, 0, RankNode.count(a, at));
  }

  /** The rank of the position at which the last tree search ended. */
  private long rankOfPlace() {
    int height = height();
    long rank = places[height];
    for (int level = 0; level < height; level++) {
      ByteBuffer a = overflow.chunk(path[level]);
      rank += RankNode.sizes(a, overflow.offset(path[level]), 0, places[level]);
    }
    return rank;
  }

  private long rankOfTarget() {
    if (top() == 0) {
      return 0;
    }
    descend();
    return rankOfPlace();
  }

  /**
   * Counts the members whose score is less than the bound, or also equal to it if {@code
   * includesBound}.
   */
  long countBelow(double bound, boolean includesBound) {
    setTarget(Target.SCORE, includesBound, bound);
    return rankOfTarget();
  }

  /**
   * Counts the members that are lexicographically less than the bound, or also equal to it if
   * {@code includesBound}. All scores must be the same.
   */
  long countBelow(ByteBuffer a, int off, int len, boolean includesBound) {
    setTarget(Target.TEXT, includesBound, 0);
    setText(a, off, len);
    return rankOfTarget();
  }

  /** Returns the rank of the member stored at an address. */
  long rankOf(int address) {
    setTargetBlock(address, false);
    return rankOfTarget();
  }

  private void setTargetBlock(int address, boolean includes) {
    ByteBuffer a = overflow.chunk(address);
    int at = overflow.offset(address);
    setTarget(Target.MEMBER, includes, ScoredMember.score(a, at));
    setText(a, ScoredMember.member(a, at), ScoredMember.length(a, at));
    blockAddress = address;
  }

  // ---- iterating

  /** Moves to the entry with a rank, which must exist, and returns its {@link #address}. */
  int seek(long rank) {
    return seek(rank, 0);
  }

  /**
   * Moves to the entry with a rank, decrementing the subtree sizes on the way down. Must be
   * followed by {@link #finishRemoval} or {@link #cancelRemoval}.
   */
  int beginRemoval(long rank) {
    return seek(rank, -1);
  }

  void cancelRemoval() {
    addSizes(height(), 1);
  }

  private int seek(long rank, int growth) {
    long rest = rank;
    int address = top();
    int height = height();
    for (int level = 0; level < height; level++) {
      ByteBuffer a = overflow.chunk(address);
      int at = overflow.offset(address);
      int i = 0;
      for (int size; rest > 0 && rest >= (size = RankNode.size(a, at, i)); i++) {
        rest -= size;
      }
      int child = RankNode.child(a, at, i);
      if (growth != 0) {
        RankNode.addSize(a, at, i, growth);
      }
      path[level] = address;
      places[level] = i;
      address = child;
    }
    path[height] = address;
    places[height] = (int) rest;
    leaf = address;
    place = (int) rest;
    return address();
  }

  /** The address of the current entry's block. */
  int address() {
    return (int) RankNode.entry(overflow.chunk(leaf), overflow.offset(leaf), place);
  }

  /** Moves to the next entry; false when there is none. */
  boolean next() {
    ByteBuffer a = overflow.chunk(leaf);
    int at = overflow.offset(leaf);
    if (++place < RankNode.count(a, at)) {
      return true;
    }
    leaf = RankNode.next(a, at);
    place = 0;
    return leaf != 0;
  }

  /**
   * Fills an array with the member addresses from the current entry on, forward or backward.
   * Returns how many were written.
   */
  int listFromCurrent(int[] blocks, boolean isBackwards) {
    int n = 0;
    for (int node = leaf; node != 0 && n < blocks.length; ) {
      ByteBuffer a = overflow.chunk(node);
      int at = overflow.offset(node);
      int count = RankNode.count(a, at);
      int first = isBackwards ? count - 1 : 0;
      for (int i = n == 0 ? place : first;
          i >= 0 && i < count && n < blocks.length;
          i += isBackwards ? -1 : 1) {
        blocks[n++] = (int) RankNode.entry(a, at, i);
      }
      node = isBackwards ? RankNode.previous(a, at) : RankNode.next(a, at);
    }
    return n;
  }

  /** Moves to the previous entry; false when there is none. */
  boolean previous() {
    if (--place >= 0) {
      return true;
    }
    leaf = RankNode.previous(overflow.chunk(leaf), overflow.offset(leaf));
    if (leaf == 0) {
      return false;
    }
    place = RankNode.count(overflow.chunk(leaf), overflow.offset(leaf)) - 1;
    return true;
  }

  /**
   * Passes the members with scores from one bound (inclusive) to another (exclusive) to the
   * visitor.
   */
  void walk(double from, double end, ScoreWalk to) {
    if (top() == 0) {
      return;
    }
    setTarget(Target.SCORE, false, from);
    descend();
    long endUpper = Score.order(end) >>> 32;
    long asked = -1;
    boolean wanted = false;
    int i = places[height()];
    for (int node = path[height()]; node != 0; i = 0) {
      ByteBuffer a = overflow.chunk(node);
      int at = overflow.offset(node);
      for (int count = RankNode.count(a, at); i < count; i++) {
        long entry = RankNode.entry(a, at, i);
        long upper = entry >>> 32;
        if (upper != asked) {
          asked = upper;
          wanted = to.wants(Score.ofOrder(upper << 32), Score.ofOrder(upper << 32 | 0xffffffffL));
        }
        if (upper > endUpper || (wanted && !visit((int) entry, end, to))) {
          return;
        }
      }
      node = RankNode.next(a, at);
    }
  }

  private boolean visit(int address, double end, ScoreWalk to) {
    ByteBuffer a = overflow.chunk(address);
    int at = overflow.offset(address);
    double there = ScoredMember.score(a, at);
    return there < end
        && to.visit(a, ScoredMember.member(a, at), ScoredMember.length(a, at), there);
  }

  // ---- growing

  /** Adds an entry for a member whose block has been written but is not in the tree yet. */
  void insert(int address) {
    ByteBuffer block = overflow.chunk(address);
    double ofScore = ScoredMember.score(block, overflow.offset(address));
    long entry = entry(ofScore, address);
    if (top() == 0) {
      int fresh = newNode(false, SMALLEST_CAPACITY);
      put(overflow.chunk(fresh), overflow.offset(fresh), 0, entry);
      setTop(fresh, 0);
      return;
    }
    setTargetBlock(address, false);
    descend();
    int height = height();
    int node = path[height];
    ByteBuffer a = overflow.chunk(node);
    int at = overflow.offset(node);
    int i = places[height];
    if (RankNode.count(a, at) < RankNode.capacity(a, at)) {
      put(a, at, i, entry);
      addSizes(height, 1);
    } else if (RankNode.capacity(a, at) < RankNode.LEAF_MAX) {
      node = grow(height);
      put(overflow.chunk(node), overflow.offset(node), i, entry);
      addSizes(height, 1);
    } else {
      splitLeaf(a, at, i, entry);
    }
  }

  private static void put(ByteBuffer a, int at, int i, long entry) {
    RankNode.shift(a, at, i, 1);
    RankNode.setEntry(a, at, i, entry);
  }

  /** Adds {@code n} to the subtree sizes along the last search path, above the given level. */
  private void addSizes(int level, int n) {
    for (int i = 0; i < level; i++) {
      RankNode.addSize(overflow.chunk(path[i]), overflow.offset(path[i]), places[i], n);
    }
  }

  int newNode(boolean inner, int capacity) {
    int address = overflow.allocate(RankNode.bytes(inner, capacity));
    RankNode.init(overflow.chunk(address), overflow.offset(address), inner, capacity);
    return address;
  }

  private void freeNode(int address) {
    overflow.free(address, RankNode.bytesAt(overflow.chunk(address), overflow.offset(address)));
  }

  /** Replaces the tree's top node with a larger one. */
  private int grow(int level) {
    assert level == 0;
    int old = path[level];
    ByteBuffer a = overflow.chunk(old);
    int at = overflow.offset(old);
    boolean inner = RankNode.isInner(a, at);
    int max = inner ? RankNode.INNER_MAX : RankNode.LEAF_MAX;
    int fresh = newNode(inner, Math.min(max, 2 * RankNode.capacity(a, at)));
    ByteBuffer b = overflow.chunk(fresh);
    int bt = overflow.offset(fresh);
    int count = RankNode.count(a, at);
    RankNode.copy(a, at, 0, b, bt, 0, count);
    RankNode.setCount(b, bt, count);
    setTop(fresh, height());
    freeNode(old);
    path[level] = fresh;
    return fresh;
  }

  /** Splits the leaf found by the last search, and adds the entry to one of the halves. */
  private void splitLeaf(ByteBuffer a, int at, int i, long entry) {
    int count = RankNode.count(a, at);
    int next = RankNode.next(a, at);
    boolean appends = i == count && next == 0;
    int right = newNode(false, RankNode.LEAF_MAX);
    ByteBuffer b = overflow.chunk(right);
    int bt = overflow.offset(right);
    int kept = appends ? count : count / 2;
    move(a, at, kept, b, bt);
    int node = path[height()];
    RankNode.setPrevious(b, bt, node);
    RankNode.setNext(b, bt, next);
    RankNode.setNext(a, at, right);
    if (next != 0) {
      RankNode.setPrevious(overflow.chunk(next), overflow.offset(next), right);
    }
    if (i > kept || appends) {
      put(b, bt, i - kept, entry);
    } else {
      put(a, at, i, entry);
    }
    addChild(height() - 1, node, right, appends);
  }

  /** Moves a tree node's entries from the given index onward into an empty node. */
  private static void move(ByteBuffer a, int at, int from, ByteBuffer b, int bt) {
    int n = RankNode.count(a, at) - from;
    RankNode.copy(a, at, from, b, bt, 0, n);
    RankNode.setCount(b, bt, n);
    RankNode.setCount(a, at, from);
  }

  /** Inserts the new right half of a split node into the parent, next to the left half. */
  private void addChild(int level, int left, int right, boolean appends) {
    ByteBuffer l = overflow.chunk(left);
    ByteBuffer r = overflow.chunk(right);
    int leftSize = RankNode.total(l, overflow.offset(left));
    int rightSize = RankNode.total(r, overflow.offset(right));
    long separator = RankNode.entry(r, overflow.offset(right), 0);
    if (level < 0) {
      assert height() + 1 < LEVELS_MAX;
      int fresh = newNode(true, SMALLEST_CAPACITY);
      ByteBuffer a = overflow.chunk(fresh);
      int at = overflow.offset(fresh);
      RankNode.setSlot(a, at, 0, 0, left, leftSize);
      RankNode.setSlot(a, at, 1, separator, right, rightSize);
      RankNode.setCount(a, at, 2);
      setTop(fresh, height() + 1);
      return;
    }
    int node = path[level];
    int i = places[level] + 1;
    ByteBuffer a = overflow.chunk(node);
    int at = overflow.offset(node);
    RankNode.addSize(a, at, i - 1, leftSize - RankNode.size(a, at, i - 1));
    if (RankNode.count(a, at) < RankNode.capacity(a, at)) {
      putChild(a, at, i, separator, right, rightSize);
      addSizes(level, 1);
    } else if (RankNode.capacity(a, at) < RankNode.INNER_MAX) {
      node = grow(level);
      putChild(overflow.chunk(node), overflow.offset(node), i, separator, right, rightSize);
      addSizes(level, 1);
    } else {
      int fresh = newNode(true, RankNode.INNER_MAX);
      ByteBuffer b = overflow.chunk(fresh);
      int bt = overflow.offset(fresh);
      int count = RankNode.count(a, at);
      int kept = appends ? count - 1 : count / 2;
      move(a, at, kept, b, bt);
      if (i > kept) {
        putChild(b, bt, i - kept, separator, right, rightSize);
      } else {
        putChild(a, at, i, separator, right, rightSize);
      }
      addChild(level - 1, node, fresh, appends);
    }
  }

  private static void putChild(ByteBuffer a, int at, int i, long separator, int child, int size) {
    RankNode.shift(a, at, i, 1);
    RankNode.setSlot(a, at, i, separator, child, size);
  }

  // ---- changing

  /** Searches the tree for the entry of the member stored at an address. */
  private void descendTo(int address) {
    setTargetBlock(address, true);
    descend();
    int height = height();
    places[height]--;
    assert (int)
            RankNode.entry(
                overflow.chunk(path[height]), overflow.offset(path[height]), places[height])
        == address;
  }

  /**
   * Updates a member's tree entry for a new score, if its leaf shows that the rank stays the same.
   * The caller must then write the score to the member's block immediately. Otherwise returns false
   * without a change, and the caller can remove the entry with {@link #removeSought}.
   */
  boolean changeInPlace(int address, double toScore) {
    descendTo(address);
    int height = height();
    int node = path[height];
    int i = places[height];
    ByteBuffer a = overflow.chunk(node);
    int at = overflow.offset(node);
    setTarget(Target.MEMBER, false, toScore);
    boolean isLast = i == RankNode.count(a, at) - 1;
    if ((i == 0 ? RankNode.previous(a, at) != 0 : !isBefore(RankNode.entry(a, at, i - 1)))
        || (isLast ? RankNode.next(a, at) != 0 : isBefore(RankNode.entry(a, at, i + 1)))) {
      return false;
    }
    long entry = entry(toScore, address);
    RankNode.setEntry(a, at, i, entry);
    if (i == 0) {
      setSeparator(entry);
    }
    return true;
  }

  /**
   * Updates the separator key in an ancestor node after the current leaf's smallest entry has
   * changed.
   */
  private void setSeparator(long entry) {
    for (int level = height() - 1; level >= 0; level--) {
      if (places[level] > 0) {
        RankNode.setEntry(
            overflow.chunk(path[level]), overflow.offset(path[level]), places[level], entry);
        return;
      }
    }
  }

  /** Removes the entry of a member's block, which must still exist. Allocates nothing. */
  void remove(int address) {
    descendTo(address);
    removeSought();
  }

  /** Removes the entry found by the last search. Afterwards there is no current entry. */
  void removeSought() {
    addSizes(height(), -1);
    finishRemoval();
  }

  void finishRemoval() {
    int height = height();
    int node = path[height];
    int i = places[height];
    ByteBuffer a = overflow.chunk(node);
    int at = overflow.offset(node);

    RankNode.shift(a, at, i + 1, -1);
    int count = RankNode.count(a, at);
    if (count == 0 && height == 0) {
      freeNode(node);
      setTop(0, 0);
      return;
    }
    boolean isFirst = RankNode.previous(a, at) == 0;
    if (i == 0 && !isFirst) { // Update the leaf's separator key. The leftmost leaf has none.
      renewSeparator(a, at, count);
    }
    // The tree's leftmost leaf is rebalanced only when empty, because repeatedly popping the lowest
    // member would soon drain a refilled leaf again.
    if (count < (isFirst ? 1 : LEAF_MIN)) {

      rebalance(height);
    }
  }

  private void renewSeparator(ByteBuffer a, int at, int count) {
    if (count > 0) {
      setSeparator(RankNode.entry(a, at, 0));
      return;
    }
    int parent = path[height() - 1];
    // The empty leaf is about to receive its right sibling's entries, so use that sibling's
    // separator.
    if (places[height() - 1] == 0) {
      setSeparator(RankNode.entry(overflow.chunk(parent), overflow.offset(parent), 1));
    }
  }

  /** Merges a node that has become small with a neighbor, or balances the two. */
  private void rebalance(int level) {
    if (level == 0) {
      lower();
      return;
    }
    int parent = path[level - 1];
    ByteBuffer p = overflow.chunk(parent);
    int pt = overflow.offset(parent);
    int i = Math.max(places[level - 1] - 1, 0);
    int left = RankNode.child(p, pt, i);
    int right = RankNode.child(p, pt, i + 1);
    ByteBuffer a = overflow.chunk(left);
    ByteBuffer b = overflow.chunk(right);
    int at = overflow.offset(left);
    int bt = overflow.offset(right);
    int inLeft = RankNode.count(a, at);
    int inRight = RankNode.count(b, bt);
    RankNode.setEntry(b, bt, 0, inRight == 0 ? 0 : separatorOf(p, pt, i + 1, b, bt));
    if (inLeft > 0 && inLeft + inRight > MERGED_MAX) {
      share(p, pt, i, a, at, b, bt);
      return;
    }
    RankNode.copy(b, bt, 0, a, at, inLeft, inRight);
    RankNode.setCount(a, at, inLeft + inRight);
    if (!RankNode.isInner(b, bt)) {
      int next = RankNode.next(b, bt);
      RankNode.setNext(a, at, next);
      if (next != 0) {
        RankNode.setPrevious(overflow.chunk(next), overflow.offset(next), left);
      }
    }
    RankNode.addSize(p, pt, i, RankNode.size(p, pt, i + 1));
    RankNode.shift(p, pt, i + 2, -1);
    freeNode(right);
    if (RankNode.count(p, pt) < INNER_MIN) {
      rebalance(level - 1);
    }
  }

  /**
   * Returns the smallest entry in a node's subtree. For an inner node, it is stored as a separator
   * in the parent.
   */
  private static long separatorOf(ByteBuffer p, int pt, int i, ByteBuffer node, int at) {
    return RankNode.isInner(node, at) ? RankNode.entry(p, pt, i) : RankNode.entry(node, at, 0);
  }

  /** Distributes entries or children evenly between two neighbors. */
  private static void share(
      ByteBuffer p, int pt, int i, ByteBuffer a, int at, ByteBuffer b, int bt) {
    int inLeft = RankNode.count(a, at);
    int inRight = RankNode.count(b, bt);
    int half = (inLeft + inRight) / 2;
    if (inLeft > half) {
      int n = inLeft - half;
      RankNode.copy(b, bt, 0, b, bt, n, inRight);
      RankNode.copy(a, at, half, b, bt, 0, n);
    } else {
      int n = half - inLeft;
      RankNode.copy(b, bt, 0, a, at, inLeft, n);
      RankNode.copy(b, bt, n, b, bt, 0, inRight - n);
    }
    RankNode.setCount(a, at, half);
    RankNode.setCount(b, bt, inLeft + inRight - half);
    RankNode.setEntry(p, pt, i + 1, RankNode.entry(b, bt, 0));
    RankNode.addSize(p, pt, i, RankNode.total(a, at) - RankNode.size(p, pt, i));
    RankNode.addSize(p, pt, i + 1, RankNode.total(b, bt) - RankNode.size(p, pt, i + 1));
  }

  /** Removes a top node that has a single child. */
  private void lower() {
    int top = top();
    ByteBuffer a = overflow.chunk(top);
    int at = overflow.offset(top);
    if (height() > 0 && RankNode.count(a, at) == 1) {
      setTop(RankNode.child(a, at, 0), height() - 1);
      freeNode(top);
    }
  }

  // ---- defragmentation

  /**
   * Defragments the leaf that contains the given rank, its ancestor nodes, and the leaf's members
   * from that rank on.
   *
   * @param members relocates the block of a member, and returns its address
   * @return the number of members passed to {@code members}
   */
  int relocateLeaf(long rank, DefragCursor cursor, IntUnaryOperator members) {
    seek(rank);
    int height = height();
    for (int level = 0; level <= height; level++) {
      int node = path[level];
      path[level] =
          overflow.relocate(
              node, RankNode.bytesAt(overflow.chunk(node), overflow.offset(node)), cursor);
      if (level == 0) {
        setTop(path[0], height);
      } else {
        int parent = path[level - 1];
        RankNode.setChild(
            overflow.chunk(parent), overflow.offset(parent), places[level - 1], path[level]);
      }
    }
    leaf = path[height];
    ByteBuffer a = overflow.chunk(leaf);
    int at = overflow.offset(leaf);
    int previous = RankNode.previous(a, at);
    int next = RankNode.next(a, at);
    if (previous != 0) {
      RankNode.setNext(overflow.chunk(previous), overflow.offset(previous), leaf);
    }
    if (next != 0) {
      RankNode.setPrevious(overflow.chunk(next), overflow.offset(next), leaf);
    }
    int count = RankNode.count(a, at);
    for (int i = place; i < count; i++) {
      long entry = RankNode.entry(a, at, i);
      RankNode.setEntry(
          a, at, i, entry & -1L << 32 | members.applyAsInt((int) entry) & 0xffffffffL);
    }
    setSeparator(RankNode.entry(a, at, 0));
    return count - place;
  }

  // ---- the whole tree

  /** Frees all nodes and the blocks of all members, which leaves the tree empty. */
  void freeAll() {
    if (top() != 0) {
      freeBelow(top());
      setTop(0, 0);
    }
  }

  private void freeBelow(int address) {
    ByteBuffer a = overflow.chunk(address);
    int at = overflow.offset(address);
    int count = RankNode.count(a, at);
    boolean inner = RankNode.isInner(a, at);
    for (int i = 0; i < count; i++) {
      if (inner) {
        freeBelow(RankNode.child(a, at, i));
      } else {
        freeMember((int) RankNode.entry(a, at, i));
      }
    }
    freeNode(address);
  }

  /** Frees the block of a member. */
  void freeMember(int address) {
    ByteBuffer a = overflow.chunk(address);
    int at = overflow.offset(address);
    overflow.free(address, ScoredMember.end(a, at) - at);
  }
}
