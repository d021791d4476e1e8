package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.time.LocalDate;
import java.util.HexFormat;
import java.util.List;

/**
 * Writes rows as DataRow messages of PostgreSQL's protocol, with values of the types that {@link
 * io.hydrion.module.table.data.PostgresType#of} gives. Not thread-safe.
 */
public final class PostgresWriter implements AutoCloseable {
  /**
   * Binary dates and timestamps count from 2000-01-01, which is this many days after 1970-01-01.
   */
  public static final long EPOCH_DAY = 10_957;

  /** The base of the digits of a binary {@code numeric}, and its sign field if it is negative. */
  public static final int NUMERIC_BASE = 10_000;

  public static final int NUMERIC_NEGATIVE = 0x4000;

  /** The most bytes that a value other than a string takes, with its length. */
  private static final int VALUE_BYTES_MAX = 48;

  private static final int BUFFER_BYTES_MAX = 1 << 30;

  private final boolean[] isBinary;
  private final Budget budget;
  private final StringBuilder floatText = new StringBuilder();
  private ByteBuffer out = ByteBuffer.allocate(0);

  /**
   * @param formats {@code t} for text or {@code b} for binary: one letter for all columns, or one
   *     for each
   * @param budget is charged for the buffer
   * @throws TableException if the formats do not fit the columns
   */
  public PostgresWriter(String formats, int columns, Budget budget) {
    if ((formats.length() != 1 && formats.length() != columns)
        || !formats.chars().allMatch(c -> c == 't' || c == 'b')) {
      throw TableException.invalid(
          "one format, t or b, is expected for all %d columns or for each", columns);
    }
    this.budget = budget;
    isBinary = new boolean[columns];
    for (int i = 0; i < columns; i++) {
      isBinary[i] = formats.charAt(i % formats.length()) == 'b';
    }
  }

  /**
   * Writes rows from an index on, until there are {@code rowsMax} or they reach {@code bytesMax}.
   *
   * @return the number of rows written
   */
  public long write(Result result, long from, long rowsMax, int bytesMax) {
    long rows = 0;
    long first = 0;
    for (Result.Page page : result.pages()) {
      for (int row = Math.clamp(from - first, 0, page.size()); row < page.size(); row++) {
        if (rows == rowsMax || out.position() >= bytesMax) {
          return rows;
        }
        budget.spend(isBinary.length);
        writeRow(page.columns(), row);
        rows++;
      }
      first += page.size();
    }
    return rows;
  }

  /** Returns the buffer, whose first {@link #length} bytes are the messages. */
  public byte[] bytes() {
    return out.array();
  }

  public int length() {
    return out.position();
  }

  private void writeRow(List<Vector> columns, int row) {
    ensure(VALUE_BYTES_MAX);
    int rowStart = out.put((byte) 'D').position();
    out.putInt(0).putShort((short) isBinary.length);
    for (int i = 0; i < isBinary.length; i++) {
      Vector column = columns.get(i);
      ensure(VALUE_BYTES_MAX);
      int start = out.putInt(-1).position(); // -1 stands for NULL
      if (!column.isNull(row)) {
        if (isBinary[i]) {
          writeBinary(column, row);
        } else {
          writeText(column, row);
        }
        out.putInt(start - Integer.BYTES, out.position() - start);
      }
    }
    out.putInt(rowStart, out.position() - rowStart);
  }

  private void ensure(long bytes) {
    if (bytes > out.remaining()) {
      long needed = out.position() + bytes;
      if (needed > BUFFER_BYTES_MAX) {
        throw NoMemoryException.forWork("the rows take more than 1 GiB");
      }
      int capacity =
          (int) Math.clamp(2L * out.capacity(), Math.max(1024, needed), BUFFER_BYTES_MAX);
      budget.reserve(capacity - out.capacity());
      byte[] old = out.array();
      byte[] idle = BufferPool.reuse(capacity);
      out =
          ByteBuffer.wrap(idle == null ? Heap.newBytes(capacity) : idle)
              .slice(0, capacity)
              .put(out.flip());
      BufferPool.release(old);
    }
  }

  /** Gives up the buffer. */
  @Override
  public void close() {
    budget.release(out.capacity());
    BufferPool.release(out.array());
  }

  // ---- binary values

  private void writeBinary(Vector column, int row) {
    switch (column.type().kind()) {
      case BOOL -> out.put((byte) column.longs()[row]);
      case I32 -> out.putInt((int) column.longs()[row]);
      case I64 -> out.putLong(column.longs()[row]);
      case F32 -> out.putFloat((float) column.doubles()[row]);
      case F64 -> out.putDouble(column.doubles()[row]);
      case DECIMAL -> writeNumeric(column.longs()[row], column.type().scale());
      case DATE -> out.putInt((int) (column.longs()[row] - EPOCH_DAY));
      case TIMESTAMP -> out.putLong(column.longs()[row] - EPOCH_DAY * Times.DAY_MICROS);
      case TEXT, BYTES -> writeString(column.pool(), column.entry(row));
    }
  }

  private void writeString(StringPool pool, int entry) {
    ensure(pool.length(entry));
    out.put(pool.bytes(), pool.start(entry), pool.length(entry));
  }

  /** Writes the number of digits, the exponent of the first, the sign, the scale and the digits. */
  private void writeNumeric(long unscaled, int scale) {
    // The digits are aligned with the decimal point, so the lowest one is padded with zeros.
    int padding = -scale & 3;
    long lowest = Decimals.power(4 - padding);
    short[] digits = new short[6];
    digits[0] = (short) (Math.abs(unscaled) % lowest * Decimals.power(padding));
    int count = 1;
    for (long rest = Math.abs(unscaled) / lowest; rest > 0; rest /= NUMERIC_BASE) {
      digits[count++] = (short) (rest % NUMERIC_BASE);
    }
    int zeros = 0;
    while (zeros < count && digits[zeros] == 0) {
      zeros++;
    }
    out.putShort((short) (count - zeros));
    out.putShort((short) (unscaled == 0 ? 0 : count - 1 - (scale + padding) / 4));
    out.putShort((short) (unscaled < 0 ? NUMERIC_NEGATIVE : 0)).putShort((short) scale);
    for (int i = count - 1; i >= zeros; i--) {
      out.putShort(digits[i]);
    }
  }

  // ---- text values

  private void writeText(Vector column, int row) {
    switch (column.type().kind()) {
      case BOOL -> put(column.longs()[row] == 0 ? 'f' : 't');
      case I32, I64 -> writeInteger(column.longs()[row]);
      case F32 -> writeFloat(floatText.append((float) column.doubles()[row]), 6);
      case F64 -> writeFloat(floatText.append(column.doubles()[row]), 15);
      case DECIMAL -> writeDecimal(column.longs()[row], column.type().scale());
      case DATE -> writeDate(column.longs()[row]);
      case TIMESTAMP -> writeTimestamp(column.longs()[row]);
      case TEXT -> writeString(column.pool(), column.entry(row));
      case BYTES -> writeHex(column.pool(), column.entry(row));
    }
  }

  private PostgresWriter put(char c) {
    out.put((byte) c);
    return this;
  }

  private void writeInteger(long value) {
    out.position(Bytes.putDecimal(out.array(), out.position(), value));
  }

  private PostgresWriter putTwoDigits(int value) {
    out.putShort((short) (('0' + value / 10) << 8 | ('0' + value % 10)));
    return this;
  }

  private void writePadded(long value, int digits) {
    byte[] bytes = out.array();
    int start = out.position();
    long rest = value;
    for (int i = start + digits - 1; i >= start; i--, rest /= 10) {
      bytes[i] = (byte) ('0' + rest % 10);
    }
    out.position(start + digits);
  }

  /**
   * Rewrites Java's text of a number in PostgreSQL's style, which has an exponent only if that is
   * below -4 or at least {@code exponentMin}. Clears the text.
   */
  private void writeFloat(StringBuilder text, int exponentMin) {
    int point = text.indexOf(".");
    if (point > exponentMin || text.indexOf("E") >= 0) {
      writeScaled(new BigDecimal(text.toString()).stripTrailingZeros(), exponentMin);
    } else {
      int length = text.charAt(text.length() - 1) == '0' ? point : text.length(); // drops ".0"
      byte[] bytes = out.array();
      int start = out.position();
      for (int i = 0; i < length; i++) {
        bytes[start + i] = (byte) text.charAt(i);
      }
      out.position(start + length);
    }
    text.setLength(0);
  }

  private void writeScaled(BigDecimal number, int exponentMin) {
    int exponent = number.precision() - number.scale() - 1;
    if (exponent >= -4 && exponent < exponentMin) {
      out.put(Bytes.of(number.toPlainString()));
    } else {
      out.put(Bytes.of(number.scaleByPowerOfTen(-exponent).toPlainString()));
      put('e').put(exponent < 0 ? '-' : '+');
      writePadded(Math.abs(exponent), Math.abs(exponent) < 100 ? 2 : 3);
    }
  }

  private void writeDecimal(long unscaled, int scale) {
    if (unscaled < 0) {
      put('-');
    }
    writeInteger(Math.abs(unscaled) / Decimals.power(scale));
    if (scale > 0) {
      put('.').writePadded(Math.abs(unscaled), scale);
    }
  }

  private void writeDate(long day) {
    LocalDate date = LocalDate.ofEpochDay(day);
    putTwoDigits(date.getYear() / 100).putTwoDigits(date.getYear() % 100);
    put('-').putTwoDigits(date.getMonthValue());
    put('-').putTwoDigits(date.getDayOfMonth());
  }

  private void writeTimestamp(long micros) {
    writeDate(Math.floorDiv(micros, Times.DAY_MICROS));
    int seconds = (int) (Math.floorMod(micros, Times.DAY_MICROS) / 1_000_000);
    put(' ').putTwoDigits(seconds / 3600);
    put(':').putTwoDigits(seconds / 60 % 60);
    put(':').putTwoDigits(seconds % 60);
    int fraction = Math.floorMod(micros, 1_000_000);
    if (fraction > 0) {
      int digits = 6;
      for (; fraction % 10 == 0; fraction /= 10) {
        digits--;
      }
      put('.').writePadded(fraction, digits);
    }
    put('+').putTwoDigits(0);
  }

  private void writeHex(StringPool pool, int entry) {
    ensure(2 + 2L * pool.length(entry));
    put('\\').put('x');
    for (int i = 0; i < pool.length(entry); i++) {
      byte b = pool.bytes()[pool.start(entry) + i];
      put(HexFormat.of().toHighHexDigit(b)).put(HexFormat.of().toLowHexDigit(b));
    }
  }
}
