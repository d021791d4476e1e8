package io.hydrion.module.vectorset;

import static io.hydrion.module.vectorset.NodeReader.NONE;

import io.hydrion.module.vectorset.NodePage.Content;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.longs.LongArrayList;
import it.unimi.dsi.fastutil.longs.LongOpenHashSet;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Vectors under labels, and the search for those near a query. Thread-safe.
 *
 * <pre>{@code
 * VectorSpace space = new VectorSpace(VectorType.FLOAT32, 384, VectorMetric.COSINE);
 * VectorIndex index = VectorIndex.hnsw(space, 16, 200);
 * index.add(document, identity, space.fromBlob(blob));
 * while (index.step()) {} // on a background thread
 * List<Match> best = index.nearest(space.fromBlob(query), 10, 10, null, () -> {});
 * }</pre>
 *
 * <p><b>Writes</b> take effect at once, and wait for no query. They leave the work on the graph to
 * {@link #step}; until then, queries scan the new vectors and skip the removed ones.
 *
 * <p><b>Queries</b> hold no lock. They see every write that ended before they began. Of later
 * writes they see nothing, except that a filtered one may. A query needs up to 50 bytes for each
 * vector that it visits or returns.
 *
 * <p><b>A restart</b> adds all vectors again, calls {@link #adoptGraph} with what {@link
 * #saveGraph} has written, and only then begins to call {@link #step}.
 */
public final class VectorIndex {
  /** A label, and the least distance of its vectors from a query. */
  public record Match(long label, float distance) {}

  /** How many vectors the first walk for a range looks for. */
  private static final int RANGE_EF = 32;

  private final VectorSpace space;
  private final int linksMax;
  private final int efConstruction;
  private final NodeTable nodes;
  private final @Nullable Hnsw graph;

  /** Held by whoever changes the graph. */
  private final Lock linking = new ReentrantLock(true);

  /** The label of each node that is marked as removed. Guarded by {@link #nodes}. */
  private final LongArrayList removed = new LongArrayList();

  /** Guarded by {@link #nodes}. */
  private int size;

  private volatile boolean hasSharedLabels;

  private VectorIndex(VectorSpace space, int linksMax, int efConstruction) {
    this.space = space;
    this.linksMax = linksMax;
    this.efConstruction = efConstruction;
    nodes = new NodeTable(linksMax);
    graph = linksMax == 0 ? null : new Hnsw(nodes, space, linksMax / 2);
  }

  /** An index without a graph: its queries are exact, and it never has a backlog. */
  public static VectorIndex flat(VectorSpace space) {
    return new VectorIndex(space, 0, 0);
  }

  /**
   * An index with a graph.
   *
   * @param m how many links a new node gets; it is brought into the range from 2 to 128
   * @param efConstruction among how many candidates they are chosen; likewise from M to 1,024
   */
  public static VectorIndex hnsw(VectorSpace space, int m, int efConstruction) {
    return new VectorIndex(space, Hnsw.linksMax(m), efConstruction);
  }

  /** How many vectors it has. */
  public int size() {
    synchronized (nodes) {
      return size;
    }
  }

  /** The heap that it takes, in bytes, with what it keeps for running queries. */
  public long bytes() {
    synchronized (nodes) {
      return nodes.bytes() + nodes.viewBytes() + (long) Long.BYTES * removed.elements().length;
    }
  }

  // ---- Writes

  /**
   * Adds a vector to those of a label, in constant time.
   *
   * @param identity a hash of the key and the vector that is the same in every process. It decides
   *     the node's level, and finds the node in a saved graph.
   * @param vector made by the index's space; the index keeps this array
   */
  public void add(long label, long identity, byte[] vector) {
    synchronized (nodes) {
      if (!hasSharedLabels && contains(label)) {
        hasSharedLabels = true;
      }
      nodes.append(new Content(label, identity, vector, null, false));
      size++;
    }
  }

  public boolean contains(long label) {
    return nodes.find(label, slot -> !nodes.isRemoved(slot)) != NONE;
  }

  /** Removes all vectors of a label, if it has any. */
  public void remove(long label) {
    synchronized (nodes) {
      if (graph == null) {
        for (int slot; (slot = nodes.find(label, GraphWalk.ANY)) != NONE; ) {
          nodes.drop(slot);
          size--;
        }
      }
      for (int slot : slotsOf(label)) {
        Content old = nodes.content(slot);
        nodes.setContent(slot, new Content(label, old.identity(), old.vector(), null, true));
        removed.add(label);
        size--;
      }
    }
  }

  /**
   * Replaces the vectors of a label in one step, so that no query finds it without any. If they are
   * the same as before, they keep their places in the graph.
   *
   * @param identities one for each vector; see {@link #add}
   */
  public void replace(long label, long[] identities, List<byte[]> vectors) {
    synchronized (nodes) {
      byte[][] present = vectorsOf(label).stream().sorted(Arrays::compare).toArray(byte[][]::new);
      if (!Arrays.deepEquals(present, vectors.stream().sorted(Arrays::compare).toArray())) {
        remove(label);
        for (int i = 0; i < identities.length; i++) {
          add(label, identities[i], vectors.get(i));
        }
      }
    }
  }

  private int[] slotsOf(long label) {
    IntArrayList slots = new IntArrayList(1);
    nodes.find(label, slot -> !nodes.isRemoved(slot) && !slots.add(slot));
    return slots.toIntArray();
  }

  // ---- The graph

  /** How many vectors wait to be linked or freed. Each of them slows every query down. */
  public int backlog() {
    synchronized (nodes) {
      return graph == null ? 0 : 2 * nodes.size() - nodes.linked() - size;
    }
  }

  /**
   * Frees one removed vector, or else links one new one; that usually takes 0.1 to 1 ms. Any thread
   * may call it, also a writer that assists; the calls are serialized.
   *
   * @return false if there was nothing to do
   */
  public boolean step() {
    if (graph == null) {
      return false;
    }
    linking.lock();
    try {
      int slot;
      synchronized (nodes) {
        slot = removed.isEmpty() ? NONE : nodes.find(removed.popLong(), nodes::isRemoved);
        if (removed.size() <= removed.elements().length / 4) {
          removed.trim();
        }
      }
      if (slot != NONE) {
        graph.remove(slot);
      } else if (nodes.linked() < nodes.size()) {
        graph.linkNext(efConstruction);
      } else {
        return false;
      }
      return true;
    } finally {
      linking.unlock();
    }
  }

  /**
   * Writes the links as they are now, about 100 bytes for each vector, while writes and steps go
   * on. It flushes the stream, and leaves it open.
   */
  public void saveGraph(OutputStream out) throws IOException {
    try (NodeView view = nodes.view()) {
      GraphHint.write(view, description(), out);
    }
  }

  /**
   * Links the vectors that a saved graph knows by their identities, and repairs it around those
   * that are gone. The others stay in the backlog. Writes and queries go on meanwhile. It needs
   * about 200 bytes for each vector, and may read beyond the graph's end.
   *
   * @return how many vectors it has linked; 0 if the graph cannot be read, is damaged, is of
   *     another kind of index or is mostly stale, or if {@link #step} has linked a vector already
   */
  public int adoptGraph(InputStream in) {
    linking.lock();
    try {
      return graph == null || nodes.linked() > 0
          ? 0
          : GraphHint.read(in, description(), 2L * nodes.size(), linksMax).applyTo(nodes, graph);
    } catch (IOException e) {
      return 0; // it was only a hint
    } finally {
      linking.unlock();
    }
  }

  private String description() {
    return "HNSW 1 "
        + space.type()
        + " "
        + space.dimensions()
        + " "
        + space.metric()
        + " "
        + linksMax;
  }

  // ---- Queries

  /** The least distance of a label's vectors from a query; NaN if it has none. */
  public float distance(long label, byte[] query) {
    float least = Float.NaN;
    for (byte[] vector : vectorsOf(label)) {
      float distance = space.distance(query, vector);
      least = least < distance ? least : distance;
    }
    return least;
  }

  private List<byte[]> vectorsOf(long label) {
    List<byte[]> vectors = new ArrayList<>(1);
    nodes.find(label, slot -> !nodes.isRemoved(slot) && !vectors.add(nodes.vector(slot)));
    return vectors;
  }

  /**
   * The labels nearest to a query, by distance and then by label. There are fewer than {@code k}
   * only if no more pass the filter.
   *
   * @param ef how many candidates a walk keeps, if that is more than {@code k}; more give a better
   *     recall. Where it is cheaper, the vectors are scanned instead, which is exact.
   * @param filter null: all labels
   * @param check called at least every 256 vectors; what it throws ends the query
   */
  public List<Match> nearest(
      byte[] query, int k, int ef, @Nullable LabelFilter filter, Runnable check) {
    if (k <= 0) {
      return List.of();
    }
    try (Search search = new Search(query, filter, check)) {
      for (long wanted = k; ; wanted *= 4) { // again only if labels have several vectors
        int count = (int) Math.min(wanted, Integer.MAX_VALUE);
        Candidates found = new Candidates(Math.max(count, ef));
        if (!search.walk(count, found)) {
          if (filter != null) {
            return search.scanLabels(filter, new Candidates(k));
          }
          found = search.scan(new Candidates(count));
        }
        long[] sorted = found.sorted();
        List<Match> matches = search.matches(sorted, k, Float.POSITIVE_INFINITY);
        if (matches.size() == k || sorted.length < count) {
          return matches;
        }
      }
    }
  }

  /**
   * The labels at up to a distance from a query, in the same order.
   *
   * @param epsilon by what fraction of the radius a walk looks beyond it, such as 0.01
   */
  public List<Match> within(
      byte[] query, float radius, double epsilon, @Nullable LabelFilter filter, Runnable check) {
    double reach = radius + Math.abs(radius) * epsilon;
    try (Search search = new Search(query, filter, check)) {
      for (int ef = RANGE_EF; ; ef *= 4) { // it ends, since a wide walk gives way to a scan
        Candidates found = new Candidates(ef);
        if (!search.walk(ef, found)) {
          Candidates all = new Candidates(Integer.MAX_VALUE, radius);
          return filter != null
              ? search.scanLabels(filter, all)
              : search.matches(search.scan(all).sorted(), Integer.MAX_VALUE, radius);
        }
        long[] sorted = found.sorted();
        // The farther half of a walk's candidates is there to make the nearer half complete.
        if (sorted.length < ef || Candidates.distance(sorted[ef / 2]) > reach) {
          return search.matches(sorted, Integer.MAX_VALUE, radius);
        }
      }
    }
  }

  /** One query, on a view of its own. */
  private final class Search implements AutoCloseable {
    private static final Comparator<Match> ORDER =
        Comparator.comparingDouble(Match::distance).thenComparingLong(Match::label);

    private final byte[] query;
    private final long filterCount;
    private final NodeView view;
    private final GraphWalk walk;
    private final IntPredicate accepts;

    Search(byte[] query, @Nullable LabelFilter filter, Runnable check) {
      this.query = query;
      filterCount = filter == null ? Long.MAX_VALUE : filter.count();
      view = nodes.view();
      walk = new GraphWalk(view, space, query, check);
      accepts =
          slot -> {
            Content node = view.content(slot);
            return !node.isRemoved() && (filter == null || filter.contains(node.label()));
          };
    }

    /** Walks the graph and scans the backlog; false if a scan of all is cheaper. */
    boolean walk(int wanted, Candidates found) {
      int linked = view.linked();
      IntPredicate inGraph = slot -> slot < linked && accepts.test(slot);
      if (!walk.search(view.entry(), inGraph, Math.min(filterCount, view.size()), wanted, found)) {
        return false;
      }
      walk.scan(linked, view.size(), accepts, found);
      return true;
    }

    Candidates scan(Candidates found) {
      walk.scan(0, view.size(), accepts, found);
      return found;
    }

    /** Looks each label of a filter up, so that the other vectors cost nothing. */
    List<Match> scanLabels(LabelFilter filter, Candidates found) {
      LongArrayList labels = new LongArrayList();
      filter.forEach(
          label -> {
            walk.spend(1);
            float distance = distance(label, query);
            if (found.admits(distance)) {
              found.add(distance, labels.size());
              labels.add(label);
            }
          });
      return Arrays.stream(found.sorted())
          .mapToObj(
              each -> new Match(labels.getLong(Candidates.slot(each)), Candidates.distance(each)))
          .sorted(ORDER)
          .toList();
    }

    /** The first distinct labels of sorted candidates. */
    List<Match> matches(long[] sorted, int countMax, float radius) {
      List<Match> matches = new ArrayList<>();
      LongOpenHashSet seen = hasSharedLabels ? new LongOpenHashSet() : null;
      for (int i = 0; i < sorted.length && matches.size() < countMax; i++) {
        walk.spend(1);
        long label = view.content(Candidates.slot(sorted[i])).label();
        float distance = Candidates.distance(sorted[i]);
        if (distance <= radius && (seen == null || seen.add(label))) {
          float least = seen == null ? distance : distance(label, query); // a walk may miss one
          matches.add(new Match(label, least < distance ? least : distance));
        }
      }
      matches.sort(ORDER);
      return matches;
    }

    @Override
    public void close() {
      view.close();
    }
  }
}
