package io.hydrion.module.search.query;

import io.hydrion.memory.Budget;
import io.hydrion.module.search.index.ByteColumn;
import io.hydrion.module.search.index.TermDictionary;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.IndexTerms;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.Arrays;
import java.util.Locale;
import java.util.function.IntPredicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A pattern for words, or for the tags of a field. Used by one thread at a time. */
public final class TermPattern {
  /** The ways in which a pattern can match a term. */
  enum Kind {
    PREFIX,
    SUFFIX,
    INFIX,
    /** An asterisk stands for any characters, a question mark for one; a backslash escapes. */
    WILDCARD,
    /**
     * Matches terms within a maximum Levenshtein distance (character insertions, deletions and
     * substitutions).
     */
    FUZZY
  }

  /** The longest text of a pattern, in bytes. */
  private static final int LENGTH_MAX = 4096;

  private static final int ANY_RUN = -1;
  private static final int ANY_ONE = -2;

  /** The lower-case sigma, and its form at the end of a word, as {@link #decode} returns them. */
  private static final int SIGMA = 0xcf << 6 | 3;

  private static final int FINAL_SIGMA = 0xcf << 6 | 2;
  private static final Pattern EITHER_SIGMA = Pattern.compile("\\xcf[\\x82\\x83]");

  private final Kind kind;
  private final boolean ignoresCase;
  private final String space;
  private final String text;
  private final int distanceMax;
  private final byte[] start;
  private final int[] pattern;
  private final IntArrayList characters = new IntArrayList();

  /**
   * Creates a term pattern.
   *
   * @param space the namespace prefix of the terms to match; see {@link IndexTerms}
   * @param ignoresCase whether both lower-case sigmas are equal, as a pattern may end within a word
   */
  TermPattern(Kind kind, String space, String text, int distanceMax, boolean ignoresCase) {
    if (text.length() > LENGTH_MAX) {
      throw new CommandError("A pattern may have at most " + LENGTH_MAX + " bytes");
    }
    this.kind = kind;
    this.ignoresCase = ignoresCase;
    this.space = space;
    this.text = text;
    this.distanceMax = distanceMax;
    IntArrayList parts = new IntArrayList();
    decode(Bytes.of(text), 0, text.length());
    for (int i = 0; i < characters.size(); i++) {
      int c = characters.getInt(i);
      if (kind != Kind.WILDCARD) {
        parts.add(c);
      } else if (c == '\\' && i + 1 < characters.size()) {
        parts.add(characters.getInt(++i));
      } else {
        parts.add(c == '*' ? ANY_RUN : c == '?' ? ANY_ONE : c);
      }
    }
    if (kind == Kind.SUFFIX || kind == Kind.INFIX) {
      parts.add(0, ANY_RUN);
    }
    if (kind == Kind.PREFIX || kind == Kind.INFIX) {
      parts.add(ANY_RUN);
    }
    pattern = parts.toIntArray();
    int fixed = kind == Kind.PREFIX ? text.length() : 0;
    while (kind == Kind.WILDCARD
        && fixed < text.length()
        && "*?\\".indexOf(text.charAt(fixed)) < 0) {
      fixed++;
    }
    Matcher sigma = EITHER_SIGMA.matcher(text).region(0, fixed);
    fixed = ignoresCase && sigma.find() ? sigma.start() + 1 : fixed;
    start = Bytes.of(space + text.substring(0, fixed));
  }

  /**
   * Returns the pattern for the words within a Levenshtein distance of a lower-case word.
   *
   * @throws CommandError if the word is too long
   */
  public static TermPattern near(String word, int distanceMax) {
    return new TermPattern(Kind.FUZZY, IndexTerms.WORDS, word, distanceMax, false);
  }

  /**
   * Returns the prefix shared by all terms that match this pattern. The caller must not modify it.
   */
  byte[] start() {
    return start;
  }

  boolean isText() {
    return IndexTerms.isText(space);
  }

  /**
   * Calls the predicate with the dictionary index of each matching term, until it returns false.
   */
  public void forEachMatch(TermDictionary dictionary, Budget budget, IntPredicate wantsMore) {
    ByteColumn terms = dictionary.terms();
    dictionary.forEachWithPrefix(
        start,
        i ->
            !matches(terms.page(i), terms.offset(i), terms.length(i), budget) || wantsMore.test(i));
  }

  /** Returns whether this pattern matches a lower-case word. */
  public boolean matchesWord(String word, Budget budget) {
    byte[] term = Bytes.of(IndexTerms.word(word));
    return matches(term, 0, term.length, budget);
  }

  private boolean matches(byte[] term, int offset, int length, Budget budget) {
    budget.spend(2 + length / 4);
    if (length < start.length || !Bytes.equal(term, offset, start, 0, start.length)) {
      return false;
    } else if (kind == Kind.PREFIX && start.length == space.length() + text.length()) {
      return true;
    } else if (kind == Kind.FUZZY
        && length - space.length() > 4L * (pattern.length + distanceMax)) {
      return false;
    }
    decode(term, offset + space.length(), offset + length);
    return kind == Kind.FUZZY ? isNear(budget) : fitsWildcards(budget);
  }

  /** Decodes UTF-8 bytes into one int per character. */
  private void decode(byte[] bytes, int from, int to) {
    characters.clear();
    for (int at = from; at < to; ) {
      int character = bytes[at++] & 0xff;
      while (character >= 0x80 && at < to && (bytes[at] & 0xc0) == 0x80 && character < 1 << 24) {
        character = character << 6 | (bytes[at++] & 0x3f);
      }
      characters.add(ignoresCase && character == FINAL_SIGMA ? SIGMA : character);
    }
  }

  /**
   * Matches the decoded term against the wildcard pattern. On a mismatch, it backtracks and lets
   * the last asterisk consume one more character.
   */
  private boolean fitsWildcards(Budget budget) {
    int[] word = characters.elements();
    int next = 0;
    int afterRun = -1;
    int runEnd = 0;
    for (int at = 0; at < characters.size(); ) {
      if (next < pattern.length && pattern[next] == ANY_RUN) {
        afterRun = ++next;
        runEnd = at;
      } else if (next < pattern.length && (pattern[next] == ANY_ONE || pattern[next] == word[at])) {
        next++;
        at++;
      } else if (afterRun < 0) {
        return false;
      } else {
        budget.spend((next - afterRun) / 4);
        next = afterRun;
        at = ++runEnd;
      }
    }
    while (next < pattern.length && pattern[next] == ANY_RUN) {
      next++;
    }
    budget.spend(next / 8);
    return next == pattern.length;
  }

  private boolean isNear(Budget budget) {
    if (Math.abs(characters.size() - pattern.length) > distanceMax) {
      return false;
    }
    int[] row = new int[pattern.length + 1];
    Arrays.setAll(row, i -> i);
    for (int at = 0; at < characters.size(); at++) {
      budget.spend(1 + row.length / 4);
      int diagonal = row[0]++;
      int least = row[0];
      for (int i = 1; i < row.length; i++) {
        int substituted = diagonal + (pattern[i - 1] == characters.getInt(at) ? 0 : 1);
        diagonal = row[i];
        row[i] = Math.min(substituted, 1 + Math.min(row[i], row[i - 1]));
        least = Math.min(least, row[i]);
      }
      if (least > distanceMax) {
        return false;
      }
    }
    return row[pattern.length] <= distanceMax;
  }

  /** Returns this pattern as FT.EXPLAIN shows it. */
  String describe(IndexDefinition definition) {
    String shown =
        switch (kind) {
          case PREFIX -> "PREFIX{%s*}";
          case SUFFIX -> "SUFFIX{*%s}";
          case INFIX -> "INFIX{*%s*}";
          case WILDCARD -> "WILDCARD{%s}";
          case FUZZY -> "FUZZY{%s}";
        };
    return IndexTerms.describe(space + String.format(Locale.ROOT, shown, text), definition);
  }
}
