package io.hydrion.store.zset;

import io.hydrion.store.OverflowBlocks;
import java.nio.ByteBuffer;

/**
 * Fills an empty {@link RankTree} with a known number of members in order: nodes become nearly
 * full, and each is written once.
 */
final class RankTreeBuilder {
  /*
   * The number of members determines the number of nodes on each level, and members and nodes are
   * distributed evenly: of M nodes for C children, node j gets those from j * C / M to (j + 1) * C
   * / M. On each level one node is being filled; when it has its share, it is added to the level
   * above.
   */
  private static final int LEAF_FILL = 58;
  private static final int INNER_FILL = 56;

  private final RankTree tree;
  private final OverflowBlocks overflow;
  private final int levels;

  /**
   * The planned number of nodes on each tree level, starting with the leaves. {@link #done} counts
   * the completed ones.
   */
  private final long[] nodes = new long[RankTree.LEVELS_MAX];

  private final long[] children = new long[RankTree.LEVELS_MAX];
  private final long[] done = new long[RankTree.LEVELS_MAX];

  /** The address of the node being filled on each level, or 0 if there is none yet. */
  private final int[] current = new int[RankTree.LEVELS_MAX];

  private final long[] left = new long[RankTree.LEVELS_MAX];
  private final long[] smallest = new long[RankTree.LEVELS_MAX];
  private final long[] totals = new long[RankTree.LEVELS_MAX];
  private int lastLeaf;

  RankTreeBuilder(RankTree tree, OverflowBlocks overflow, long members) {
    this.tree = tree;
    this.overflow = overflow;
    int level = 0;
    long below = members;
    do {
      int fill = level == 0 ? LEAF_FILL : INNER_FILL;
      children[level] = below;
      nodes[level] = (below + fill - 1) / fill;
      below = nodes[level++];
    } while (below > 1);
    levels = level;
  }

  /** Adds the next member, whose block has been written. */
  void append(int address) {
    ByteBuffer a = overflow.chunk(address);
    long entry = RankTree.entry(ScoredMember.score(a, overflow.offset(address)), address);
    if (current[0] == 0) {
      open(0, entry);
      int leaf = current[0];
      RankNode.setPrevious(overflow.chunk(leaf), overflow.offset(leaf), lastLeaf);
      if (lastLeaf != 0) {
        RankNode.setNext(overflow.chunk(lastLeaf), overflow.offset(lastLeaf), leaf);
      }
      lastLeaf = leaf;
    }
    ByteBuffer node = overflow.chunk(current[0]);
    int at = overflow.offset(current[0]);
    int count = RankNode.count(node, at);
    RankNode.setEntry(node, at, count, entry);
    RankNode.setCount(node, at, count + 1);
    close(0, 1);
  }

  private void open(int level, long separator) {
    long share =
        (done[level] + 1) * children[level] / nodes[level]
            - done[level] * children[level] / nodes[level];
    boolean inner = level > 0;
    int max = inner ? RankNode.INNER_MAX : RankNode.LEAF_MAX;
    int capacity = max;
    if (nodes[level] == 1) {
      capacity = Math.min(max, Math.max(8, Integer.highestOneBit((int) share * 2 - 1)));
    }
    current[level] = tree.newNode(inner, capacity);
    left[level] = share;
    smallest[level] = separator;
    totals[level] = 0;
  }

  /**
   * Counts an entry added to the node being filled, and attaches that node to the level above once
   * it has its planned number of entries.
   */
  private void close(int level, long size) {
    totals[level] += size;
    if (--left[level] > 0) {
      return;
    }
    int node = current[level];
    if (level == levels - 1) {
      tree.setTop(node, level);
      current[level] = 0;
      return;
    }
    int above = level + 1;
    if (current[above] == 0) {
      open(above, smallest[level]);
    }
    ByteBuffer a = overflow.chunk(current[above]);
    int at = overflow.offset(current[above]);
    int count = RankNode.count(a, at);
    RankNode.setSlot(a, at, count, smallest[level], node, (int) totals[level]);
    RankNode.setCount(a, at, count + 1);
    current[level] = 0;
    done[level]++;
    close(above, totals[level]);
  }
}
