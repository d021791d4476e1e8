package io.hydrion.module.vectorset.command;

import static io.hydrion.module.vectorset.command.VectorArguments.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.execution.Request;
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
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One call of VSIM. It begins under the lock of its key, since most searches take less time than a
 * change of threads. One that turns out to be long begins again in the background, without a lock.
 */
final class SimilaritySearch {
  /** One or two milliseconds of work, in the checks of a search. */
  private static final int INLINE_CHECKS_MAX = 80;

  private static final int FILTER_BYTES_MAX = 1 << 20;

  /** The memory that a search needs for each result, and for each element that it may visit. */
  private static final int RESULT_BYTES = 64;

  private static final int VISIT_BYTES = 24;

  /** Ends a search early. */
  private static final class Abandoned extends RuntimeException {
    private static final long serialVersionUID = 1;

    Abandoned() {
      super(null, null, false, false);
    }
  }

  private final VectorSetValue set;
  private final Question question;
  private boolean withScores;
  private boolean withAttributes;
  private double epsilon = 1;
  private int checks;

  /** Null if the search was interrupted. */
  private @Nullable List<Scored> answer;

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
      } else { // NOTHREAD only chooses a thread in Redis
        require(arguments.flag("nothread"), "ERR syntax error in VSIM command");
      }
    }
    int most = Math.max(1, set.size());
    int width = isExact ? Question.EXACT : (int) Math.min(ef, most);
    question = new Question(vector, (int) Math.min(count, most), width, filter, stepsMax);
  }

  /** It is normalized again, which makes up for a part of the quantization's error. */
  private byte[] vectorOf(byte[] name) {
    if (set.get(name) instanceof VectorElement element) {
      Quantization quantization = set.shape().quantization();
      return quantization
          .encode(quantization.decode(element.embedding(), set.shape().dimensions()))
          .vector();
    }
    throw new CommandError("ERR element not found in set");
  }

  /** A set with a projection also takes a vector that is projected already. */
  private byte[] encode(float[] given) {
    VectorSetShape shape = set.shape();
    float[] vector = given;
    if (shape.projection() instanceof VectorProjection projection
        && (given.length == projection.inputs() || given.length != shape.dimensions())) {
      vector = VectorArguments.project(projection, given);
    }
    VectorArguments.requireDimensions(shape, vector.length, vector.length == shape.dimensions());
    return shape.quantization().encode(vector).vector();
  }

  private static AttributeFilter filter(Request request, int i) {
    require(request.length(i) <= FILTER_BYTES_MAX, "ERR FILTER expression is longer than 1 MB");
    request.memory().reserve(16L * request.length(i));
    try {
      return AttributeFilter.of(new String(request.copy(i), UTF_8));
    } catch (IllegalArgumentException e) {
      throw new CommandError(Bytes.string(Bytes.utf8("ERR " + e.getMessage())));
    }
  }

  void run(Request request, RespWriter out) {
    request.memory().reserve((long) RESULT_BYTES * question.count());
    boolean mayLeave = request.mayBlock();
    try (VectorSetView view = set.capture()) {
      search(view, mayLeave ? this::checkInline : () -> {});
    }
    if (answer != null) {
      reply(out);
      return;
    }
    request.memory().reserve(question.ef() == Question.EXACT ? 0 : (long) VISIT_BYTES * set.size());
    VectorSetView view = set.capture();
    request
        .suspension()
        .await(
            () -> search(view, SimilaritySearch::checkInBackground),
            (again, later) -> reply(later),
            view::close);
  }

  private void search(VectorSetView view, Runnable check) {
    try {
      answer = view.search(question, check);
    } catch (Abandoned e) {
      answer = null;
    }
  }

  private void checkInline() {
    if (++checks > INLINE_CHECKS_MAX) {
      throw new Abandoned();
    }
  }

  private static void checkInBackground() {
    Thread.yield(); // nothing else takes the processor from a virtual thread
    if (Thread.currentThread().isInterrupted()) {
      throw new Abandoned();
    }
  }

  private void reply(RespWriter out) {
    if (answer == null) {
      throw new CommandError(Errors.INTERRUPTED);
    }
    List<Scored> near = answer.stream().takeWhile(each -> 1 - each.score() <= epsilon).toList();
    reply(near, withScores, withAttributes, out);
  }

  /** Names alone; or a map from them to what else is wanted, which is flat in RESP2. */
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
