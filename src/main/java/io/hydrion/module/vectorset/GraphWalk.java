package io.hydrion.module.vectorset;

import it.unimi.dsi.fastutil.ints.IntOpenHashSet;
import java.util.Arrays;
import java.util.function.IntPredicate;

/**
 * A search for the graph nodes nearest to a query vector, by following links or by scanning. Not
 * thread-safe.
 */
final class GraphWalk {
  /**
   * The work between two cancellation checks, measured in distance computations on short vectors.
   */
  private static final int CHECK_INTERVAL = 256;

  /** A distance computation costs one extra unit of work per this many bytes of the vector. */
  private static final int BYTES_PER_DISTANCE = 1024;

  static final Runnable UNCHECKED = () -> {};
  static final IntPredicate ANY = slot -> true;

  /**
   * The cost of one graph search step (visiting a node's neighbours), as the equivalent number of
   * scanned vectors.
   */
  private static final int STEP_COST = 8;

  /**
   * The largest graph size for which a bitmap tracks visited nodes more cheaply than a hash set.
   */
  private static final int BITMAP_MAX = 1 << 18;

  private final NodeReader nodes;
  private final VectorSpace space;
  private final byte[] query;
  private final Runnable check;
  private long unchecked;

  /**
   * Creates a search that periodically calls {@code check}, which may abort the search by throwing.
   */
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

  /**
   * Records work, measured in distance computations on short vectors, and runs the cancellation
   * check when it is due.
   */
  void spend(long distances) {
    for (unchecked += distances; unchecked >= CHECK_INTERVAL; unchecked -= CHECK_INTERVAL) {
      check.run();
    }
  }

  /**
   * Scans a range of node slots, and adds the nodes that pass the filter and are near enough to
   * {@code found}.
   */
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
   * Scans all nodes, for a filter that costs more than a distance: it is asked only about nodes
   * that are near enough.
   */
  void scanByDistance(IntPredicate accepts, Candidates found) {
    for (int slot = 0, size = nodes.size(); slot < size; slot++) {
      float distance = distance(nodes.vector(slot));
      if (found.admits(distance) && accepts.test(slot)) {
        found.add(distance, slot);
      }
    }
  }

  /**
   * Searches the graph, unless scanning the nodes that pass the filter is cheaper. This may only
   * become clear during the search, if such nodes are rare or far from the query.
   *
   * @param matches the estimated number of nodes that pass the filter
   * @param wanted the number of results that will be used
   * @return false if the caller must discard {@code found} and scan instead
   */
  boolean search(int entry, IntPredicate accepts, long matches, int wanted, Candidates found) {
    long stepsMax = matches / STEP_COST;
    return entry != NodeReader.NONE
        && (double) found.capacity() * nodes.size() < (double) stepsMax * matches
        && walk(descend(entry, 0), 0, accepts, wanted, stepsMax, found);
  }

  /**
   * Descends greedily through the HNSW layers above {@code toLayer}, and returns the node at which
   * to start searching that layer.
   */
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
   * Searches one layer best-first (algorithm 2 of the HNSW paper). Nodes that fail the filter are
   * traversed but not collected.
   *
   * @param copiesMax the maximum number of duplicates of one vector to collect; more would displace
   *     other results
   * @return false if the search stopped at the step limit
   */
  @SuppressWarnings("ReturnValueIgnored") // testing the start node only marks it as visited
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

  /**
   * Adds a node to the search frontier, and to the results if it passes the filter. Returns whether
   * it passed.
   */
  private static boolean offer(
      int slot, float distance, IntPredicate accepts, Candidates.Queue frontier, Candidates found) {
    frontier.add(Candidates.of(distance, slot));
    boolean isKept = accepts.test(slot);
    if (isKept) {
      found.add(distance, slot);
    }
    return isKept;
  }

  /** Returns a visited set, as a predicate that is true only the first time it is given a node. */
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
