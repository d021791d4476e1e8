package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeZones;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.Field;
import io.hydrion.util.Bytes;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.Arrays;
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

  /** The sign fields of the values that are not finite. */
  public static final int NUMERIC_NAN = 0xc000;

  public static final int NUMERIC_INFINITY = 0xd000;
  public static final int NUMERIC_MINUS_INFINITY = 0xf000;

  /** The most bytes that a value other than a string or a NUMERIC takes, with its length. */
  private static final int VALUE_BYTES_MAX = 48;

  private static final int BUFFER_BYTES_MAX = 1 << 30;

  private final boolean[] isBinary;
  private final Budget budget;
  private final ZoneId zone;
  private final StringBuilder floatText = new StringBuilder();
  private ByteBuffer out = ByteBuffer.allocate(0);

  /**
   * @param formats {@code t} for text or {@code b} for binary: one letter for all columns, or one
   *     for each
   * @param zone the zone in which the text of a TIMESTAMPTZ is written
   * @param budget is charged for the buffer
   * @throws TableException if the formats do not fit the columns
   */
  public PostgresWriter(String formats, int columns, ZoneId zone, Budget budget) {
    if ((formats.length() != 1 && formats.length() != columns)
        || !formats.chars().allMatch(c -> c == 't' || c == 'b')) {
      throw TableException.invalid(
          "one format, t or b, is expected for all %d columns or for each", columns);
    }
    this.budget = budget;
    this.zone = zone;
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
        writeRow(result.fields(), page.columns(), row);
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

  private void writeRow(List<Field> fields, List<Vector> columns, int row) {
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
        CharType charType = fields.get(i).charType();
        if (charType != null) {
          pad(start, charType.length());
        }
        out.putInt(start - Integer.BYTES, out.position() - start);
      }
    }
    out.putInt(rowStart, out.position() - rowStart);
  }

  /** Appends spaces to the text that begins at an offset, until it has some characters. */
  private void pad(int start, int length) {
    int spaces = Math.max(0, length - Utf8.length(out.array(), start, out.position() - start));
    ensure(spaces);
    Arrays.fill(out.array(), out.position(), out.position() + spaces, (byte) ' ');
    out.position(out.position() + spaces);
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
      case I16 -> out.putShort((short) column.longs()[row]);
      case I32 -> out.putInt((int) column.longs()[row]);
      case I64 -> out.putLong(column.longs()[row]);
      case F32 -> out.putFloat((float) column.doubles()[row]);
      case F64 -> out.putDouble(column.doubles()[row]);
      case DECIMAL -> writeNumeric(column.longs()[row], column.type().scale());
      case DATE -> out.putInt((int) (column.longs()[row] - EPOCH_DAY));
      case NUMERIC -> writeString(StringPool.of(binary(Numerics.get(column, row))), 0);
      case TIMESTAMP, TIMESTAMPTZ ->
          out.putLong(column.longs()[row] - EPOCH_DAY * Times.DAY_MICROS);
      case TEXT -> writeText(column.pool(), column.entry(row));
      case BYTES -> writeString(column.pool(), column.entry(row));
    }
  }

  /** Refuses a zero byte, at which many clients would cut the text. */
  private void writeText(StringPool pool, int entry) {
    byte[] bytes = pool.bytes();
    for (int i = pool.start(entry), end = i + pool.length(entry); i < end; i++) {
      if (bytes[i] == 0) {
        throw TableException.value("a text has a zero byte: cast it to BYTEA");
      }
    }
    writeString(pool, entry);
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
    putNumeric(out, digits, count, unscaled < 0, scale);
  }

  /**
   * Writes digits that are aligned with the point, and are given from the lowest to the highest.
   */
  private static void putNumeric(
      ByteBuffer out, short[] digits, int count, boolean isNegative, int scale) {
    int zeros = 0;
    while (zeros < count && digits[zeros] == 0) {
      zeros++;
    }
    out.putShort((short) (count - zeros));
    out.putShort((short) (zeros == count ? 0 : count - 1 - (scale + 3) / 4));
    out.putShort((short) (isNegative ? NUMERIC_NEGATIVE : 0)).putShort((short) scale);
    for (int i = count - 1; i >= zeros; i--) {
      out.putShort(digits[i]);
    }
  }

  /** Returns a NUMERIC in the binary format. */
  public static byte[] binary(Number value) {
    if (!(value instanceof BigDecimal number)) {
      double special = value.doubleValue();
      int sign =
          Double.isNaN(special)
              ? NUMERIC_NAN
              : special > 0 ? NUMERIC_INFINITY : NUMERIC_MINUS_INFINITY;
      return ByteBuffer.allocate(Long.BYTES).putInt(0).putShort((short) sign).array();
    }
    String text = number.unscaledValue().abs() + "0".repeat(-number.scale() & 3);
    short[] digits = new short[(text.length() + 3) / 4];
    for (int i = 0, end = text.length(); end > 0; i++, end -= 4) {
      digits[i] = (short) Integer.parseInt(text, Math.max(0, end - 4), end, 10);
    }
    ByteBuffer bytes = ByteBuffer.allocate(Long.BYTES + Short.BYTES * digits.length);
    putNumeric(bytes, digits, digits.length, number.signum() < 0, number.scale());
    return Arrays.copyOf(bytes.array(), bytes.position());
  }

  // ---- text values

  private void writeText(Vector column, int row) {
    switch (column.type().kind()) {
      case BOOL -> put(column.longs()[row] == 0 ? 'f' : 't');
      case I16, I32, I64 -> writeInteger(column.longs()[row]);
      case F32, F64 -> writeFloat(column.type(), column.doubles()[row]);
      case NUMERIC -> writeString(StringPool.of(ValueText.format(column, row)), 0);
      case DECIMAL -> writeDecimal(column.longs()[row], column.type().scale());
      case DATE -> writeDate(column.longs()[row]);
      case TIMESTAMP -> writeTimestamp(column.longs()[row]);
      case TIMESTAMPTZ -> writeInstant(column.longs()[row]);
      case TEXT -> writeText(column.pool(), column.entry(row));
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

  /** Writes a float. Java's text of a usual number lacks nothing, and needs no allocation. */
  private void writeFloat(Type type, double value) {
    floatText.setLength(0);
    if (!(Math.abs(value) >= 1e-2 && Math.abs(value) < 1e5)) {
      floatText.append(ValueText.formatSql(type, value));
    } else if (value == Math.rint(value)) {
      floatText.append((long) value);
    } else if (type.equals(Type.F32)) {
      floatText.append((float) value);
    } else {
      floatText.append(value);
    }
    ensure(floatText.length());
    for (int i = 0; i < floatText.length(); i++) {
      put(floatText.charAt(i));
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
  }

  private void writeInstant(long micros) {
    writeTimestamp(TimeZones.toLocal(micros, zone));
    out.put(Bytes.of(TimeZones.format(TimeZones.offsetAt(micros, zone))));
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
