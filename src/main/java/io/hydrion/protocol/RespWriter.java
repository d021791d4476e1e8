package io.hydrion.protocol;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.memory.Span;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.DoubleText;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Writes replies in RESP2 or RESP3 to one growing buffer. Types that RESP2 lacks are replaced as in
 * Redis: a map by a flat array, a double and a big number by a bulk string, a null by {@code $-1}.
 */
public final class RespWriter {
  private static final int INITIAL = 256;

  /**
   * The size beyond which a full reply buffer is flushed to the {@link ReplySink}, if there is one,
   * before it is enlarged.
   */
  private static final int DRAIN_AT = 256 * 1024;

  /**
   * The minimum length of a bulk string that is offered directly to the {@link ReplySink} instead
   * of being copied into the reply buffer.
   */
  private static final int DIRECT_MIN = 32 * 1024;

  /** The largest reply buffer that is kept for reuse. Larger ones are released after use. */
  private static final int KEPT_MAX = 1024 * 1024;

  /** Space after a large value, so that the rest of its reply does not double the buffer. */
  private static final int TRAILING_BYTES = 2048;

  private static final byte[] NEWLINE = Bytes.of("\r\n");
  private static final byte[] OK = Bytes.of("+OK\r\n");
  private static final byte[] NIL2 = Bytes.of("$-1\r\n");
  private static final byte[] NIL3 = Bytes.of("_\r\n");
  private static final byte[] NIL_ARRAY = Bytes.of("*-1\r\n");

  private final LongSupplier limit;
  private byte[] buffer = new byte[INITIAL];
  private int length;
  private boolean resp3;
  private boolean muted;
  private boolean defersOverflow;
  private boolean hasOverflowed;
  private long errors;
  private long errorsTaken;
  private long drained;
  private @Nullable ReplySink sink;
  private @Nullable Consumer<String> errorListener;

  /** The memory budget that is charged for a reply buffered by {@link #collect}. */
  private Budget budget = Budget.NONE;

  /** The buffer length that has already been charged to the memory budget. */
  private long chargedLength;

  public RespWriter() {
    this(() -> Long.MAX_VALUE);
  }

  /**
   * @param limit supplies the maximum size in bytes to which the reply buffer may grow, provided
   *     that the heap has space
   */
  public RespWriter(LongSupplier limit) {
    this.limit = limit;
  }

  /**
   * Returns the RESP output of {@code step} in a pooled array.
   *
   * @param bytes the estimated length of the output
   * @throws ReplyTooLargeException if there is not enough memory
   */
  public static OwnedBytes pooled(long bytes, Consumer<RespWriter> step) {
    RespWriter out = pooled(bytes);
    step.accept(out);
    return out.finish();
  }

  /**
   * Returns a writer with a pooled buffer of about the given size. The caller writes to it and then
   * calls {@link #finish}.
   */
  public static RespWriter pooled(long bytes) {
    RespWriter out = new RespWriter();
    // Add slack, because writing an element reserves space for the longest possible header.
    long padded = bytes + 32;
    if (padded > INITIAL) {
      byte[] array =
          padded > Integer.MAX_VALUE - 128 ? null : BufferPool.tryTakeTight((int) padded);
      if (array == null) {
        throw new ReplyTooLargeException();
      }
      out.buffer = array;
    }
    return out;
  }

  /** Transfers ownership of the buffer to the caller. The writer must not be used again. */
  public OwnedBytes finish() {
    return new OwnedBytes(buffer, length, true);
  }

  public void setResp3(boolean value) {
    resp3 = value;
  }

  public boolean isResp3() {
    return resp3;
  }

  /** Sets where to drain a large buffer; without a sink it keeps growing. */
  public void setSink(@Nullable ReplySink value) {
    sink = value;
  }

  /**
   * Runs {@code step} with flushing to the sink disabled, so that its output can be rolled back.
   */
  public void withoutSink(Runnable step) {
    ReplySink outer = sink;
    sink = null;
    try {
      step.run();
    } finally {
      sink = outer;
    }
  }

  /**
   * Runs a step that writes a whole reply or nothing. The reply stays in the buffer, whose growth
   * is reserved from a budget, and it is taken back if the step throws.
   */
  public void collect(Budget from, Runnable step) {
    if (length > DRAIN_AT) {
      drain();
    }
    int start = length;
    budget = from;
    chargedLength = start;
    try {
      withoutSink(step);
    } catch (RuntimeException e) {
      length = start;
      throw e;
    } finally {
      budget = Budget.NONE;
    }
  }

  /**
   * Appends another writer's output, taking over its buffer if possible. The other writer must not
   * be used again.
   */
  public void moveFrom(RespWriter other) {
    if (length == 0 && sink == null && !muted && other.length > buffer.length) {
      buffer = other.buffer;
      length = other.length;
    } else {
      raw(other.buffer, 0, other.length);
      other.buffer = BufferPool.release(other.buffer);
    }
  }

  /** Sets a listener for the text of every error reply. */
  public void setErrorListener(@Nullable Consumer<String> value) {
    errorListener = value;
  }

  /** While muted, replies are dropped (CLIENT REPLY OFF and SKIP). */
  public void setMuted(boolean value) {
    muted = value;
  }

  public boolean isMuted() {
    return muted;
  }

  public int length() {
    return length;
  }

  /** The buffer, whose first {@link #length} bytes have been written. */
  public byte[] bytes() {
    return buffer;
  }

  /**
   * Whether error replies have been written since the last call, or since {@link #forgetErrors}.
   */
  public boolean takeErrors() {
    boolean any = errors != errorsTaken;
    errorsTaken = errors;
    return any;
  }

  /** How many errors have been written since the start. */
  public long errors() {
    return errors;
  }

  /** Makes {@link #takeErrors} ignore what has been written so far. */
  public void forgetErrors() {
    errorsTaken = errors;
  }

  /** How many bytes the sink has taken since the start. */
  public long drained() {
    return drained;
  }

  /** Passes what has been written on to the sink, if there is one. */
  public void drain() {
    if (sink != null && length > 0) {
      sink.take(buffer, length);
      drained += length;
      length = 0;
    }
  }

  public void clear() {
    length = 0;
    if (buffer.length > KEPT_MAX) {
      BufferPool.release(buffer);
      buffer = new byte[INITIAL];
    }
  }

  /**
   * Hands over what has been written, and clears the writer. A long buffer that is nearly full is
   * not copied.
   *
   * @return null, and nothing has changed, when there is no memory for the copy
   */
  public @Nullable OwnedBytes tryDetach() {
    boolean isCopied = buffer.length <= KEPT_MAX || buffer.length > BufferPool.tightMax(length);
    byte[] array = isCopied ? BufferPool.tryTakeTight(length) : buffer;
    if (array == null) {
      return null;
    } else if (isCopied) {
      System.arraycopy(buffer, 0, array, 0, length);
    } else {
      buffer = new byte[INITIAL];
    }
    OwnedBytes written = new OwnedBytes(array, length, true);
    clear();
    return written;
  }

  /** Drops everything written after the buffer had this length. */
  public void truncate(int to) {
    length = to;
  }

  /**
   * A copy of what has been written.
   *
   * @throws ReplyTooLargeException when there is no memory for it
   */
  public byte[] toBytes() {
    byte[] copy = length <= KEPT_MAX ? new byte[length] : Heap.tryBytes(length);
    if (copy == null) {
      throw new ReplyTooLargeException();
    }
    System.arraycopy(buffer, 0, copy, 0, length);
    return copy;
  }

  /**
   * Reserves space for this many more bytes at once, instead of by doubling.
   *
   * @throws ReplyTooLargeException if there is not enough memory
   */
  public void reserve(long bytes) {
    ensure(bytes);
  }

  /** How many bytes a bulk string of this length takes. */
  public static long bulkBytes(int length) {
    return 5L + Bytes.decimalLength(length) + length;
  }

  /**
   * Returns whether whole replies are buffered on the heap, so that a large reply may run out of
   * memory.
   */
  public boolean collects() {
    return !muted && sink == null;
  }

  /**
   * Reserves memory for a reply of about this size. A write command calls this before it removes
   * the data that it will return.
   *
   * @throws ReplyTooLargeException if there is not enough memory
   */
  public void expect(long bytes) {
    boolean deferred = defersOverflow;
    defersOverflow = false;
    if (sink == null || bytes <= DRAIN_AT) {
      reserve(bytes + 32);
    }
    defersOverflow = deferred;
  }

  /**
   * Makes the writer truncate a reply that runs out of memory, instead of throwing, until {@link
   * #endDeferral}.
   */
  public void deferOverflow() {
    defersOverflow = true;
  }

  /**
   * Cancels {@link #deferOverflow}, so that running out of reply memory throws again. For write
   * commands that reply before changing anything. Throws immediately if earlier replies have used
   * up the memory.
   */
  public void failOnOverflow() {
    defersOverflow = false;
    expect(0);
  }

  /**
   * Ends the mode started by {@link #deferOverflow}.
   *
   * @return whether the reply was truncated for lack of memory
   */
  public boolean endDeferral() {
    defersOverflow = false;
    if (!hasOverflowed) {
      return false;
    }
    hasOverflowed = false;
    muted = false;
    return true;
  }

  private boolean ensure(long more) {
    return !muted && (length + more <= buffer.length || grow(more));
  }

  private boolean grow(long more) {
    if (length + more > DRAIN_AT) {
      drain();
    }
    long needed = length + more;
    if (needed <= buffer.length) {
      return true;
    }
    budget.reserve(needed - chargedLength);
    chargedLength = needed;
    long most = Math.clamp(limit.getAsLong(), KEPT_MAX, Integer.MAX_VALUE - 16);
    long doubled = Math.min(buffer.length * 2L, most);
    long padded = more > DRAIN_AT ? Math.min(needed + TRAILING_BYTES, most) : needed;
    byte[] grown = needed > most ? null : tryTake((int) Math.max(doubled, padded), most);
    if (grown == null && needed + needed / 8 < doubled) {
      grown = tryTake((int) (needed + needed / 8), most);
    }
    if (grown != null) {
      System.arraycopy(buffer, 0, grown, 0, length);
      buffer = grown;
    } else if (defersOverflow) {
      hasOverflowed = true;
      muted = true;
    } else {
      throw new ReplyTooLargeException();
    }
    return grown != null;
  }

  private byte @Nullable [] tryTake(int size, long most) {
    // A query's reply has a writer of its own, whose buffer returns to the pool in moveFrom.
    byte[] idle =
        size > KEPT_MAX || budget != Budget.NONE
            ? BufferPool.reuse(size, Math.min(2L * size, most))
            : null;
    return idle != null ? idle : Heap.tryBytes(size);
  }

  public void ok() {
    raw(OK);
  }

  /** Writes bytes that are already RESP. */
  public void raw(byte[] bytes) {
    raw(bytes, 0, bytes.length);
  }

  /** Writes bytes that are already RESP. */
  public void raw(byte[] bytes, int off, int len) {
    if (sink != null && len > DRAIN_AT) {
      raw(ByteBuffer.wrap(bytes), off, len);
    } else if (ensure(len)) {
      System.arraycopy(bytes, off, buffer, length, len);
      length += len;
    }
  }

  /**
   * Writes bytes that are already RESP-encoded. With a sink, even hundreds of megabytes are
   * streamed through a buffer of normal size.
   */
  public void raw(ByteBuffer bytes, int off, int len) {
    int most = sink == null ? len : DRAIN_AT;
    for (int done = 0, n; done < len; done += n) {
      n = Math.min(most, len - done);
      if (!ensure(n)) {
        return;
      }
      Buffers.copy(bytes, off + done, buffer, length, n);
      length += n;
    }
  }

  /** A simple string; line breaks are replaced by blanks. */
  public void simple(String text) {
    line('+', text);
  }

  /** An error: its code in capitals, a blank, its message; line breaks are replaced by blanks. */
  public void error(String text) {
    error(text, true);
  }

  /**
   * Writes an error reply.
   *
   * @param isNew whether to count it in the error statistics; false for an error that a script
   *     passes on
   */
  public void error(String text, boolean isNew) {
    errors++;
    if (isNew && errorListener != null) {
      errorListener.accept(text);
    }
    line('-', text);
  }

  // The deprecated String.getBytes copies only the low byte of each char, as intended.
  @SuppressWarnings("deprecation")
  private void line(char type, String text) {
    int n = text.length();
    if (ensure(n + 3L)) {
      buffer[length] = (byte) type;
      text.getBytes(0, n, buffer, length + 1);
      for (int i = length + 1; i <= length + n; i++) {
        if (buffer[i] == '\r' || buffer[i] == '\n') {
          buffer[i] = ' ';
        }
      }
      length += n + 1;
      newline();
    }
  }

  private void newline() {
    buffer[length] = '\r';
    buffer[length + 1] = '\n';
    length += 2;
  }

  private void header(char type, long value) {
    if (ensure(24)) {
      buffer[length] = (byte) type;
      length = Bytes.putDecimal(buffer, length + 1, value);
      newline();
    }
  }

  public void integer(long value) {
    header(':', value);
  }

  /** Writes an unsigned integer, as a RESP big number if it exceeds 2^63 - 1. */
  public void unsigned(long value) {
    if (value >= 0) {
      integer(value);
    } else {
      bigNumber(Long.toUnsignedString(value));
    }
  }

  public void bulk(byte[] bytes) {
    bulk(bytes, 0, bytes.length);
  }

  public void bulk(byte[] bytes, int off, int len) {
    if (len >= DIRECT_MIN && sink != null && !muted) {
      largeBulk(sink, ByteBuffer.wrap(bytes), off, len, null);
    } else if (ensure(len + 16L)) {
      System.arraycopy(bytes, off, buffer, frame(len), len);
    }
  }

  public void bulk(ByteBuffer bytes, int off, int len) {
    bulk(bytes, off, len, null);
  }

  /**
   * Writes a buffer range as a bulk string.
   *
   * @param span the native memory that holds the range, which stays unchanged while the sink refers
   *     to it; or null
   */
  public void bulk(ByteBuffer bytes, int off, int len, @Nullable Span span) {
    if (len >= DIRECT_MIN && sink != null && !muted) {
      largeBulk(sink, bytes, off, len, span);
    } else if (ensure(len + 16L)) {
      Buffers.copy(bytes, off, buffer, frame(len), len);
    }
  }

  /** Writes a bulk string's header and trailing CRLF, and returns the offset for its content. */
  private int frame(int len) {
    int at = length;
    byte[] b = buffer;
    b[at++] = '$';
    if (len < 10) {
      b[at++] = (byte) ('0' + len);
    } else if (len < 100) {
      b[at++] = (byte) ('0' + len / 10);
      b[at++] = (byte) ('0' + len % 10);
    } else {
      at = Bytes.putDecimal(b, at, len);
    }
    b[at++] = '\r';
    b[at++] = '\n';
    b[at + len] = '\r';
    b[at + len + 1] = '\n';
    length = at + len + 2;
    return at;
  }

  private void largeBulk(ReplySink to, ByteBuffer bytes, int off, int len, @Nullable Span span) {
    if (len <= DRAIN_AT) {
      // Reserve space for the whole bulk string, so that no flush splits it if it has to be copied
      // into the reply buffer.
      reserve(len + 32L);
    } else if (!defersOverflow) {
      expect(len);
    }
    header('$', len);
    if (muted) {
      return; // Skip the value, because the reply has just been truncated for lack of memory.
    }
    if (to.takeWith(buffer, length, bytes.slice(off, len), span)) {
      drained += (long) length + len;
      length = 0;
    } else {
      raw(bytes, off, len);
    }
    raw(NEWLINE);
  }

  /** Begins a bulk string, whose bytes follow through {@link #raw}, and then {@link #endBulk}. */
  public void beginBulk(long len) {
    if (sink == null) {
      reserve(len + 32);
    } else if (len > DRAIN_AT && !defersOverflow) {
      expect(len);
    }
    header('$', len);
  }

  public void endBulk() {
    raw(NEWLINE);
  }

  /** A bulk string with one byte per character. */
  public void bulk(String text) {
    bulk(Bytes.of(text));
  }

  /** A number as a bulk string. */
  public void bulkLong(long value) {
    header('$', Bytes.decimalLength(value));
    if (ensure(24)) {
      length = Bytes.putDecimal(buffer, length, value);
      newline();
    }
  }

  /** Two unsigned numbers joined by a dash as a bulk string. */
  public void bulkPair(long first, long second) {
    if (ensure(64)) {
      int n = Bytes.unsignedLength(first) + 1 + Bytes.unsignedLength(second);
      buffer[length] = '$';
      length = Bytes.putDecimal(buffer, length + 1, n);
      newline();
      length = Bytes.putUnsigned(buffer, length, first);
      buffer[length++] = '-';
      length = Bytes.putUnsigned(buffer, length, second);
      newline();
    }
  }

  public void nil() {
    raw(resp3 ? NIL3 : NIL2);
  }

  /** A null array: {@code *-1} in RESP2. */
  public void nilArray() {
    raw(resp3 ? NIL3 : NIL_ARRAY);
  }

  public void array(long count) {
    header('*', count);
  }

  public void map(long pairs) {
    header(resp3 ? '%' : '*', resp3 ? pairs : pairs * 2);
  }

  public void set(long count) {
    header(resp3 ? '~' : '*', count);
  }

  /** The header of a push message; a plain array in RESP2. */
  public void push(long count) {
    header(resp3 ? '>' : '*', count);
  }

  /** A boolean; 1 or 0 in RESP2. */
  public void bool(boolean value) {
    if (resp3) {
      line('#', value ? "t" : "f");
    } else {
      integer(value ? 1 : 0);
    }
  }

  /** A floating-point number in its shortest decimal form; a bulk string in RESP2. */
  public void real(String text) {
    if (resp3) {
      line(',', text);
    } else {
      bulk(text);
    }
  }

  /** A floating-point number with the fewest digits; a bulk string in RESP2. */
  public void real(double value) {
    if (!ensure(DoubleText.LENGTH_MAX + 8L)) {
      return;
    }
    byte[] b = buffer;
    if (resp3) {
      b[length] = ',';
      length = DoubleText.put(b, length + 1, value);
    } else if (value >= 1 && value == (int) value) {
      Bytes.putDecimal(b, frame(Bytes.decimalLength((int) value)), (int) value);
      return;
    } else {
      // Leave space for "$", a two-digit length and CRLF; the text is moved if the length has
      // one digit.
      int body = length + 5;
      int end = DoubleText.put(b, body, value);
      int n = end - body;
      int at = length;
      b[at++] = '$';
      if (n >= 10) {
        b[at++] = (byte) ('0' + n / 10);
      }
      b[at++] = (byte) ('0' + n % 10);
      b[at++] = '\r';
      b[at++] = '\n';
      if (at < body) {
        System.arraycopy(b, body, b, at, n);
      }
      length = at + n;
    }
    newline();
  }

  /** An integer of any size; a bulk string in RESP2. */
  public void bigNumber(String digits) {
    if (resp3) {
      line('(', digits);
    } else {
      bulk(digits);
    }
  }

  /** A string with a three-letter format ("txt", "mkd"); a bulk string in RESP2. */
  public void verbatim(String format, byte[] text) {
    if (!resp3) {
      bulk(text);
      return;
    }
    header('=', text.length + 4L);
    raw(Bytes.of(format + ":"));
    raw(text);
    raw(NEWLINE);
  }

  /** Encodes a command for another server. */
  public static byte[] command(String... words) {
    RespWriter out = new RespWriter();
    out.array(words.length);
    for (String word : words) {
      out.bulk(word);
    }
    return out.toBytes();
  }

  /** Writes the error, or OK if it is null. */
  public void okOr(@Nullable String error) {
    if (error == null) {
      ok();
    } else {
      error(error);
    }
  }
}
