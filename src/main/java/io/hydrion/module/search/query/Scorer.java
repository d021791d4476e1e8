package io.hydrion.module.search.query;

import io.hydrion.module.search.index.DocumentTable;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.text.Printable;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The relevance scoring functions. BM25STD is Okapi BM25 with k1 = 1.2 and b = 0.75 (Robertson and
 * Zaragoza, "The Probabilistic Relevance Framework", 2009). Only words count, not tags or numbers.
 */
public enum Scorer {
  BM25STD,
  /**
   * BM25STD divided by the query's best score. The caller performs the division once the best score
   * is known.
   */
  BM25STD_NORM,
  /** BM25STD, scaled down by a factor and normalized with the hyperbolic tangent. */
  BM25STD_TANH,
  /** Redis's legacy BM25 variant, which ignores the individual document's length. */
  BM25,
  /** TF-IDF, with term frequency normalized by that of the document's most frequent term. */
  TFIDF,
  /** TF-IDF, with term frequency normalized by document length. */
  TFIDF_DOCNORM,
  /** Scores by the sum of the term frequencies, taking only the maximum among OR alternatives. */
  DISMAX,
  /** Uses only the score assigned to the document, regardless of the query's terms. */
  DOCSCORE,
  /** 1 / (1 + the number of bits in which the payloads of document and query differ). */
  HAMMING;

  private static final double K1 = 1.2f; // float precision, to match Redis's scores

  static Scorer of(String name) {
    return Arrays.stream(values())
        .filter(scorer -> scorer.name().replace('_', '.').equalsIgnoreCase(name))
        .findAny()
        .orElseThrow(() -> new CommandError("No such scorer " + Printable.abbreviate(name, 100)));
  }

  /**
   * Returns the inverse document frequency of a term that occurs in {@code having} out of {@code
   * all} documents.
   */
  double idf(double having, long all) {
    return switch (this) {
      case BM25STD, BM25STD_NORM, BM25STD_TANH ->
          Math.log(1 + (all - having + 0.5) / (having + 0.5));
      case BM25, TFIDF, TFIDF_DOCNORM -> Math.getExponent(1 + (all + 1) / Math.max(1, having));
      case DISMAX, DOCSCORE, HAMMING -> 1;
    };
  }

  /**
   * Returns a term's contribution to a document's score, before multiplication by its {@link #idf}.
   */
  double weigh(double frequency, DocumentTable table, int document, double averageLength) {
    return switch (this) {
      case BM25STD, BM25STD_NORM, BM25STD_TANH -> {
        double length = averageLength > 0 ? table.length(document) / averageLength : 1;
        yield frequency * (K1 + 1) / (frequency + K1 * (0.25 + 0.75 * length));
      }
      case BM25 -> frequency / (frequency + K1 * (0.5 + 0.5 * averageLength));
      case TFIDF -> frequency / Math.max(1, table.frequencyMax(document));
      case TFIDF_DOCNORM -> frequency / Math.max(1, table.length(document));
      case DISMAX, DOCSCORE, HAMMING -> frequency;
    };
  }

  static double hamming(byte @Nullable [] payload, String wanted) {
    if (payload == null || wanted.isEmpty() || payload.length != wanted.length()) {
      return 0;
    }
    long bits = 0;
    for (int i = 0; i < payload.length; i++) {
      bits += Integer.bitCount((payload[i] & 0xff) ^ wanted.charAt(i));
    }
    return 1.0 / (double) (1 + bits);
  }
}
