package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.ParsedTime;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Splits a range of a CSV file (RFC 4180, with any line ending) into records and fields, reading it
 * one window at a time. Adjacent records can form a batch, so that callers loop over one column at
 * a time, in which the CPU predicts their branches.
 *
 * <p>A CSV library would not do: we must tell a quoted empty field from a bare one, keep invalid
 * UTF-8, and count memory.
 */
final class CsvScanner implements AutoCloseable {
  /** A value that matches no byte, used to disable the delimiter or the quote character. */
  static final int NONE = 256;

  static final int WINDOW = 256 << 10;

  private static final int RECORD_MAX = 64 << 20;
  private static final long LOW_BITS = 0x0101010101010101L;
  private static final long HIGH_BITS = 0x8080808080808080L;

  /** Multiplying by this moves the high bits of all bytes into the highest byte. */
  private static final long GATHER = 0x0002040810204081L;

  /** The limits of a batch, which keep it in the CPU's cache. */
  static final int BATCH_RECORDS_MAX = 512;

  private static final int BATCH_FIELDS_MAX = 4 * Schema.COLUMNS_MAX;

  /** The flags of a {@link #span}: the field is in quotes, and it has doubled ones within. */
  private static final long QUOTED = 1L << 31;

  private static final long ESCAPED = 1L << 63;

  private final ByteSource source;
  private final long limit;
  private final Budget memory;
  private final PooledArrays windows;
  private final int delimiter;
  private final int quote;
  private final boolean trims;

  /** The window of the file, valid up to {@link #end}. The next record begins at {@link #at}. */
  private byte[] text = Bytes.EMPTY;

  private int at;
  private int end;

  /** The file offset at which the window ends. */
  private long position;

  private long nextLine;

  /** The number of records in the batch, and that of the fields in each. */
  private int records;

  private int size;

  /** The batch's fields, record after record, and the line in which each record begins. */
  private final long[] spans = new long[BATCH_FIELDS_MAX + Schema.COLUMNS_MAX];

  private final long[] lines = new long[BATCH_RECORDS_MAX];

  /** The current record of the batch, and the index of its first span. */
  private int current;

  private int first;

  private byte[] unescaped = Bytes.EMPTY;

  /**
   * How records are split into fields.
   *
   * @param trims whether the spaces around a field are removed
   */
  record Dialect(int delimiter, int quote, boolean trims) {
    /** Each line is one field. */
    static final Dialect LINES = new Dialect(NONE, NONE, false);
  }

  /** The start of a record: its offset in the file, and its line, counted from 1. */
  record Position(long offset, long line) {}

  /** The text of a CSV field. It is valid only until the next field is requested. */
  record Value(byte[] bytes, int start, int length, boolean isQuoted) {
    /** Returns this value without leading and trailing spaces. */
    Value strip() {
      int from = start;
      int to = start + length;
      while (from < to && bytes[from] == ' ') {
        from++;
      }
      while (from < to && bytes[to - 1] == ' ') {
        to--;
      }
      return new Value(bytes, from, to - from, isQuoted);
    }

    static Value of(byte[] text) {
      return new Value(text, 0, text.length, false);
    }

    boolean is(byte[] other) {
      return length == other.length
          && Arrays.equals(bytes, start, start + length, other, 0, other.length);
    }

    /** Parses this value as a date or timestamp; see {@link DatePattern#parse}. */
    @Nullable ParsedTime time(DatePattern pattern) {
      return pattern.parse(bytes, start, length);
    }

    /** Returns the beginning of this value, for use in an error message. */
    String shown() {
      return new String(bytes, start, Math.min(length, 60), StandardCharsets.UTF_8);
    }

    /** Returns this value as a string with one char per byte. */
    String text() {
      return Bytes.string(bytes, start, length);
    }
  }

  /** Creates a scanner that is before the record at {@code from}, and ends at an offset. */
  CsvScanner(ByteSource source, Dialect dialect, Position from, long limit, Budget memory) {
    this.source = source;
    this.limit = limit;
    this.memory = memory;
    windows = new PooledArrays(memory);
    delimiter = dialect.delimiter;
    quote = dialect.quote;
    trims = dialect.trims && delimiter != ' ';
    position = from.offset;
    nextLine = from.line;
  }

  /** Goes to the next record, which may be an empty line, as a batch of one; false at the end. */
  boolean next() {
    if (at == end && position == limit) {
      return false;
    }
    select(0);
    while (!split()) {
      moveWindow();
    }
    records = 1;
    return true;
  }

  /** Adds the following records to the batch, while they have as many fields and are not blank. */
  void extendBatch(int recordsMax) {
    int fields = size;
    int max = Math.min(recordsMax, Math.min(BATCH_RECORDS_MAX, BATCH_FIELDS_MAX / fields));
    for (; records < max && at < end; records++) {
      int start = at;
      select(records);
      if (!split() || size != fields || isBlank()) {
        at = start;
        nextLine = lines[current];
        size = fields;
        break;
      }
    }
    select(0);
  }

  /** The number of records in the batch. */
  int records() {
    return records;
  }

  /** Makes a record of the batch the current one. */
  void select(int record) {
    current = record;
    first = record * size;
  }

  /**
   * Passes over the next record without splitting it, if it has no quote and begins with a value.
   * Otherwise it returns false, and {@link #next} has to read it.
   */
  boolean trySkip() {
    if (at == end || (text[at] & 0xff) <= ' ' || text[at] == delimiter) {
      return false;
    }
    int i = find(quote, at);
    if (i + 1 >= end || text[i] == quote) {
      return false;
    }
    at = i + (text[i] == '\r' && text[i + 1] == '\n' ? 2 : 1);
    nextLine++;
    return true;
  }

  /** Refills the window from the start of the next record, growing it if the record did not fit. */
  private void moveWindow() {
    memory.check();
    int kept = end - at;
    if (kept >= RECORD_MAX) {
      throw TableException.format(
          "line %d is longer than 64 MiB, or has a quote that is not closed", nextLine);
    }
    position -= kept;
    int length = Math.clamp(2L * kept, WINDOW, RECORD_MAX);
    windows.releaseAll();
    ByteBuffer window = source.read(position, Math.min(length, limit - position), windows::take);
    text = window.array();
    at = window.arrayOffset();
    end = at + window.capacity();
    position += window.capacity();
  }

  /**
   * Splits the next record into fields. Returns false if the window ends before the record is known
   * to be complete. Up to a quote, it has no branch that depends on the length of a field.
   */
  private boolean split() {
    lines[current] = nextLine;
    int next = first;
    int nextMax = trims ? first : first + Schema.COLUMNS_MAX - Long.SIZE;
    int start = at;
    for (int block = at; block < end - Long.SIZE && next < nextMax; block += Long.SIZE) {
      for (long found = candidates(block); found != 0; found &= found - 1) {
        int i = block + Long.numberOfTrailingZeros(found);
        byte b = text[i];
        if (b == delimiter) {
          spans[next++] = range(start, i);
          start = i + 1;
        } else if (b == '\n' || b == '\r') {
          spans[next++] = range(start, i);
          at = i + (b == '\r' && text[i + 1] == '\n' ? 2 : 1);
          size = next - first;
          nextLine++;
          return true;
        } else if (b == quote) {
          return splitRest(start, next - first);
        }
      }
    }
    return splitRest(start, next - first);
  }

  /** Returns a bit for each of 64 bytes that may be a delimiter, a quote or a line break. */
  private long candidates(int block) {
    long delimiters = LOW_BITS * (delimiter & 0xff);
    long quotes = LOW_BITS * (quote & 0xff);
    long found = 0;
    for (int i = 0; i < Long.SIZE; i += Long.BYTES) {
      long word = Bytes.getLong(text, block + i);
      long bytes = (borrows(word, delimiters) | ((word ^ quotes) - LOW_BITS)) & ~word & HIGH_BITS;
      found |= ((bytes * GATHER) >>> 56) << i;
    }
    return found;
  }

  /**
   * Sets the high bit of each byte that is that of an ASCII pattern, or a control character up to
   * CR. It may also set those of bytes behind such a one.
   */
  private static long matches(long word, long pattern) {
    return borrows(word, pattern) & ~word & HIGH_BITS;
  }

  private static long borrows(long word, long pattern) {
    return ((word ^ pattern) - LOW_BITS) | (word - LOW_BITS * ('\r' + 1));
  }

  /** Continues {@link #split} at the start of a field, one field at a time. */
  private boolean splitRest(int from, int fieldsBefore) {
    boolean hasMore = position < limit;
    int breaks = 0;
    for (int i = from, field = fieldsBefore; ; i++, field++) {
      if (field == Schema.COLUMNS_MAX) {
        throw TableException.format("line %d has more than %d fields", nextLine, field);
      }
      i = trims ? skipSpaces(i) : i;
      int start = i;
      if (i < end && text[i] == quote) {
        long flags = QUOTED;
        for (i = find(quote, i + 1); i < end; i = find(quote, i + 1)) {
          if (text[i] != quote) {
            breaks += text[i] == '\n' ? 1 : 0;
          } else if (i + 1 < end && text[i + 1] == quote) {
            flags |= ESCAPED;
            i++;
          } else {
            break;
          }
        }
        spans[first + field] = range(start + 1, i) | flags;
        if (i == end && !hasMore) {
          throw wrongQuote(field, "a quote is not closed");
        }
        i = delimiter == ' ' ? i + 1 : skipSpaces(i + 1);
        if (i < end && !ends(delimiter, text[i])) {
          throw wrongQuote(field, "there is text after a closing quote");
        }
      } else {
        i = find(delimiter, i);
        int last = i;
        while (trims && last > start && text[last - 1] == ' ') {
          last--;
        }
        spans[first + field] = range(start, last);
      }
      if (i + 1 >= end && hasMore) {
        return false;
      } else if (i == end || text[i] != delimiter) {
        boolean isCrLf = i + 1 < end && text[i] == '\r' && text[i + 1] == '\n';
        at = Math.min(end, i + (isCrLf ? 2 : 1));
        size = field + 1;
        nextLine += breaks + 1;
        return true;
      }
    }
  }

  private int skipSpaces(int from) {
    int i = from;
    while (i < end && text[i] == ' ') {
      i++;
    }
    return i;
  }

  /** Returns the index of the next such character or line break, or the end of the window. */
  private int find(int character, int from) {
    long pattern = LOW_BITS * (character & 0xff);
    int i = from;
    while (i <= end - Long.BYTES) {
      long found = matches(Bytes.getLong(text, i), pattern);
      if (found == 0) {
        i += Long.BYTES;
        continue;
      }
      i += Long.numberOfTrailingZeros(found) >>> 3;
      if (ends(character, text[i])) {
        return i;
      }
      i++;
    }
    while (i < end && !ends(character, text[i])) {
      i++;
    }
    return i;
  }

  private static boolean ends(int character, byte b) {
    return b == character || b == '\n' || b == '\r';
  }

  private TableException wrongQuote(int field, String what) {
    size = field + 1;
    return TableException.format("line %d, column %d: %s", line(field), size, what);
  }

  /** The number of fields in the record. */
  int size() {
    return size;
  }

  /** Whether the record has nothing but delimiters and white space. */
  boolean isBlank() {
    for (int field = 0; field < size; field++) {
      if (!isBlank(field)) {
        return false;
      }
    }
    return true;
  }

  /** Whether a field has nothing but white space, and no quotes. */
  boolean isBlank(int field) {
    long span = spans[first + field];
    for (int i = start(span); i < end(span); i++) {
      if (text[i] != ' ' && text[i] != '\t') {
        return false;
      }
    }
    return !isQuoted(span);
  }

  boolean isEmptyLine() {
    return size == 1 && length(spans[first]) == 0 && !isQuoted(spans[first]);
  }

  /** The line in which a field begins, counted from 1. */
  long line(int field) {
    long number = lines[current];
    for (int i = start(spans[first]); i < start(spans[first + Math.min(field, size - 1)]); i++) {
      number += text[i] == '\n' ? 1 : 0;
    }
    return number;
  }

  /** Where the next record begins. */
  Position position() {
    return new Position(position - (end - at), nextLine);
  }

  // Loops over all fields of a file use the following methods, which allocate nothing.

  /** The window in which the fields of the batch lie, without their enclosing quotes. */
  byte[] text() {
    return text;
  }

  /** Whether the whole batch is ASCII. */
  boolean isAscii() {
    return Utf8.isAscii(text, start(spans[0]), at - start(spans[0]));
  }

  /** Returns the range of a field in the window, with its flags. Static methods take it apart. */
  long span(int record, int field) {
    return spans[record * size + field];
  }

  private static long range(int start, int end) {
    return start | (long) end << Integer.SIZE;
  }

  static int start(long span) {
    return (int) span & Integer.MAX_VALUE;
  }

  static int end(long span) {
    return (int) (span >>> Integer.SIZE) & Integer.MAX_VALUE;
  }

  static int length(long span) {
    return end(span) - start(span);
  }

  static boolean isQuoted(long span) {
    return (span & QUOTED) != 0;
  }

  /** Whether a field has doubled quotes, so that its range of the window is not its value. */
  static boolean isEscaped(long span) {
    return (span & ESCAPED) != 0;
  }

  /** Returns a field of the current record. Omitted trailing fields are empty. */
  Value value(int field) {
    long span = field < size ? spans[first + field] : 0;
    if (!isEscaped(span)) {
      return new Value(text, start(span), length(span), isQuoted(span));
    } else if (unescaped.length < length(span)) {
      memory.reserve(length(span) - unescaped.length);
      unescaped = Heap.newBytes(length(span));
    }
    int length = 0;
    for (int from = start(span); from < end(span); from += text[from] == quote ? 2 : 1) {
      unescaped[length++] = text[from];
    }
    return new Value(unescaped, 0, length, true);
  }

  @Override
  public void close() {
    windows.releaseAll();
    memory.release(unescaped.length);
  }
}
