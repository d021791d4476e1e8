package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.ConstraintWords;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.postgres.TransactionTicket;
import io.hydrion.util.Bytes;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Reads arguments of TABLE.* commands; all methods throw {@link TableException} for wrong ones. */
final class TableArguments {
  private static final Pattern VARCHAR = Pattern.compile("(?i)VARCHAR\\((\\d{1,9})\\)");

  private TableArguments() {}

  static String text(Request request, int i) {
    String text = request.utf8(i);
    if (text == null) {
      throw TableException.invalid("names and expressions must be UTF-8");
    }
    return text;
  }

  /**
   * Returns the table name for a key. A key that is not valid UTF-8 gets a name that no query can
   * refer to.
   */
  static String tableName(Request request, int key) {
    String text = request.utf8(key);
    return text == null ? Character.MIN_LOW_SURROGATE + request.text(key) : text;
  }

  static TransactionTicket ticket(Request request, int i) {
    return TransactionTicket.parse(
        i < request.argc() ? request.text(i, TransactionTicket.LENGTH_MAX) : "");
  }

  static long number(Request request, int i, long low, long high) {
    if (i >= request.argc()
        || !request.isLong(i)
        || request.longAt(i) < low
        || request.longAt(i) > high) {
      throw TableException.invalid("value is not an integer or out of range");
    }
    return request.longAt(i);
  }

  /**
   * Parses a schema from the remaining arguments: the column count, followed by each column's name
   * and type, and by the {@link ConstraintWords}.
   */
  static Schema schema(Request request, int from) {
    long columns = number(request, from, 1, Schema.COLUMNS_MAX);
    Schema.Builder schema = Schema.builder();
    int at = from + 1;
    for (; columns > 0 && at + 1 < request.argc(); columns--) {
      String name = text(request, at);
      Matcher limited = VARCHAR.matcher(text(request, at + 1));
      int maxLength = limited.matches() ? Integer.parseInt(limited.group(1)) : 0;
      Type type = maxLength > 0 ? Type.TEXT : Type.parse(text(request, at + 1));
      at += 2;
      boolean hasDictionary = at < request.argc() && request.is(at, "dict");
      at += hasDictionary ? 1 : 0;
      boolean nullable = at < request.argc() && request.is(at, "null");
      schema.add(name, type, nullable, hasDictionary, maxLength);
      at += nullable ? 1 : 0;
    }
    if (columns > 0) {
      throw TableException.invalid("syntax error: there are not as many columns as announced");
    }
    request.budget().reserve(at < request.argc() ? 3L * request.byteCount() : 0);
    ConstraintWords.read(
        IntStream.range(at, request.argc()).mapToObj(request::copy).iterator(), schema);
    return schema.build();
  }

  /** Returns the schema extended by the column given in TABLE.ALTER ... ADD. */
  static Schema added(Request request, Schema schema) {
    Type type = Type.parse(text(request, 4));
    boolean nullable = request.argc() > 5 && request.is(5, "null");
    int at = nullable ? 6 : 5;
    boolean hasValue = request.argc() == at + 2 && request.is(at, "default");
    if (request.argc() != at && !hasValue) {
      throw TableException.invalid("syntax error: [NULL] [DEFAULT value] may follow the type");
    }
    Object initial = null;
    if (hasValue) {
      ColumnBuilder value = new ColumnBuilder(type, Budget.NONE);
      ValueText.append(
          value, request.bytes(at + 1), request.offset(at + 1), request.length(at + 1));
      initial = value.view().get(0);
    }
    return schema.add(text(request, 3), type, nullable, initial);
  }

  /** Parses the rows of a TABLE.INSERT command. */
  static Rows rows(Request request, Schema schema) {
    int at = 2;
    byte[] missing = null;
    if (request.is(at, "null")) {
      missing = request.copy(3);
      at = 4;
    }
    if (at >= request.argc() || !request.is(at, "rows")) {
      throw TableException.invalid("syntax error: ROWS is expected");
    }
    long count = number(request, at + 1, 1, Integer.MAX_VALUE);
    int width = schema.columns().size();
    int first = at + 2;
    if (count * width != request.argc() - first) {
      throw TableException.invalid(
          "%d rows of %d columns have %d values, not %d",
          count, width, count * width, request.argc() - first);
    }
    Rows rows = new Rows(schema);
    for (int row = first; row < request.argc(); row += width) {
      byte[] @Nullable [] values = new byte[width][];
      for (int i = 0; i < width; i++) {
        values[i] = isMissing(request, row + i, missing) ? null : request.copy(row + i);
      }
      rows.addTexts(values);
    }
    return rows;
  }

  private static boolean isMissing(Request request, int i, byte @Nullable [] missing) {
    return missing != null
        && request.length(i) == missing.length
        && Bytes.equal(request.bytes(i), request.offset(i), missing, 0, missing.length);
  }
}
