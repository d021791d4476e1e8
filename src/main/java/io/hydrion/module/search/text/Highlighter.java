package io.hydrion.module.search.text;

import it.unimi.dsi.fastutil.ints.IntArrayList;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.function.Predicate;

/** Highlights a query's words in a text, and extracts the passages that contain them. */
public final class Highlighter {
  /** The assumed average word length, used to convert a passage length from words to bytes. */
  private static final int BYTES_PER_WORD = 6;

  /** The opening and closing tags placed around each highlighted word. */
  public record Tags(String open, String close) {
    public static final Tags NONE = new Tags("", "");
  }

  /**
   * The options of SUMMARIZE.
   *
   * @param words the approximate number of words per passage
   * @param separator the text appended to each passage
   */
  public record Summary(int passages, int words, String separator) {}

  /**
   * A passage, given as a range of matched words from {@code first} (inclusive) to {@code end}
   * (exclusive).
   */
  private record Passage(int first, int end) {}

  private final String text;
  private final Tags tags;
  private final LongConsumer memory;
  private final IntArrayList starts = new IntArrayList();
  private final IntArrayList ends = new IntArrayList();
  private final StringBuilder out = new StringBuilder();

  /**
   * Finds the matching words in a text.
   *
   * @param matches tests each word, in lower case
   * @param memory receives the size of each allocation beforehand, and may throw
   */
  public Highlighter(String text, Predicate<String> matches, Tags tags, LongConsumer memory) {
    this.text = text;
    this.tags = tags;
    this.memory = memory;
    for (TextTokenizer words = new TextTokenizer(text); words.next(); ) {
      if (matches.test(words.word())) {
        memory.accept(4L * Integer.BYTES);
        starts.add(words.start());
        ends.add(words.end());
      }
    }
  }

  /** Returns the whole text with highlight tags around the matching words. */
  public String highlight() {
    write(0, new Passage(0, starts.size()), text.length(), "");
    return out.toString();
  }

  /**
   * Returns the passages with the most matches, in text order. If nothing matches, returns the
   * beginning of the text.
   */
  public String summarize(Summary summary) {
    int reach = (int) Math.min(text.length(), summary.words / 2L * BYTES_PER_WORD);
    if (starts.isEmpty()) {
      long length =
          Math.min((long) summary.passages * summary.words, text.length()) * BYTES_PER_WORD;
      return length >= text.length() ? text : text.substring(0, cutAfter(0, (int) length));
    }
    List<Passage> passages = new ArrayList<>();
    int first = 0;
    for (int i = 1; i <= starts.size(); i++) {
      if (i == starts.size() || starts.getInt(i) - ends.getInt(i - 1) > reach) {
        passages.add(new Passage(first, i));
        first = i;
      }
    }
    passages.stream()
        .sorted(Comparator.comparingInt(passage -> passage.first - passage.end))
        .limit(summary.passages)
        .sorted(Comparator.comparingInt(Passage::first))
        .forEach(
            passage ->
                write(
                    cutBefore(starts.getInt(passage.first), reach),
                    passage,
                    cutAfter(ends.getInt(passage.end - 1), reach),
                    summary.separator));
    return out.toString();
  }

  /**
   * Returns where the context before a match starts, skipping a first word that may be truncated.
   */
  private int cutBefore(int offset, int reach) {
    int at = Math.max(0, offset - reach);
    while (at < offset && isInWord(at)) {
      at++;
    }
    while (at < offset && !isInWord(at)) {
      at++;
    }
    return at;
  }

  /** Returns where the context after a match ends, dropping a last word that may be truncated. */
  private int cutAfter(int offset, int reach) {
    int at = (int) Math.min(text.length(), (long) offset + reach);
    while (at > offset && isInWord(at - 1)) {
      at--;
    }
    while (at > offset + 1 && !isInWord(at - 1)) {
      at--;
    }
    return at;
  }

  private boolean isInWord(int at) {
    return TextTokenizer.isWordByte(text.charAt(at));
  }

  private void write(int from, Passage passage, int to, String separator) {
    long tagBytes =
        (long) (passage.end - passage.first) * (tags.open.length() + tags.close.length());
    // Reserve three times the passage's length, for the output buffer and two copies of it.
    memory.accept(3 * (tagBytes + to - from + separator.length()));
    int at = from;
    for (int i = passage.first; i < passage.end; i++) {
      out.append(text, at, starts.getInt(i)).append(tags.open);
      at = ends.getInt(i);
      out.append(text, starts.getInt(i), at).append(tags.close);
    }
    out.append(text, at, to).append(separator);
  }
}
