package io.hydrion.module.table.format;

import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.Bytes;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;

/**
 * Writes results as CSV that {@link CsvReader} reads back: a NULL is empty, an empty text quoted.
 */
public final class CsvWriter {
  private static final byte[] QUOTE = Bytes.of("\"");

  private CsvWriter() {}

  public static void write(Result result, OutputStream to) throws IOException {
    OutputStream out = new BufferedOutputStream(to);
    for (int i = 0; i < result.fields().size(); i++) {
      write(Bytes.utf8(result.fields().get(i).name()), i, out);
    }
    out.write('\n');
    for (Result.Page page : result.pages()) {
      for (int row = 0; row < page.size(); row++) {
        for (int i = 0; i < page.columns().size(); i++) {
          Vector column = page.columns().get(i);
          if (!column.isNull(row)) {
            write(ValueText.format(column, row), i, out);
          } else if (i > 0) {
            out.write(',');
          }
        }
        out.write('\n');
      }
    }
    out.flush();
  }

  private static void write(byte[] field, int column, OutputStream out) throws IOException {
    if (column > 0) {
      out.write(',');
    }
    boolean quote = field.length == 0;
    for (byte b : field) {
      quote |= b == '"' || b == ',' || b == ';' || b == '|' || b == '\t' || b == '\n' || b == '\r';
    }
    if (!quote) {
      out.write(field);
      return;
    }
    out.write(QUOTE);
    for (byte b : field) {
      out.write(b);
      if (b == '"') {
        out.write(b);
      }
    }
    out.write(QUOTE);
  }
}
