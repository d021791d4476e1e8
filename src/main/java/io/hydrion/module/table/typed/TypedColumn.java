package io.hydrion.module.table.typed;

import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A column with values of type {@code V} in rows of type {@code R}. */
public sealed class TypedColumn<R, V> {
  final String name;
  final ColumnType<V> type;
  final boolean isNullable;
  private final Function<R, @Nullable V> accessor;

  public TypedColumn(
      String name, ColumnType<V> type, boolean isNullable, Function<R, @Nullable V> accessor) {
    this.name = name;
    this.type = type;
    this.isNullable = isNullable;
    this.accessor = accessor;
  }

  public @Nullable V get(R row) {
    return accessor.apply(row);
  }

  public Condition<R> equalTo(V value) {
    return compare("=", value);
  }

  public Condition<R> notEqualTo(V value) {
    return compare("<>", value);
  }

  public Condition<R> greaterThan(V value) {
    return compare(">", value);
  }

  public Condition<R> atLeast(V value) {
    return compare(">=", value);
  }

  public Condition<R> lessThan(V value) {
    return compare("<", value);
  }

  public Condition<R> atMost(V value) {
    return compare("<=", value);
  }

  public Condition<R> isNull() {
    return new Condition<>(quoted() + " IS NULL");
  }

  private Condition<R> compare(String operator, V value) {
    return new Condition<>(quoted() + " " + operator + " " + type.literal(value));
  }

  String quoted() {
    return '"' + name + '"';
  }

  /**
   * Returns the expression that selects this column. It casts to the declared type and then to
   * text, which all client libraries return in the same form.
   */
  String projection() {
    String value = "CAST(" + quoted() + " AS " + type.stored + ")";
    return type.stored.isString() ? value : "CAST(" + value + " AS TEXT)";
  }

  byte @Nullable [] encode(R row) {
    V value = get(row);
    return value == null ? null : type.encoder.apply(value);
  }

  @Nullable V decode(@Nullable Object reply) {
    if (reply == null && !isNullable) {
      throw new IllegalStateException("column '" + name + "' has a NULL");
    }
    return reply == null ? null : type.decoder.apply((byte[]) reply);
  }

  /** A column of strings. */
  public static final class Text<R> extends TypedColumn<R, String> {
    public Text(
        String name,
        ColumnType<String> type,
        boolean isNullable,
        Function<R, @Nullable String> accessor) {
      super(name, type, isNullable, accessor);
    }

    public Condition<R> contains(String part) {
      return search("CONTAINS", part);
    }

    public Condition<R> notContains(String part) {
      return search("NOT CONTAINS", part);
    }

    public Condition<R> startsWith(String part) {
      return search("STARTS_WITH", part);
    }

    public Condition<R> endsWith(String part) {
      return search("ENDS_WITH", part);
    }

    private Condition<R> search(String function, String part) {
      return new Condition<>(function + "(" + quoted() + ", " + type.literal(part) + ")");
    }
  }
}
