package io.hydrion.persistence.aof;

import static io.hydrion.persistence.log.ReadBuffers.READ;
import static io.hydrion.persistence.log.ReadBuffers.RECORD_MAX;

import io.hydrion.persistence.log.ReadBuffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.zip.CRC32C;

/**
 * Reads an AOF file sequentially, a record at a time: one command, or all between MULTI and EXEC.
 * Lines that begin with a hash sign are annotations, which Redis skips.
 *
 * <p>Each batch of writes starts with a checksum mark, the no-op command {@code PING CRC...}: the
 * CRC32C of the rest, how many bytes the mark covers, how much of the file was synced before, and
 * the mark's own offset, in hexadecimal digits. It is a command because all versions of Redis, and
 * tools that read its files, ignore it, while redis-replicator 3.11 fails on unknown annotations.
 * Bytes that a mark covers are parsed only if the checksum is right. If not, a later mark tells the
 * cause: if it says that these bytes had been synced, they are damaged; otherwise a crash has torn
 * them.
 *
 * <p>A file may end with padding, {@code PING PAD...}, whose start the next batch overwrites.
 * Padding is ignored anywhere in the file, since Redis may have appended after it.
 */
final class AofReader {
  /** The longest line accepted, as in Redis. */
  private static final int LINE_MAX = 127;

  private static final byte[] MARK = Bytes.of("*2\r\n$4\r\nPING\r\n$43\r\nCRC");
  private static final int SUM_AT = MARK.length;
  private static final int LENGTH_AT = SUM_AT + 8;
  private static final int SYNCED_AT = LENGTH_AT + 8;
  private static final int OFFSET_AT = SYNCED_AT + 12;

  /** The length of an AOF checksum marker, in bytes. */
  static final int MARK_LENGTH = OFFSET_AT + 12 + 2;

  private static final byte[] PADDING = Bytes.of("*2\r\n$4\r\nPING\r\n$");
  private static final byte[] PADDING_TEXT = Bytes.of("\r\nPAD");
  private static final int PADDING_DIGITS = 6;
  private static final int PADDING_LENGTH_MAX = 999_999;

  /** The size of the header of AOF padding, which encodes the padding's length. */
  static final int PADDING_HEAD = PADDING.length + PADDING_DIGITS + PADDING_TEXT.length;

  /** The reason why reading an AOF file stopped. */
  enum End {
    /** The file ends after a complete record. */
    CLEAN,
    /** The file ends in a torn write, as a crash can cause. */
    TORN,
    /** Reading stopped at corrupt data. */
    BAD,
    /** Reading stopped at a timestamp annotation later than the requested time. */
    LATER
  }

  private final Disk.Input in;
  private byte[] buffer = new byte[READ];

  /** The file offset of the buffer's start. */
  private long base;

  private int at;
  private int limit;
  private boolean isAtEnd;

  /** Checksums have been verified up to this offset; -1 before the first. */
  private long sumsUpTo = -1;

  private int recordAt;
  private int recordEnd;
  private long valid;
  private End end = End.CLEAN;
  private boolean isOver;
  private long lastTimestamp;
  private long until = Long.MAX_VALUE;
  private boolean sawOnlyZeros = true;

  /**
   * Creates a reader that starts at a file offset.
   *
   * @param in positioned at the start of the file; the bytes before the offset are skipped
   */
  AofReader(Disk.Input in, long offset) throws IOException {
    this.in = in;
    skip(offset);
    valid = offset;
  }

  private void skip(long bytes) throws IOException {
    while (base < bytes) {
      int n = in.read(buffer, 0, (int) Math.min(buffer.length, bytes - base));
      if (n < 0) {
        return;
      }
      base += n;
    }
  }

  /**
   * Writes the checksum marker for a batch into the array so that it ends at {@code from}, and
   * returns its start index.
   */
  static int putMark(byte[] a, int from, List<ByteBuffer> covered, long synced, long offset) {
    int start = from - MARK_LENGTH;
    System.arraycopy(MARK, 0, a, start, MARK.length);
    putHex(
        a,
        start + LENGTH_AT,
        start + SYNCED_AT,
        covered.stream().mapToLong(ByteBuffer::remaining).sum());
    putHex(a, start + SYNCED_AT, start + OFFSET_AT, synced);
    putHex(a, start + OFFSET_AT, from - 2, offset);
    a[from - 2] = '\r';
    a[from - 1] = '\n';
    int summed = start + LENGTH_AT;
    CRC32C crc = new CRC32C();
    crc.update(a, summed, from - summed);
    covered.forEach(crc::update);
    putHex(a, start + SUM_AT, summed, crc.getValue());
    return start;
  }

  /** Returns AOF padding (a no-op PING command) of the given length. */
  static byte[] padding(int bytes) {
    byte[] a = new byte[bytes];
    putPaddingHead(a, 0, bytes);
    a[bytes - 2] = '\r';
    a[bytes - 1] = '\n';
    return a;
  }

  /**
   * Writes the header for AOF padding whose body is already in the file.
   *
   * @return the number of bytes written, or -1 if the padding is too short for a header
   */
  static int putPaddingHead(byte[] a, int at, long bytes) {
    if (bytes < PADDING_HEAD + 2) {
      return -1;
    }
    // Subtract 4 for the CRLFs after the bulk string's length and after its content.
    long length = bytes - PADDING.length - PADDING_DIGITS - 4;
    assert length <= PADDING_LENGTH_MAX;
    System.arraycopy(PADDING, 0, a, at, PADDING.length);
    int text = at + PADDING.length + PADDING_DIGITS;
    for (int i = text - 1; i >= at + PADDING.length; i--) {
      a[i] = (byte) ('0' + length % 10);
      length /= 10;
    }
    System.arraycopy(PADDING_TEXT, 0, a, text, PADDING_TEXT.length);
    return PADDING_HEAD;
  }

  private static void putHex(byte[] a, int from, int to, long number) {
    long rest = number;
    for (int i = to - 1; i >= from; i--) {
      a[i] = (byte) Character.forDigit((int) rest & 0xf, 16);
      rest >>>= 4;
    }
  }

  /** The hexadecimal number in a range of the buffer; -1 if there are other characters. */
  private long hex(int from, int to) {
    long number = 0;
    for (int i = from; i < to; i++) {
      int c = buffer[i];
      if (!(c >= '0' && c <= '9') && !(c >= 'a' && c <= 'f')) {
        return -1;
      }
      number = number << 4 | Character.digit(c, 16);
    }
    return number;
  }

  private static int sum(byte[] a, int off, int len) {
    CRC32C crc = new CRC32C();
    crc.update(a, off, len);
    return (int) crc.getValue();
  }

  /** Stops before the first annotation with a later timestamp, in seconds. */
  void readUntil(long second) {
    until = second;
  }

  // ---- accessors for the current record

  byte[] bytes() {
    return buffer;
  }

  int offset() {
    return recordAt;
  }

  int length() {
    return recordEnd - recordAt;
  }

  /** The offset after the last whole record; anything after it in a clean file is padding. */
  long valid() {
    return valid;
  }

  /** How the file ends; known when {@link #next} has returned false. */
  End end() {
    return end;
  }

  // ---- reading

  /**
   * Reads the next record. Returns false at the end of the readable data; {@link #end} then gives
   * the reason.
   */
  boolean next() throws IOException {
    if (isOver) {
      return false;
    }
    compact();
    while (has(at, 1)) {
      int lineEnd;
      if (isMark(at)) {
        if (checkedSynced(at) < 0) {
          return broken(-2);
        }
        lineEnd = at + MARK_LENGTH;
        sumsUpTo = base + lineEnd + hex(at + LENGTH_AT, at + SYNCED_AT);
      } else if (buffer[at] == '#') {
        lineEnd = line(at);
        if (lineEnd < 0) {
          return broken(lineEnd);
        }
        readTimestamp(at, lineEnd);
        if (lastTimestamp > until) {
          return over(End.LATER);
        }
        if (base + at == sumsUpTo) {
          // Count this "#" annotation line as verified, so that the next checksum marker is
          // expected right after it.
          sumsUpTo = base + lineEnd;
        }
      } else if (base + at < sumsUpTo) {
        return record();
      } else if (isPadding(at)) {
        lineEnd = command(at);
        if (lineEnd < 0) {
          return broken(lineEnd);
        }
        if (!has(lineEnd, 1)) {
          return over(wasSynced(valid) ? End.BAD : End.CLEAN);
        }
      } else {
        return resemblesMark(at) || resemblesPadding(at) ? broken(-2) : record();
      }
      at = lineEnd;
      valid = base + at;
      compact();
    }
    return over(End.CLEAN);
  }

  /** Frees space by discarding bytes that have been read. */
  private void compact() {
    if (at > 0 && (at == limit || at >= READ)) {
      buffer = ReadBuffers.compact(buffer, at, limit);
      base += at;
      limit -= at;
      at = 0;
    }
  }

  private boolean over(End how) {
    end = how == End.CLEAN && in.isTorn() ? End.TORN : how;
    isOver = true;
    return false;
  }

  /**
   * Called when the file does not continue as expected.
   *
   * @param code -1 if it ends too early; otherwise its content is wrong
   */
  private boolean broken(int code) throws IOException {
    long from = valid;
    if (wasSynced(from)) {
      return over(End.BAD);
    }
    return over(code == -1 || from == sumsUpTo || isAllZero(from) ? End.TORN : End.BAD);
  }

  private boolean record() throws IOException {
    int start = at;
    int from = start;
    int to = command(start);
    if (to < 0) {
      return broken(to);
    }
    recordEnd = to;
    if (isWord(start, to, "multi")) {
      from = to;
      while (true) {
        if (!has(to, 1)) {
          return broken(-1);
        }
        if (buffer[to] == '#') {
          int lineEnd = line(to);
          if (lineEnd < 0) {
            return broken(lineEnd);
          }
          remove(to, lineEnd);
          continue;
        }
        int next = command(to);
        if (next < 0) {
          return broken(next);
        }
        if (isWord(to, next, "exec")) {
          recordEnd = to;
          to = next;
          break;
        }
        to = next;
      }
    }
    recordAt = from;
    at = to;
    valid = base + at;
    return true;
  }

  /** Removes an AOF annotation line inside a MULTI/EXEC block from the read buffer. */
  private void remove(int from, int to) {
    System.arraycopy(buffer, to, buffer, from, limit - to);
    limit -= to - from;
    base += to - from;
  }

  /**
   * Returns the end index of the command that starts at {@code from}, -1 if the file ends first, or
   * -2 if the command is malformed.
   */
  private int command(int from) throws IOException {
    int lineEnd = line(from);
    if (lineEnd < 0) {
      return lineEnd;
    }
    long words = number(from, lineEnd, '*');
    if (words < 1) {
      return -2;
    }
    int i = lineEnd;
    for (long word = 0; word < words; word++) {
      lineEnd = line(i);
      if (lineEnd < 0) {
        return lineEnd;
      }
      long length = number(i, lineEnd, '$');
      if (length < 0 || length > RECORD_MAX) {
        return -2;
      }
      if (lineEnd + length + 2 - from > RECORD_MAX) {
        return -2;
      }
      i = lineEnd + (int) length;
      if (!has(i, 2)) {
        return -1;
      }
      if (buffer[i] != '\r' || buffer[i + 1] != '\n') {
        return -2;
      }
      i += 2;
    }
    return i;
  }

  /** Returns the index after a line's end; -1: the file ends first, -2: the line is too long. */
  private int line(int from) throws IOException {
    int i = from;
    while (true) {
      if (!has(i, 1)) {
        return -1;
      }
      int newline = Bytes.indexOf(buffer, i, Math.min(limit, from + LINE_MAX + 1), '\n');
      if (newline >= 0) {
        return newline + 1;
      }
      i = limit;
      if (i - from > LINE_MAX) {
        return -2;
      }
    }
  }

  /** The number in a line after a prefix character; -1 if there is none. */
  private long number(int from, int lineEnd, char prefix) {
    int first = from + 1;
    int to = lineEnd - 2;
    while (to - first > 1 && buffer[first] == '0') {
      first++;
    }
    if (buffer[from] != prefix
        || first >= to
        || buffer[to] != '\r'
        || !Bytes.isLong(buffer, first, to - first)) {
      return -1;
    }
    return Bytes.parseLong(buffer, first, to - first);
  }

  /** Returns whether the buffer range holds the named command without arguments. */
  private boolean isWord(int from, int to, String word) {
    int head = 8;
    return to - from == head + word.length() + 2
        && buffer[from + 1] == '1'
        && buffer[from + 2] == '\r'
        && Bytes.equalIgnoreCase(buffer, from + head, word.length(), word);
  }

  /**
   * Tries to fill the buffer with {@code n} bytes starting at index {@code from}. Returns false if
   * the file ends first.
   */
  private boolean has(int from, int n) throws IOException {
    while (limit - from < n) {
      if (isAtEnd) {
        return false;
      }
      if (limit == buffer.length) {
        buffer = ReadBuffers.grow(buffer, Math.min((long) from + n, in.size() - base));
      }
      long most = Math.min(buffer.length, (long) from + n + READ);
      int read = in.read(buffer, limit, (int) most - limit);
      if (read < 0) {
        isAtEnd = true;
      } else {
        limit += read;
      }
    }
    return true;
  }

  // ---- annotations

  private void readTimestamp(int from, int lineEnd) {
    int digits = lineEnd - 2 - (from + 4);
    if (digits > 0
        && buffer[from + 1] == 'T'
        && buffer[from + 2] == 'S'
        && buffer[from + 3] == ':'
        && Bytes.isLong(buffer, from + 4, digits)) {
      lastTimestamp = Bytes.parseLong(buffer, from + 4, digits);
    }
  }

  private boolean isPadding(int from) throws IOException {
    return has(from, PADDING_HEAD) && sameAsPadding(from) == PADDING_HEAD - PADDING_DIGITS;
  }

  private boolean isMark(int from) throws IOException {
    return has(from, MARK_LENGTH) && Bytes.equal(buffer, from, MARK, 0, MARK.length);
  }

  /**
   * Whether these bytes look like an AOF checksum marker with a few flipped bits, and not like a
   * client's command.
   */
  private boolean resemblesMark(int from) throws IOException {
    return has(from, MARK_LENGTH) && same(from, MARK) >= MARK.length - 3;
  }

  private boolean resemblesPadding(int from) throws IOException {
    return has(from, PADDING_HEAD) && sameAsPadding(from) >= PADDING_HEAD - PADDING_DIGITS - 3;
  }

  private int sameAsPadding(int from) {
    return same(from, PADDING) + same(from + PADDING.length + PADDING_DIGITS, PADDING_TEXT);
  }

  /**
   * Counts the bytes starting at {@code from} that equal the corresponding bytes of {@code
   * expected}.
   */
  private int same(int from, byte[] expected) {
    int same = 0;
    for (int i = 0; i < expected.length; i++) {
      same += buffer[from + i] == expected[i] ? 1 : 0;
    }
    return same;
  }

  /**
   * Verifies a checksum marker and returns the synced file size that it records, or -1 if the
   * marker or the bytes it covers are invalid.
   */
  private long checkedSynced(int from) throws IOException {
    long length = hex(from + LENGTH_AT, from + SYNCED_AT);
    int start = from + MARK_LENGTH;
    if (length < 0
        || length > RECORD_MAX
        || hex(from + OFFSET_AT, start - 2) != base + from
        || buffer[start - 2] != '\r'
        || buffer[start - 1] != '\n'
        || !has(start, (int) length)) {
      return -1;
    }
    int summed = from + LENGTH_AT;
    long sum = sum(buffer, summed, start + (int) length - summed) & 0xffffffffL;
    return hex(from + SUM_AT, from + LENGTH_AT) == sum
        ? hex(from + SYNCED_AT, from + OFFSET_AT)
        : -1;
  }

  /**
   * Returns whether a later checksum marker records that the byte at this file offset had been
   * fsynced.
   */
  private boolean wasSynced(long offset) throws IOException {
    int i = Math.toIntExact(Math.max(0, offset - base));
    while (has(i, MARK_LENGTH)) {
      int start = Bytes.indexOf(buffer, i, limit - MARK_LENGTH + 1, '*');
      if (start < 0) {
        i = forget(limit - MARK_LENGTH + 1);
        continue;
      }
      if (isMark(start) && checkedSynced(start) > offset) {
        return true;
      }
      i = forget(start + 1);
    }
    return false;
  }

  /**
   * Discards the buffered bytes before index {@code i} once enough have accumulated, and returns
   * the adjusted index.
   */
  private int forget(int i) {
    if (i < READ) {
      return i;
    }
    int from = (int) Math.max(0, Math.min(i, valid - base));
    for (int k = from; k < i && sawOnlyZeros; k++) {
      sawOnlyZeros = buffer[k] == 0;
    }
    System.arraycopy(buffer, i, buffer, 0, limit - i);
    base += i;
    limit -= i;
    return 0;
  }

  /**
   * Returns whether the file contains only zeros after an offset. {@link #wasSynced} must already
   * have read to the end of the file.
   */
  private boolean isAllZero(long offset) {
    for (int i = (int) Math.max(0, offset - base); i < limit && sawOnlyZeros; i++) {
      sawOnlyZeros = buffer[i] == 0;
    }
    return sawOnlyZeros;
  }
}
