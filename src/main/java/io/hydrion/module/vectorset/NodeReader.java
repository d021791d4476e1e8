package io.hydrion.module.vectorset;

/** The nodes of a graph, each known by its slot: a number from 0 to before {@link #size}. */
interface NodeReader {
  /** Stands for no slot. */
  int NONE = -1;

  int size();

  byte[] vector(int slot);

  /** The highest layer that the node is in; all nodes are in layer 0. */
  int level(int slot);

  /** The node's neighbours in a layer that it is in. The caller must not change the array. */
  int[] links(int slot, int layer);
}
