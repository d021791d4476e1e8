package io.hydrion.config;

import io.hydrion.util.text.ConfigText;
import io.hydrion.util.text.QuotedWords;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A statement as read from a source: a directive's name and its arguments.
 *
 * @param words name and arguments, without quotes
 */
record SourceLine(List<String> words, Origin origin) {

  String name() {
    return words.getFirst();
  }

  List<String> arguments() {
    return words.subList(1, words.size());
  }

  /** The words of a string in the syntax of redis.conf; null when quotes are unbalanced. */
  static @Nullable List<String> wordsOf(String text) {
    List<String> raw = QuotedWords.split(ConfigText.toByteString(text));
    if (raw == null) {
      return null;
    }
    List<String> words = new ArrayList<>(raw.size());
    for (String word : raw) {
      words.add(ConfigText.fromByteString(word));
    }
    return words;
  }
}
