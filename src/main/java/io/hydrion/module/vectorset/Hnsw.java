package io.hydrion.module.vectorset;

import static io.hydrion.module.vectorset.NodeReader.NONE;

import it.unimi.dsi.fastutil.HashCommon;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.IntPredicate;

/**
 * Decides the links of a hierarchical navigable small world (Malkov and Yashunin, IEEE TPAMI 42,
 * 2020). One thread at a time uses it. It draws no random numbers.
 */
final class Hnsw {
  /*
   * Unlike in the paper, links are reciprocal, and layer 0 is always connected:
   *
   * 1. A full node gives up a link for a new one only if a short detour leads to its other end.
   * 2. When a node goes, its neighbours are paired up, which keeps their degrees. Then those that
   *    have no way to each other are bridged.
   * 3. Copies of a vector hang in a chain from the first one. As ordinary nodes they would use up
   *    each other's links, and trap every walk that enters them.
   */

  /** A greater M is lowered to this: a removal costs its square. */
  static final int M_MAX = 128;

  /** The same for the candidates of an insertion. */
  static final int EF_MAX = 1024;

  static final int LEVEL_MAX = 16;

  /** The former neighbours of a node in a layer, of which there are at most 2 * M_MAX. */
  record Gap(int[] around, int layer) {}

  private final NodeTable nodes;
  private final VectorSpace space;
  private final int m;

  /** Links the nodes of a table that has room for {@link #linksMax} of this M. */
  Hnsw(NodeTable nodes, VectorSpace space, int m) {
    this.nodes = nodes;
    // By inner product, all nodes would want links to the few longest vectors. A Euclidean graph
    // serves as well, since such a query is a Euclidean one from far away.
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

  /** Links the first node that waits, choosing its neighbours among this many candidates. */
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
    int head = copy == NONE ? node : copy; // it stands for its copies in the upper layers
    int lowest = copy == NONE ? 0 : nodes.level(copy) + 1;
    boolean isHighest = entry == NONE || level > nodes.level(entry);
    nodes.setLevel(head, Math.max(level, nodes.level(head)));
    for (int layer = lowest; layer < near.length; layer++) {
      link(head, layer, near[layer]);
    }
    nodes.setGraph(node + 1, isHighest ? head : entry);
  }

  /** One in M nodes of a layer is also in the next. */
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

  /** Puts a node into the chain of copies, next to one of them. */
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

  /** Links a node that has no links to candidates in diverse directions (algorithm 4). */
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

  /** Whether one of the chosen nodes is nearer to a candidate than the new node is. */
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
   * Drops a link of a full node, for a new one of some length. The first choice is the longest side
   * of a triangle, which a walk does not need; the second is any link longer than the new one.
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

  /** Whether a node has a link of less than some length to one of some nodes. */
  private boolean isReachedVia(int node, int layer, int[] via, float length) {
    IntPredicate isShortcut =
        other -> NodeTable.indexOf(via, other) != NONE && distance(node, other) < length;
    return first(nodes.links(node, layer), isShortcut) != NONE;
  }

  /** Whether two or three links lead from one node to another, without the direct one. */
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

  /** Makes sure that a path leads from one node to another, however full they are. */
  private void bridge(int a, int b, int layer) {
    // If this fails, the two nodes with room are the same or linked, so there is a path.
    tryConnect(withRoom(a, layer), withRoom(b, layer), layer);
  }

  /** The node with room that is the fewest links away, or one that has left a cycle to get room. */
  private int withRoom(int start, int layer) {
    IntArrayList reached = IntArrayList.of(start);
    IntArrayList parents = IntArrayList.of(NONE);
    BitSet seen = new BitSet();
    for (int i = 0; ; i++) { // it ends: without a cycle there is a leaf
      int node = reached.getInt(i);
      int[] links = nodes.links(node, layer);
      int free =
          nodes.hasFreeLink(node, layer) ? node : first(links, n -> nodes.hasFreeLink(n, layer));
      if (free != NONE) {
        return free;
      }
      seen.set(node);
      for (int next : links) {
        if (!seen.get(next)) {
          seen.set(next);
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

  /** Takes a node out of the table, and repairs the graph around it. Others change their slots. */
  void remove(int slot) {
    if (slot >= nodes.linked()) {
      nodes.drop(slot);
      return;
    }
    int copy = linkedCopy(slot);
    // A copy inherits the better place.
    int node = copy != NONE && nodes.degree(copy, 0) < nodes.degree(slot, 0) ? copy : slot;
    Gap[] gaps = new Gap[nodes.level(node) + 1];
    Arrays.setAll(gaps, layer -> new Gap(nodes.links(node, layer), layer));
    long[][] pairs = Arrays.stream(gaps).map(this::pairs).toArray(long[][]::new);
    synchronized (nodes) { // no view sees the gaps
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

  /** All pairs around a gap, the closest first; linked ones come before all. */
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
    int[] parts = new int[around.length]; // equal for nodes that are known to be connected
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
   * Gives the first nodes of a table without a graph the links that were saved for them. Whatever
   * those are, the graph is valid afterwards.
   *
   * @param links by slot and layer, at most {@link #LEVEL_MAX} above layer 0; the slots in them are
   *     less than the length of this list
   * @param gaps left by saved nodes that are gone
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

  /** Joins the parts of layer 0 that cannot be reached from the entry. */
  private void connectAll(int entry, int count) {
    BitSet reached = new BitSet(count);
    flood(entry, reached);
    for (int node = reached.nextClearBit(0); node < count; node = reached.nextClearBit(node)) {
      GraphWalk walk = new GraphWalk(nodes, space, nodes.vector(node), GraphWalk.UNCHECKED);
      int start = walk.descend(entry, 0);
      long[] near = candidates(walk, reached.get(start) ? start : entry, 0, 2 * m);
      boolean isAlone = nodes.degree(node, 0) == 0;
      flood(node, reached);
      if (isAlone) {
        link(node, 0, near);
      } else {
        bridge(node, Candidates.slot(near[0]), 0);
      }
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
