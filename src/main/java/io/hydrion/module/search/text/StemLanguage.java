package io.hydrion.module.search.text;

import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;
import it.unimi.dsi.fastutil.HashCommon;
import java.util.Arrays;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.tartarus.snowball.SnowballStemmer;
import org.tartarus.snowball.ext.danishStemmer;
import org.tartarus.snowball.ext.dutchStemmer;
import org.tartarus.snowball.ext.englishStemmer;
import org.tartarus.snowball.ext.finnishStemmer;
import org.tartarus.snowball.ext.frenchStemmer;
import org.tartarus.snowball.ext.germanStemmer;
import org.tartarus.snowball.ext.hungarianStemmer;
import org.tartarus.snowball.ext.italianStemmer;
import org.tartarus.snowball.ext.norwegianStemmer;
import org.tartarus.snowball.ext.portugueseStemmer;
import org.tartarus.snowball.ext.romanianStemmer;
import org.tartarus.snowball.ext.russianStemmer;
import org.tartarus.snowball.ext.spanishStemmer;
import org.tartarus.snowball.ext.swedishStemmer;
import org.tartarus.snowball.ext.turkishStemmer;

/** The languages that have a Snowball stemmer (snowballstem.org). Thread-safe. */
public enum StemLanguage {
  DANISH,
  DUTCH,
  ENGLISH,
  FINNISH,
  FRENCH,
  GERMAN,
  HUNGARIAN,
  ITALIAN,
  NORWEGIAN,
  PORTUGUESE,
  ROMANIAN,
  RUSSIAN,
  SPANISH,
  SWEDISH,
  TURKISH;

  /** The maximum length in bytes of a word that is stemmed. Longer words are left unchanged. */
  private static final int WORD_MAX = 48;

  /**
   * A direct-mapped cache of recent stems, about 3 MB in size. It is unsynchronized, since a race
   * costs at most a cache miss.
   */
  private static final @Nullable Stem[] RECENT = new Stem[1 << 15];

  private record Stem(StemLanguage language, String word, String stem) {}

  /** Returns the language with this name, ignoring case, or null if there is none. */
  public static @Nullable StemLanguage find(String name) {
    return Arrays.stream(values())
        .filter(language -> language.name().equalsIgnoreCase(name))
        .findAny()
        .orElse(null);
  }

  /**
   * Parses a command's language argument.
   *
   * @throws CommandError if the language is not supported
   */
  public static StemLanguage of(String name) {
    StemLanguage language = find(name);
    if (language != null) {
      return language;
    }
    throw new CommandError(
        "Invalid language: the supported ones are "
            + Arrays.stream(values()).map(StemLanguage::label).collect(Collectors.joining(", ")));
  }

  public String label() {
    return Bytes.lower(name());
  }

  /** The stem of a word in lower case. */
  public String stem(String word) {
    if (word.length() > WORD_MAX) {
      return word;
    }
    int place = HashCommon.mix(word.hashCode()) & (RECENT.length - 1);
    Stem known = RECENT[place];
    if (known != null && known.language == this && known.word.equals(word)) {
      return known.stem;
    }
    SnowballStemmer stemmer = newStemmer();
    String characters = TextTokenizer.decode(word);
    stemmer.setCurrent(characters);
    stemmer.stem();
    String found = stemmer.getCurrent();
    String stem = found.equals(characters) ? word : TextTokenizer.encode(found);
    RECENT[place] = new Stem(this, word, stem);
    return stem;
  }

  private SnowballStemmer newStemmer() {
    return switch (this) {
      case DANISH -> new danishStemmer();
      case DUTCH -> new dutchStemmer();
      case ENGLISH -> new englishStemmer();
      case FINNISH -> new finnishStemmer();
      case FRENCH -> new frenchStemmer();
      case GERMAN -> new germanStemmer();
      case HUNGARIAN -> new hungarianStemmer();
      case ITALIAN -> new italianStemmer();
      case NORWEGIAN -> new norwegianStemmer();
      case PORTUGUESE -> new portugueseStemmer();
      case ROMANIAN -> new romanianStemmer();
      case RUSSIAN -> new russianStemmer();
      case SPANISH -> new spanishStemmer();
      case SWEDISH -> new swedishStemmer();
      case TURKISH -> new turkishStemmer();
    };
  }
}
