package io.hydrion.module.search.schema;

import io.hydrion.module.search.text.TextTokenizer;
import io.hydrion.module.vectorset.VectorSpace;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * An attribute of an index's schema.
 *
 * @param number its place in the schema, from 0
 * @param path the field of a hash, or a JSON path
 * @param name what queries call it
 * @param weight how much a word of this TEXT counts
 * @param separator what separates the tags of a TAG; 0: nothing
 * @param vector only of a VECTOR
 */
public record IndexField(
    int number,
    String path,
    String name,
    Type type,
    Set<Flag> flags,
    double weight,
    char separator,
    @Nullable VectorOptions vector) {

  /** What its values are. */
  public enum Type {
    TEXT,
    TAG,
    NUMERIC,
    GEO,
    VECTOR
  }

  /** Its options without an argument, in the order of FT.INFO. */
  public enum Flag {
    CASESENSITIVE,
    SORTABLE,
    UNF,
    NOSTEM,
    NOINDEX,
    WITHSUFFIXTRIE,
    INDEXEMPTY,
    INDEXMISSING
  }

  /**
   * How vectors are kept and found.
   *
   * @param hasGraph true for HNSW, which the other numbers are for; false for FLAT
   */
  public record VectorOptions(
      VectorSpace space,
      boolean hasGraph,
      int m,
      int efConstruction,
      int efRuntime,
      double epsilon) {}

  public boolean has(Flag flag) {
    return flags.contains(flag);
  }

  /** Its column among the numbers, or among the sort keys. */
  public int column() {
    return DocumentAnalysis.FIRST_FIELD_COLUMN + number;
  }

  /** Whether it is sorted and grouped in lower case. */
  public boolean isFolded() {
    return (type == Type.TEXT || type == Type.TAG) && has(Flag.SORTABLE) && !has(Flag.UNF);
  }

  /** A tag as the index has it. */
  public String normalize(String tag) {
    return has(Flag.CASESENSITIVE) ? tag : TextTokenizer.fold(tag);
  }
}
