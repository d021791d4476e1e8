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
 * Splits CSV (RFC 4180, with any line ending) into records and fields, reading the file one chunk
 * at a time.
 */
final class CsvScanner implements AutoCloseable {
  /** A value that matches no byte, used to disable the delimiter or the quote character. */
  static final int NONE = 256;

  static final int WINDOW = 256 << 10;

  private static final String BYTE_ORDER_MARK = "\357\273\277";
  private static final int RECORD_MAX = 64 << 20;

  private final ByteSource source;
  private final Budget memory;
  private final Runnable check;
  private int delimiter = NONE;
  private int quote = NONE;

  /**
   * The buffered chunk of the file, valid up to {@link #end}. The next record begins at {@link
   * #at}.
   */
  private byte[] text = Bytes.EMPTY;

  private int at;
  private int end;

  /** The file offset at which the buffered chunk ends. */
  private long position;

  private long nextLine = 1;

  /** The number of fields in the current record. */
  private int size;

  private final int[] starts = new int[Schema.COLUMNS_MAX];
  private final int[] lengths = new int[Schema.COLUMNS_MAX];
  private final int[] doubledQuotes = new int[Schema.COLUMNS_MAX];
  private final boolean[] quoted = new boolean[Schema.COLUMNS_MAX];
  private final long[] lines = new long[Schema.COLUMNS_MAX];
  private byte[] unescaped = Bytes.EMPTY;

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

  /** Creates a scanner positioned at the first non-blank record after the skipped lines. */
  CsvScanner(
      ByteSource source,
      int delimiter,
      int quote,
      long skippedLines,
      Budget memory,
      Runnable check) {
    this.source = source;
    this.memory = memory;
    this.check = check;
    position = source.has(0, BYTE_ORDER_MARK) ? BYTE_ORDER_MARK.length() : 0;
    for (long left = skippedLines; left > 0 && next(); ) {
      left--;
    }
    this.delimiter = delimiter;
    this.quote = quote;
    TableException.checkFormat(next(true), "the file has no lines");
  }

  /** Goes to the next record; false at the end. */
  boolean next(boolean skipsBlankLines) {
    while (next()) {
      if (!skipsBlankLines || size > 1 || lengths[0] > 0 || quoted[0]) {
        return true;
      }
    }
    return false;
  }

  private boolean next() {
    if (at == end && position == source.length()) {
      return false;
    }
    while (!split()) {
      moveWindow();
    }
    return true;
  }

  /** Refills the buffer from the start of the next record, growing it if the record did not fit. */
  private void moveWindow() {
    check.run();
    int kept = end - at;
    if (kept >= RECORD_MAX) {
      throw TableException.format(
          "line %d is longer than 64 MiB, or has a quote that is not closed", nextLine);
    }
    position -= kept;
    int length = Math.clamp(2L * kept, WINDOW, RECORD_MAX);
    ByteBuffer window = source.read(position, Math.min(length, source.length() - position));
    text = window.array();
    at = window.arrayOffset();
    end = at + window.capacity();
    position += window.capacity();
  }

  /**
   * Splits the next record into fields. Returns false if the buffer ends before the record is known
   * to be complete.
   */
  private boolean split() {
    boolean hasMore = position < source.length();
    long line = nextLine;
    size = 0;
    for (int i = at; ; i++) {
      if (size == Schema.COLUMNS_MAX) {
        throw TableException.format("line %d has more than %d fields", line, size);
      }
      lines[size] = line;
      doubledQuotes[size] = 0;
      quoted[size] = i < end && text[i] == quote;
      if (quoted[size]) {
        starts[size] = ++i;
        for (; i < end && (text[i] != quote || (i + 1 < end && text[i + 1] == quote)); i++) {
          if (text[i] == quote) {
            doubledQuotes[size]++;
            i++;
          } else if (text[i] == '\n') {
            line++;
          }
        }
        if (i == end && !hasMore) {
          throw wrongQuote("a quote is not closed");
        }
        lengths[size] = i - starts[size];
        i++;
      } else {
        starts[size] = i;
        while (i < end && !endsField(text[i])) {
          i++;
        }
        lengths[size] = i - starts[size];
      }
      if (i + 1 >= end && hasMore) {
        return false;
      }
      if (i < end && !endsField(text[i])) {
        throw wrongQuote("there is text after a closing quote");
      }
      size++;
      if (i == end || text[i] != delimiter) {
        boolean isCrLf = i + 1 < end && text[i] == '\r' && text[i + 1] == '\n';
        at = Math.min(end, i + (isCrLf ? 2 : 1));
        nextLine = line + 1;
        return true;
      }
    }
  }

  private boolean endsField(byte b) {
    return b == delimiter || b == '\n' || b == '\r';
  }

  private TableException wrongQuote(String what) {
    return TableException.format("line %d, column %d: %s", lines[size], size + 1, what);
  }

  /** The number of fields in the record. */
  int size() {
    return size;
  }

  /** The line in which a field begins, counted from 1. */
  long line(int field) {
    return lines[Math.min(field, size - 1)];
  }

  /** How much of the file has been read. */
  long offset() {
    return position - (end - at);
  }

  /** Returns a field of the current record. Omitted trailing fields are empty. */
  Value value(int field) {
    if (field >= size) {
      return new Value(text, 0, 0, false);
    }
    int start = starts[field];
    if (doubledQuotes[field] == 0) {
      return new Value(text, start, lengths[field], quoted[field]);
    }
    int length = lengths[field] - doubledQuotes[field];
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
    memory.release(unescaped.length);
  }
}
