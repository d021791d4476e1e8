package io.hydrion.command;

import io.hydrion.execution.Request;
import io.hydrion.table.Rows;
import io.hydrion.table.Schema;
import io.hydrion.table.data.ColumnBuilder;
import io.hydrion.table.data.Memory;
import io.hydrion.table.data.TableException;
import io.hydrion.table.data.Type;
import io.hydrion.table.data.ValueText;
import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/** Reads arguments of TABLE.* commands; all methods throw {@link TableException} for wrong ones. */
final class TableArguments {
  private TableArguments() {}

  static String text(Request q, int i) {
    String text = EventOptions.text(q, i);
    if (text == null) {
      throw TableException.invalid("names and expressions must be UTF-8");
    }
    return text;
  }

  /** The name of the table at a key. A key that is not UTF-8 gets a name that no text can have. */
  static String tableName(Request q, int key) {
    String text = EventOptions.text(q, key);
    return text == null ? Character.MIN_LOW_SURROGATE + q.text(key) : text;
  }

  static long number(Request q, int i, long low, long high) {
    if (i >= q.argc() || !q.isLong(i) || q.longAt(i) < low || q.longAt(i) > high) {
      throw TableException.invalid("value is not an integer or out of range");
    }
    return q.longAt(i);
  }

  /** The columns from an argument to the last: their number, then names and types. */
  static Schema schema(Request q, int from) {
    long columns = number(q, from, 1, Schema.COLUMNS_MAX);
    Schema.Builder schema = Schema.builder();
    int at = from + 1;
    for (; columns > 0 && at + 1 < q.argc(); columns--) {
      String name = text(q, at);
      Type type = Type.parse(text(q, at + 1));
      at += 2;
      boolean hasDictionary = at < q.argc() && q.is(at, "dict");
      at += hasDictionary ? 1 : 0;
      boolean nullable = at < q.argc() && q.is(at, "null");
      schema.add(name, type, nullable, hasDictionary);
      at += nullable ? 1 : 0;
    }
    if (columns > 0 || at < q.argc()) {
      throw TableException.invalid("syntax error: there are not as many columns as announced");
    }
    return schema.build();
  }

  /** The schema with the column that a TABLE.ALTER ... ADD names. */
  static Schema added(Request q, Schema schema) {
    Type type = Type.parse(text(q, 4));
    boolean nullable = q.argc() > 5 && q.is(5, "null");
    int at = nullable ? 6 : 5;
    boolean hasValue = q.argc() == at + 2 && q.is(at, "default");
    if (q.argc() != at && !hasValue) {
      throw TableException.invalid("syntax error: [NULL] [DEFAULT value] may follow the type");
    }
    Object initial = null;
    if (hasValue) {
      ColumnBuilder value = new ColumnBuilder(type, Memory.unlimited());
      ValueText.append(value, q.bytes(), q.offset(at + 1), q.length(at + 1));
      initial = value.view().get(0);
    }
    return schema.add(text(q, 3), type, nullable, initial);
  }

  /** The rows of a TABLE.INSERT. */
  static Rows rows(Request q, Schema schema) {
    int at = 2;
    byte[] missing = null;
    if (q.is(at, "null")) {
      missing = q.copy(3);
      at = 4;
    }
    if (at >= q.argc() || !q.is(at, "rows")) {
      throw TableException.invalid("syntax error: ROWS is expected");
    }
    long count = number(q, at + 1, 1, Integer.MAX_VALUE);
    int width = schema.columns().size();
    int first = at + 2;
    if (count * width != q.argc() - first) {
      throw TableException.invalid(
          "%d rows of %d columns have %d values, not %d",
          count, width, count * width, q.argc() - first);
    }
    Rows rows = new Rows(schema);
    for (int row = first; row < q.argc(); row += width) {
      byte[] @Nullable [] values = new byte[width][];
      for (int i = 0; i < width; i++) {
        values[i] = isMissing(q, row + i, missing) ? null : q.copy(row + i);
      }
      rows.addTexts(values);
    }
    return rows;
  }

  private static boolean isMissing(Request q, int i, byte @Nullable [] missing) {
    return missing != null
        && q.length(i) == missing.length
        && Bytes.equal(q.bytes(), q.offset(i), missing, 0, missing.length);
  }
}
