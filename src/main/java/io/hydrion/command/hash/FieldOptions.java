package io.hydrion.command.hash;

import io.hydrion.execution.Effects;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.store.Partition;
import io.hydrion.store.hash.HashValue;
import org.jspecify.annotations.Nullable;

/** Arguments of the commands for the expiry of hash fields. */
final class FieldOptions {

  /** The latest possible expiry of a field. */
  private static final long LAST = (1L << 46) - 1;

  /** The condition for setting the expiry of a field. */
  enum Condition {
    NONE,
    NX,
    XX,
    GT,
    LT;

    /** A field without an expiry counts as expiring later than any other. */
    boolean allows(long old, long at) {
      return switch (this) {
        case NONE -> true;
        case NX -> old == Partition.NEVER;
        case XX -> old != Partition.NEVER;
        case GT -> old < at;
        case LT -> old > at;
      };
    }
  }

  /** The form of an expiry time: relative or absolute, in seconds or milliseconds. */
  enum Unit {
    EX("ex"),
    PX("px"),
    EXAT("exat"),
    PXAT("pxat");

    private final String word;

    Unit(String word) {
      this.word = word;
    }

    boolean isSeconds() {
      return this == EX || this == EXAT;
    }

    boolean isFromNow() {
      return this == EX || this == PX;
    }
  }

  private static final Unit[] UNITS = Unit.values();

  private FieldOptions() {}

  /** Parses an expiry time argument, and returns it in milliseconds since the epoch. */
  static long time(Request request, int i, Unit unit) {
    long time = request.integer(i);
    if (time < 0) {
      throw new CommandError("ERR invalid expire time, must be >= 0");
    }
    int millis = unit.isSeconds() ? 1000 : 1;
    long base = unit.isFromNow() ? request.now() : 0;
    if (time > LAST / millis || time * millis > LAST - base) {
      throw new CommandError(Errors.invalidExpire(request.command().fullName()));
    }
    return time * millis + base;
  }

  static Condition condition(Request request, int i) {
    if (request.is(i, "nx")) {
      return Condition.NX;
    }
    if (request.is(i, "xx")) {
      return Condition.XX;
    }
    if (request.is(i, "gt")) {
      return Condition.GT;
    }
    return request.is(i, "lt") ? Condition.LT : Condition.NONE;
  }

  /**
   * Validates {@code FIELDS numfields} at argument {@code i}, and returns the index of the first
   * field.
   */
  static int fields(Request request, int i, String notPositive) {
    if (i + 1 >= request.argc()) {
      throw new CommandError(Errors.wrongArity(request.command().name()));
    } else if (!request.is(i, "fields")) {
      throw new CommandError(
          "ERR Mandatory argument FIELDS is missing or not at the right position");
    } else if (!request.isLong(i + 1) || request.longAt(i + 1) < 1) {
      throw new CommandError(notPositive);
    } else if (request.longAt(i + 1) != request.argc() - i - 2) {
      throw new CommandError("ERR The `numfields` parameter must match the number of arguments");
    }
    return i + 2;
  }

  static @Nullable Unit unit(Request request, int i) {
    for (Unit unit : UNITS) {
      if (request.is(i, unit.word)) {
        return unit;
      }
    }
    return null;
  }

  /** The options of HSETEX, between the key and the fields. */
  static final class OfSet {
    /** The number of key-level conditions (NX or XX) among the options. */
    private int keyConditions;

    boolean onlyNewKey;
    boolean onlyOldKey;
    boolean onlyNew;
    boolean onlyOld;
    boolean keeps;
    long at = Partition.NEVER;

    /** The argument index of the expiry time, or 0 if there is none. */
    int timeAt;

    int first;

    /** Parses the options and the number of fields. */
    void read(Request request) {
      boolean hasTime = false;
      for (int i = 2; i < request.argc(); i++) {
        Unit unit = unit(request, i);
        if (request.is(i, "fields")) {
          readFields(request, i);
          return;
        }
        if (unit != null || request.is(i, "keepttl")) {
          if (hasTime) {
            throw new CommandError(
                "ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified");
          }
          hasTime = true;
          keeps = unit == null;
          if (unit != null) {
            readTime(request, ++i, unit);
          }
        } else if (request.is(i, "fxx") || request.is(i, "fnx")) {
          if (onlyNew || onlyOld) {
            throw new CommandError("ERR Only one of FXX or FNX arguments can be specified");
          }
          onlyNew = request.is(i, "fnx");
          onlyOld = !onlyNew;
        } else if (request.is(i, "nx") || request.is(i, "xx")) {
          keyConditions++;
          onlyNewKey |= request.is(i, "nx");
          onlyOldKey |= request.is(i, "xx");
          if (onlyNewKey && onlyOldKey) {
            throw new CommandError(Errors.SYNTAX);
          }
        } else {
          throw new CommandError("ERR unknown argument: " + request.textUpToNul(i));
        }
      }
      throw new CommandError(Errors.wrongArity(request.command().name()));
    }

    private void readTime(Request request, int i, Unit unit) {
      if (i == request.argc()) {
        throw new CommandError("ERR missing expire time");
      }
      timeAt = i;
      at = time(request, i, unit);
    }

    private void readFields(Request request, int i) {
      int rest = request.argc() - i - 2;
      if (rest >= 2 && !(request.isLong(i + 1) && isCount(request.longAt(i + 1)))) {
        throw new CommandError("ERR invalid number of fields");
      }
      if (rest < 2 || rest % 2 != 0 || request.longAt(i + 1) != rest / 2) {
        throw new CommandError(Errors.wrongArity(request.command().name()));
      }
      first = i + 2;
    }

    /**
     * Propagates HSETEX with an absolute PXAT time, and without NX and XX, which Redis does not
     * support here.
     *
     * @param isFollowed whether the caller propagates another command after this one
     */
    void logTo(Request request, boolean isFollowed) {
      if (timeAt == 0 && keyConditions == 0 && !isFollowed) {
        return; // the command is propagated unchanged
      }
      Effects effect =
          request
              .propagation()
              .effect(request.argc() - keyConditions)
              .name(request)
              .argument(request, 1);
      for (int i = 2; i < first - 2; i++) {
        if (i == timeAt - 1) {
          effect.word("PXAT").number(at);
          i++;
        } else if (!request.is(i, "nx") && !request.is(i, "xx")) {
          effect.argument(request, i);
        }
      }
      effect.arguments(request, first - 2, request.argc());
    }

    private static boolean isCount(long n) {
      return n >= 1 && n <= Integer.MAX_VALUE;
    }

    /** Whether the condition that all fields exist, or none, is met. */
    boolean allow(Request request, HashValue hash) {
      for (int i = first; (onlyNew || onlyOld) && i < request.argc(); i += 2) {
        if (HashCommands.findLive(request, hash, i) == onlyNew) {
          return false;
        }
      }
      return true;
    }
  }
}
