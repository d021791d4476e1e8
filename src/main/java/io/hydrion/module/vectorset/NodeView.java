package io.hydrion.module.vectorset;

import io.hydrion.module.vectorset.NodePage.Content;
import java.lang.invoke.VarHandle;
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
   */
  private record Image(Content content, int[] links, int[][] upperLayers) {}

  /**
   * The approximate heap size of a node's before-image, including its map entry but not its links.
   */
  private static final int IMAGE_BYTES = 120;

  private final NodeTable table;
  private final NodePage[] pages;
  private final int size;
  private final int linked;
  private final int entry;
  private final Map<Integer, Image> images = new ConcurrentHashMap<>();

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
      Image image = new Image(page.content(slot), page.links(slot), page.upperLayers(slot));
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
