package io.hydrion.module.table.format;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonFactoryBuilder;
import com.fasterxml.jackson.core.JsonGenerator;
import io.hydrion.memory.Heap;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;

/** Writes the lists, maps and structs of a file as JSON into a column of TEXT. */
final class JsonText {
  /** A file's types may be nested this deeply. */
  static final int DEPTH_MAX = 64;

  /** A file's schema may have this many types, including the nested ones. */
  static final int TYPES_MAX = 16 * Schema.COLUMNS_MAX;

  private static final JsonFactory GENERATORS =
      new JsonFactoryBuilder().rootValueSeparator((String) null).build();

  private JsonText() {}

  /** Writes a row's JSON, or returns false without writing if the row is NULL. */
  interface Row {
    boolean write(int row, JsonGenerator json) throws IOException;
  }

  static void checkSchema(int depth, int types) {
    if (depth > DEPTH_MAX || types > TYPES_MAX) {
      throw TableException.invalid(
          "a file may have %d nested fields, up to %d deep", TYPES_MAX, DEPTH_MAX);
    }
  }

  /** Appends a range of rows to a column. */
  static void append(int start, int n, Row rows, ColumnBuilder to) {
    int first = to.size();
    int[] done = {0};
    OutputStream out =
        new OutputStream() {
          @Override
          public void write(int b) {
            write(new byte[] {(byte) b}, 0, 1);
          }

          @Override
          public void write(byte[] from, int at, int length) {
            if (to.size() == first + done[0]) {
              to.append(from, at, length);
            } else {
              to.extendLast(from, at, length);
            }
          }
        };
    try {
      // It is not closed, since that would complete the JSON of a row that has failed.
      JsonGenerator json = GENERATORS.createGenerator(out);
      for (; done[0] < n; done[0]++) {
        if (rows.write(start + done[0], json)) {
          json.flush();
        } else {
          to.appendNull();
        }
      }
    } catch (IOException e) {
      throw TableException.format("a list, map or struct of the file is damaged");
    }
  }

  /**
   * Writes a value. What JSON has no type for becomes a string, and bytes are in hexadecimal, as in
   * PostgreSQL.
   *
   * @param isJson whether a TEXT is JSON already
   */
  static void write(Vector values, int row, boolean isJson, JsonGenerator json) throws IOException {
    Type type = values.type();
    if (values.isNull(row)) {
      json.writeNull();
    } else if (type.equals(Type.TEXT) && !isJson) {
      StringPool pool = values.pool();
      int entry = values.entry(row);
      json.writeUTF8String(pool.bytes(), pool.start(entry), pool.length(entry));
    } else if (type.isTime()
        || type.equals(Type.BYTES)
        || (type.isFloat() && !Double.isFinite(values.doubles()[row]))) {
      json.writeString(text(values, row));
    } else {
      json.writeRawValue(text(values, row));
    }
  }

  /** Returns a value as a text, as which it is also the name for a map's key. */
  static String text(Vector values, int row) {
    Type type = values.type();
    if (values.isNull(row)) {
      return "null";
    } else if (type.isTime() && !type.holds(values.longs()[row])) {
      throw SqlState.DATETIME_FIELD_OVERFLOW.error("the value is out of range for %s", type);
    }
    byte[] text = ValueText.format(values, row);
    return Heap.allocate(
        4L * text.length,
        () ->
            type.equals(Type.BYTES)
                ? "\\x" + HexFormat.of().formatHex(text)
                : new String(text, StandardCharsets.UTF_8));
  }
}
