package io.hydrion.module.vectorset;

import io.hydrion.module.vectorset.VectorSetValue.Scored;
import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.util.Bytes;
import io.hydrion.util.SeededHash;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** A vector set as it was at one moment. Any thread may search or save it, without a lock. */
public final class VectorSetView implements ObjectValue, AutoCloseable {
  /**
   * The parameters of a similarity search.
   *
   * @param vector the query, encoded by the set's {@link VectorSpace}
   * @param count the number of results wanted, at least 1
   * @param ef the number of candidates that the graph search keeps, if greater than {@code count};
   *     {@link #EXACT} for a scan
   * @param stepsMax the number of nodes after which a filtered search stops and returns its results
   *     so far; 0 for no limit
   */
  public record Question(
      byte[] vector, int count, int ef, @Nullable AttributeFilter filter, long stepsMax) {
    public static final int EXACT = Integer.MAX_VALUE;
  }

  /** The number of elements sampled to estimate a filter's selectivity. */
  private static final int SAMPLE = 64;

  private final VectorSetShape shape;
  private final NodeView nodes;
  private final boolean hasAttributes;
  private final long bytes;

  VectorSetView(VectorSetShape shape, NodeView nodes, boolean hasAttributes, long bytes) {
    this.shape = shape;
    this.nodes = nodes;
    this.hasAttributes = hasAttributes;
    this.bytes = bytes;
  }

  private VectorElement get(int slot) {
    return VectorSetValue.elementOf(nodes.content(slot));
  }

  /**
   * Runs a similarity search, and returns the most similar elements first.
   *
   * @param check called after about every 20 µs of work; may throw to abort the search
   */
  public List<Scored> search(Question question, Runnable check) {
    int size = nodes.size();
    GraphWalk walk = new GraphWalk(nodes, shape.space(), question.vector, check);
    AttributeFilter filter = question.filter;
    IntPredicate accepts =
        filter == null ? GraphWalk.ANY : slot -> filter.accepts(get(slot).attribute(), walk::spend);
    Candidates found = new Candidates(Math.max(question.count, question.ef));
    if (filter != null && question.stepsMax > 0 && question.ef != Question.EXACT && size > 0) {
      int start = walk.descend(nodes.entry(), 0);
      walk.walk(start, 0, accepts, question.count, question.stepsMax, found);
    } else {
      long matches = filter == null ? size : estimate(accepts);
      if (!walk.search(nodes.entry(), accepts, matches, question.count, found)) {
        found = new Candidates(question.count);
        walk.scanByDistance(accepts, found);
      }
    }
    return Arrays.stream(found.sorted())
        .limit(question.count)
        .mapToObj(each -> new Scored(get(Candidates.slot(each)), Candidates.distance(each)))
        .toList();
  }

  /**
   * Estimates how many elements pass the filter. Returns 0 if the set is so small that it is
   * scanned anyway.
   */
  private long estimate(IntPredicate accepts) {
    int stride = nodes.size() / SAMPLE;
    return stride < 2
        ? 0
        : stride
            * IntStream.range(0, SAMPLE).map(i -> i * stride + i % stride).filter(accepts).count();
  }

  @Override
  public ObjectType type() {
    return VectorSetValue.TYPE;
  }

  @Override
  public long bytes() {
    return bytes;
  }

  @Override
  public void save(ModuleOutput out) throws IOException {
    VectorSetCodec.save(shape, nodes, hasAttributes, out);
  }

  /** Writes a digest that is independent of the order of the elements and of their graph links. */
  @Override
  public void digest(OutputStream out) throws IOException {
    long sum = 0;
    for (int slot = 0; slot < nodes.size(); slot++) {
      VectorElement element = get(slot);
      byte[] attribute = Objects.requireNonNullElse(element.attribute(), Bytes.EMPTY);
      long hash = Float.floatToIntBits(element.embedding().norm());
      for (byte[] part : List.of(element.name(), attribute, element.embedding().vector())) {
        hash = SeededHash.of(part, 0, part.length, hash);
      }
      sum += hash;
    }
    ModuleOutput items = ModuleOutput.to(out);
    VectorSetCodec.saveHead(shape, nodes.size(), hasAttributes, items);
    items.unsigned(sum);
  }

  @Override
  public void close() {
    nodes.close();
  }

  @Override
  public void endCapture() {
    close();
  }
}
