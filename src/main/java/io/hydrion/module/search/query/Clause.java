package io.hydrion.module.search.query;

import io.hydrion.module.search.aggregate.Datum;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import io.hydrion.util.algorithm.geo.GeoHash;
import it.unimi.dsi.fastutil.longs.LongSet;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A part of a query. Where it has {@code fields}, those are numbers of TEXT fields; null: any. */
public sealed interface Clause {
  /** Finds all documents, or none. */
  enum Constant implements Clause {
    ALL,
    NOTHING
  }

  /** A term of the dictionary; see {@link IndexTerms}. */
  record Term(String term, @Nullable BitSet fields) implements Clause {}

  /** Any of the words in a group of synonyms. For the score, they all count as the same word. */
  record Synonyms(String group, List<String> words, @Nullable BitSet fields) implements Clause {}

  /** Any of the terms that match a pattern. */
  record Expansion(TermPattern pattern, @Nullable BitSet fields) implements Clause {}

  /**
   * All of some clauses.
   *
   * @param slop how many other words may lie between theirs
   */
  record And(List<Clause> clauses, int slop, boolean isInOrder) implements Clause {
    public And(List<Clause> clauses) {
      this(clauses, QueryOptions.ANY_SLOP, false);
    }

    boolean needsPositions() {
      return isInOrder || slop != QueryOptions.ANY_SLOP;
    }
  }

  /** Any of some clauses. */
  record Or(List<Clause> clauses) implements Clause {}

  /** The documents that a clause does not find. */
  record Not(Clause clause) implements Clause {}

  /** All documents, with the score of a clause where that matches. */
  record Maybe(Clause clause) implements Clause {}

  /** A clause whose score is multiplied. */
  record Boost(Clause clause, double weight) implements Clause {}

  /** The numbers between two bounds. */
  record Range(IndexField field, Bound min, Bound max) implements Clause {}

  /** An end of a range. */
  record Bound(double value, boolean isExcluded) {
    /** A number, after a parenthesis if it is excluded; null for any other text. */
    public static @Nullable Bound of(String text) {
      boolean isExcluded = text.startsWith("(");
      double value = Datum.of(text.substring(isExcluded ? 1 : 0)).toNumber();
      return Double.isNaN(value) ? null : new Bound(value, isExcluded);
    }
  }

  /** The places within a distance of one. */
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
      double longitude = Datum.of(words.get(0)).toNumber();
      double latitude = Datum.of(words.get(1)).toNumber();
      double radius = Datum.of(words.get(2)).toNumber();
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

  /** The documents with some labels; see {@link DocumentAnalysis#labelOf}. */
  record Labels(LongSet labels) implements Clause {}

  /** The documents with a vector within a query's radius. */
  record Within(VectorQuery query) implements Clause {}
}
