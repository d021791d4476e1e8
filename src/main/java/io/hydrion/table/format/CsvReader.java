package io.hydrion.table.format;

import io.hydrion.table.RowGroup;
import io.hydrion.table.Rows;
import io.hydrion.table.Schema;
import io.hydrion.table.data.ColumnBuilder;
import io.hydrion.table.data.MemoryTracker;
import io.hydrion.table.data.TableException;
import io.hydrion.table.data.ValueText;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.Consumer;

/**
 * Reads CSV (RFC 4180, also with LF line endings) whose first line names the columns. A field that
 * is empty and has no quotes is NULL.
 */
public final class CsvReader {
  private static final byte[] BYTE_ORDER_MARK = {(byte) 0xef, (byte) 0xbb, (byte) 0xbf};

  private final byte[] text;
  private int at;

  /** The field read last: where it lies in {@link #field}, and how it was written. */
  private byte[] field;

  private int start;
  private int length;
  private boolean quoted;
  private boolean lastOfLine;
  private int line = 1;

  private CsvReader(byte[] text) {
    this.text = text;
    this.field = text;
    boolean hasByteOrderMark = text.length >= 3 && Arrays.equals(text, 0, 3, BYTE_ORDER_MARK, 0, 3);
    at = hasByteOrderMark ? 3 : 0;
  }

  /**
   * Reads all rows for a table; columns that the text lacks are NULL.
   *
   * @param to receives one row group at a time, which is valid only during the call
   * @throws TableException for unknown columns, values that don't fit, and lines with the wrong
   *     number of fields
   */
  public static void read(byte[] text, Schema schema, MemoryTracker memory, Consumer<Rows> to) {
    CsvReader in = new CsvReader(text);
    Rows rows = new Rows(schema, memory);
    List<ColumnBuilder> columns = new ArrayList<>();
    BitSet missing = new BitSet();
    missing.set(0, schema.columns().size());
    do {
      in.readField();
      String name = new String(in.field, in.start, in.length, StandardCharsets.UTF_8);
      int column = schema.indexOf(name);
      if (!missing.get(column)) {
        throw TableException.format("the CSV has column '%s' twice", name);
      }
      missing.clear(column);
      columns.add(rows.column(column));
    } while (!in.lastOfLine);
    while (in.at < text.length) {
      in.readRow(columns);
      missing.stream().forEach(column -> rows.column(column).appendNull());
      if (rows.size() == RowGroup.ROWS || in.at >= text.length) {
        to.accept(rows);
        rows.clear();
      }
    }
  }

  private void readRow(List<ColumnBuilder> columns) {
    for (int i = 0; i < columns.size(); i++) {
      readField();
      if (lastOfLine != (i == columns.size() - 1)) {
        throw TableException.format(
            "line %d has more or fewer than %d fields", fieldLine(), columns.size());
      }
      if (length == 0 && !quoted) {
        columns.get(i).appendNull();
        continue;
      }
      try {
        ValueText.append(columns.get(i), field, start, length);
      } catch (TableException e) {
        throw new TableException(
            e.reason(), "line %d: %s", fieldLine(), String.valueOf(e.getMessage()));
      }
    }
  }

  private int fieldLine() {
    return lastOfLine ? line - 1 : line;
  }

  private void readField() {
    quoted = at < text.length && text[at] == '"';
    if (quoted) {
      readQuoted();
    } else {
      field = text;
      start = at;
      while (at < text.length && text[at] != ',' && text[at] != '\n') {
        at++;
      }
      boolean carriageReturn = at > start && text[at - 1] == '\r' && !isComma();
      length = at - start - (carriageReturn ? 1 : 0);
    }
    lastOfLine = !isComma();
    line += lastOfLine ? 1 : 0;
    at++;
  }

  private boolean isComma() {
    return at < text.length && text[at] == ',';
  }

  private void readQuoted() {
    int open = ++at;
    int doubled = 0;
    while (at < text.length && (text[at] != '"' || isDoubled())) {
      doubled += text[at] == '"' ? 1 : 0;
      at += text[at] == '"' ? 2 : 1;
    }
    if (at >= text.length) {
      throw TableException.format("line %d has a quote that is not closed", line);
    }
    field = text;
    start = open;
    length = at - open;
    if (doubled > 0) {
      field = MemoryTracker.newBytes(length - doubled);
      int to = 0;
      for (int i = open; i < at; i++) {
        field[to++] = text[i];
        i += text[i] == '"' ? 1 : 0;
      }
      start = 0;
      length = to;
    }
    at++;
    at += at < text.length && text[at] == '\r' ? 1 : 0;
    if (at < text.length && text[at] != ',' && text[at] != '\n') {
      throw TableException.format("line %d has something behind a closing quote", line);
    }
  }

  private boolean isDoubled() {
    return at + 1 < text.length && text[at + 1] == '"';
  }
}
