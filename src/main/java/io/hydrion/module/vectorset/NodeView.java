package io.hydrion.module.vectorset;

import io.hydrion.module.vectorset.NodePage.Content;
import it.unimi.dsi.fastutil.longs.Long2ObjectOpenHashMap;
import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * A {@link NodeTable} as it was at one moment. Any thread may read it without a lock, while the
 * table changes. It costs nothing but a before-image of each node that changes until it is closed.
 */
final class NodeView implements NodeReader, AutoCloseable {
  /*
   * The table saves a node's before-image in the view before changing the node. A reader reads the
   * live page first and then checks for a before-image: if there is none, the data it read was
   * unmodified.
   *
   * Copy-on-write pages would cost much more, since an insertion changes some 30 nodes in as many
   * pages. With a read-write lock, a long query would block writers that hold shard locks.
   */
  private record Image(
      Content content, int[] links, int[][] upperLayers, @Nullable Image previousOfLabel) {}

  /**
   * The approximate heap size of a node's before-image, including its map entries but not its
   * links.
   */
  private static final int IMAGE_BYTES = 150;

  private final NodeTable table;
  private final NodePage[] pages;
  private final int size;
  private final int linked;
  private final int entry;
  private final Map<Integer, Image> images = new ConcurrentHashMap<>();

  /** The latest before-image of each label. Guarded by {@link #table}. */
  private final Long2ObjectOpenHashMap<Image> imagesByLabel = new Long2ObjectOpenHashMap<>(0);

  /**
   * The heap size of the saved before-images, written only by the node table. While it is 0,
   * readers skip the before-image lookup.
   */
  private volatile long imageBytes;

  NodeView(NodeTable table, NodePage[] pages) {
    this.table = table;
    this.pages = pages;
    size = table.size();
    linked = table.linked();
    entry = table.entry();
  }

  /** Saves the before-image of a node that is about to change. */
  void preserve(int slot) {
    if (slot < size && !images.containsKey(slot)) {
      NodePage page = page(slot);
      long label = page.label(slot);
      Image image =
          new Image(
              page.content(slot),
              page.links(slot),
              page.upperLayers(slot),
              imagesByLabel.get(label));
      imagesByLabel.put(label, image);
      images.put(slot, image);
      imageBytes += IMAGE_BYTES + NodePage.arrayBytes(4L * image.links.length);
      VarHandle.storeStoreFence();
    }
  }

  long imageBytes() {
    return imageBytes;
  }

  private NodePage page(int slot) {
    return pages[slot >> NodePage.BITS];
  }

  private @Nullable Image image(int slot) {
    VarHandle.loadLoadFence();
    return imageBytes == 0 ? null : images.get(slot);
  }

  @Override
  public int size() {
    return size;
  }

  /** Returns the number of nodes that were linked into the graph when this view was taken. */
  int linked() {
    return linked;
  }

  /**
   * Returns the graph's entry node at the time this view was taken; see {@link NodeTable#entry}.
   */
  int entry() {
    return entry;
  }

  /**
   * Returns the vectors of a label, except removed ones. The table finds the nodes that have not
   * changed, and all others have a before-image.
   */
  List<byte[]> vectorsOf(long label) {
    List<byte[]> vectors = new ArrayList<>(1);
    synchronized (table) {
      table.find(
          label,
          slot ->
              slot < size
                  && image(slot) == null
                  && !table.isRemoved(slot)
                  && !vectors.add(table.vector(slot)));
      for (Image old = imagesByLabel.get(label); old != null; old = old.previousOfLabel) {
        if (!old.content.isRemoved()) {
          vectors.add(old.content.vector());
        }
      }
    }
    return vectors;
  }

  Content content(int slot) {
    Content content = page(slot).content(slot);
    Image image = image(slot);
    return image == null ? content : image.content;
  }

  @Override
  public byte[] vector(int slot) {
    byte[] vector = page(slot).vector(slot);
    Image image = image(slot);
    return image == null ? vector : image.content.vector();
  }

  @Override
  public int level(int slot) {
    return upperLayers(slot).length;
  }

  @Override
  public int[] links(int slot, int layer) {
    if (layer > 0) {
      return upperLayers(slot)[layer - 1];
    }
    int[] links = page(slot).links(slot);
    Image image = image(slot);
    return image == null ? links : image.links;
  }

  private int[][] upperLayers(int slot) {
    int[][] layers = page(slot).upperLayers(slot);
    Image image = image(slot);
    return image == null ? layers : image.upperLayers;
  }

  @Override
  public void close() {
    table.forget(this);
  }
}
