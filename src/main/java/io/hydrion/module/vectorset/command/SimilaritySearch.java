package io.hydrion.module.vectorset.command;

import static io.hydrion.module.vectorset.command.VectorArguments.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.execution.Request;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.execution.query.RunningQuery;
import io.hydrion.memory.Budget;
import io.hydrion.module.vectorset.AttributeFilter;
import io.hydrion.module.vectorset.Quantization;
import io.hydrion.module.vectorset.VectorElement;
import io.hydrion.module.vectorset.VectorProjection;
import io.hydrion.module.vectorset.VectorSetShape;
import io.hydrion.module.vectorset.VectorSetValue;
import io.hydrion.module.vectorset.VectorSetValue.Scored;
import io.hydrion.module.vectorset.VectorSetView;
import io.hydrion.module.vectorset.VectorSetView.Question;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.util.List;

/**
 * One call of VSIM. The search starts under the key's lock, because most searches take less time
 * than a handoff to another thread. A search that turns out to be long restarts in the background,
 * without the lock.
 */
final class SimilaritySearch {
  /**
   * The amount of CPU work, in {@link Budget} steps, that a vector search reports at each of its
   * periodic cancellation checks.
   */
  private static final int CHECK_STEPS = 2000;

  /**
   * The work that a search may do before it moves to a background thread: one or two milliseconds.
   */
  private static final int INLINE_STEPS = 80 * CHECK_STEPS;

  private static final int FILTER_BYTES_MAX = 1 << 20;

  /** The memory that a search needs for each result, and for each element that it may visit. */
  private static final int RESULT_BYTES = 64;

  private static final int VISIT_BYTES = 24;

  private final VectorSetValue set;
  private final Question question;
  private boolean withScores;
  private boolean withAttributes;
  private double epsilon = 1;

  SimilaritySearch(Request request, VectorSetValue set) {
    this.set = set;
    VectorArguments arguments = new VectorArguments(request);
    byte[] vector =
        arguments.option("ele")
            ? vectorOf(request.copy(arguments.next()))
            : encode(arguments.vector());
    long count = 10;
    long ef = 100;
    long stepsMax = 0;
    boolean isExact = false;
    AttributeFilter filter = null;
    while (arguments.hasNext()) {
      if (arguments.flag("withscores")) {
        withScores = true;
      } else if (arguments.flag("withattribs")) {
        withAttributes = true;
      } else if (arguments.flag("truth")) {
        isExact = true;
      } else if (arguments.option("count")) {
        count = arguments.integer(1, Long.MAX_VALUE, "ERR invalid COUNT");
      } else if (arguments.option("ef")) {
        ef = arguments.integer(1, Long.MAX_VALUE, "ERR invalid EF");
      } else if (arguments.option("epsilon")) {
        epsilon = arguments.real("ERR invalid EPSILON");
        require(epsilon > 0, "ERR invalid EPSILON");
      } else if (arguments.option("filter")) {
        filter = filter(request, arguments.next());
      } else if (arguments.option("filter-ef")) {
        stepsMax = arguments.integer(1, Long.MAX_VALUE, "ERR invalid FILTER-EF");
      } else { // NOTHREAD is ignored: in Redis it only selects the executing thread
        require(arguments.flag("nothread"), "ERR syntax error in VSIM command");
      }
    }
    int most = Math.max(1, set.size());
    int width = isExact ? Question.EXACT : (int) Math.min(ef, most);
    question = new Question(vector, (int) Math.min(count, most), width, filter, stepsMax);
  }

  /**
   * Returns an element's vector for use as a query. The vector is normalized again, which
   * compensates for part of the quantization error.
   */
  private byte[] vectorOf(byte[] name) {
    VectorElement element = set.get(name);
    if (element != null) {
      Quantization quantization = set.shape().quantization();
      return quantization
          .encode(quantization.decode(element.embedding(), set.shape().dimensions()))
          .vector();
    }
    throw new CommandError("ERR element not found in set");
  }

  /**
   * Encodes a query vector. A set created with REDUCE also accepts a vector that is already
   * projected.
   */
  private byte[] encode(float[] given) {
    VectorSetShape shape = set.shape();
    float[] vector = given;
    VectorProjection projection = shape.projection();
    if (projection != null
        && (given.length == projection.inputs() || given.length != shape.dimensions())) {
      vector = VectorArguments.project(projection, given);
    }
    VectorArguments.requireDimensions(shape, vector.length, vector.length == shape.dimensions());
    return shape.quantization().encode(vector).vector();
  }

  private static AttributeFilter filter(Request request, int i) {
    require(request.length(i) <= FILTER_BYTES_MAX, "ERR FILTER expression is longer than 1 MB");
    request.budget().reserve(16L * request.length(i));
    try {
      return AttributeFilter.of(new String(request.copy(i), UTF_8));
    } catch (IllegalArgumentException e) {
      throw new CommandError(Bytes.string(Bytes.utf8("ERR " + e.getMessage())));
    }
  }

  void run(QueryRunner queries, Request request, RespWriter out) {
    long visitBytes = question.ef() == Question.EXACT ? 0 : (long) VISIT_BYTES * set.size();
    VectorSetView view = set.capture();
    QueryRunner.Task task =
        (query, to) -> {
          Budget budget = query.budget();
          budget.reserve((long) RESULT_BYTES * question.count());
          budget.reserve(query.place() == RunningQuery.Place.BACKGROUND ? visitBytes : 0);
          List<Scored> near =
              view.search(question, () -> budget.spend(CHECK_STEPS)).stream()
                  .takeWhile(each -> 1 - each.score() <= epsilon)
                  .toList();
          reply(near, withScores, withAttributes, to);
        };
    queries.reply(request, out, queries.newBudget(), INLINE_STEPS, task, view::close);
  }

  /**
   * Replies with the element names, or with a map from names to scores and attributes if those were
   * requested. RESP2 gets the map as a flat array.
   */
  static void reply(List<Scored> all, boolean withScores, boolean withAttributes, RespWriter out) {
    int extras = (withScores ? 1 : 0) + (withAttributes ? 1 : 0);
    if (extras > 0 && out.isResp3()) {
      out.map(all.size());
    } else {
      out.array((long) all.size() * (1 + extras));
    }
    for (Scored each : all) {
      out.bulk(each.element().name());
      if (extras == 2 && out.isResp3()) {
        out.array(2);
      }
      if (withScores) {
        out.real(each.score());
      }
      if (withAttributes) {
        VectorSetCommands.bulkOrNil(each.element().attribute(), out);
      }
    }
  }
}
