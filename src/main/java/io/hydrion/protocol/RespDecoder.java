package io.hydrion.protocol;

import io.hydrion.util.Bytes;
import io.hydrion.util.text.QuotedWords;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Splits the bytes of a connection into commands: RESP arrays of bulk strings, and inline commands,
 * as specified at redis.io/docs/reference/protocol-spec, with Redis's limits and error messages.
 */
public final class RespDecoder {
  /*
   * A whole read is parsed in one pass, and the arguments stay in place: the batch gets their
   * offsets. When the bytes end in the middle of a command, the parser's state is kept here,
   * relative to the command's first byte; the caller keeps the bytes and passes them again at the
   * start of the next call, followed by more. So no byte is parsed twice, however small the reads
   * and however long the command, and nothing is allocated by a length that a client declares: the
   * argument arrays grow with the arguments received.
   *
   * The caller may "detach" an incomplete argument, receiving it into a separate buffer. It then
   * counts as empty in the input, however often its command is parsed, until the caller releases
   * it.
   */

  private static final int LINE_MAX = 64 * 1024;
  private static final int UNAUTHENTICATED_ARGUMENTS_MAX = 10;
  private static final int UNAUTHENTICATED_BULK_MAX = 16 * 1024;

  /** The upper bound on a bulk string's length, given by the maximum size of a Java array. */
  private static final int BULK_MAX = Integer.MAX_VALUE - 1024;

  private static final int KEPT_OPEN_MAX = 1024;

  /**
   * The maximum extra buffer space after a large argument, for data that arrives in the same read
   * as its end.
   */
  private static final int TRAILING_MAX = 256 * 1024;

  private long bulkLengthMax = 512L << 20;
  private boolean authenticated = true;

  /** How many arguments the incomplete command still lacks; 0 when there is none. */
  private int remaining;

  /** The length of the bulk string whose header has been parsed, or -1. */
  private int bulkLength = -1;

  /** Where parsing resumes, relative to the first byte of the incomplete command. */
  private int resume;

  /**
   * How far the incomplete line has been scanned for its terminator, relative to the command's
   * first byte.
   */
  private int searched;

  private int[] openOffsets = {};
  private int[] openLengths = {};
  private int open;
  private @Nullable String error;

  /** The original inline command, when its arguments have been unescaped in place. */
  private byte @Nullable [] line;

  private int lineStart;

  /**
   * The first command's large arguments that were received into separate buffers, by argument
   * index. A null value means that the argument was dropped for lack of memory.
   */
  private final Map<Integer, @Nullable LargeArgument> detached = new HashMap<>();

  private boolean hasDetached;

  /** Sets the limit on one argument (proto-max-bulk-len), in bytes. */
  public void setBulkLengthMax(long bytes) {
    bulkLengthMax = bytes;
  }

  /** Limits unauthenticated clients to short commands with few arguments. */
  public void setAuthenticated(boolean value) {
    authenticated = value;
  }

  /** Whether the client has logged in, or did not need to for its latest input. */
  public boolean isAuthenticated() {
    return authenticated;
  }

  /** The protocol error that ended decoding, without its ERR; null when there is none. */
  public @Nullable String error() {
    return error;
  }

  /**
   * Returns the memory used to index the arguments of the partly received command, here and in its
   * batch. For short arguments, this exceeds their own size. Other threads get an approximate
   * value.
   */
  public long memory() {
    return open <= KEPT_OPEN_MAX ? 0 : 8L * Integer.BYTES * open;
  }

  /** Returns the number of fully parsed arguments of the partly received command. */
  public int openArguments() {
    return open;
  }

  /**
   * Returns the declared length of the partly received command up to the end of its current
   * argument, or 0 if no argument is in progress.
   */
  public long declaredLength() {
    return bulkLength < 0 ? 0 : (long) resume + inStream(open, bulkLength) + 2;
  }

  /** Returns whether the input ended in the middle of a command, after its array header. */
  public boolean isWithinCommand() {
    return remaining > 0;
  }

  /**
   * Returns the declared length of the argument being received; 0 if there is none, if it is the
   * command name, or if it goes into a separate buffer.
   */
  public int awaitedLength() {
    return bulkLength < 0 || open == 0 ? 0 : inStream(open, bulkLength);
  }

  /** Returns the offset of the argument being received, relative to the start of its command. */
  public int awaitedOffset() {
    return resume;
  }

  /**
   * Records that the argument being received goes into a separate buffer, bypassing the decoder. In
   * later calls, its command must come first and be decoded alone.
   *
   * @param argument the separate buffer, or null if there is no memory for the argument
   */
  public void detach(@Nullable LargeArgument argument) {
    detached.put(open, argument);
    hasDetached = true;
  }

  /**
   * Returns whether the first command has large arguments that were received into separate buffers.
   */
  public boolean hasDetached() {
    return hasDetached;
  }

  /**
   * Returns whether a large argument was dropped for lack of memory, so that its command cannot
   * run.
   */
  public boolean hasDropped() {
    return hasDetached && detached.containsValue(null);
  }

  /**
   * Returns the separately buffered argument at an index of the first command, or null if that
   * argument is in the normal input.
   */
  public @Nullable LargeArgument detached(int position) {
    return detached.get(position);
  }

  /**
   * Releases the separately buffered large arguments, after their command has run or been
   * discarded.
   */
  public void releaseDetached() {
    detached.values().stream().filter(Objects::nonNull).forEach(each -> each.span().release());
    detached.clear();
    hasDetached = false;
  }

  private int inStream(int position, int length) {
    return hasDetached && detached.containsKey(position) ? 0 : length;
  }

  /**
   * The length for a buffer that has to grow. It aims for the end of a large argument, but is never
   * more than four times what has arrived.
   *
   * @param before how many bytes precede the incomplete command
   * @param received how many bytes the buffer has to hold now
   */
  public long bufferLength(int before, long received) {
    long end = before + declaredLength();
    if (bulkLength < end / 2 || end < received) {
      return received + received / 2;
    }
    long length = end + Math.min(end / 16, TRAILING_MAX);
    while (length > 4 * received) {
      length = (length + 3) / 4;
    }
    return length;
  }

  /**
   * Returns whether decoding stopped early after an inline command that was unescaped in place,
   * whose bytes may need to be restored.
   */
  public boolean endedEarly() {
    return line != null;
  }

  /**
   * Undoes the in-place unescaping of the last inline command, so that the input can be decoded
   * again.
   */
  public void restore(byte[] a) {
    byte[] changed = line;
    if (changed != null) {
      System.arraycopy(changed, 0, a, lineStart, changed.length);
      line = null;
    }
  }

  /**
   * Discards the state of the incomplete command and of an error after it, so that the bytes can be
   * passed again.
   */
  public void reset() {
    error = null;
    remaining = 0;
    bulkLength = -1;
    resume = 0;
    searched = 0;
    forgetOpen();
  }

  private void forgetOpen() {
    open = 0;
    if (openOffsets.length > KEPT_OPEN_MAX) {
      openOffsets = new int[0];
      openLengths = new int[0];
    }
  }

  /**
   * Adds the commands in the range to the batch until the bytes end, the batch is full, {@code
   * commandsMax} are in it or an error is met.
   *
   * @return the offset after the last complete command: the bytes from there on must be passed
   *     again
   */
  public int decode(byte[] a, int from, int end, CommandBatch batch, int commandsMax) {
    int start = from;
    int limit = Math.min(commandsMax, CommandBatch.COMMANDS_MAX);
    if (line != null) {
      line = null;
    }
    while (start < end && error == null && batch.count() < limit && line == null) {
      int next;
      if (remaining == 0 && a[start] != '*') {
        next = inline(a, start, end, batch);
      } else {
        next = multibulk(a, start, end, batch);
      }
      if (next < 0) {
        break;
      }
      start = next;
    }
    return start;
  }

  /**
   * Adds the first command in the range to the batch, if it is a complete and valid RESP array.
   * Leaves the bytes unchanged, and resets this decoder.
   */
  public void peek(byte[] a, int from, int end, CommandBatch batch) {
    if (from < end && a[from] == '*' && multibulk(a, from, end, batch) < 0) {
      batch.dropOpenArguments();
      reset();
    }
  }

  /**
   * Takes the place of {@link #decode} for a whole read that is a single command, if another
   * decoder has {@linkplain #peek peeked} at it, and this one's limits cannot refuse it.
   *
   * @return the command's former position in the batch, or -1 if the read must be decoded
   */
  public int reuse(byte[] a, int from, int end, CommandBatch batch) {
    line = null;
    return authenticated && end - from <= bulkLengthMax ? batch.reuse(a, end) : -1;
  }

  /** Parses an array of bulk strings; -1 when it is incomplete or invalid. */
  private int multibulk(byte[] a, int start, int end, CommandBatch batch) {
    int at = start + resume;
    boolean resumed = remaining != 0;
    int missing = remaining;
    if (!resumed) {
      long count = shortCount(a, at, end, '*');
      int cr = at + (count < 10 ? 2 : 3);
      if (count < 0) {
        cr = lineEnd(a, start, at, end, '\r', "too big mbulk count string");
        if (cr < 0) {
          return -1;
        }
        count = number(a, at + 1, cr);
      }
      if (count == NOT_A_NUMBER || count > Integer.MAX_VALUE) {
        return fail("invalid multibulk length");
      }
      if (count > UNAUTHENTICATED_ARGUMENTS_MAX && !authenticated) {
        return fail("unauthenticated multibulk length");
      }
      at = cr + 2;
      if (count <= 0) {
        return at;
      }
      missing = (int) count;
    }
    int length = bulkLength;
    while (missing > 0) {
      if (length < 0) {
        long declared = shortCount(a, at, end, '$');
        int cr = at + (declared < 10 ? 2 : 3);
        if (declared < 0) {
          cr = lineEnd(a, start, at, end, '\r', "too big bulk count string");
          if (cr < 0) {
            return suspend(start, at, missing, -1, batch, resumed);
          }
          if (a[at] != '$') {
            return fail("expected '$', got '" + (char) (a[at] & 0xff) + "'");
          }
          declared = number(a, at + 1, cr);
        }
        if (declared == NOT_A_NUMBER
            || declared < 0
            || declared > bulkLengthMax
            || declared > BULK_MAX) {
          return fail("invalid bulk length");
        }
        if (declared > UNAUTHENTICATED_BULK_MAX && !authenticated) {
          return fail("unauthenticated bulk length");
        }
        at = cr + 2;
        length = (int) declared;
      }
      int present = hasDetached ? inStream(resumed ? open : batch.openArguments(), length) : length;
      if (end - at - 2 < present) {
        return suspend(start, at, missing, length, batch, resumed);
      }
      if (resumed) {
        addOpen(at - start, length);
      } else {
        batch.addArgument(at, length);
      }
      at += present + 2;
      length = -1;
      missing--;
    }
    if (resumed) {
      for (int i = 0; i < open; i++) {
        batch.addArgument(start + openOffsets[i], openLengths[i]);
      }
      reset();
    }
    batch.endCommand(at);
    return at;
  }

  private void addOpen(int offset, int length) {
    if (open == openOffsets.length) {
      int grown = Math.max(16, open * 2);
      openOffsets = Arrays.copyOf(openOffsets, grown);
      openLengths = Arrays.copyOf(openLengths, grown);
    }
    openOffsets[open] = offset;
    openLengths[open++] = length;
  }

  private int suspend(
      int start, int at, int missing, int length, CommandBatch batch, boolean resumed) {
    if (!resumed) {
      for (int i = 0, first = batch.first(batch.count()); i < batch.openArguments(); i++) {
        addOpen(batch.offsets()[first + i] - start, batch.lengths()[first + i]);
      }
      batch.dropOpenArguments();
    }
    remaining = missing;
    bulkLength = length;
    resume = at - start;
    return -1;
  }

  private int inline(byte[] a, int start, int end, CommandBatch batch) {
    int newline = lineEnd(a, start, start, end, '\n', "too big inline request");
    if (newline < 0) {
      return -1;
    }
    int lineEnd = newline > start && a[newline - 1] == '\r' ? newline - 1 : newline;
    if (QuotedWords.hasQuote(a, start, lineEnd)) {
      line = Bytes.copy(a, start, lineEnd - start);
      lineStart = start;
    }
    if (!QuotedWords.split(a, start, lineEnd, batch::addArgument)) {
      batch.dropOpenArguments();
      return fail("unbalanced quotes in request");
    }
    if (batch.openArguments() > 0) {
      batch.endCommand(newline + 1);
    }
    return newline + 1;
  }

  /**
   * The offset of the byte that ends the line at an offset; -1 when it has not been received. As in
   * Redis, the search stops at a zero byte, and the byte after a carriage return is assumed to be a
   * line feed.
   */
  private int lineEnd(byte[] a, int start, int at, int end, char mark, String tooLong) {
    int i = Math.max(at, start + searched);
    while (i < end && a[i] != mark && a[i] != 0) {
      i++;
    }
    boolean found = i < end && a[i] == mark;
    if (found && (mark == '\n' || i + 1 < end)) {
      searched = 0;
      return i;
    }
    searched = i - start;
    if (!found && end - at > LINE_MAX) {
      fail(tooLong);
    }
    return -1;
  }

  /**
   * Quickly parses a line with a type byte, one or two digits and a carriage return; -1 for any
   * other line, which is left to {@link #lineEnd}.
   */
  private int shortCount(byte[] a, int at, int end, char mark) {
    if (end - at <= 4 || a[at] != mark || searched != 0) {
      return -1;
    }
    int first = a[at + 1] - '0';
    if (first < 0 || first > 9) {
      return -1;
    }
    if (a[at + 2] == '\r') {
      return first;
    }
    int second = a[at + 2] - '0';
    return first == 0 || second < 0 || second > 9 || a[at + 3] != '\r' ? -1 : first * 10 + second;
  }

  private static final long NOT_A_NUMBER = Long.MIN_VALUE;

  private static long number(byte[] a, int from, int to) {
    int n = to - from;
    // The protocol treats all negative lengths alike, so map them to -1.
    return Bytes.isLong(a, from, n) ? Math.max(-1, Bytes.parseLong(a, from, n)) : NOT_A_NUMBER;
  }

  private int fail(String message) {
    error = "Protocol error: " + message;
    return -1;
  }
}
