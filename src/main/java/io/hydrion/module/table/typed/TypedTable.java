package io.hydrion.module.table.typed;

import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A table on a server whose rows are records. Columns are matched by name and converted, so the
 * stored table may have other types or further nullable columns. As thread-safe as its connection.
 */
public final class TypedTable<R> {
  /**
   * Sends a command. Returns strings as {@code byte[]} and arrays as lists, and throws for errors.
   */
  @FunctionalInterface
  public interface Connection {
    @Nullable Object call(byte[][] command);
  }

  private static final String COPY_ROWS = "10000";

  private final Connection connection;
  private final String key;
  private final RowType<R> type;

  public TypedTable(Connection connection, String key, RowType<R> type) {
    this.connection = connection;
    this.key = key;
    this.type = type;
  }

  /** Creates the table; false if the key exists. */
  public boolean create() {
    List<String> command =
        new ArrayList<>(List.of("TABLE.CREATE", key, "NX", "SCHEMA", "" + type.columns().size()));
    for (TypedColumn<R, ?> column : type.columns()) {
      command.addAll(List.of(column.name, column.type.stored.toString()));
      if (column.isNullable) {
        command.add("NULL");
      }
    }
    return connection.call(encode(command)) != null;
  }

  public void index(TypedColumn<R, ?> column) {
    call(List.of("TABLE.INDEX", key, column.name));
  }

  /** Inserts all rows or none. The table must exist; see {@link #create}. */
  public void insert(List<R> rows) {
    ByteArrayOutputStream csv = new ByteArrayOutputStream();
    writeLine(csv, column -> Bytes.utf8(column.name));
    rows.forEach(row -> writeLine(csv, column -> column.encode(row)));
    byte[][] command = encode(List.of("TABLE.LOAD", key, "XX", "FORMAT", "CSV", "STRICT", ""));
    command[command.length - 1] = csv.toByteArray();
    connection.call(command);
  }

  private interface Fields<R> {
    byte @Nullable [] get(TypedColumn<R, ?> column);
  }

  private void writeLine(ByteArrayOutputStream csv, Fields<R> fields) {
    for (int i = 0; i < type.columns().size(); i++) {
      byte[] field = fields.get(type.columns().get(i));
      if (field != null) {
        csv.write('"');
        for (byte b : field) {
          csv.write(b);
          if (b == '"') {
            csv.write(b);
          }
        }
        csv.write('"');
      }
      csv.write(i == type.columns().size() - 1 ? '\n' : ',');
    }
  }

  /** Sets a column in the matching rows, and returns their number. */
  public <V> long update(TypedColumn<R, V> column, @Nullable V value, Condition<R> where) {
    String literal = value == null ? "NULL" : column.type.literal(value);
    return (Long)
        call(
            List.of(
                "TABLE.UPDATE",
                key,
                "SET",
                "1",
                column.name,
                literal,
                "WHERE",
                where.expression()));
  }

  /** Deletes the matching rows, and returns their number. */
  public long delete(Condition<R> where) {
    return (Long) call(List.of("TABLE.DELETE", key, "WHERE", where.expression()));
  }

  public Selection all() {
    return where(new Condition<>("TRUE"));
  }

  public Selection where(Condition<R> condition) {
    return new Selection(condition, List.of(), Long.MAX_VALUE);
  }

  /** A query that filters, then sorts, then limits. Immutable. */
  public final class Selection {
    private final Condition<R> condition;

    /** The sort keys, as alternating column names and directions. */
    private final List<String> order;

    private final long limit;

    private Selection(Condition<R> condition, List<String> order, long limit) {
      this.condition = condition;
      this.order = order;
      this.limit = limit;
    }

    /** Adds a sort key after the earlier ones. */
    public Selection ascending(TypedColumn<R, ?> column) {
      return sorted(column, "ASC");
    }

    /** Adds a sort key after the earlier ones. */
    public Selection descending(TypedColumn<R, ?> column) {
      return sorted(column, "DESC");
    }

    private Selection sorted(TypedColumn<R, ?> column, String direction) {
      List<String> keys = new ArrayList<>(order);
      keys.addAll(List.of(column.quoted(), direction));
      return new Selection(condition, keys, limit);
    }

    public Selection limit(long rows) {
      return new Selection(condition, order, rows);
    }

    public List<R> list() {
      return decode(call(command()));
    }

    /**
     * Converts a snapshot of the selected rows and inserts them into another table, in batches.
     * After a failure, the target keeps the earlier batches.
     */
    public <T> void copyTo(TypedTable<T> target, Function<R, T> conversion) {
      List<String> command = command();
      command.addAll(List.of("WITHCURSOR", "COUNT", COPY_ROWS));
      long cursor;
      do {
        List<?> reply = (List<?>) call(command);
        target.insert(decode(reply.getFirst()).stream().map(conversion).toList());
        cursor = (Long) reply.getLast();
        command = List.of("TABLE.CURSOR", "READ", key, "" + cursor, "COUNT", COPY_ROWS);
      } while (cursor != 0);
    }

    private List<String> command() {
      List<String> command =
          new ArrayList<>(List.of("TABLE.QUERY_RO", "1", key, "FILTER", condition.expression()));
      if (!order.isEmpty()) {
        command.addAll(List.of("SORTBY", "" + order.size() / 2));
        command.addAll(order);
      }
      if (limit < Long.MAX_VALUE) {
        command.addAll(List.of("LIMIT", "0", "" + limit));
      }
      command.addAll(List.of("PROJECT", "" + type.columns().size()));
      type.columns().forEach(column -> command.add(column.projection()));
      return command;
    }

    private List<R> decode(Object result) {
      List<?> rows = (List<?>) ((List<?>) result).getLast();
      return rows.stream().map(row -> type.decode((List<?>) row)).toList();
    }
  }

  private Object call(List<String> command) {
    return Objects.requireNonNull(connection.call(encode(command)));
  }

  private static byte[][] encode(List<String> command) {
    return command.stream().map(Bytes::utf8).toArray(byte[][]::new);
  }
}
