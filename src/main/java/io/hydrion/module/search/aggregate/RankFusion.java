package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.SearchValue.None.MISSING;
import static io.hydrion.module.search.aggregate.StepArguments.bad;
import static io.hydrion.module.search.aggregate.StepArguments.quote;

import io.hydrion.protocol.CommandError;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The COMBINE clause of FT.HYBRID, which merges the results of a text and a vector query. RRF sums
 * 1 / (constant + rank), with ranks from 1 (Cormack, Clarke and Büttcher, "Reciprocal Rank Fusion",
 * SIGIR 2009). LINEAR is alpha times the text score plus beta times the {@link #similarity}.
 *
 * @param window how many results of each query are fused, and thus the most that each query needs
 *     to find
 * @param scoreName what YIELD_SCORE_AS calls the fused score, or {@link AggregateSteps#SCORE}
 */
public record RankFusion(
    boolean isLinear, double constant, double alpha, double beta, int window, String scoreName) {
  /** The fusion settings used when FT.HYBRID has no COMBINE clause. */
  public static final RankFusion DEFAULT =
      new RankFusion(false, 60, 0.3, 0.7, 20, AggregateSteps.SCORE);

  private static final int WINDOW_MAX = 1_000_000;

  /**
   * A result of the text query or the vector query.
   *
   * @param document identifies the document in both result lists; it must have a seeded hash code,
   *     like a {@code ByteKey}
   * @param score the text score, or the vector's {@link #similarity}
   */
  public record Hit<D>(D document, double score) {}

  /**
   * A document with its fused score, and its score in each list or {@link
   * SearchValue.None#MISSING}.
   */
  public record Fused<D>(
      D document, double score, SearchValue textScore, SearchValue vectorScore) {}

  /** A parsed COMBINE clause, and the index of the argument that follows it. */
  public record Parsed(RankFusion fusion, int end) {}

  /**
   * Parses {@code RRF|LINEAR count [option value ...] [YIELD_SCORE_AS name]}. YIELD_SCORE_AS may
   * also appear among the counted arguments.
   *
   * @param at the position after the COMBINE keyword
   * @throws CommandError when the clause is malformed
   */
  public static Parsed parse(List<String> words, int at) {
    StepArguments in = new StepArguments(words, at);
    boolean isLinear = in.accept("LINEAR");
    if (!isLinear && !in.accept("RRF")) {
      throw new CommandError("Unknown COMBINE method " + quote(in.next("COMBINE")));
    }
    String method = isLinear ? "LINEAR" : "RRF";
    double constant = DEFAULT.constant;
    double alpha = Double.NaN;
    double beta = Double.NaN;
    long window = DEFAULT.window;
    String name = DEFAULT.scoreName;
    for (StepArguments options = new StepArguments(in.counted(method), 0); options.hasNext(); ) {
      if (options.accept("WINDOW")) {
        window = options.count("WINDOW");
      } else if (options.accept("YIELD_SCORE_AS")) {
        name = options.next("YIELD_SCORE_AS");
      } else if (!isLinear && options.accept("CONSTANT")) {
        constant = options.number("CONSTANT");
      } else if (isLinear && options.accept("ALPHA")) {
        alpha = options.number("ALPHA");
      } else if (isLinear && options.accept("BETA")) {
        beta = options.number("BETA");
      } else {
        throw new CommandError("Unknown argument " + quote(options.next(method)) + " in " + method);
      }
    }
    name = in.accept("YIELD_SCORE_AS") ? in.next("YIELD_SCORE_AS") : name;
    if (window < 1 || window > WINDOW_MAX || constant < 0) {
      throw bad(constant < 0 ? "CONSTANT" : "WINDOW", StepArguments.OUT_OF_BOUNDS);
    } else if (Double.isNaN(alpha) != Double.isNaN(beta)) {
      throw new CommandError("Missing value for " + (Double.isNaN(alpha) ? "ALPHA" : "BETA"));
    } else if (Double.isNaN(alpha)) {
      alpha = DEFAULT.alpha;
      beta = DEFAULT.beta;
    }
    return new Parsed(
        new RankFusion(isLinear, constant, alpha, beta, (int) window, name), in.position());
  }

  /**
   * Turns a distance into a score that is 1 for equal vectors, and falls towards 0.
   *
   * @param distance as KNN yields it: the squared distance for L2, otherwise 1 minus the inner
   *     product or cosine
   */
  public static double similarity(double distance, boolean isL2) {
    return isL2 ? 1 / (1 + distance) : (2 - distance) / 2;
  }

  /**
   * Fuses the text and vector results. Each list must be sorted best first, without duplicates.
   * This allocates about 200 bytes per result within the window, which the caller accounts for.
   *
   * @return the documents, best first; ties keep the order of the text results, then of the vector
   *     results
   */
  public <D> List<Fused<D>> fuse(List<Hit<D>> text, List<Hit<D>> vector) {
    Map<D, Fused<D>> byDocument = new LinkedHashMap<>();
    for (int i = 0; i < Math.min(window, text.size()); i++) {
      Hit<D> hit = text.get(i);
      byDocument.put(
          hit.document,
          new Fused<>(hit.document, share(hit, i, alpha), SearchValue.of(hit.score), MISSING));
    }
    for (int i = 0; i < Math.min(window, vector.size()); i++) {
      Hit<D> hit = vector.get(i);
      byDocument.merge(
          hit.document,
          new Fused<>(hit.document, share(hit, i, beta), MISSING, SearchValue.of(hit.score)),
          (a, b) -> new Fused<>(a.document, a.score + b.score, a.textScore, b.vectorScore));
    }
    List<Fused<D>> fused = new ArrayList<>(byDocument.values());
    fused.sort(Comparator.comparingDouble(each -> 0.0 - each.score)); // NaN scores sort last
    return fused;
  }

  private double share(Hit<?> hit, int index, double weight) {
    return isLinear ? weight * hit.score : 1 / (constant + index + 1);
  }
}
