package io.hydrion.module.vectorset;

import static io.hydrion.module.vectorset.NodePage.BUCKET;
import static io.hydrion.module.vectorset.NodePage.NEXT;

import io.hydrion.module.vectorset.NodePage.Content;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntPredicate;

/**
 * Paged storage for the nodes of a graph: their vectors, their links, and an index by label. Nodes
 * occupy consecutive slots, so memory use is proportional to their number. Every link is
 * bidirectional.
 *
 * <p>All changes briefly hold the table's monitor. Only one thread at a time changes links or moves
 * nodes, and that thread may read without the monitor. Other threads read through a {@link #view}.
 */
final class NodeTable implements NodeReader {
  /*
   * Labels are found by linear hashing (Litwin, VLDB 1980) with as many buckets as nodes. Each new
   * node splits one bucket, so the index has no array of its own, and is never rehashed as a whole.
   */
  private static final Content VACANT = new Content(0, 0, Bytes.EMPTY, null, false);
  private static final int[] NO_LINKS = {};

  /**
   * The fixed heap size in bytes of this table, its list of views, and the objects that own the
   * table.
   */
  private static final int OVERHEAD = 160;

  private final int linksMax;
  private final List<NodeView> views = new ArrayList<>();

  /**
   * The pages of graph nodes. Adding or removing a page replaces this array instead of modifying
   * it, because open point-in-time views still use the old one.
   */
  private volatile NodePage[] pages;

  private volatile int size;
  private volatile int linked;
  private int entry = NONE;

  /** The heap size of the nodes' vectors and upper-layer links, in bytes. */
  private long nodeBytes;

  /** Creates an empty table whose nodes have up to {@code linksMax} links in graph layer 0. */
  NodeTable(int linksMax) {
    this.linksMax = linksMax;
    pages = new NodePage[] {new NodePage(1, linksMax)};
  }

  /** Returns an independent copy of this table, which shares the nodes' immutable arrays. */
  synchronized NodeTable copy() {
    NodeTable copy = new NodeTable(linksMax);
    copy.pages =
        Arrays.stream(pages)
            .map(page -> page.resized(page.capacity(), page.capacity(), linksMax))
            .toArray(NodePage[]::new);
    copy.size = size;
    copy.nodeBytes = nodeBytes;
    copy.setGraph(linked, entry);
    return copy;
  }

  /** Returns the table's heap size, excluding node attachments and open views. */
  synchronized long bytes() {
    return OVERHEAD + pages.length * (pages[0].bytes() + 4) + nodeBytes;
  }

  /** Returns the heap size of the node copies kept for open point-in-time views. */
  synchronized long viewBytes() {
    return views.stream().mapToLong(NodeView::imageBytes).sum();
  }

  /** Returns a point-in-time view of the graph nodes. The caller must close it. */
  synchronized NodeView view() {
    NodeView view = new NodeView(this, pages);
    views.add(view);
    return view;
  }

  synchronized void forget(NodeView view) {
    views.remove(view);
  }

  private NodePage page(int slot) {
    return pages[slot >> NodePage.BITS];
  }

  private NodePage pageToChange(int slot) {
    assert Thread.holdsLock(this);
    for (int i = 0; i < views.size(); i++) {
      views.get(i).preserve(slot);
    }
    return page(slot);
  }

  @Override
  public int size() {
    return size;
  }

  /**
   * Returns the number of nodes that are linked into the graph. They occupy the first slots of the
   * table, followed by the unlinked nodes.
   */
  int linked() {
    return linked;
  }

  /**
   * Returns the entry point for searches: a node in the highest layer, or {@link #NONE} if the
   * graph is empty.
   */
  int entry() {
    return entry;
  }

  synchronized void setGraph(int newLinked, int newEntry) {
    linked = newLinked;
    entry = newEntry;
  }

  // ---- Node contents

  @Override
  public byte[] vector(int slot) {
    return page(slot).vector(slot);
  }

  synchronized Content content(int slot) {
    return page(slot).content(slot);
  }

  boolean isRemoved(int slot) {
    return page(slot).isRemoved(slot);
  }

  /** Adds a node without links, in the last slot. */
  synchronized void append(Content content) {
    int slot = size;
    if (slot == capacity()) {
      resize(slot < NodePage.CAPACITY ? 2 * slot : slot + NodePage.CAPACITY);
    }
    size = slot + 1;
    page(slot).set(slot, BUCKET, NONE);
    if (slot > 0) {
      rehash(slot - Integer.highestOneBit(slot));
    }
    pageToChange(slot).setContent(slot, content);
    hash(slot);
    nodeBytes += NodePage.arrayBytes(content.vector().length);
  }

  /** Replaces a graph node's data. The new vector must have the same length as the old one. */
  synchronized void setContent(int slot, Content content) {
    boolean isRelabelled = page(slot).label(slot) != content.label();
    if (isRelabelled) {
      unhash(slot);
    }
    pageToChange(slot).setContent(slot, content);
    if (isRelabelled) {
      hash(slot);
    }
  }

  /** Swaps the data of two graph nodes without changing their links. */
  synchronized void swap(int a, int b) {
    Content first = content(a);
    setContent(a, content(b));
    setContent(b, first);
  }

  /**
   * Removes a node that has no links and is not the graph's entry point. Up to two other nodes move
   * to different slots.
   */
  synchronized void drop(int slot) {
    int vacated = slot;
    setLevel(slot, 0);
    if (slot < linked) {
      vacated = linked - 1;
      move(vacated, slot);
      setGraph(vacated, entry == vacated ? slot : entry);
    }
    int last = size - 1;
    swap(vacated, last);
    unhash(last);
    nodeBytes -= NodePage.arrayBytes(vector(last).length);
    pageToChange(last).setContent(last, VACANT);
    size = last;
    rehash(last);
    if (pages.length > 1 && last <= capacity() - NodePage.CAPACITY * 3 / 2) {
      resize(capacity() - NodePage.CAPACITY);
    } else if (pages.length == 1 && last < capacity() / 4) {
      resize(capacity() / 2);
    }
  }

  /**
   * Moves a graph node and its links to slot {@code to}. The unlinked node that was there moves to
   * slot {@code from}.
   */
  private void move(int from, int to) {
    if (from == to) {
      return;
    }
    swap(from, to);
    setLevel(to, level(from));
    for (int layer = level(from); layer >= 0; layer--) {
      int[] links = links(from, layer);
      for (int neighbour : links) {
        int[] back = links(neighbour, layer).clone();
        back[indexOf(back, from)] = to;
        setLinks(neighbour, layer, back);
      }
      setLinks(to, layer, links);
      setLinks(from, layer, NO_LINKS);
    }
    setLevel(from, 0);
  }

  private int capacity() {
    return pages.length * pages[0].capacity();
  }

  private void resize(int capacity) {
    NodePage[] resized = Arrays.copyOf(pages, Math.ceilDiv(capacity, NodePage.CAPACITY));
    if (resized.length > pages.length) {
      resized[pages.length] = new NodePage(NodePage.CAPACITY, linksMax);
    } else if (pages.length == 1) {
      resized[0] = pages[0].resized(size, capacity, linksMax);
    }
    pages = resized;
  }

  // ---- Lookup by label

  /**
   * Returns the first node that has the label and satisfies the predicate, or NONE. The predicate
   * must not modify the table.
   */
  synchronized int find(long label, IntPredicate test) {
    int slot = size == 0 ? NONE : get(bucketOf(label), BUCKET);
    while (slot != NONE && !(page(slot).label(slot) == label && test.test(slot))) {
      slot = get(slot, NEXT);
    }
    return slot;
  }

  private int bucketOf(long label) {
    int half = Integer.highestOneBit(size);
    int bucket = (int) SeededHash.of(label) & (2 * half - 1);
    return bucket < size ? bucket : bucket - half;
  }

  private void hash(int slot) {
    int bucket = bucketOf(page(slot).label(slot));
    page(slot).set(slot, NEXT, get(bucket, BUCKET));
    page(bucket).set(bucket, BUCKET, slot);
  }

  private void unhash(int slot) {
    int before = bucketOf(page(slot).label(slot));
    int column = BUCKET;
    while (get(before, column) != slot) {
      before = get(before, column);
      column = NEXT;
    }
    page(before).set(before, column, get(slot, NEXT));
  }

  /** Redistributes the nodes of a hash bucket after the table size has changed. */
  private void rehash(int bucket) {
    int slot = get(bucket, BUCKET);
    page(bucket).set(bucket, BUCKET, NONE);
    while (slot != NONE) {
      int next = get(slot, NEXT);
      hash(slot);
      slot = next;
    }
  }

  private int get(int slot, int column) {
    return page(slot).get(slot, column);
  }

  // ---- Graph links

  @Override
  public int level(int slot) {
    return page(slot).upperLayers(slot).length;
  }

  /** Sets a node's highest graph layer. The node must have no links above that layer. */
  synchronized void setLevel(int slot, int level) {
    int[][] old = page(slot).upperLayers(slot);
    if (level != old.length) {
      int[][] layers = level == 0 ? NodePage.NO_LAYERS : Arrays.copyOf(old, level);
      Arrays.fill(layers, Math.min(old.length, level), level, NO_LINKS);
      setUpperLayers(slot, layers);
    }
  }

  @Override
  public int[] links(int slot, int layer) {
    return layer == 0 ? page(slot).links(slot) : page(slot).upperLayers(slot)[layer - 1];
  }

  int degree(int slot, int layer) {
    return layer == 0 ? page(slot).degree(slot) : links(slot, layer).length;
  }

  /** Whether a node can take another link. Upper layers have half as many as layer 0. */
  boolean hasFreeLink(int slot, int layer) {
    return degree(slot, layer) < (layer == 0 ? linksMax : linksMax / 2);
  }

  boolean areLinked(int a, int b, int layer) {
    return indexOf(links(a, layer), b) != NONE;
  }

  /**
   * Links two graph nodes, which must be below their link limit and not yet linked to each other.
   */
  synchronized void connect(int a, int b, int layer) {
    assert a != b && hasFreeLink(a, layer) && hasFreeLink(b, layer) && !areLinked(a, b, layer);
    setLinks(a, layer, with(links(a, layer), b));
    setLinks(b, layer, with(links(b, layer), a));
  }

  synchronized void disconnect(int a, int b, int layer) {
    setLinks(a, layer, without(links(a, layer), b));
    setLinks(b, layer, without(links(b, layer), a));
  }

  private void setLinks(int slot, int layer, int[] links) {
    if (layer == 0) {
      pageToChange(slot).setLinks(slot, links);
    } else {
      int[][] layers = page(slot).upperLayers(slot).clone();
      layers[layer - 1] = links;
      setUpperLayers(slot, layers);
    }
  }

  private void setUpperLayers(int slot, int[][] layers) {
    nodeBytes += bytesOf(layers) - bytesOf(page(slot).upperLayers(slot));
    pageToChange(slot).setUpperLayers(slot, layers);
  }

  private static long bytesOf(int[][] layers) {
    long bytes = layers.length == 0 ? 0 : NodePage.arrayBytes(4L * layers.length);
    for (int[] links : layers) {
      bytes += NodePage.arrayBytes(4L * links.length);
    }
    return bytes;
  }

  /** Returns the index of a node in an array of links, or {@link #NONE}. */
  static int indexOf(int[] links, int slot) {
    for (int i = 0; i < links.length; i++) {
      if (links[i] == slot) {
        return i;
      }
    }
    return NONE;
  }

  private static int[] with(int[] links, int slot) {
    int[] more = Arrays.copyOf(links, links.length + 1);
    more[links.length] = slot;
    return more;
  }

  private static int[] without(int[] links, int slot) {
    int[] fewer = Arrays.copyOf(links, links.length - 1);
    int at = indexOf(links, slot);
    System.arraycopy(links, at + 1, fewer, at, fewer.length - at);
    return fewer;
  }
}
