package io.hydrion.module.search.aggregate;

import io.hydrion.protocol.CommandError;
import io.hydrion.util.text.CNumbers;
import io.hydrion.util.text.Printable;
import java.util.List;

/** A position in the words of a command. Its errors name the keyword that is being parsed. */
public final class StepArguments {
  /** The most words that a count may announce, and the most reducers of a GROUPBY. */
  static final int COUNT_MAX = 4096;

  public static final String OUT_OF_BOUNDS = "Value is outside acceptable bounds";

  private static final String NO_ARGUMENT = "Expected an argument, but none provided";
  private static final String NOT_CONVERTIBLE = "Could not convert argument to expected type";

  private final List<String> words;
  private int at;

  public StepArguments(List<String> words, int at) {
    this.words = words;
    this.at = at;
  }

  public static CommandError bad(String keyword, String reason) {
    return new CommandError("Bad arguments for " + keyword + ": " + reason);
  }

  /** A client's word for an error. */
  public static String quote(String word) {
    return "`" + Printable.abbreviate(word, 200) + "`";
  }

  /** The name of a property, which may have been written with an at sign. */
  public static String property(String word) {
    return word.startsWith("@") ? word.substring(1) : word;
  }

  public int position() {
    return at;
  }

  public boolean hasNext() {
    return at < words.size();
  }

  public boolean isAtInteger() {
    return hasNext() && CNumbers.parseLong(words.get(at)).isPresent();
  }

  /** Skips the next word if it is this one, in any case. */
  public boolean accept(String word) {
    boolean isNext = hasNext() && words.get(at).equalsIgnoreCase(word);
    at += isNext ? 1 : 0;
    return isNext;
  }

  public String next(String keyword) {
    if (!hasNext()) {
      throw bad(keyword, NO_ARGUMENT);
    }
    return words.get(at++);
  }

  /** An integer that is not negative. */
  public long count(String keyword) {
    long count = CNumbers.parseLong(next(keyword)).orElseThrow(() -> bad(keyword, NOT_CONVERTIBLE));
    if (count < 0) {
      throw bad(keyword, OUT_OF_BOUNDS);
    }
    return count;
  }

  /** A finite number. */
  public double number(String keyword) {
    double number = Datum.of(next(keyword)).toNumber();
    if (!Double.isFinite(number)) {
      throw bad(keyword, NOT_CONVERTIBLE);
    }
    return number;
  }

  /** A count, and a view of that many words. */
  public List<String> counted(String keyword) {
    long count = count(keyword);
    if (count > words.size() - at) {
      throw bad(keyword, NO_ARGUMENT);
    } else if (count > COUNT_MAX) {
      throw bad(keyword, OUT_OF_BOUNDS);
    }
    at += (int) count;
    return words.subList(at - (int) count, at);
  }
}
