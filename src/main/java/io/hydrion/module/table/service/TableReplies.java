package io.hydrion.module.table.service;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.format.ArrowWriter;
import io.hydrion.module.table.format.CsvWriter;
import io.hydrion.module.table.format.PostgresWriter;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.time.ZoneId;
import java.util.List;

/** Writes query results as RESP replies. Runs on the query's own thread. */
final class TableReplies {
  /**
   * A cursor's page in the format POSTGRES ends with the row that reaches this size. Larger pages
   * were slower, since G1 treats arrays of 512 KB as humongous.
   */
  private static final int PAGE_BYTES = 240 * 1024;

  private TableReplies() {}

  /** The reply formats for a query result. */
  enum Format {
    /** Replies with the column names and types, followed by the values row by row. */
    ROWS,
    /** Replies with the column names and types, followed by the values column by column. */
    COLUMNS,
    /** Replies with an Apache Arrow IPC stream in one bulk string. */
    ARROW,
    /** Replies with CSV, including a header line, in one bulk string. */
    CSV,
    /**
     * Replies with the column names and types, followed by PostgreSQL's DataRow messages in one
     * bulk string.
     */
    POSTGRES
  }

  /**
   * A reply format with its argument.
   *
   * @param columnFormats only for POSTGRES: which columns are text and which are binary; see {@link
   *     PostgresWriter}
   * @param zone only for POSTGRES: the zone in which a TIMESTAMPTZ is written
   */
  record Encoding(Format format, String columnFormats, ZoneId zone) {}

  /** Writes up to {@code rowsMax} rows from an index on, and returns the index after them. */
  static long writePage(
      Result result, long from, long rowsMax, Encoding encoding, Budget budget, RespWriter out) {
    if (encoding.format == Format.POSTGRES) {
      return from + dataRows(result, from, rowsMax, PAGE_BYTES, encoding, budget, out);
    }
    write(result.slice(from, rowsMax), encoding, budget, out);
    return from + rowsMax;
  }

  private static long dataRows(
      Result result,
      long from,
      long rowsMax,
      int bytesMax,
      Encoding encoding,
      Budget budget,
      RespWriter out) {
    try (PostgresWriter writer =
        new PostgresWriter(encoding.columnFormats, result.fields().size(), encoding.zone, budget)) {
      long rows = writer.write(result, from, rowsMax, bytesMax);
      head(result.fields(), out);
      out.reserve(writer.length() + 64L); // with space for a cursor's ID
      out.bulk(writer.bytes(), 0, writer.length());
      return rows;
    }
  }

  /** Writes a query result's column names and values as a reply in the given format. */
  static void write(Result result, Encoding encoding, Budget budget, RespWriter out) {
    Format format = encoding.format;
    try {
      switch (format) {
        case ROWS -> {
          head(result.fields(), out);
          out.array(result.rows());
          for (Result.Page page : result.pages()) {
            rows(page, budget, out);
          }
        }
        case COLUMNS -> {
          head(result.fields(), out);
          out.array(result.fields().size());
          for (int i = 0; i < result.fields().size(); i++) {
            out.array(result.rows());
            for (Result.Page page : result.pages()) {
              budget.check();
              for (int row = 0; row < page.size(); row++) {
                value(out, page.columns().get(i), row);
              }
            }
          }
        }
        case POSTGRES ->
            dataRows(result, 0, Long.MAX_VALUE, Integer.MAX_VALUE, encoding, budget, out);
        case ARROW, CSV -> {
          RespWriter stream = new RespWriter();
          if (format == Format.ARROW) {
            ArrowWriter.write(result, asStream(stream, budget));
          } else {
            CsvWriter.write(result, asStream(stream, budget));
          }
          out.bulk(stream.bytes(), 0, stream.length());
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Adapts a RespWriter to an OutputStream. Unlike a ByteArrayOutputStream, a RespWriter checks for
   * free heap before it grows.
   */
  private static OutputStream asStream(RespWriter out, Budget budget) {
    return new OutputStream() {
      @Override
      public void write(int b) {
        out.raw(new byte[] {(byte) b});
      }

      @Override
      public void write(byte[] bytes, int offset, int length) {
        budget.check();
        out.raw(bytes, offset, length);
      }
    };
  }

  /**
   * Writes the names and types of a planned statement's columns, and the types of its parameters.
   */
  static void describe(List<Field> fields, Parameters parameters, RespWriter out) {
    head(fields, out);
    List<Type> types = parameters.types();
    out.array(types.size());
    types.forEach(type -> out.bulk(type.toString()));
  }

  private static void head(List<Field> fields, RespWriter out) {
    out.array(3);
    out.array(fields.size());
    for (Field field : fields) {
      out.bulk(Bytes.utf8(field.name()));
    }
    out.array(fields.size());
    for (Field field : fields) {
      out.bulk(field.typeName());
    }
  }

  private static void rows(Result.Page page, Budget budget, RespWriter out) {
    for (int row = 0; row < page.size(); row++) {
      budget.spend(page.columns().size());
      out.array(page.columns().size());
      for (Vector column : page.columns()) {
        value(out, column, row);
      }
    }
  }

  private static void value(RespWriter out, Vector column, int row) {
    if (column.isNull(row)) {
      out.nil();
      return;
    }
    switch (column.type().kind()) {
      case BOOL -> out.bool(column.longs()[row] != 0);
      case I16, I32, I64 -> out.integer(column.longs()[row]);
      case F64 -> out.real(column.doubles()[row]);
      case NUMERIC -> {
        Number value = Numerics.get(column, row);
        if (Numerics.isLong(value)) {
          out.integer(value.longValue());
        } else {
          out.bulk(Numerics.format(value));
        }
      }
      case F32 -> {
        float value = (float) column.doubles()[row];
        if (Float.isFinite(value)) {
          // Formatting a float as a double would add spurious digits.
          out.real(Float.toString(value));
        } else {
          out.real(value);
        }
      }
      case DECIMAL, DATE, TIMESTAMP, TIMESTAMPTZ -> out.bulk(ValueText.format(column, row));
      case TEXT, BYTES -> {
        StringPool pool = column.pool();
        out.bulk(pool.bytes(), pool.start(column.entry(row)), pool.length(column.entry(row)));
      }
    }
  }
}
