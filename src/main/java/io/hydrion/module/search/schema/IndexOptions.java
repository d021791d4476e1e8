package io.hydrion.module.search.schema;

import io.hydrion.module.search.aggregate.Formula;
import io.hydrion.module.search.text.StemLanguage;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What FT.CREATE says before SCHEMA. A name of a field is empty if there is none.
 *
 * @param prefixes at least one, which may be empty
 * @param filterText the source of {@code filter}
 * @param stopWords in lower case
 */
public record IndexOptions(
    boolean isJson,
    List<String> prefixes,
    String filterText,
    @Nullable Formula filter,
    StemLanguage language,
    String languageField,
    double score,
    String scoreField,
    String payloadField,
    Set<String> stopWords,
    Set<Flag> flags) {

  /** The stop words of an index that names none. */
  public static final Set<String> STOP_WORDS =
      Set.of(
          "a", "is", "the", "an", "and", "are", "as", "at", "be", "but", "by", "for", "if", "in",
          "into", "it", "no", "not", "of", "on", "or", "such", "that", "their", "then", "there",
          "these", "they", "this", "to", "was", "will", "with");

  /** The options without an argument. Those that save Redis memory change no posting here. */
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
