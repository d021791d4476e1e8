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
 * The nodes of a graph, in pages: their vectors, their links, and an index of their labels. The
 * slots have no gaps, so the memory follows the number of nodes. Every link is reciprocal, so a
 * node knows who points at it.
 *
 * <p>All changes hold the table's monitor, briefly. Only one thread at a time changes links or
 * moves nodes, and it may read without the monitor. Other threads take a {@link #view}.
 */
final class NodeTable implements NodeReader {
  /*
   * Labels are found by linear hashing (Litwin, VLDB 1980) with as many buckets as nodes. Each new
   * node splits one bucket, so the index has no array of its own, and is never rehashed as a whole.
   */
  private static final Content VACANT = new Content(0, 0, Bytes.EMPTY, null, false);
  private static final int[] NO_LINKS = {};

  /** This object, its list of views, and its owners' objects. */
  private static final int OVERHEAD = 160;

  private final int linksMax;
  private final List<NodeView> views = new ArrayList<>();

  /** Replaced as a whole when a page comes or goes, since views keep it. */
  private volatile NodePage[] pages;

  private volatile int size;
  private volatile int linked;
  private int entry = NONE;

  /** Of the nodes' vectors and upper layers. */
  private long nodeBytes;

  /** An empty table whose nodes have up to this many links in layer 0. */
  NodeTable(int linksMax) {
    this.linksMax = linksMax;
    pages = new NodePage[] {new NodePage(1, linksMax)};
  }

  /** A table with the same nodes that changes independently; it shares their immutable arrays. */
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

  /** The heap that it takes, without attachments and views. */
  synchronized long bytes() {
    return OVERHEAD + pages.length * (pages[0].bytes() + 4) + nodeBytes;
  }

  /** The heap that the open views take. */
  synchronized long viewBytes() {
    return views.stream().mapToLong(NodeView::imageBytes).sum();
  }

  /** The nodes as they are now. The view must be closed. */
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

  /** How many nodes are in the graph. They have the first slots; the others wait to be linked. */
  int linked() {
    return linked;
  }

  /** Where walks begin: a node of the highest layer, or {@link #NONE} in an empty graph. */
  int entry() {
    return entry;
  }

  synchronized void setGraph(int newLinked, int newEntry) {
    linked = newLinked;
    entry = newEntry;
  }

  // ---- Contents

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

  /** Replaces what a node is; its vector keeps its length. */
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

  /** Exchanges the contents of two slots; the links stay where they are. */
  synchronized void swap(int a, int b) {
    Content first = content(a);
    setContent(a, content(b));
    setContent(b, first);
  }

  /** Drops a node that has no links, and is not the entry. Up to two others change their slots. */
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

  /** Moves a node to the slot of one without links, whose content it leaves in its own. */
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

  // ---- Labels

  /** The first node with a label that passes a test, which must change nothing; or NONE. */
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

  /** Puts the nodes of a bucket where they belong, now that the size has changed. */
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

  // ---- Links

  @Override
  public int level(int slot) {
    return page(slot).upperLayers(slot).length;
  }

  /** Sets the level of a node that has no links above it. */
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

  /** Links two nodes that have room, and are not linked yet. */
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

  /** The position of a slot among links, or {@link #NONE}. */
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
