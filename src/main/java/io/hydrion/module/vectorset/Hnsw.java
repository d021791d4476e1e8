package io.hydrion.module.vectorset;

import static io.hydrion.module.vectorset.NodeReader.NONE;

import it.unimi.dsi.fastutil.HashCommon;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.ints.IntOpenHashSet;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.IntPredicate;

/**
 * Maintains the links of an HNSW graph (hierarchical navigable small world; Malkov and Yashunin,
 * IEEE TPAMI 42, 2020). Deterministic, and not thread-safe.
 */
final class Hnsw {
  /*
   * Unlike in the HNSW paper, links are bidirectional, and layer 0 is always connected:
   *
   * 1. A full node drops a link for a new one only if a short detour reaches the same neighbour.
   * 2. When a node is removed, its neighbours are linked in pairs, which preserves their degrees.
   *    Neighbours that still have no path between them are then connected.
   * 3. Duplicates of a vector are chained to the first one. As ordinary nodes they would use up
   *    each other's links, and trap every search that reaches them.
   *
   * With bidirectional links, a removal knows which nodes to repair, so there are no tombstones,
   * and Redis can load the graph.
   */

  /** The cap on the HNSW parameter M, because removing a node takes time quadratic in M. */
  static final int M_MAX = 128;

  /** The cap on the number of neighbour candidates that an HNSW insertion considers. */
  static final int EF_MAX = 1024;

  static final int LEVEL_MAX = 16;

  /**
   * Restoring a graph may use one unit of search work per this many nodes. Each search costs one
   * unit, and another for each periodic check of its {@link GraphWalk}.
   */
  private static final int NODES_PER_SEARCH_WORK = 16;

  /** The former neighbours of a removed node in one graph layer; at most 2 * M_MAX. */
  record Gap(int[] around, int layer) {}

  private final NodeTable nodes;
  private final VectorSpace space;
  private final int m;

  /**
   * Creates a graph over a node table, which must allow {@link #linksMax} links per node for the
   * given M.
   */
  Hnsw(NodeTable nodes, VectorSpace space, int m) {
    this.nodes = nodes;
    // For the inner product metric, choose graph links by Euclidean distance; otherwise all nodes
    // would link to the few longest vectors. Searches still work, because an inner product query is
    // equivalent to a Euclidean query from a distant point.
    this.space =
        space.metric() == VectorMetric.IP
            ? new VectorSpace(space.type(), space.dimensions(), VectorMetric.L2)
            : space;
    this.m = linksMax(m) / 2;
  }

  /** How many links a node may have in layer 0. */
  static int linksMax(int m) {
    return 2 * Math.clamp(m, 2, M_MAX);
  }

  private float distance(int a, int b) {
    return space.distance(nodes.vector(a), nodes.vector(b));
  }

  private boolean areCopies(int a, int b) {
    return Arrays.equals(nodes.vector(a), nodes.vector(b));
  }

  // ---- Insertion

  /**
   * Inserts the first unlinked node into the graph, choosing its neighbours from {@code ef}
   * candidates.
   */
  void linkNext(int ef) {
    int node = nodes.linked();
    int entry = nodes.entry();
    int level = levelOf(nodes.content(node).identity());
    long[][] near = new long[entry == NONE ? 0 : Math.min(level, nodes.level(entry)) + 1][];
    GraphWalk walk = new GraphWalk(nodes, space, nodes.vector(node), GraphWalk.UNCHECKED);
    int start = entry == NONE ? NONE : walk.descend(entry, level);
    for (int layer = near.length - 1; layer >= 0; layer--) {
      near[layer] = candidates(walk, start, layer, ef);
      start = Candidates.slot(near[layer][0]);
    }
    int copy = entry == NONE ? NONE : first(slots(near[0]), other -> areCopies(node, other));
    if (copy != NONE) {
      chain(node, copy);
    }
    // Of all nodes with identical vectors, only one is linked into the upper HNSW layers.
    int head = copy == NONE ? node : copy;
    int lowest = copy == NONE ? 0 : nodes.level(copy) + 1;
    boolean isHighest = entry == NONE || level > nodes.level(entry);
    nodes.setLevel(head, Math.max(level, nodes.level(head)));
    for (int layer = lowest; layer < near.length; layer++) {
      link(head, layer, near[layer]);
    }
    nodes.setGraph(node + 1, isHighest ? head : entry);
  }

  /**
   * Derives a node's HNSW level from its identity hash, so that one in M nodes of a layer is also
   * in the next layer.
   */
  private int levelOf(long identity) {
    int level = 0;
    long dice = HashCommon.murmurHash3(identity + 1) >>> 1;
    for (; dice != 0 && dice % m == 0 && level < LEVEL_MAX; dice /= m) {
      level++;
    }
    return level;
  }

  private long[] candidates(GraphWalk walk, int start, int layer, int ef) {
    Candidates found = new Candidates(Math.clamp(ef, m, EF_MAX));
    walk.walk(start, layer, GraphWalk.ANY, 0, 4L * found.capacity() + 256, found);
    return found.sorted();
  }

  /** Inserts a node into the chain of nodes with identical vectors, next to {@code copy}. */
  private void chain(int node, int copy) {
    int next = linkedCopy(copy);
    synchronized (nodes) {
      if (next == NONE) {
        bridge(node, copy, 0);
      } else {
        nodes.disconnect(copy, next, 0);
        nodes.connect(copy, node, 0);
        nodes.connect(node, next, 0);
      }
    }
  }

  private int linkedCopy(int node) {
    return first(nodes.links(node, 0), other -> areCopies(node, other));
  }

  /**
   * Links a new node to candidates that lie in diverse directions (algorithm 4 of the HNSW paper).
   */
  private void link(int node, int layer, long[] candidates) {
    IntArrayList chosen = new IntArrayList();
    int refusals = 0;
    for (int i = 0; i < candidates.length && chosen.size() < m; i++) {
      int other = Candidates.slot(candidates[i]);
      float distance = Candidates.distance(candidates[i]);
      if (isCovered(other, distance, chosen)) {
        continue;
      }
      if (nodes.hasFreeLink(other, layer) || (refusals < m && pruneLink(other, layer, distance))) {
        nodes.connect(node, other, layer);
        chosen.add(other);
      } else {
        refusals++;
      }
    }
    for (int i = 0; i < candidates.length && nodes.degree(node, layer) < degreeMin(); i++) {
      tryConnect(node, Candidates.slot(candidates[i]), layer);
    }
    if (nodes.degree(node, layer) == 0) {
      bridge(node, Candidates.slot(candidates[0]), layer);
    }
  }

  private int degreeMin() {
    return m / 2;
  }

  /**
   * Returns whether an already chosen neighbour is nearer to the candidate than the node being
   * inserted is.
   */
  private boolean isCovered(int candidate, float distance, IntArrayList chosen) {
    for (int i = 0; i < chosen.size(); i++) {
      if (distance(candidate, chosen.getInt(i)) < distance) {
        return true;
      }
    }
    return false;
  }

  private boolean tryConnect(int a, int b, int layer) {
    boolean fits =
        a != b
            && nodes.hasFreeLink(a, layer)
            && nodes.hasFreeLink(b, layer)
            && !nodes.areLinked(a, b, layer);
    if (fits) {
      nodes.connect(a, b, layer);
    }
    return fits;
  }

  /**
   * Drops a link of a graph node that is at its link limit, in favour of a new link of length
   * {@code newLength}. The first choice is the longest side of a triangle, which searches do not
   * need; the second is any link longer than the new one.
   */
  private boolean pruneLink(int node, int layer, float newLength) {
    int[] links = nodes.links(node, layer);
    long[] byLength = new long[links.length];
    Arrays.setAll(byLength, i -> Candidates.of(distance(node, links[i]), links[i]));
    Arrays.sort(byLength);
    int[] sorted = slots(byLength);
    for (boolean inTriangle : new boolean[] {true, false}) {
      for (int i = sorted.length - 1; i > 0; i--) {
        int other = sorted[i];
        float length = Candidates.distance(byLength[i]);
        if (nodes.degree(other, layer) > degreeMin()
            && (inTriangle
                ? isReachedVia(other, layer, Arrays.copyOf(sorted, i), length)
                : length > newLength && hasDetour(node, other, layer))) {
          nodes.disconnect(node, other, layer);
          return true;
        }
      }
    }
    return false;
  }

  /**
   * Returns whether a graph node has a link shorter than {@code length} to any node in {@code via}.
   */
  private boolean isReachedVia(int node, int layer, int[] via, float length) {
    IntPredicate isShortcut =
        other -> NodeTable.indexOf(via, other) != NONE && distance(node, other) < length;
    return first(nodes.links(node, layer), isShortcut) != NONE;
  }

  /**
   * Returns whether a path of two or three links connects two graph nodes without using their
   * direct link.
   */
  private boolean hasDetour(int a, int b, int layer) {
    int[] ends = nodes.links(b, layer).clone();
    Arrays.sort(ends);
    IntPredicate isEnd = slot -> slot != a && Arrays.binarySearch(ends, slot) >= 0;
    int[] starts = nodes.links(a, layer);
    return first(starts, isEnd) != NONE
        || first(starts, via -> via != b && first(nodes.links(via, layer), isEnd) != NONE) != NONE;
  }

  private static int[] slots(long[] candidates) {
    int[] slots = new int[candidates.length];
    Arrays.setAll(slots, i -> Candidates.slot(candidates[i]));
    return slots;
  }

  private static int first(int[] slots, IntPredicate test) {
    for (int slot : slots) {
      if (test.test(slot)) {
        return slot;
      }
    }
    return NONE;
  }

  /** Ensures that a path connects two graph nodes, even if both are at their link limit. */
  private void bridge(int a, int b, int layer) {
    // The result of tryConnect can be ignored: it fails only if the two graph nodes are the same or
    // already linked, and then a path exists anyway.
    tryConnect(nearestWithFreeLink(a, layer), nearestWithFreeLink(b, layer), layer);
  }

  /**
   * Returns the node fewest hops from {@code start} that can take another link. If the search finds
   * a cycle first, it frees a link by breaking the cycle.
   */
  private int nearestWithFreeLink(int start, int layer) {
    IntArrayList reached = IntArrayList.of(start);
    IntArrayList parents = IntArrayList.of(NONE);
    IntOpenHashSet seen = new IntOpenHashSet();
    // The loop terminates: a graph without a cycle has a leaf, which can take a link.
    for (int i = 0; ; i++) {
      int node = reached.getInt(i);
      int[] links = nodes.links(node, layer);
      int free =
          nodes.hasFreeLink(node, layer) ? node : first(links, n -> nodes.hasFreeLink(n, layer));
      if (free != NONE) {
        return free;
      }
      seen.add(node);
      for (int next : links) {
        if (seen.add(next)) {
          reached.add(next);
          parents.add(node);
        } else if (next != parents.getInt(i)) {
          nodes.disconnect(node, next, layer);
          return node;
        }
      }
    }
  }

  // ---- Removal

  /**
   * Removes a node from the table and repairs the graph around it. Other nodes may move to
   * different slots.
   */
  void remove(int slot) {
    if (slot >= nodes.linked()) {
      nodes.drop(slot);
      return;
    }
    int copy = linkedCopy(slot);
    // If another node holds an identical vector, remove whichever of the two nodes has fewer links,
    // and keep the duplicate's data in the other.
    int node = copy != NONE && nodes.degree(copy, 0) < nodes.degree(slot, 0) ? copy : slot;
    Gap[] gaps = new Gap[nodes.level(node) + 1];
    Arrays.setAll(gaps, layer -> new Gap(nodes.links(node, layer), layer));
    long[][] pairs = Arrays.stream(gaps).map(this::pairs).toArray(long[][]::new);
    // Hold the node table's monitor, so that no query sees a partly repaired graph.
    synchronized (nodes) {
      nodes.swap(slot, node);
      boolean isEntry = nodes.entry() == node;
      int entry = isEntry ? NONE : nodes.entry();
      for (Gap gap : gaps) {
        for (int neighbour : gap.around) {
          nodes.disconnect(node, neighbour, gap.layer);
          entry = isEntry ? higher(entry, neighbour) : entry;
        }
        mend(gap, pairs[gap.layer]);
      }
      nodes.setGraph(nodes.linked(), entry);
      nodes.drop(node);
    }
  }

  private int higher(int a, int b) {
    return a == NONE || nodes.level(b) > nodes.level(a) ? b : a;
  }

  /**
   * Returns all pairs of a removed node's neighbours: already linked pairs first, then the others
   * by increasing distance.
   */
  private long[] pairs(Gap gap) {
    int[] around = gap.around;
    long[] pairs = new long[around.length * (around.length - 1) / 2];
    int count = 0;
    for (int i = 0; i < around.length; i++) {
      int[] links = nodes.links(around[i], gap.layer);
      for (int j = 0; j < i; j++) {
        boolean isLinked = NodeTable.indexOf(links, around[j]) != NONE;
        pairs[count++] = Candidates.of(isLinked ? -1 : distance(around[i], around[j]), i << 16 | j);
      }
    }
    Arrays.sort(pairs);
    return pairs;
  }

  private void mend(Gap gap, long[] pairs) {
    int[] around = gap.around;
    int layer = gap.layer;
    boolean[] isPaired = new boolean[around.length];
    // Component IDs: equal for nodes that are known to be connected.
    int[] parts = new int[around.length];
    Arrays.setAll(parts, i -> i);
    for (long pair : pairs) {
      int i = Candidates.slot(pair) >> 16;
      int j = Candidates.slot(pair) & 0xffff;
      if (Candidates.distance(pair) < 0) {
        join(parts, i, j);
      } else if (!isPaired[i] && !isPaired[j] && tryConnect(around[i], around[j], layer)) {
        isPaired[i] = true;
        isPaired[j] = true;
        join(parts, i, j);
      }
    }
    for (long pair : pairs) {
      int i = Candidates.slot(pair) >> 16;
      int j = Candidates.slot(pair) & 0xffff;
      if (parts[i] != parts[j]) {
        if (!hasDetour(around[i], around[j], layer)) {
          bridge(around[i], around[j], layer);
        }
        join(parts, i, j);
      }
    }
  }

  private static void join(int[] parts, int i, int j) {
    int from = parts[i];
    int to = parts[j];
    for (int k = 0; from != to && k < parts.length; k++) {
      parts[k] = parts[k] == from ? to : parts[k];
    }
  }

  // ---- Loading

  /**
   * Restores the saved links of the first nodes in a table that has no links yet. The resulting
   * graph is valid even if the saved links are inconsistent.
   *
   * @param links indexed by slot and layer, with at most {@link #LEVEL_MAX} layers above layer 0;
   *     every link target is less than the size of this list
   * @param gaps the neighbours of saved nodes that no longer exist
   */
  void restore(List<int[][]> links, List<Gap> gaps) {
    int entry = NONE;
    for (int node = 0; node < links.size(); node++) {
      int[][] layers = links.get(node);
      nodes.setLevel(node, layers.length - 1);
      entry = higher(entry, node);
      for (int layer = 0; layer < layers.length; layer++) {
        for (int other : layers[layer]) {
          if (other < node && nodes.level(other) >= layer) {
            tryConnect(node, other, layer);
          }
        }
      }
    }
    for (Gap gap : gaps) {
      int[] around =
          Arrays.stream(gap.around).filter(n -> nodes.level(n) >= gap.layer).distinct().toArray();
      Gap valid = new Gap(around, gap.layer);
      mend(valid, pairs(valid));
    }
    if (entry != NONE) {
      connectAll(entry, links.size());
    }
    nodes.setGraph(links.size(), entry);
  }

  /**
   * Connects the components of graph layer 0 that are unreachable from the entry node. A real graph
   * has few, and each is linked to its nearest nodes. A crafted one may consist of nothing else, so
   * the searches share a limit, beyond which each component is linked to the previous one.
   */
  private void connectAll(int entry, int count) {
    BitSet reached = new BitSet(count);
    flood(entry, reached);
    int[] workLeft = {1 + count / NODES_PER_SEARCH_WORK};
    int previous = entry;
    for (int node = reached.nextClearBit(0); node < count; node = reached.nextClearBit(node)) {
      int[] near = {previous};
      if (workLeft[0] > 0) {
        workLeft[0]--;
        GraphWalk walk = new GraphWalk(nodes, space, nodes.vector(node), () -> workLeft[0]--);
        int start = walk.descend(entry, 0);
        near = slots(candidates(walk, reached.get(start) ? start : entry, 0, 2 * m));
      }
      flood(node, reached);
      bridge(node, near[0], 0);
      for (int i = 1; i < near.length && nodes.degree(node, 0) < degreeMin(); i++) {
        tryConnect(node, near[i], 0);
      }
      previous = node;
    }
  }

  private void flood(int start, BitSet reached) {
    IntArrayList pending = IntArrayList.of(start);
    reached.set(start);
    while (!pending.isEmpty()) {
      for (int next : nodes.links(pending.popInt(), 0)) {
        if (!reached.get(next)) {
          reached.set(next);
          pending.add(next);
        }
      }
    }
  }
}
