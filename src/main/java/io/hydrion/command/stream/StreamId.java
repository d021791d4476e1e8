package io.hydrion.command.stream;

import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.Bytes;

/** The ID of a stream entry as clients write it: {@code ms-seq}, two unsigned numbers. */
final class StreamId {
  private static final String INVALID =
      "ERR Invalid stream ID specified as stream command argument";
  private static final String NO_START = "ERR invalid start ID for the interval";
  private static final String NO_END = "ERR invalid end ID for the interval";
  private static final int LENGTH_MAX = 127;

  /** The second half of the highest IDs. */
  static final long HIGHEST = -1;

  long ms;
  long seq;

  /** Whether the server is to choose the second half: {@code ms-*}. */
  boolean isOpen;

  private long number;

  /** Parses an argument, which may not be + or -. */
  void parse(Request request, int i) {
    if (!isId(request, i)) {
      throw new CommandError(INVALID);
    }
  }

  /** As {@link #parse}, but ms-* is allowed too. */
  void parseOpen(Request request, int i) {
    if (!read(request.bytes(i), request.offset(i), request.length(i), 0, false, true)) {
      throw new CommandError(INVALID);
    }
  }

  /** As {@link #parse}, but + and - mean the highest and the lowest ID. */
  void parseAny(Request request, int i) {
    if (!read(request.bytes(i), request.offset(i), request.length(i), 0, true, false)) {
      throw new CommandError(INVALID);
    }
  }

  /** Parses all arguments from one on, and replies with the error if one is invalid. */
  static void checkIds(Request request, int first, int end) {
    StreamId id = new StreamId();
    for (int i = first; i < end; i++) {
      id.parse(request, i);
    }
  }

  /** Parses an argument if it is an ID other than + and -. */
  boolean isId(Request request, int i) {
    return read(request.bytes(i), request.offset(i), request.length(i), 0, false, false);
  }

  /** Parses the start of an interval; "(" excludes it. */
  void parseStart(Request request, int i) {
    parseBound(request, i, true);
  }

  /** Parses the end of an interval; "(" excludes it. */
  void parseEnd(Request request, int i) {
    parseBound(request, i, false);
  }

  private void parseBound(Request request, int i, boolean isStart) {
    byte[] a = request.bytes(i);
    int off = request.offset(i);
    int len = request.length(i);
    long missing = isStart ? 0 : HIGHEST;
    boolean isExclusive = len > 1 && a[off] == '(';
    boolean isId =
        isExclusive
            ? read(a, off + 1, len - 1, missing, false, false)
            : read(a, off, len, missing, true, false);
    if (!isId) {
      throw new CommandError(INVALID);
    }
    if (isExclusive && !(isStart ? increment() : decrement())) {
      throw new CommandError(isStart ? NO_START : NO_END);
    }
  }

  /** Moves to the next ID; from the highest one to 0-0, and returns false. */
  boolean increment() {
    seq++;
    if (seq == 0) {
      ms++;
    }
    return (ms | seq) != 0;
  }

  /** Moves to the previous ID; from 0-0 to the highest one, and returns false. */
  boolean decrement() {
    boolean isLowest = (ms | seq) == 0;
    seq--;
    if (seq == HIGHEST) {
      ms--;
    }
    return !isLowest;
  }

  boolean isHighest() {
    return (ms & seq) == HIGHEST;
  }

  private boolean read(byte[] a, int off, int len, long missing, boolean extremes, boolean open) {
    isOpen = false;
    if (len > LENGTH_MAX) {
      return false;
    }
    int zero = Bytes.indexOf(a, off, off + len, '\0');
    int end = zero < 0 ? off + len : zero;
    if (end - off == 1 && (a[off] == '-' || a[off] == '+')) {
      ms = a[off] == '-' ? 0 : HIGHEST;
      seq = ms;
      return extremes;
    }
    int dash = Bytes.indexOf(a, off, end, '-');
    if (!readNumber(a, off, dash < 0 ? end : dash)) {
      return false;
    }
    ms = number;
    if (dash < 0) {
      seq = missing;
      return true;
    }
    if (open && end - dash == 2 && a[dash + 1] == '*') {
      seq = 0;
      isOpen = true;
      return true;
    }
    if (!readNumber(a, dash + 1, end)) {
      return false;
    }
    seq = number;
    return true;
  }

  private boolean readNumber(byte[] a, int from, int to) {
    if (!Bytes.isUnsigned(a, from, to - from)) {
      return false;
    }
    number = Bytes.parseUnsigned(a, from, to - from);
    return true;
  }
}
