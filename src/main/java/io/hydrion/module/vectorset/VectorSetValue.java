package io.hydrion.module.vectorset;

import static io.hydrion.module.vectorset.NodeReader.NONE;
import static java.util.Objects.requireNonNull;

import io.hydrion.memory.Copies;
import io.hydrion.module.vectorset.NodePage.Content;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.util.SeededHash;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * A vector set: named vectors with attributes, in a graph for the search by cosine similarity. It
 * changes in place; searches and snapshots read a {@link VectorSetView}.
 */
public final class VectorSetValue implements ObjectValue {
  public static final ObjectType TYPE = new ObjectType("vectorset", 0, VectorSetCodec::load);

  /** An element, and its similarity to a vector: from 0 for the opposite direction to 1. */
  public record Scored(VectorElement element, double score) {
    Scored(VectorElement element, float distance) {
      this(element, 1 - Math.min(distance, 2) / 2.0);
    }
  }

  /** Computing a distance takes a fixed number of steps, and more for a long vector. */
  private static final long DISTANCE_STEPS = 8;

  private static final int BYTES_PER_STEP = 128;

  private static final AtomicLong NEXT_ID = new AtomicLong();

  private final long id = NEXT_ID.getAndIncrement();
  private final VectorSetShape shape;
  private final NodeTable nodes;
  private final SortedNames names;
  private long elementBytes;
  private int attributes;
  private long insertions;

  /** An empty set. */
  public VectorSetValue(VectorSetShape shape) {
    this(shape, new NodeTable(Hnsw.linksMax(shape.m())), new SortedNames());
  }

  private VectorSetValue(VectorSetShape shape, NodeTable nodes, SortedNames names) {
    this.shape = shape;
    this.nodes = nodes;
    this.names = names;
  }

  public VectorSetShape shape() {
    return shape;
  }

  public SortedNames names() {
    return names;
  }

  /** Returns an ID for this vector set that is unique within the process. */
  public long id() {
    return id;
  }

  public int size() {
    return nodes.size();
  }

  /** How many elements have an attribute. */
  public int attributes() {
    return attributes;
  }

  /** Returns the number of vectors inserted since the set was created or loaded. */
  public long insertions() {
    return insertions;
  }

  /** The highest layer of the graph. */
  public int level() {
    return nodes.entry() == NONE ? 0 : nodes.level(nodes.entry());
  }

  /** The element at an index below the size. The order changes with removals. */
  public VectorElement get(int index) {
    return elementOf(nodes.content(index));
  }

  public @Nullable VectorElement get(byte[] name) {
    int slot = slotOf(name);
    return slot == NONE ? null : get(slot);
  }

  static VectorElement elementOf(Content node) {
    return (VectorElement) requireNonNull(node.attachment());
  }

  private int slotOf(byte[] name) {
    return nodes.find(SeededHash.of(name), slot -> Arrays.equals(get(slot).name(), name));
  }

  Hnsw graph() {
    return new Hnsw(nodes, shape.space(), shape.m());
  }

  /**
   * Adds an element, replacing any element with the same name.
   *
   * @param ef the number of candidates from which its graph neighbours are chosen, capped at 1,024
   */
  public void put(VectorElement element, int ef) {
    VectorElement old = get(element.name());
    if (old != null && Arrays.equals(old.embedding().vector(), element.embedding().vector())) {
      replace(element);
      insertions++;
    } else {
      remove(element.name());
      append(element);
      graph().linkNext(ef);
    }
  }

  /** Estimates the work of {@link #put}, in the steps of a budget. */
  public long stepsToPut(int ef) {
    long candidates = Math.min(Math.max(shape.m(), Math.min(ef, Hnsw.EF_MAX)), size());
    return candidates * shape.m() * stepsPerDistance();
  }

  /** Estimates the work of {@link #remove}, which compares all pairs of an element's neighbours. */
  public long stepsToRemove() {
    long neighbours = Math.min(Hnsw.linksMax(shape.m()), size());
    return neighbours * neighbours / 2 * stepsPerDistance();
  }

  private long stepsPerDistance() {
    return DISTANCE_STEPS + shape.space().blobBytes() / BYTES_PER_STEP;
  }

  /** Replaces the existing element that has the same name and vector. */
  public void replace(VectorElement element) {
    int slot = slotOf(element.name());
    count(get(slot), -1);
    count(element, 1);
    nodes.setContent(slot, nodeOf(element));
    names.put(element.name());
  }

  /** Adds an element whose name is not in the set yet. The caller must link it into the graph. */
  void append(VectorElement element) {
    nodes.append(nodeOf(element));
    names.put(element.name());
    count(element, 1);
    insertions++;
  }

  /**
   * Creates the graph node for an element. Its identity hash uses a fixed seed, so the node gets
   * the same HNSW level on a replica.
   */
  private static Content nodeOf(VectorElement element) {
    byte[] name = element.name();
    long identity = SeededHash.of(name, 0, name.length, 0);
    return new Content(SeededHash.of(name), identity, element.embedding().vector(), element, false);
  }

  /** Removes an element; false if there is none. */
  public boolean remove(byte[] name) {
    int slot = slotOf(name);
    if (slot != NONE) {
      count(get(slot), -1);
      graph().remove(slot);
      names.remove(name);
    }
    return slot != NONE;
  }

  private void count(VectorElement element, int sign) {
    elementBytes += sign * (element.bytes() + SortedNames.NAME_BYTES);
    attributes += element.attribute() == null ? 0 : sign;
  }

  /** Returns an element's graph neighbours for each layer, from the highest layer down. */
  public List<List<Scored>> links(VectorElement element) {
    int slot = slotOf(element.name());
    VectorSpace space = shape.space();
    List<List<Scored>> layers = new ArrayList<>();
    for (int layer = nodes.level(slot); layer >= 0; layer--) {
      layers.add(
          Arrays.stream(nodes.links(slot, layer))
              .mapToObj(
                  to -> new Scored(get(to), space.distance(nodes.vector(slot), nodes.vector(to))))
              .toList());
    }
    return layers;
  }

  @Override
  public ObjectType type() {
    return TYPE;
  }

  @Override
  public long bytes() {
    return nodes.bytes()
        + elementBytes
        + (shape.projection() != null ? shape.projection().bytes() : 0);
  }

  /** Returns a point-in-time view of the set, in constant time. The caller must close it. */
  @Override
  public VectorSetView capture() {
    return new VectorSetView(shape, nodes.view(), attributes > 0, bytes());
  }

  @Override
  public void save(ModuleOutput out) throws IOException {
    try (VectorSetView view = capture()) {
      view.save(out);
    }
  }

  @Override
  public ObjectValue copy() {
    VectorSetValue copy =
        new VectorSetValue(shape, Copies.make(bytes(), nodes::copy), new SortedNames(names));
    copy.elementBytes = elementBytes;
    copy.attributes = attributes;
    copy.insertions = size();
    return copy;
  }

  @Override
  public boolean isCopiedByRestore() {
    return true;
  }

  @Override
  public void digest(OutputStream out) throws IOException {
    try (VectorSetView view = capture()) {
      view.digest(out);
    }
  }
}
