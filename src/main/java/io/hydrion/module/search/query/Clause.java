package io.hydrion.module.search.query;

import io.hydrion.module.search.aggregate.SearchValue;
import io.hydrion.module.search.index.NumberColumn;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import io.hydrion.util.algorithm.geo.GeoHash;
import it.unimi.dsi.fastutil.longs.LongSet;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A node of a parsed search query. A {@code fields} component holds the numbers of the TEXT fields
 * to search, or null for all of them.
 */
public sealed interface Clause {
  /** A query clause that matches all documents or none. */
  enum Constant implements Clause {
    ALL,
    NOTHING
  }

  /** Matches documents that contain one exact index term; see {@link IndexTerms}. */
  record Term(String term, @Nullable BitSet fields) implements Clause {}

  /** Any of the words in a group of synonyms. For the score, they all count as the same word. */
  record Synonyms(String group, List<String> words, @Nullable BitSet fields) implements Clause {}

  /** Matches documents that contain any term that fits a pattern, such as a prefix or wildcard. */
  record Expansion(TermPattern pattern, @Nullable BitSet fields) implements Clause {}

  /**
   * Matches documents that match all subclauses.
   *
   * @param slop the maximum number of other words between the matched words
   */
  record And(List<Clause> clauses, int slop, boolean isInOrder) implements Clause {
    public And(List<Clause> clauses) {
      this(clauses, QueryOptions.ANY_SLOP, false);
    }

    boolean needsPositions() {
      return isInOrder || slop != QueryOptions.ANY_SLOP;
    }
  }

  /** Matches documents that match at least one subclause. */
  record Or(List<Clause> clauses) implements Clause {}

  /** Matches documents that do not match the subclause. */
  record Not(Clause clause) implements Clause {}

  /**
   * An optional clause ({@code ~}). It matches all documents, and adds the subclause's score to
   * those that match it.
   */
  record Maybe(Clause clause) implements Clause {}

  /** Multiplies a subclause's score by a weight. */
  record Boost(Clause clause, double weight) implements Clause {}

  /** Matches documents whose numeric field lies between two bounds. */
  record Range(IndexField field, Bound min, Bound max) implements Clause {
    /** The rank of a column's first value that is not below this range. */
    int firstRank(NumberColumn column) {
      return min.isExcluded ? column.rankAfter(min.value) : column.rankOf(min.value);
    }

    /** The rank of a column's first value above this range. */
    int endRank(NumberColumn column) {
      return max.isExcluded ? column.rankOf(max.value) : column.rankAfter(max.value);
    }
  }

  /** The inclusive or exclusive lower or upper bound of a numeric range. */
  record Bound(double value, boolean isExcluded) {
    /**
     * Parses a range bound: a number, prefixed with an opening parenthesis if exclusive. Returns
     * null if the text is invalid.
     */
    public static @Nullable Bound of(String text) {
      boolean isExcluded = text.startsWith("(");
      double value = SearchValue.of(text.substring(isExcluded ? 1 : 0)).toNumber();
      return Double.isNaN(value) ? null : new Bound(value, isExcluded);
    }
  }

  /** Matches documents whose geo field lies within a radius of a point. */
  record Circle(IndexField field, double longitude, double latitude, double meters)
      implements Clause {
    private static final Map<String, Double> METERS =
        Map.of("m", 1.0, "km", 1000.0, "mi", 1609.34, "ft", 0.3048);

    /**
     * Reads a longitude, a latitude, a radius and its unit.
     *
     * @throws CommandError when one is invalid
     */
    public static Circle of(IndexField field, List<String> words) {
      double longitude = SearchValue.of(words.get(0)).toNumber();
      double latitude = SearchValue.of(words.get(1)).toNumber();
      double radius = SearchValue.of(words.get(2)).toNumber();
      Double unit = METERS.get(Bytes.lower(words.get(3)));
      if (unit == null) {
        throw new CommandError("Invalid GeoFilter unit");
      } else if (Double.isNaN(longitude + latitude)
          || !GeoHash.isValidPosition(longitude, latitude)) {
        throw new CommandError("Invalid GeoFilter lat/lon");
      } else if (!(radius > 0)) {
        throw new CommandError("Invalid GeoFilter radius");
      }
      return new Circle(field, longitude, latitude, Math.min(radius * unit, 1e8));
    }
  }

  /** Matches documents whose GEOSHAPE field has a spatial relation to a given shape. */
  record Spatial(IndexField field, ShapeQuery query) implements Clause {}

  /**
   * Matches the documents whose labels (key hashes) are in a set; see {@link
   * DocumentAnalysis#labelOf}.
   */
  record Labels(LongSet labels) implements Clause {}

  /** The documents with a vector within a query's radius. */
  record Within(VectorQuery query) implements Clause {}
}
