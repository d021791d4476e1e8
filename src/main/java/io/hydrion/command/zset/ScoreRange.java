package io.hydrion.command.zset;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.store.zset.SortedSetValue;
import io.hydrion.util.text.DoubleText;
import org.jspecify.annotations.Nullable;

/**
 * A range of a sorted set as in ZRANGE and similar commands: two bounds after the key, then
 * options. Ranges of scores and members are converted to ranges of ranks.
 */
final class ScoreRange {
  /** Whether a range's bounds are ranks, scores or members (BYLEX). */
  enum By {
    RANK,
    SCORE,
    MEMBER
  }

  /** The direction of a range. ANY means forward unless the REV option is given. */
  enum Direction {
    ANY,
    FORWARD,
    REVERSE
  }

  private static final long NO_LIMIT = -1;

  private final Request request;
  private final int key;
  private @Nullable By option;
  private By by = By.RANK;
  private Direction direction;
  private boolean withScores;
  private long offset;
  private long limit = NO_LIMIT;

  // The parsed bounds: ranks or scores, and which of them are exclusive.
  private long start;
  private long stop;
  private double lowest;
  private double highest;
  private int low;
  private int high;
  private boolean isLowOpen;
  private boolean isHighOpen;

  private long first;
  private long count;

  /**
   * @param key the argument index of the sorted set's key
   * @param by the type of the bounds; null means by rank unless BYSCORE or BYLEX is given
   */
  ScoreRange(Request request, int key, @Nullable By by, Direction direction) {
    this.request = request;
    this.key = key;
    this.option = by;
    this.direction = direction;
  }

  boolean withScores() {
    return withScores;
  }

  boolean isReverse() {
    return direction == Direction.REVERSE;
  }

  /** The lowest rank in the range. */
  long first() {
    return first;
  }

  long count() {
    return count;
  }

  /** Parses the options after the bounds. */
  void readOptions(boolean scoresAllowed) {
    for (int i = key + 3; i < request.argc(); i++) {
      if (scoresAllowed && request.is(i, "withscores")) {
        withScores = true;
      } else if (request.is(i, "limit") && i + 2 < request.argc()) {
        offset = request.integer(i + 1);
        limit = request.integer(i + 2);
        i += 2;
      } else if (direction == Direction.ANY && request.is(i, "rev")) {
        direction = Direction.REVERSE;
      } else if (option == null && request.is(i, "bylex")) {
        option = By.MEMBER;
      } else if (option == null && request.is(i, "byscore")) {
        option = By.SCORE;
      } else {
        throw new CommandError(Errors.SYNTAX);
      }
    }
    if (limit != NO_LIMIT && (option == null || option == By.RANK)) {
      throw new CommandError(
          "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
    }
    if (withScores && option == By.MEMBER) {
      throw new CommandError(
          "ERR syntax error, WITHSCORES not supported in combination with BYLEX");
    }
  }

  /** Parses the range's lower and upper bound. */
  void readBounds() {
    by = option == null ? By.RANK : option;
    boolean isSwapped = isReverse() && by != By.RANK;
    low = isSwapped ? key + 2 : key + 1;
    high = isSwapped ? key + 1 : key + 2;
    isLowOpen = isOpen(low);
    isHighOpen = isOpen(high);
    if (by == By.RANK) {
      start = request.integer(low);
      stop = request.integer(high);
    } else if (by == By.SCORE) {
      lowest = score(low, isLowOpen);
      highest = score(high, isHighOpen);
      if (Double.isNaN(lowest) || Double.isNaN(highest)) {
        throw new CommandError("ERR min or max is not a float");
      }
    } else if (!isMember(low) || !isMember(high)) {
      throw new CommandError("ERR min or max not valid string range item");
    }
  }

  private int firstByte(int i) {
    return request.length(i) == 0 ? 0 : request.bytes(i)[request.offset(i)];
  }

  private boolean isOpen(int i) {
    return firstByte(i) == '(';
  }

  private double score(int i, boolean isOpen) {
    int skipped = isOpen ? 1 : 0;
    return DoubleText.parseBound(
        request.bytes(i), request.offset(i) + skipped, request.length(i) - skipped);
  }

  /** Whether an argument is a valid bound for a range of members. */
  private boolean isMember(int i) {
    return switch (firstByte(i)) {
      case '(', '[' -> true;
      case '+', '-' -> request.length(i) == 1 || request.bytes(i)[request.offset(i) + 1] == 0;
      default -> false;
    };
  }

  /** Determines the range's ranks in a sorted set. */
  void resolve(SortedSetValue set) {
    long size = set.size();
    if (by == By.RANK) {
      long from = Math.max(start < 0 ? start + size : start, 0);
      long to = Math.min(stop < 0 ? stop + size : stop, size - 1);
      first = isReverse() ? size - 1 - to : from;
      count = from > to ? 0 : to - from + 1;
      return;
    }
    first = size == 0 ? 0 : countBelow(set, low, lowest, isLowOpen);
    long end = first == size ? size : countBelow(set, high, highest, !isHighOpen);
    count = Math.max(end - first, 0);
    applyLimit();
  }

  private long countBelow(SortedSetValue set, int i, double score, boolean includesBound) {
    if (by == By.SCORE) {
      return set.countBelow(score, includesBound);
    }
    return switch (firstByte(i)) {
      case '-' -> 0;
      case '+' -> set.size();
      default ->
          set.countBelow(
              request.buffer(i), request.offset(i) + 1, request.length(i) - 1, includesBound);
    };
  }

  private void applyLimit() {
    long skipped = offset < 0 ? count : Math.min(offset, count);
    long wanted = limit < 0 ? count - skipped : Math.min(limit, count - skipped);
    first += isReverse() ? count - skipped - wanted : skipped;
    count = wanted;
  }
}
