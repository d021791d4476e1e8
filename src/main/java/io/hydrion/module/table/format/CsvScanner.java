package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.ParsedTime;
import io.hydrion.module.table.data.TableException;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Splits a range of a CSV file (RFC 4180, with any line ending) into records and fields, reading it
 * one window at a time.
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

  /** In {@link #doubledQuotes}, marks a field that is not in quotes. */
  private static final int UNQUOTED = -1;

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

  private long line;
  private long nextLine;

  /** The number of fields in the current record. */
  private int size;

  private final int[] starts = new int[Schema.COLUMNS_MAX];
  private final int[] ends = new int[Schema.COLUMNS_MAX];
  private final int[] doubledQuotes = new int[Schema.COLUMNS_MAX];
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

  /** Goes to the next record, which may be an empty line; false at the end. */
  boolean next() {
    if (at == end && position == limit) {
      return false;
    }
    while (!trySplitPlain() && !split()) {
      moveWindow();
    }
    return true;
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
   * Splits the next record if it has no quote, and ends well before the window does. Unlike {@link
   * #split}, it has no branch that depends on the length of a field.
   */
  private boolean trySplitPlain() {
    int field = 0;
    int start = at;
    for (int block = at; !trims && block < end - Long.SIZE; block += Long.SIZE) {
      if (field >= Schema.COLUMNS_MAX - Long.SIZE) {
        return false;
      }
      for (long found = candidates(block); found != 0; found &= found - 1) {
        int i = block + Long.numberOfTrailingZeros(found);
        byte b = text[i];
        if (ends(delimiter, b)) {
          starts[field] = start;
          ends[field] = i;
          doubledQuotes[field++] = UNQUOTED;
          start = i + 1;
          if (b != delimiter) {
            at = b == '\r' && text[start] == '\n' ? start + 1 : start;
            size = field;
            line = nextLine++;
            return true;
          }
        } else if (b == quote) {
          return false;
        }
      }
    }
    return false;
  }

  /** Returns a bit for each of 64 bytes that may be a delimiter, a quote or a line break. */
  private long candidates(int block) {
    long delimiters = LOW_BITS * (delimiter & 0xff);
    long quotes = LOW_BITS * (quote & 0xff);
    long found = 0;
    for (int i = 0; i < Long.SIZE; i += Long.BYTES) {
      long word = Bytes.getLong(text, block + i);
      long bytes = matches(word, delimiters) | (((word ^ quotes) - LOW_BITS) & ~word & HIGH_BITS);
      found |= ((bytes * GATHER) >>> 56) << i;
    }
    return found;
  }

  /**
   * Sets the high bit of each byte that is that of an ASCII pattern, or a control character up to
   * CR. It may also set those of bytes behind such a one.
   */
  private static long matches(long word, long pattern) {
    return (((word ^ pattern) - LOW_BITS) | (word - LOW_BITS * ('\r' + 1))) & ~word & HIGH_BITS;
  }

  /**
   * Splits the next record into fields. Returns false if the window ends before the record is known
   * to be complete.
   */
  private boolean split() {
    boolean hasMore = position < limit;
    line = nextLine;
    int breaks = 0;
    for (int i = at, field = 0; ; i++, field++) {
      if (field == Schema.COLUMNS_MAX) {
        throw TableException.format("line %d has more than %d fields", line, field);
      }
      i = trims ? skipSpaces(i) : i;
      if (i < end && text[i] == quote) {
        starts[field] = i + 1;
        int doubled = 0;
        for (i = find(quote, i + 1); i < end; i = find(quote, i + 1)) {
          if (text[i] != quote) {
            breaks += text[i] == '\n' ? 1 : 0;
          } else if (i + 1 < end && text[i + 1] == quote) {
            doubled++;
            i++;
          } else {
            break;
          }
        }
        if (i == end && !hasMore) {
          throw wrongQuote(field, "a quote is not closed");
        }
        doubledQuotes[field] = doubled;
        ends[field] = i;
        i = delimiter == ' ' ? i + 1 : skipSpaces(i + 1);
        if (i < end && !ends(delimiter, text[i])) {
          throw wrongQuote(field, "there is text after a closing quote");
        }
      } else {
        starts[field] = i;
        doubledQuotes[field] = UNQUOTED;
        i = find(delimiter, i);
        ends[field] = i;
        while (trims && ends[field] > starts[field] && text[ends[field] - 1] == ' ') {
          ends[field]--;
        }
      }
      if (i + 1 >= end && hasMore) {
        return false;
      } else if (i == end || text[i] != delimiter) {
        boolean isCrLf = i + 1 < end && text[i] == '\r' && text[i + 1] == '\n';
        at = Math.min(end, i + (isCrLf ? 2 : 1));
        size = field + 1;
        nextLine = line + breaks + 1;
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
    for (int i = starts[field]; i < ends[field]; i++) {
      if (text[i] != ' ' && text[i] != '\t') {
        return false;
      }
    }
    return !isQuoted(field);
  }

  boolean isEmptyLine() {
    return size == 1 && starts[0] == ends[0] && !isQuoted(0);
  }

  /** The line in which a field begins, counted from 1. */
  long line(int field) {
    long number = line;
    for (int i = starts[0]; i < starts[Math.min(field, size - 1)]; i++) {
      number += text[i] == '\n' ? 1 : 0;
    }
    return number;
  }

  /** Where the next record begins. */
  Position position() {
    return new Position(position - (end - at), nextLine);
  }

  // Loops over all fields of a file use the following methods, which allocate nothing.

  /** The window in which the fields of the record lie, without their enclosing quotes. */
  byte[] text() {
    return text;
  }

  int start(int field) {
    return starts[field];
  }

  int end(int field) {
    return ends[field];
  }

  boolean isQuoted(int field) {
    return doubledQuotes[field] != UNQUOTED;
  }

  /** Whether a field has doubled quotes, so that its range of the window is not its value. */
  boolean isEscaped(int field) {
    return doubledQuotes[field] > 0;
  }

  /** Returns a field of the current record. Omitted trailing fields are empty. */
  Value value(int field) {
    if (field >= size) {
      return new Value(text, 0, 0, false);
    }
    int start = starts[field];
    if (!isEscaped(field)) {
      return new Value(text, start, ends[field] - start, isQuoted(field));
    }
    int length = ends[field] - start - doubledQuotes[field];
    if (unescaped.length < length) {
      memory.reserve(length - unescaped.length);
      unescaped = Heap.newBytes(length);
    }
    for (int from = start, to = 0; to < length; to++) {
      unescaped[to] = text[from];
      from += text[from] == quote ? 2 : 1;
    }
    return new Value(unescaped, 0, length, true);
  }

  @Override
  public void close() {
    windows.releaseAll();
    memory.release(unescaped.length);
  }
}
