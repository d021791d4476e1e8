package io.hydrion.module.vectorset;

import static io.hydrion.module.vectorset.NodeReader.NONE;

import io.hydrion.util.SeededHash;
import it.unimi.dsi.fastutil.longs.Long2LongOpenHashMap;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import java.util.zip.CheckedOutputStream;

/**
 * The saved links of an HNSW graph, without vectors and labels. They let a restart skip the search
 * for each node's neighbours.
 *
 * <p>The format, big-endian: a text that describes the index; the count of nodes (4 bytes); for
 * each node its identity (8), its level (1), and for each layer the count of links (2) and their
 * nodes' numbers (4 each); the CRC-32C of all that (4).
 */
final class GraphHint {
  /** Maps the seeded hash of a node's identity to the node's position in the saved graph. */
  private final Long2LongOpenHashMap numbers = new Long2LongOpenHashMap();

  private final List<int[][]> links = new ArrayList<>();

  private GraphHint() {
    numbers.defaultReturnValue(NONE);
  }

  static void write(NodeView view, String description, OutputStream to) throws IOException {
    CRC32C sum = new CRC32C();
    DataOutputStream out =
        new DataOutputStream(new BufferedOutputStream(new CheckedOutputStream(to, sum)));
    int count = view.linked();
    out.writeUTF(description);
    out.writeInt(count);
    for (int slot = 0; slot < count; slot++) {
      out.writeLong(view.content(slot).identity());
      out.writeByte(view.level(slot));
      for (int layer = 0; layer <= view.level(slot); layer++) {
        int[] links = view.links(slot, layer);
        ByteBuffer list = ByteBuffer.allocate(Integer.BYTES * links.length);
        list.asIntBuffer().put(links);
        out.writeShort(links.length);
        out.write(list.array());
      }
    }
    out.flush();
    out.writeInt((int) sum.getValue());
    out.flush();
  }

  /**
   * Reads a saved HNSW graph.
   *
   * @throws IOException if it is damaged, describes another index, or has too many nodes or links
   */
  static GraphHint read(InputStream from, String description, long countMax, int linksMax)
      throws IOException {
    CRC32C sum = new CRC32C();
    DataInputStream in =
        new DataInputStream(new CheckedInputStream(new BufferedInputStream(from), sum));
    check(in.readUTF().equals(description));
    int count = in.readInt();
    check(count <= countMax);
    GraphHint hint = new GraphHint();
    for (int number = 0; number < count; number++) {
      hint.numbers.put(SeededHash.of(in.readLong()), number);
      int level = in.readUnsignedByte();
      check(level <= Hnsw.LEVEL_MAX);
      int[][] layers = new int[level + 1][];
      for (int layer = 0; layer <= level; layer++) {
        int degree = in.readUnsignedShort();
        check(degree <= linksMax);
        byte[] list = new byte[Integer.BYTES * degree];
        in.readFully(list);
        layers[layer] = new int[degree];
        ByteBuffer.wrap(list).asIntBuffer().get(layers[layer]);
      }
      hint.links.add(layers);
    }
    int expected = (int) sum.getValue();
    check(in.readInt() == expected);
    return hint;
  }

  private static void check(boolean holds) throws IOException {
    if (!holds) {
      throw new IOException("not a graph of this index");
    }
  }

  /**
   * Restores the saved links in a table whose nodes are not linked yet. Does nothing if fewer than
   * half of the saved nodes still exist, because too few links would remain.
   *
   * @return the number of nodes linked
   */
  int applyTo(NodeTable nodes, Hnsw graph) {
    int[] slots = new int[links.size()];
    Arrays.fill(slots, NONE);
    List<int[][]> present = new ArrayList<>();
    for (int slot = 0, size = nodes.size(); slot < size; slot++) {
      int number = (int) numbers.remove(SeededHash.of(nodes.content(slot).identity()));
      if (number != NONE) {
        slots[number] = present.size();
        nodes.swap(slot, present.size());
        present.add(links.get(number));
      }
    }
    if (present.size() < links.size() / 2) {
      return 0;
    }
    List<Hnsw.Gap> gaps = new ArrayList<>();
    for (int number = 0; number < slots.length; number++) {
      int[][] layers = links.get(number);
      for (int layer = 0; layer < layers.length; layer++) {
        layers[layer] = renumbered(layers[layer], slots);
        if (slots[number] == NONE) {
          gaps.add(new Hnsw.Gap(layers[layer], layer));
        }
      }
    }
    graph.restore(present, gaps);
    return present.size();
  }

  /**
   * Maps saved node numbers to table slots, dropping nodes that are absent. A saved link may point
   * to a node that was still being inserted.
   */
  private static int[] renumbered(int[] numbers, int[] slots) {
    int count = 0;
    for (int number : numbers) {
      if (number >= 0 && number < slots.length && slots[number] != NONE) {
        numbers[count++] = slots[number];
      }
    }
    return count == numbers.length ? numbers : Arrays.copyOf(numbers, count);
  }
}
