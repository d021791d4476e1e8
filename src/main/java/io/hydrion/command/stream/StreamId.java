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

  /** The largest unsigned value of either part of a stream ID. */
  static final long HIGHEST = -1;

  long ms;
  long seq;

  /** Whether the ID has the form {@code ms-*}, so that the server chooses the sequence number. */
  boolean isOpen;

  private long number;

  /** Parses an argument as a stream ID. The special IDs {@code +} and {@code -} are rejected. */
  void parse(Request request, int i) {
    if (!isId(request, i)) {
      throw new CommandError(INVALID);
    }
  }

  /** Parses an argument as a stream ID, also accepting {@code ms-*}. */
  void parseOpen(Request request, int i) {
    if (!read(request.bytes(i), request.offset(i), request.length(i), 0, false, true)) {
      throw new CommandError(INVALID);
    }
  }

  /**
   * Parses an argument as a stream ID, accepting {@code +} and {@code -} as the highest and lowest
   * ID.
   */
  void parseAny(Request request, int i) {
    if (!read(request.bytes(i), request.offset(i), request.length(i), 0, true, false)) {
      throw new CommandError(INVALID);
    }
  }

  /**
   * Throws unless all arguments from {@code first} (inclusive) to {@code end} (exclusive) are valid
   * stream IDs.
   */
  static void checkIds(Request request, int first, int end) {
    StreamId id = new StreamId();
    for (int i = first; i < end; i++) {
      id.parse(request, i);
    }
  }

  /**
   * Tries to parse an argument as a stream ID other than {@code +} or {@code -}, and returns
   * whether that succeeded.
   */
  boolean isId(Request request, int i) {
    return read(request.bytes(i), request.offset(i), request.length(i), 0, false, false);
  }

  /** Parses the start of an ID range. A leading "(" makes it exclusive. */
  void parseStart(Request request, int i) {
    parseBound(request, i, true);
  }

  /** Parses the end of an ID range. A leading "(" makes it exclusive. */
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

  /** Advances to the next stream ID. Returns false if it wraps from the highest ID to 0-0. */
  boolean increment() {
    seq++;
    if (seq == 0) {
      ms++;
    }
    return (ms | seq) != 0;
  }

  /** Steps back to the previous stream ID. Returns false if it wraps from 0-0 to the highest ID. */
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
