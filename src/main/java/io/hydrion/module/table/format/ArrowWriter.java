package io.hydrion.module.table.format;

import com.google.flatbuffers.FlatBufferBuilder;
import io.hydrion.memory.Heap;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.Field;
import java.io.IOException;
import java.io.OutputStream;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import org.apache.arrow.flatbuf.Bool;
import org.apache.arrow.flatbuf.Buffer;
import org.apache.arrow.flatbuf.Date;
import org.apache.arrow.flatbuf.DateUnit;
import org.apache.arrow.flatbuf.Decimal;
import org.apache.arrow.flatbuf.Endianness;
import org.apache.arrow.flatbuf.FieldNode;
import org.apache.arrow.flatbuf.FloatingPoint;
import org.apache.arrow.flatbuf.Int;
import org.apache.arrow.flatbuf.Message;
import org.apache.arrow.flatbuf.MessageHeader;
import org.apache.arrow.flatbuf.MetadataVersion;
import org.apache.arrow.flatbuf.Precision;
import org.apache.arrow.flatbuf.RecordBatch;
import org.apache.arrow.flatbuf.Schema;
import org.apache.arrow.flatbuf.TimeUnit;
import org.apache.arrow.flatbuf.Timestamp;
import org.apache.arrow.flatbuf.Utf8;

/**
 * Writes results as a stream of Apache Arrow's IPC format, which pandas, Polars and DuckDB read
 * directly (https://arrow.apache.org/docs/format/Columnar.html#ipc-streaming-format).
 */
public final class ArrowWriter {
  private static final int CONTINUATION = -1;
  private static final int ALIGNMENT = 8;
  private static final int BATCH_ROWS = 1 << 16;

  /** The most digits of Arrow's decimals of 128 and of 256 bits. */
  private static final int NARROW_DIGITS = 38;

  private static final int WIDE_DIGITS = 76;

  private final OutputStream out;

  /** The type in which each column is written. A decimal has a precision and a scale. */
  private final List<Type> types = new ArrayList<>();

  private ArrowWriter(Result result, OutputStream out) {
    this.out = out;
    for (Field field : result.fields()) {
      Type type = field.type();
      boolean needsDigits =
          type.isNumeric() && (type.precision() == 0 || type.precision() > WIDE_DIGITS);
      types.add(needsDigits ? fittingDecimal(result, types.size()) : type);
    }
  }

  /** Returns a decimal type that holds all values of a NUMERIC column. */
  private static Type fittingDecimal(Result result, int column) {
    long whole = 0;
    int scale = 0;
    for (Result.Page page : result.pages()) {
      Vector values = page.columns().get(column);
      for (int row = 0; row < page.size(); row++) {
        if (!values.isNull(row)) {
          BigDecimal number = finite(values, row);
          whole = Math.max(whole, Numerics.wholeDigits(number));
          scale = Math.max(scale, number.scale());
        }
      }
    }
    if (whole + scale > WIDE_DIGITS) {
      throw SqlState.NUMERIC_VALUE_OUT_OF_RANGE.error(
          "column '%s' needs more than Arrow's %d digits: round it, or cast it to DOUBLE or TEXT",
          result.fields().get(column).name(), WIDE_DIGITS);
    }
    return Type.decimal(whole + scale > NARROW_DIGITS ? WIDE_DIGITS : NARROW_DIGITS, scale);
  }

  private static BigDecimal finite(Vector values, int row) {
    Number value = Numerics.get(values, row);
    if (value instanceof BigDecimal number) {
      return number;
    }
    throw TableException.value(
        "Arrow's decimals have no %s: cast the column to DOUBLE or TEXT", value);
  }

  private static int decimalBytes(Type type) {
    return type.precision() > NARROW_DIGITS ? 32 : 16;
  }

  public static void write(Result result, OutputStream out) throws IOException {
    ArrowWriter writer = new ArrowWriter(result, out);
    writer.writeSchema(result.fields());
    for (Result.Page page : result.pages()) {
      for (int from = 0; from < page.size(); from += BATCH_ROWS) {
        writer.writeBatch(page.columns(), from, Math.min(BATCH_ROWS, page.size() - from));
      }
    }
    out.write(words(CONTINUATION, 0));
  }

  private static byte[] words(int... values) {
    ByteBuffer bytes = ByteBuffer.allocate(4 * values.length).order(ByteOrder.LITTLE_ENDIAN);
    bytes.asIntBuffer().put(values);
    return bytes.array();
  }

  private void writeMessage(FlatBufferBuilder builder, byte type, int header, long body)
      throws IOException {
    int message = Message.createMessage(builder, MetadataVersion.V5, type, header, body, 0);
    builder.finish(message);
    byte[] metadata = builder.sizedByteArray();
    int padding = -metadata.length & (ALIGNMENT - 1);
    out.write(words(CONTINUATION, metadata.length + padding));
    out.write(metadata);
    out.write(new byte[padding]);
  }

  private void writeSchema(List<Field> fields) throws IOException {
    FlatBufferBuilder builder = new FlatBufferBuilder();
    int[] offsets = new int[fields.size()];
    for (int i = 0; i < offsets.length; i++) {
      Type type = types.get(i);
      int name = builder.createString(fields.get(i).name());
      int arrowType = writeType(type, builder);
      int children = org.apache.arrow.flatbuf.Field.createChildrenVector(builder, new int[0]);
      offsets[i] =
          org.apache.arrow.flatbuf.Field.createField(
              builder, name, true, typeId(type), arrowType, 0, children, 0);
    }
    int vector = Schema.createFieldsVector(builder, offsets);
    int schema = Schema.createSchema(builder, Endianness.Little, vector, 0, 0);
    writeMessage(builder, MessageHeader.Schema, schema, 0);
  }

  private static byte typeId(Type type) {
    return switch (type.kind()) {
      case BOOL -> org.apache.arrow.flatbuf.Type.Bool;
      case I16, I32, I64 -> org.apache.arrow.flatbuf.Type.Int;
      case F32, F64 -> org.apache.arrow.flatbuf.Type.FloatingPoint;
      case DECIMAL, NUMERIC -> org.apache.arrow.flatbuf.Type.Decimal;
      case DATE -> org.apache.arrow.flatbuf.Type.Date;
      case TIMESTAMP, TIMESTAMPTZ -> org.apache.arrow.flatbuf.Type.Timestamp;
      case TEXT -> org.apache.arrow.flatbuf.Type.Utf8;
      case BYTES -> org.apache.arrow.flatbuf.Type.Binary;
    };
  }

  private static int writeType(Type type, FlatBufferBuilder builder) {
    return switch (type.kind()) {
      case BOOL -> {
        Bool.startBool(builder);
        yield Bool.endBool(builder);
      }
      case I16 -> Int.createInt(builder, Short.SIZE, true);
      case I32 -> Int.createInt(builder, Integer.SIZE, true);
      case I64 -> Int.createInt(builder, Long.SIZE, true);
      case F32 -> FloatingPoint.createFloatingPoint(builder, Precision.SINGLE);
      case F64 -> FloatingPoint.createFloatingPoint(builder, Precision.DOUBLE);
      case DECIMAL, NUMERIC ->
          Decimal.createDecimal(
              builder, type.precision(), type.scale(), Byte.SIZE * decimalBytes(type));
      case DATE -> Date.createDate(builder, DateUnit.DAY);
      case TIMESTAMP -> Timestamp.createTimestamp(builder, TimeUnit.MICROSECOND, 0);
      case TIMESTAMPTZ ->
          Timestamp.createTimestamp(builder, TimeUnit.MICROSECOND, builder.createString("UTC"));
      case TEXT -> {
        Utf8.startUtf8(builder);
        yield Utf8.endUtf8(builder);
      }
      case BYTES -> {
        org.apache.arrow.flatbuf.Binary.startBinary(builder);
        yield org.apache.arrow.flatbuf.Binary.endBinary(builder);
      }
    };
  }

  private void writeBatch(List<Vector> columns, int from, int n) throws IOException {
    List<ByteBuffer> buffers = new ArrayList<>();
    int[] nulls = new int[columns.size()];
    for (int i = 0; i < nulls.length; i++) {
      nulls[i] = addValidity(columns.get(i), from, n, buffers);
      addValues(columns.get(i), types.get(i), from, n, buffers);
    }
    FlatBufferBuilder builder = new FlatBufferBuilder();
    long body = 0;
    long[] offsets = new long[buffers.size()];
    for (int i = 0; i < offsets.length; i++) {
      offsets[i] = body;
      body += aligned(buffers.get(i).capacity());
    }
    // FlatBuffers vectors of structs are written back to front.
    RecordBatch.startBuffersVector(builder, offsets.length);
    for (int i = offsets.length - 1; i >= 0; i--) {
      Buffer.createBuffer(builder, offsets[i], buffers.get(i).capacity());
    }
    int bufferVector = builder.endVector();
    RecordBatch.startNodesVector(builder, nulls.length);
    for (int i = nulls.length - 1; i >= 0; i--) {
      FieldNode.createFieldNode(builder, n, nulls[i]);
    }
    int nodes = builder.endVector();
    int batch = RecordBatch.createRecordBatch(builder, n, nodes, bufferVector, 0, 0);
    writeMessage(builder, MessageHeader.RecordBatch, batch, body);
    for (ByteBuffer buffer : buffers) {
      out.write(buffer.array());
      out.write(new byte[(int) aligned(buffer.capacity()) - buffer.capacity()]);
    }
  }

  private static long aligned(long length) {
    return (length + ALIGNMENT - 1) & -ALIGNMENT;
  }

  private static ByteBuffer allocate(long bytes) {
    if (bytes > Integer.MAX_VALUE - ALIGNMENT) {
      throw NoMemoryException.forWork(BATCH_ROWS + " rows have more than 2 GiB of text");
    }
    return ByteBuffer.wrap(Heap.newBytes((int) bytes)).order(ByteOrder.LITTLE_ENDIAN);
  }

  /** Adds the validity bitmap, which is empty if no value is NULL. */
  private static int addValidity(Vector column, int from, int n, List<ByteBuffer> buffers) {
    int nulls = 0;
    for (int i = 0; i < n; i++) {
      nulls += column.isNull(from + i) ? 1 : 0;
    }
    ByteBuffer bits = allocate(nulls == 0 ? 0 : (n + 7) / 8);
    for (int i = 0; nulls > 0 && i < n; i++) {
      if (!column.isNull(from + i)) {
        bits.put(i / 8, (byte) (bits.get(i / 8) | 1 << i % 8));
      }
    }
    buffers.add(bits);
    return nulls;
  }

  private static void addValues(
      Vector column, Type type, int from, int n, List<ByteBuffer> buffers) {
    ByteBuffer to =
        switch (type.kind()) {
          case BOOL -> allocate((n + 7) / 8);
          case I16 -> allocate(2L * n);
          case I32, F32, DATE -> allocate(4L * n);
          case I64, F64, TIMESTAMP, TIMESTAMPTZ -> allocate(8L * n);
          case DECIMAL, NUMERIC -> allocate((long) decimalBytes(type) * n);
          case TEXT, BYTES -> allocate(4L * (n + 1));
        };
    buffers.add(to);
    if (type.isString()) {
      buffers.add(strings(column, from, n, to));
      return;
    }
    for (int i = 0; i < n; i++) {
      switch (type.kind()) {
        case BOOL -> to.put(i / 8, (byte) (to.get(i / 8) | column.longs()[from + i] << i % 8));
        case I16 -> to.putShort((short) column.longs()[from + i]);
        case I32, DATE -> to.putInt((int) column.longs()[from + i]);
        case I64, TIMESTAMP, TIMESTAMPTZ -> to.putLong(column.longs()[from + i]);
        case DECIMAL -> {
          long value = column.longs()[from + i];
          to.putLong(value).putLong(value >> 63);
        }
        case F32 -> to.putFloat((float) column.doubles()[from + i]);
        case F64 -> to.putDouble(column.doubles()[from + i]);
        case NUMERIC -> {
          BigInteger unscaled =
              column.isNull(from + i)
                  ? BigInteger.ZERO
                  : finite(column, from + i).setScale(type.scale()).unscaledValue();
          for (int bit = 0; bit < Byte.SIZE * decimalBytes(type); bit += Long.SIZE) {
            to.putLong(unscaled.shiftRight(bit).longValue());
          }
        }
        case TEXT, BYTES -> throw new IllegalStateException();
      }
    }
  }

  private static ByteBuffer strings(Vector column, int from, int n, ByteBuffer ends) {
    StringPool pool = column.pool();
    long total = 0;
    ends.putInt(0);
    for (int i = from; i < from + n; i++) {
      total += column.isNull(i) ? 0 : pool.length(column.entry(i));
      ends.putInt((int) total);
    }
    ByteBuffer bytes = allocate(total);
    for (int i = from; i < from + n; i++) {
      if (!column.isNull(i)) {
        int entry = column.entry(i);
        bytes.put(pool.bytes(), pool.start(entry), pool.length(entry));
      }
    }
    return bytes;
  }
}
