package io.hydrion.module.vectorset;

import io.hydrion.memory.Copies;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.vectorset.VectorElement.Embedding;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.longs.Long2LongOpenHashMap;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * Reads and writes vector sets in Redis's RDB format. An instance reads one set.
 *
 * <p>The header: dimensions; count; quantization | M &lt;&lt; 8; flags; the projection, if any.
 * Each node: name; attribute, if any node has one; components; a count of the numbers that follow;
 * ID; level | 1 &lt;&lt; 24; for each layer the count of links, their limit, their IDs, and the
 * longest one as its length &lt;&lt; 32 | its index; last, range &lt;&lt; 32 | norm. Floats are
 * stored as their raw bits.
 */
final class VectorSetCodec {
  private static final int HAS_PROJECTION = 1;
  private static final int HAS_ATTRIBUTES = 2;

  /** The version of a serialized graph node. Version 0 lacks the field for the longest link. */
  private static final int NODE_VERSION = 1;

  /**
   * The maximum link count accepted when loading a graph node. Redis lets a node exceed its link
   * limit, but never by this much.
   */
  private static final int LINKS_MAX = 8 * VectorSetShape.M_MAX;

  private final ModuleInput in;
  private final VectorSetValue set;
  private final boolean hasAttributes;

  /** Maps the seeded hash of each loaded node's ID to its slot in the node table. */
  private final Long2LongOpenHashMap slots = new Long2LongOpenHashMap();

  /**
   * Each node's links to nodes loaded before it. The remaining links are implied, because all links
   * are bidirectional.
   */
  private final List<int[][]> links = new ArrayList<>();

  private VectorSetCodec(ModuleInput in, VectorSetValue set, boolean hasAttributes) {
    this.in = in;
    this.set = set;
    this.hasAttributes = hasAttributes;
    slots.defaultReturnValue(NodeReader.NONE);
  }

  static void saveHead(VectorSetShape shape, int count, boolean hasAttributes, ModuleOutput out)
      throws IOException {
    VectorProjection projection = shape.projection();
    out.unsigned(shape.dimensions());
    out.unsigned(count);
    out.unsigned(shape.quantization().id | shape.m() << 8);
    out.unsigned((projection == null ? 0 : HAS_PROJECTION) | (hasAttributes ? HAS_ATTRIBUTES : 0));
    if (projection != null) {
      projection.save(out);
    }
  }

  static void save(VectorSetShape shape, NodeView nodes, boolean hasAttributes, ModuleOutput out)
      throws IOException {
    saveHead(shape, nodes.size(), hasAttributes, out);
    VectorSpace space = shape.space();
    for (int slot = 0; slot < nodes.size(); slot++) {
      VectorElement element = VectorSetValue.elementOf(nodes.content(slot));
      Embedding embedding = element.embedding();
      out.string(element.name(), 0, element.name().length);
      if (hasAttributes) {
        byte[] attribute = Objects.requireNonNullElse(element.attribute(), Bytes.EMPTY);
        out.string(attribute, 0, attribute.length);
      }
      out.string(embedding.vector(), 0, space.blobBytes());
      int[][] layers = new int[nodes.level(slot) + 1][];
      int numbers = 3;
      for (int layer = 0; layer < layers.length; layer++) {
        layers[layer] = nodes.links(slot, layer);
        numbers += 3 + layers[layer].length;
      }
      out.unsigned(numbers);
      out.unsigned(slot + 1);
      out.unsigned(layers.length - 1 | NODE_VERSION << 24);
      for (int layer = 0; layer < layers.length; layer++) {
        int[] links = layers[layer];
        out.unsigned(links.length);
        out.unsigned(layer == 0 ? 2 * shape.m() : shape.m());
        for (int link : links) {
          out.unsigned(link + 1);
        }
        // The format stores a node's longest link. Write the first link instead; Redis recomputes
        // the longest when the links change.
        float length =
            links.length == 0 ? 0 : space.distance(embedding.vector(), nodes.vector(links[0]));
        out.unsigned(bits(length) << 32);
      }
      out.unsigned(bits(embedding.range()) << 32 | bits(embedding.norm()));
    }
  }

  private static long bits(float number) {
    return Integer.toUnsignedLong(Float.floatToRawIntBits(number));
  }

  static VectorSetValue load(ModuleInput in, long bytesMax) throws IOException {
    int dimensions = number(in.unsigned(), 1, VectorSpace.DIMENSIONS_MAX, "dimension");
    int count = number(in.unsigned(), 0, Integer.MAX_VALUE, "count");
    long options = in.unsigned();
    Quantization quantization =
        Arrays.stream(Quantization.values())
            .filter(each -> each.id == (options & 0xff))
            .findFirst()
            .orElseThrow(() -> new IOException("wrong quantization"));
    long m = options >>> 8 == 0 ? VectorSetShape.M_DEFAULT : options >>> 8;
    int flags = number(in.unsigned(), 0, HAS_PROJECTION | HAS_ATTRIBUTES, "flags");
    VectorSetValue set =
        new VectorSetValue(
            new VectorSetShape(
                quantization,
                dimensions,
                number(m, 4, VectorSetShape.M_MAX, "M"),
                (flags & HAS_PROJECTION) == 0 ? null : VectorProjection.load(in, dimensions)));
    VectorSetCodec codec = new VectorSetCodec(in, set, (flags & HAS_ATTRIBUTES) != 0);
    long checkedBytes = 0;
    for (int i = 0; i < count; i++) {
      codec.loadNode();
      long bytes = set.bytes();
      boolean isDue = bytes - checkedBytes > Heap.UNCHECKED_MAX;
      if (bytes > bytesMax || (isDue && !Heap.fits(bytes, Heap.UNCHECKED_MAX))) {
        throw NoMemoryException.forData(bytes);
      }
      checkedBytes = isDue ? bytes : checkedBytes;
    }
    set.graph().restore(codec.links, List.of());
    return set;
  }

  private void loadNode() throws IOException {
    byte[] name = string();
    check(set.get(name) == null, "name: it occurs twice");
    byte[] attribute = hasAttributes ? string() : Bytes.EMPTY;
    VectorSpace space = set.shape().space();
    ByteBuffer components = in.string();
    check(components.remaining() == space.blobBytes(), "length of a vector");
    byte[] vector = space.blank();
    components.get(vector, 0, space.blobBytes());
    long numbers = in.unsigned();
    long id = SeededHash.of(in.unsigned());
    long levelAndVersion = in.unsigned();
    int version = number(levelAndVersion >>> 24, 0, NODE_VERSION, "version of a node");
    int[][] layers = new int[number(levelAndVersion & 0xff, 0, Hnsw.LEVEL_MAX, "level") + 1][];
    for (int layer = 0; layer < layers.length; layer++) {
      int degree = number(in.unsigned(), 0, LINKS_MAX, "count of links");
      in.unsigned(); // skip the layer's link limit
      layers[layer] = earlierLinks(degree);
      if (version != 0) {
        in.unsigned(); // skip the field for the longest link
      }
      numbers -= degree + (version == 0 ? 2 : 3);
    }
    check(numbers == 3, "count of numbers");
    check(slots.put(id, set.size()) == NodeReader.NONE, "ID: it occurs twice");
    long last = in.unsigned();
    float norm = Float.intBitsToFloat((int) last);
    float range = Float.intBitsToFloat((int) (last >> 32));
    Embedding embedding = set.shape().quantization().embedding(vector, norm, range);
    set.append(new VectorElement(name, null, embedding).withAttribute(attribute));
    links.add(layers);
  }

  private int[] earlierLinks(int degree) throws IOException {
    IntArrayList earlier = new IntArrayList();
    for (int i = 0; i < degree; i++) {
      int slot = (int) slots.get(SeededHash.of(in.unsigned()));
      if (slot != NodeReader.NONE && earlier.size() < Hnsw.linksMax(set.shape().m())) {
        earlier.add(slot);
      }
    }
    return earlier.toIntArray();
  }

  private byte[] string() throws IOException {
    ByteBuffer string = in.string();
    return Copies.of(string, string.position(), string.remaining());
  }

  static void check(boolean holds, String what) throws IOException {
    if (!holds) {
      throw new IOException("wrong " + what);
    }
  }

  /**
   * Checks that a number read from a serialized vector set lies within inclusive bounds, and
   * returns it.
   */
  static int number(long number, int min, int max, String what) throws IOException {
    check(number >= min && number <= max, what);
    return (int) number;
  }
}
