package io.hydrion.module.search.schema;

/** The names of terms. All kinds share one dictionary, where a term's first byte tells its kind. */
public final class IndexTerms {
  /** What precedes a word of any TEXT field. */
  public static final String WORDS = "w";

  /** What precedes a stem. */
  public static final String STEMS = "+";

  private static final String TAGS = "t";
  private static final String MISSING = "m";

  private IndexTerms() {}

  public static String word(String word) {
    return WORDS.concat(word);
  }

  /** The term of the words that have a stem, and are longer than it. */
  public static String stem(String stem) {
    return STEMS.concat(stem);
  }

  /** What precedes the tags of a field. */
  public static String tags(IndexField field) {
    return TAGS + number(field);
  }

  /** The term of the documents that lack a field. */
  public static String missing(IndexField field) {
    return MISSING + number(field);
  }

  private static String number(IndexField field) {
    return new String(new char[] {(char) (field.number() >> 8), (char) (field.number() & 0xff)});
  }

  /** Whether a term stands for words, which have positions and count for the score. */
  public static boolean isText(String term) {
    return !term.startsWith(TAGS) && !term.startsWith(MISSING);
  }

  /** The number of the field of a term that is not {@linkplain #isText text}. */
  public static int fieldOf(String term) {
    return term.charAt(1) << 8 | term.charAt(2);
  }

  /** A term as FT.EXPLAIN shows it. */
  public static String describe(String term, IndexDefinition definition) {
    if (isText(term)) {
      return term.startsWith(WORDS) ? term.substring(1) : term + "(expanded)";
    }
    String name = definition.fields().get(fieldOf(term)).name();
    return term.startsWith(TAGS)
        ? "TAG:@%s {%s}".formatted(name, term.substring(3))
        : "ISMISSING{%s}".formatted(name);
  }
}
