package io.hydrion.protocol.spec;

import io.hydrion.util.Bytes;

/**
 * The positions of a command's keys: starting at a first argument, either a range or a number given
 * by another argument. An unknown spec only means that there may be more keys, which a {@link
 * KeyFinder} of the command may find.
 *
 * @param begin how the first argument is found
 * @param beginIndex its position, or where the search for {@code keyword} starts
 * @param keyword the word before it, in lower case; empty for a fixed position
 * @param find how the keys are found after that
 * @param last RANGE: the last key, relative to the first; negative: from the end of the arguments.
 *     KEYNUM: the position of the number
 * @param step the distance from one key to the next
 * @param limit RANGE with last -1: the fraction of the rest that is keys (2: half); KEYNUM: the
 *     first key
 * @param flags how the command accesses these keys, in the words of COMMAND INFO
 */
public record KeySpec(
    Begin begin,
    int beginIndex,
    String keyword,
    Find find,
    int last,
    int step,
    int limit,
    String flags) {
  /** How the first argument of a spec is found. */
  public enum Begin {
    INDEX,
    KEYWORD,
    UNKNOWN
  }

  /** How the keys of a spec are found. */
  public enum Find {
    RANGE,
    KEYNUM,
    UNKNOWN
  }

  /** Receives the position of each key. */
  @FunctionalInterface
  public interface Positions {
    void key(int position);
  }

  /** Keys from one fixed position to another; a negative last position counts from the end. */
  public static KeySpec range(int first, int last, int step, String flags) {
    int relative = last >= 0 ? last - first : last;
    return new KeySpec(Begin.INDEX, first, "", Find.RANGE, relative, step, 0, flags);
  }

  /**
   * Returns a key spec for a numkeys argument at the given position, followed directly by the keys.
   */
  public static KeySpec keyNum(int position, String flags) {
    return keyNum(position, 1, flags);
  }

  /**
   * Returns a key spec for a numkeys argument, followed by keys that are {@code step} arguments
   * apart.
   */
  public static KeySpec keyNum(int position, int step, String flags) {
    return new KeySpec(Begin.INDEX, position, "", Find.KEYNUM, 0, step, 1, flags);
  }

  /**
   * Keys after a keyword, or none without it. If a single key follows the keyword, its last
   * occurrence counts, as for options; otherwise the first one.
   *
   * @param from where the search for the keyword starts; negative: from the end, backwards
   * @param last the last key, relative to the first; negative: from the end of the arguments
   * @param limit with last -1: the fraction of the rest that is keys (2: half); 0 for all of it
   */
  public static KeySpec keyword(
      String word, int from, int last, int step, int limit, String flags) {
    String keyword = Bytes.lower(word);
    return new KeySpec(Begin.KEYWORD, from, keyword, Find.RANGE, last, step, limit, flags);
  }

  /**
   * Returns a key spec for keys whose positions cannot be described, because they depend on other
   * options or on data.
   */
  public static KeySpec unknown(String flags) {
    return new KeySpec(Begin.UNKNOWN, 0, "", Find.UNKNOWN, 0, 0, 0, flags);
  }

  /** Whether the arguments are keys, not channels that are only routed like keys. */
  public boolean isKey() {
    return !flags.contains("NOT_KEY");
  }

  /** Whether COMMAND INFO's first, last and step describe the keys. */
  boolean isPlainRange() {
    return begin == Begin.INDEX && find == Find.RANGE && limit == 0;
  }

  /**
   * Reports the positions of the keys.
   *
   * @return false when the arguments do not match the spec: an invalid number of keys, or a missing
   *     key
   */
  boolean positions(Arguments arguments, Positions to) {
    int argc = arguments.argc();
    int first = beginIndex;
    if (begin == Begin.KEYWORD) {
      first = keywordPosition(arguments);
      if (first < 0) {
        return true;
      }
    }
    return switch (find) {
      case RANGE -> {
        int end = last >= 0 ? first + last : argc + last;
        if (limit > 1) {
          end = first + (argc - first) / limit + last;
        }
        for (int i = first; i <= end && i < argc; i += step) {
          to.key(i);
        }
        yield first <= end && end < argc;
      }
      case KEYNUM -> {
        int at = first + last;
        if (at >= argc || !arguments.isLong(at)) {
          yield false;
        }
        long count = arguments.longAt(at);
        int begins = first + limit;
        if (count < 1 || count > (argc - begins + step - 1) / step) {
          yield false;
        }
        for (int i = 0; i < count; i++) {
          to.key(begins + i * step);
        }
        yield true;
      }
      case UNKNOWN -> true;
    };
  }

  private int keywordPosition(Arguments arguments) {
    if (beginIndex >= 0) {
      boolean option = last == 0;
      int found = -1;
      for (int i = beginIndex; i < arguments.argc() - 1 && (option || found < 0); i++) {
        if (arguments.is(i, keyword)) {
          found = ++i;
        }
      }
      return found;
    } else {
      for (int i = arguments.argc() + beginIndex; i > 0; i--) {
        if (arguments.is(i, keyword)) {
          return i + 1;
        }
      }
    }
    return -1;
  }
}
