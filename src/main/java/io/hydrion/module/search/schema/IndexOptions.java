package io.hydrion.module.search.schema;

import io.hydrion.module.search.aggregate.SearchExpression;
import io.hydrion.module.search.text.StemLanguage;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The FT.CREATE options that precede SCHEMA. The language, score and payload field names are empty
 * if unset.
 *
 * @param prefixes the key prefixes; there is at least one, which may be the empty string
 * @param filterText the source text of {@code filter}
 * @param stopWords the stop words, in lower case
 */
public record IndexOptions(
    boolean isJson,
    List<String> prefixes,
    String filterText,
    @Nullable SearchExpression filter,
    StemLanguage language,
    String languageField,
    double score,
    String scoreField,
    String payloadField,
    Set<String> stopWords,
    Set<Flag> flags) {

  /** The default stop words, used when FT.CREATE has no STOPWORDS option. */
  public static final Set<String> STOP_WORDS =
      Set.of(
          "a", "is", "the", "an", "and", "are", "as", "at", "be", "but", "by", "for", "if", "in",
          "into", "it", "no", "not", "of", "on", "or", "such", "that", "their", "then", "there",
          "these", "they", "this", "to", "was", "will", "with");

  /**
   * The FT.CREATE options that take no argument. Redis's memory-saving options, such as NOFREQS, do
   * not change how postings are stored in Hydrion.
   */
  public enum Flag {
    NOFREQS,
    NOFIELDS,
    NOOFFSETS,
    NOHL,
    MAXTEXTFIELDS,
    SKIPINITIALSCAN
  }

  /** Whether a key begins with one of the prefixes. */
  public boolean covers(ByteBuffer bytes, int offset, int length) {
    for (String prefix : prefixes) {
      int same = 0;
      while (same < Math.min(length, prefix.length())
          && (bytes.get(offset + same) & 0xff) == prefix.charAt(same)) {
        same++;
      }
      if (same == prefix.length()) {
        return true;
      }
    }
    return false;
  }
}
