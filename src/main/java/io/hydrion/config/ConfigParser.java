package io.hydrion.config;

import io.hydrion.util.Bytes;
import io.hydrion.util.text.ConfigText;
import io.hydrion.util.text.QuotedWords;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Parses the syntax of redis.conf: one directive per line, comments that start with a hash, words
 * as in {@link QuotedWords}. Lines are passed on one by one, so that the first error in a file, of
 * whatever kind, is the one reported.
 */
final class ConfigParser {
  static final String UNBALANCED = "Unbalanced quotes in configuration line";

  private ConfigParser() {}

  /** Whether a file is for {@link StructuredParser} instead, judged by its extension. */
  static boolean isStructured(String file) {
    return Stream.of(".json", ".yaml", ".yml").anyMatch(Bytes.lower(file)::endsWith);
  }

  /** Parses {@code content} and passes each statement to the consumer. */
  static void parse(
      byte[] content, String source, @Nullable String file, Consumer<SourceLine> consumer) {
    int number = 0;
    for (String line : ConfigText.lines(content)) {
      parseLine(trim(line), source, file, ++number, consumer);
    }
  }

  /** Parses one line, with one byte per char, and passes its statement, if any, to the consumer. */
  static void parseLine(
      String line,
      String source,
      @Nullable String file,
      int number,
      Consumer<SourceLine> consumer) {
    if (line.isEmpty() || line.charAt(0) == '#') {
      return;
    }
    Origin origin = new Origin(source, file, number, ConfigText.fromByteString(line));
    List<String> raw = QuotedWords.split(line);
    if (raw == null) {
      throw new ConfigException(UNBALANCED, origin, null);
    }
    List<String> words = new ArrayList<>(raw.size());
    for (String word : raw) {
      words.add(ConfigText.fromByteString(word));
    }
    if (!words.isEmpty()) {
      consumer.accept(new SourceLine(List.copyOf(words), origin));
    }
  }

  /** The line without leading and trailing blanks. */
  static String trim(String line) {
    int start = 0;
    int end = line.length();
    while (start < end && isBlank(line.charAt(start))) {
      start++;
    }
    while (end > start && isBlank(line.charAt(end - 1))) {
      end--;
    }
    return line.substring(start, end);
  }

  private static boolean isBlank(char c) {
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
  }
}
