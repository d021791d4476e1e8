package io.hydrion.module.vectorset;

import it.unimi.dsi.fastutil.ints.IntOpenHashSet;
import java.util.Arrays;
import java.util.function.IntPredicate;

/** The search for the nodes near one vector, along links or by a scan. One thread uses it. */
final class GraphWalk {
  /** The work between two calls of the check, in distances of short vectors. */
  private static final int CHECK_INTERVAL = 256;

  /** A distance counts once more for each so many bytes of a vector. */
  private static final int BYTES_PER_DISTANCE = 1024;

  static final Runnable UNCHECKED = () -> {};
  static final IntPredicate ANY = slot -> true;

  /** A step of a walk, which visits a node's neighbours, costs as much as scanning this many. */
  private static final int STEP_COST = 8;

  /** Up to this many nodes, a bit for each is cheaper than a hash table of the visited ones. */
  private static final int BITMAP_MAX = 1 << 18;

  private final NodeReader nodes;
  private final VectorSpace space;
  private final byte[] query;
  private final Runnable check;
  private long unchecked;

  /** A search that calls a check now and then, which may end it by throwing. */
  GraphWalk(NodeReader nodes, VectorSpace space, byte[] query, Runnable check) {
    this.nodes = nodes;
    this.space = space;
    this.query = query;
    this.check = check;
  }

  float distance(byte[] vector) {
    spend(1 + vector.length / BYTES_PER_DISTANCE);
    return space.distance(query, vector);
  }

  /** Counts work towards the next checks, in distances of short vectors. */
  void spend(long distances) {
    for (unchecked += distances; unchecked >= CHECK_INTERVAL; unchecked -= CHECK_INTERVAL) {
      check.run();
    }
  }

  /** Offers every accepted node in a range of slots. */
  void scan(int from, int to, IntPredicate accepts, Candidates found) {
    for (int slot = from; slot < to; slot++) {
      if (accepts.test(slot)) {
        float distance = distance(nodes.vector(slot));
        if (found.admits(distance)) {
          found.add(distance, slot);
        }
      } else {
        spend(1);
      }
    }
  }

  /**
   * Searches the graph, unless scanning the accepted nodes is cheaper. That may turn out only on
   * the way, when they are rare or far from the query.
   *
   * @param matches about how many nodes are accepted
   * @param wanted how many of those found will be used
   * @return false if the caller has to scan; what has been found is then useless
   */
  boolean search(int entry, IntPredicate accepts, long matches, int wanted, Candidates found) {
    long stepsMax = matches / STEP_COST;
    return entry != NodeReader.NONE
        && (double) found.capacity() * nodes.size() < (double) stepsMax * matches
        && walk(descend(entry, 0), 0, accepts, wanted, stepsMax, found);
  }

  /** Goes greedily through the layers above one, and returns where to begin in that one. */
  int descend(int entry, int toLayer) {
    int nearest = entry;
    float least = distance(nodes.vector(entry));
    for (int layer = nodes.level(entry); layer > toLayer; ) {
      int from = nearest;
      for (int slot : nodes.links(from, layer)) {
        float distance = distance(nodes.vector(slot));
        if (distance < least) {
          least = distance;
          nearest = slot;
        }
      }
      layer -= nearest == from ? 1 : 0;
    }
    return nearest;
  }

  /**
   * Searches one layer best-first (algorithm 2 of the paper). It passes through nodes that are not
   * accepted, but does not keep them.
   *
   * @param copiesMax how many further copies of one vector to keep; more would displace the rest
   * @return false if it has stopped for lack of steps
   */
  boolean walk(
      int start, int layer, IntPredicate accepts, int copiesMax, long stepsMax, Candidates found) {
    IntPredicate isNew = newVisitedSet();
    Candidates.Queue frontier = new Candidates.Queue();
    int[] slots = new int[0];
    byte[][] vectors = new byte[0][];
    float plateau = Float.NaN;
    int copies = 0;
    isNew.test(start);
    offer(start, distance(nodes.vector(start)), accepts, frontier, found);
    for (long steps = 0; !frontier.isEmpty(); steps++) {
      long current = frontier.poll();
      if (Candidates.distance(current) > found.bound()) {
        break;
      } else if (steps == stepsMax) {
        return false;
      } else if (Candidates.distance(current) != plateau) {
        plateau = Candidates.distance(current);
        copies = 0;
      }
      int[] links = nodes.links(Candidates.slot(current), layer);
      if (links.length > slots.length) {
        slots = new int[2 * links.length];
        vectors = new byte[slots.length][];
      }
      int count = 0;
      for (int slot : links) { // fetches the vectors first, so that their cache misses overlap
        if (isNew.test(slot)) {
          slots[count] = slot;
          vectors[count] = nodes.vector(slot);
          count += vectors[count].length == query.length ? 1 : 0;
        }
      }
      for (int i = 0; i < count; i++) {
        float distance = distance(vectors[i]);
        boolean isCopy =
            distance == plateau
                && Arrays.equals(vectors[i], nodes.vector(Candidates.slot(current)));
        if (found.admits(distance) && !(isCopy && copies == copiesMax)) {
          copies += offer(slots[i], distance, accepts, frontier, found) && isCopy ? 1 : 0;
        }
      }
    }
    return true;
  }

  /** Puts a node that is near enough on the frontier; returns whether it is also kept. */
  private static boolean offer(
      int slot, float distance, IntPredicate accepts, Candidates.Queue frontier, Candidates found) {
    frontier.add(Candidates.of(distance, slot));
    boolean isKept = accepts.test(slot);
    if (isKept) {
      found.add(distance, slot);
    }
    return isKept;
  }

  /** A test that each slot passes only once. */
  private IntPredicate newVisitedSet() {
    int size = nodes.size();
    if (size > BITMAP_MAX) {
      return new IntOpenHashSet(2048, 0.5f)::add;
    }
    long[] bits = new long[Math.ceilDiv(size, Long.SIZE)];
    return slot -> {
      long word = bits[slot >> 6];
      bits[slot >> 6] = word | 1L << slot;
      return (word & 1L << slot) == 0;
    };
  }
}
