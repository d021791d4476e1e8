package io.hydrion.module.vectorset;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A page of consecutive graph nodes in a {@link NodeTable}. Each node has a row in a flat array,
 * with its numeric fields and its layer 0 links. Methods take the node's table-wide slot number.
 */
final class NodePage {
  static final int BITS = 7;
  static final int CAPACITY = 1 << BITS;

  /**
   * The column of a node page that doubles as the bucket array of the hash index by label: row i
   * holds the first node of bucket i. The value is unrelated to the graph node stored in row i.
   */
  static final int BUCKET = 0;

  /** The column that stores the next node in the same hash bucket. */
  static final int NEXT = 1;

  static final int[][] NO_LAYERS = {};

  private static final int LABEL = 2;
  private static final int IDENTITY = 4;
  private static final int REMOVED = 6;
  private static final int DEGREE = 7;
  private static final int LINKS = 8;

  /** The data of a graph node, excluding its links. */
  record Content(
      long label, long identity, byte[] vector, @Nullable Object attachment, boolean isRemoved) {}

  private final int width;
  private final int[] rows;
  private final byte[][] vectors;
  private final @Nullable Object[] attachments;

  /** A node's links from layer 1 up. These arrays are replaced, never changed. */
  private final int[][][] upperLayers;

  /**
   * Creates a page of graph nodes. A page smaller than {@link #CAPACITY} is its table's only page,
   * so each node needs at most {@code capacity - 1} links.
   */
  NodePage(int capacity, int linksMax) {
    width = LINKS + (capacity < CAPACITY ? Math.min(linksMax, capacity - 1) : linksMax);
    rows = new int[capacity * width];
    vectors = new byte[capacity][];
    attachments = new Object[capacity];
    upperLayers = new int[capacity][][];
    Arrays.fill(upperLayers, NO_LAYERS);
  }

  /** Returns a page of the given capacity with a copy of the first {@code count} nodes. */
  NodePage resized(int count, int capacity, int linksMax) {
    NodePage copy = new NodePage(capacity, linksMax);
    for (int i = 0; i < count; i++) {
      System.arraycopy(rows, row(i), copy.rows, copy.row(i), LINKS + degree(i));
    }
    System.arraycopy(vectors, 0, copy.vectors, 0, count);
    System.arraycopy(attachments, 0, copy.attachments, 0, count);
    System.arraycopy(upperLayers, 0, copy.upperLayers, 0, count);
    return copy;
  }

  /** Returns the heap size of an array whose elements take {@code length} bytes. */
  static long arrayBytes(long length) {
    return (16 + length + 7) & -8;
  }

  /** Returns the heap size of the page, excluding the arrays that its nodes refer to. */
  long bytes() {
    return 32 + arrayBytes(4L * rows.length) + 3 * arrayBytes(4L * capacity());
  }

  int capacity() {
    return vectors.length;
  }

  private static int index(int slot) {
    return slot & (CAPACITY - 1);
  }

  private int row(int slot) {
    return index(slot) * width;
  }

  int get(int slot, int column) {
    return rows[row(slot) + column];
  }

  void set(int slot, int column, int value) {
    rows[row(slot) + column] = value;
  }

  private long getLong(int slot, int column) {
    return (long) get(slot, column) << 32 | Integer.toUnsignedLong(get(slot, column + 1));
  }

  private void setLong(int slot, int column, long value) {
    set(slot, column, (int) (value >> 32));
    set(slot, column + 1, (int) value);
  }

  long label(int slot) {
    return getLong(slot, LABEL);
  }

  boolean isRemoved(int slot) {
    return get(slot, REMOVED) != 0;
  }

  byte[] vector(int slot) {
    return vectors[index(slot)];
  }

  Content content(int slot) {
    Object attachment = attachments[index(slot)];
    return new Content(
        label(slot), getLong(slot, IDENTITY), vector(slot), attachment, isRemoved(slot));
  }

  void setContent(int slot, Content content) {
    setLong(slot, LABEL, content.label);
    setLong(slot, IDENTITY, content.identity);
    set(slot, REMOVED, content.isRemoved ? 1 : 0);
    vectors[index(slot)] = content.vector;
    attachments[index(slot)] = content.attachment;
  }

  int degree(int slot) {
    return get(slot, DEGREE);
  }

  /** Returns a copy of a node's links in graph layer 0. */
  int[] links(int slot) {
    int from = row(slot) + LINKS;
    return Arrays.copyOfRange(rows, from, from + degree(slot));
  }

  void setLinks(int slot, int[] links) {
    assert LINKS + links.length <= width;
    System.arraycopy(links, 0, rows, row(slot) + LINKS, links.length);
    set(slot, DEGREE, links.length);
  }

  int[][] upperLayers(int slot) {
    return upperLayers[index(slot)];
  }

  void setUpperLayers(int slot, int[][] layers) {
    upperLayers[index(slot)] = layers;
  }
}
