package io.hydrion.module.table.postgres;

import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Converts the data of COPY FROM, which may be cut anywhere, into the CSV of TABLE.LOAD: it has a
 * header, NULL is empty, and every other value is quoted. A subclass reads one format.
 */
abstract class CopyDecoder {
  final List<ResultColumn> columns;

  /** The current field, with one character for each byte. */
  final StringBuilder field = new StringBuilder();

  /** The number of the current line or row. */
  long line = 1;

  private final RespWriter csv = new RespWriter();

  CopyDecoder(List<ResultColumn> columns) {
    this.columns = columns;
    for (int i = 0; i < columns.size(); i++) {
      write(Bytes.string(Bytes.utf8(columns.get(i).name())), i == columns.size() - 1);
    }
  }

  /** Reads the content of a CopyData message. */
  abstract void add(byte[] data);

  /** Reads the end of the data, and fails if it is in the middle of a row. */
  abstract void end();

  /** Returns the size of the CSV so far, including the current field. */
  final long length() {
    return (long) csv.length() + field.length();
  }

  /**
   * Returns the memory that it takes to finish: the CSV's buffer doubles and is copied into the
   * command, and a field is copied several times more.
   */
  final long memory() {
    return 3L * csv.length() + 10L * field.length();
  }

  /** Writes a value of a column. A zero byte in a text is refused, since no query could send it. */
  final void writeValue(int column, @Nullable String value) {
    if (value != null && value.indexOf(0) >= 0 && columns.get(column).isText()) {
      throw new PostgresException(
          PostgresException.NOT_UTF8, "line " + line + ": a text can't have a zero byte");
    }
    write(value, column == columns.size() - 1);
  }

  private void write(@Nullable String value, boolean endsLine) {
    String end = endsLine ? "\n" : ",";
    csv.raw(Bytes.of(value == null ? end : '"' + value.replace("\"", "\"\"") + '"' + end));
  }

  /** Ends the data, and writes the CSV as an argument of a command. */
  final void finish(RespWriter command) {
    end();
    command.bulk(csv.bytes(), 0, csv.length());
  }

  final PostgresException invalid(String message) {
    return new PostgresException(
        PostgresException.BAD_COPY_FORMAT, "line " + line + ": " + message);
  }
}
