package io.hydrion.module.vectorset;

/**
 * Read access to the nodes of a graph. Each node is identified by its slot, an index from 0 to
 * {@link #size} (exclusive).
 */
interface NodeReader {
  /** The sentinel index that means "no node". */
  int NONE = -1;

  int size();

  byte[] vector(int slot);

  /** The highest layer that the node is in; all nodes are in layer 0. */
  int level(int slot);

  /** The node's neighbours in a layer that it is in. The caller must not change the array. */
  int[] links(int slot, int layer);
}
