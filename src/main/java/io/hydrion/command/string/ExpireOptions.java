package io.hydrion.command.string;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.store.Partition;

/** The options of SET, MSETEX and GETEX: an expiry, and a condition for writing. */
final class ExpireOptions {
  /*
   * The parsed options are packed into a long, so that a SET with an expiry allocates nothing: 13
   * bits of flags, 19 bits for the argument index of the comparison value, and 32 bits for the
   * argument index of the time.
   */
  static final int IF_MISSING = 1;
  static final int IF_PRESENT = 1 << 1;
  static final int GET_OLD = 1 << 2;
  static final int KEEP = 1 << 3;
  static final int PERSIST = 1 << 4;
  static final int SECONDS = 1 << 5;
  static final int MILLIS = 1 << 6;
  static final int AT_SECONDS = 1 << 7;
  static final int AT_MILLIS = 1 << 8;
  static final int IF_EQUAL = 1 << 9;
  static final int IF_OTHER = 1 << 10;
  static final int IF_DIGEST = 1 << 11;
  static final int IF_OTHER_DIGEST = 1 << 12;

  private static final int OPERAND_SHIFT = 13;
  private static final int OPERAND_MAX = (1 << Integer.SIZE - OPERAND_SHIFT) - 1;

  private static final int TIME = SECONDS | MILLIS | AT_SECONDS | AT_MILLIS;
  private static final int COMPARISONS = IF_EQUAL | IF_OTHER | IF_DIGEST | IF_OTHER_DIGEST;

  /** The parse result for invalid options. */
  static final long MALFORMED = -1;

  private ExpireOptions() {}

  /** Parses the options of SET, after the value. */
  static long ofSet(Request request) {
    return ofWrite(request, 3, true);
  }

  /** Parses the options of MSETEX, starting at argument {@code from}. */
  static long ofSetMany(Request request, int from) {
    return ofWrite(request, from, false);
  }

  private static long ofWrite(Request request, int from, boolean readsOld) {
    long options = 0;
    for (int i = from; i < request.argc() && options != MALFORMED; i++) {
      int comparison = readsOld ? ValueComparison.kind(request, i) : 0;
      if (request.is(i, "nx")) {
        options = add(options, IF_MISSING, IF_PRESENT | COMPARISONS);
      } else if (request.is(i, "xx")) {
        options = add(options, IF_PRESENT, IF_MISSING | COMPARISONS);
      } else if (readsOld && request.is(i, "get")) {
        options = add(options, GET_OLD, 0);
      } else if (request.is(i, "keepttl")) {
        options = add(options, KEEP, TIME);
      } else if (comparison != 0) {
        options = addComparison(request, ++i, options, comparison);
      } else {
        options = addTime(request, ++i, options, KEEP);
      }
    }
    return options;
  }

  /** Parses the options of GETEX, after the key. */
  static long ofGet(Request request) {
    long options = 0;
    for (int i = 2; i < request.argc() && options != MALFORMED; i++) {
      if (request.is(i, "persist")) {
        options = add(options, PERSIST, TIME);
      } else {
        options = addTime(request, ++i, options, PERSIST);
      }
    }
    return options;
  }

  private static long add(long options, int flag, int excluded) {
    return (options & excluded) != 0 ? MALFORMED : options | flag;
  }

  /** Adds a condition such as IFEQ, whose value is argument {@code i}, to the packed options. */
  private static long addComparison(Request request, int i, long options, int kind) {
    int excluded = IF_MISSING | IF_PRESENT | COMPARISONS & ~kind;
    if (i >= request.argc() || i > OPERAND_MAX || (options & excluded) != 0) {
      return MALFORMED;
    }
    long others = options & ~((long) OPERAND_MAX << OPERAND_SHIFT);
    return others | kind | (long) i << OPERAND_SHIFT;
  }

  /** Extracts the comparison flag (such as IFEQ) from the packed options; 0 if there is none. */
  static int comparison(long options) {
    return (int) options & COMPARISONS;
  }

  /** The position of the argument to compare the old value with. */
  static int operand(long options) {
    return (int) (options >>> OPERAND_SHIFT) & OPERAND_MAX;
  }

  /** Adds an expiry option such as EX, whose time is argument {@code i}, to the packed options. */
  private static long addTime(Request request, int i, long options, int excluded) {
    int unit = unit(request, i - 1);
    if (unit == 0 || i >= request.argc() || (options & (excluded | TIME & ~unit)) != 0) {
      return MALFORMED;
    }
    return options & 0xffff_ffffL | unit | (long) i << 32;
  }

  /**
   * Returns the time unit flag for an argument that is EX, PX, EXAT or PXAT, or 0 for any other
   * argument.
   */
  static int unit(Request request, int i) {
    if (request.is(i, "ex")) {
      return SECONDS;
    }
    if (request.is(i, "px")) {
      return MILLIS;
    }
    if (request.is(i, "exat")) {
      return AT_SECONDS;
    }
    return request.is(i, "pxat") ? AT_MILLIS : 0;
  }

  static boolean hasTime(long options) {
    return (options & TIME) != 0;
  }

  /** Whether the time is a Unix time, not relative to now. */
  static boolean isAbsolute(long options) {
    return (options & (AT_SECONDS | AT_MILLIS)) != 0;
  }

  /** The expiry that the options define, in ms since the epoch. */
  static long deadline(Request request, long options) {
    return deadline(request, (int) (options >>> 32), (int) options & TIME);
  }

  /**
   * Parses argument {@code i} as a time in the given unit, and returns the expiry in milliseconds
   * since the epoch.
   */
  static long deadline(Request request, int i, int unit) {
    long time = request.integer(i);
    boolean seconds = (unit & (SECONDS | AT_SECONDS)) != 0;
    if (time > 0 && (!seconds || time <= Long.MAX_VALUE / 1000)) {
      time *= seconds ? 1000 : 1;
      if ((unit & (SECONDS | MILLIS)) != 0) {
        time += request.now();
      }
      if (time > 0) {
        return Math.min(time, Partition.NEVER - 1);
      }
    }
    throw new CommandError(Errors.invalidExpire(request.command().name()));
  }
}
