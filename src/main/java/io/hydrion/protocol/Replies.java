package io.hydrion.protocol;

import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/** Inspects encoded replies without decoding them: finds where they end, and reads errors. */
public final class Replies {
  private Replies() {}

  /**
   * Whether bytes contain at most one reply, which is complete: each container has as many elements
   * as it announces. Push messages may surround it.
   *
   * @param several whether there may be more than one reply
   */
  public static boolean areWhole(byte[] a, int from, int end, boolean several) {
    int count = 0;
    for (int at = from; at < end; ) {
      count += a[at] == '>' ? 0 : 1;
      at = end(a, at, end);
      if (at < 0) {
        return false;
      }
    }
    return several || count <= 1;
  }

  /** The offset after the reply at an offset; -1 when it is incomplete. */
  public static int end(byte[] a, int from, int end) {
    return new Scanner().end(a, from, end);
  }

  /** Finds the ends of replies that arrive in pieces, without reading their elements twice. */
  public static final class Scanner {
    private int scanned;
    private long open = 1;

    /**
     * The offset after the reply at an offset; -1 when it is incomplete. In that case the next call
     * must be for the same reply, which may have moved.
     */
    public int end(byte[] a, int from, int end) {
      for (; open > 0; open--) {
        int at = from + scanned;
        int lineEnd = Bytes.indexOf(a, at, end, '\r');
        if (lineEnd < 0) {
          return -1;
        }
        long more =
            switch (a[at]) {
              case '*', '~', '>' -> Math.max(0, length(a, at, lineEnd));
              case '%' -> 2 * length(a, at, lineEnd);
              // A RESP3 attribute is followed by the reply that it annotates.
              case '|' -> 2 * length(a, at, lineEnd) + 1;
              default -> 0;
            };
        boolean isText = a[at] == '$' || a[at] == '=' || a[at] == '!';
        long textLength = isText ? length(a, at, lineEnd) : -1;
        long next = lineEnd + 2 + (textLength < 0 ? 0 : textLength + 2);
        if (next > end) {
          return -1;
        }
        scanned = (int) next - from;
        open += more;
      }
      int after = from + scanned;
      scanned = 0;
      open = 1;
      return after;
    }
  }

  private static long length(byte[] a, int at, int lineEnd) {
    return Bytes.parseLong(a, at + 1, lineEnd - at - 1);
  }

  /** Whether an error reply begins with a code, such as MOVED. */
  public static boolean hasCode(byte[] reply, String code) {
    int end = code.length() + 1;
    return reply.length > end
        && reply[end] == ' '
        && Bytes.equalIgnoreCase(reply, 1, code.length(), Bytes.lower(code));
  }

  /** The text of a one-line error reply of the given length; null for any other reply. */
  public static @Nullable String errorText(byte[] reply, int length) {
    return reply[0] == '-' ? Bytes.string(reply, 1, length - 3) : null;
  }
}
