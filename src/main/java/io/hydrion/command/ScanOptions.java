package io.hydrion.command;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.GivenOptions;
import io.hydrion.util.Slots;
import org.jspecify.annotations.Nullable;

/** The cursor and options of SCAN, SSCAN, HSCAN and ZSCAN, and the limits of a call. */
public final class ScanOptions {
  /** What is scanned, which determines the options allowed. */
  public enum Of {
    KEYS,
    CLUSTER_KEYS,
    FIELDS,
    MEMBERS,
    SCORED_MEMBERS
  }

  /** The limit for COUNT: about the maximum number of keys or elements that a call scans. */
  public static final int COUNT_MAX = 10_000;

  /** A scan call returns once it has collected this many bytes, regardless of COUNT. */
  public static final int REPLY_BYTES = 4 << 20;

  private static final int DEFAULT_COUNT = 10;

  private final Request request;
  private final Of what;
  private final int cursorAt;
  private final MatchPattern pattern = new MatchPattern();
  private long count = DEFAULT_COUNT;
  private @Nullable String type;
  private boolean noValues;
  private int slot = -1;

  /**
   * @param cursorAt the argument index of the cursor, which the scan options follow
   */
  public ScanOptions(Request request, Of what, int cursorAt) {
    this.request = request;
    this.what = what;
    this.cursorAt = cursorAt;
  }

  /** Throws unless the cursor argument is valid. */
  public void checkCursor() {
    if (!isCursor()) {
      throw new CommandError("ERR invalid cursor");
    }
  }

  /** Parses the scan options that follow the cursor, such as MATCH and COUNT. */
  public void read() {
    String error = null;
    // The commands of Redis let the last value of an option win.
    GivenOptions given = what == Of.CLUSTER_KEYS ? new GivenOptions() : null;
    for (int i = cursorAt + 1; i < request.argc() && error == null; i++) {
      boolean hasValue = i + 1 < request.argc();
      if (given != null) {
        given.add(request.text(i, GivenOptions.NAME_MAX));
      }
      if (hasValue && request.is(i, "count")) {
        error = readCount(++i);
      } else if (hasValue && request.is(i, "match")) {
        i++;
        pattern.set(request.bytes(i), request.offset(i), request.length(i));
      } else if (hasValue
          && (what == Of.KEYS || what == Of.CLUSTER_KEYS)
          && request.is(i, "type")) {
        type = request.text(++i);
      } else if (hasValue && what == Of.CLUSTER_KEYS && request.is(i, "slot")) {
        error = readSlot(++i);
      } else if (request.is(i, "novalues")) {
        error = what == Of.FIELDS ? null : "ERR NOVALUES option can only be used in HSCAN";
        noValues = true;
      } else if (what == Of.SCORED_MEMBERS && request.is(i, "noscores")) {
        noValues = true;
      } else {
        error = Errors.SYNTAX;
      }
    }
    if (error != null) {
      throw new CommandError(error);
    }
  }

  private @Nullable String readCount(int i) {
    if (!request.isLong(i)) {
      return Errors.NOT_INTEGER;
    }
    count = request.longAt(i);
    return count < 1 ? Errors.SYNTAX : null;
  }

  private @Nullable String readSlot(int i) {
    if (!request.isLong(i) || request.longAt(i) < 0 || request.longAt(i) >= Slots.COUNT) {
      return Errors.BAD_SLOT;
    }
    slot = (int) request.longAt(i);
    return null;
  }

  /** The only slot to scan; -1 for all. */
  public int slot() {
    return slot;
  }

  public MatchPattern pattern() {
    return pattern;
  }

  /** How many keys or elements to scan. */
  public int count() {
    return (int) Math.min(count, COUNT_MAX);
  }

  /** The type name given with the TYPE option, or null for any type. */
  public @Nullable String type() {
    return type;
  }

  /** Whether to return fields without their values, or members without their scores. */
  boolean noValues() {
    return noValues;
  }

  /**
   * Whether the argument is a valid cursor for Redis: a non-negative integer, or anything else that
   * strtoull accepts completely, up to a zero byte.
   */
  private boolean isCursor() {
    if (request.isLong(cursorAt)) {
      return request.longAt(cursorAt) >= 0;
    }
    byte[] a = request.bytes(cursorAt);
    int at = request.offset(cursorAt);
    int end = at;
    while (end < request.offset(cursorAt) + request.length(cursorAt) && a[end] != 0) {
      end++;
    }
    while (at < end && Character.isWhitespace(a[at])) {
      at++;
    }
    if (at < end && (a[at] == '-' || a[at] == '+')) {
      at++;
    }
    int digits = at;
    long value = 0;
    for (; at < end; at++) {
      int digit = a[at] - '0';
      if (digit < 0 || digit > 9 || isTooLarge(value, digit)) {
        return false;
      }
      value = value * 10 + digit;
    }
    return at > digits;
  }

  private static boolean isTooLarge(long value, int digit) {
    long limit = Long.divideUnsigned(-1L, 10);
    int order = Long.compareUnsigned(value, limit);
    return order > 0 || (order == 0 && digit > 5);
  }

  /** Parses the cursor argument, which {@link #checkCursor} must have validated. */
  public long cursor() {
    long value = 0;
    boolean isNegative = false;
    int from = request.offset(cursorAt);
    for (int at = from;
        at < from + request.length(cursorAt) && request.bytes(cursorAt)[at] != 0;
        at++) {
      byte b = request.bytes(cursorAt)[at];
      isNegative |= b == '-';
      value = b < '0' ? 0 : value * 10 + b - '0';
    }
    return isNegative ? -value : value;
  }
}
