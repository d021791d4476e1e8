package io.hydrion.module.table.format;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.DatePattern;
import io.hydrion.module.table.data.ParsedTime;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Converts records into table rows. Each record is a Redis key followed by alternating field names
 * and values.
 */
public final class FieldRows {
  private static final String ADVICE =
      "declare the columns that you want, with CREATE TABLE or as in hashes('h:*') AS h (n INT)";

  /**
   * The maximum batch size in bytes. It is small because encoding makes several unaccounted copies
   * of a batch, and the server may be near its memory limit.
   */
  private static final int BATCH_BYTES = 1 << 20;

  private static final int SHOWN_MAX = 64;

  /** What happens to a value that its column can hold only approximately. */
  public enum Conversion {
    /** The value is converted as in an INSERT. */
    ROUNDING,
    /** The value is an error. So is a code that looks like a number, such as {@code 01067}. */
    EXACT
  }

  private final Map<ByteKey, Integer> positions = new HashMap<>();
  private final int keyPosition;
  private final Conversion conversion;
  private final Rows rows;

  /** The values of the current record, by column. */
  private final byte[] @Nullable [] values;

  private long bytes;

  /**
   * Creates a converter that stores each field in the column with exactly the same name, and
   * ignores other fields.
   */
  public FieldRows(Schema schema, String keyColumn, Conversion conversion, Budget memory) {
    this.conversion = conversion;
    values = new byte[schema.columns().size()][];
    rows = new Rows(schema, memory);
    for (Column column : schema.columns()) {
      positions.put(new ByteKey(Bytes.utf8(column.name())), positions.size());
    }
    Integer position = positions.remove(new ByteKey(Bytes.utf8(keyColumn)));
    keyPosition = position == null ? -1 : position;
  }

  public static TableException tooManyFields() {
    return TableException.invalid(
        "the keys have more than %d different fields: %s", Schema.COLUMNS_MAX - 1, ADVICE);
  }

  private static String shown(byte[] name) {
    return new String(name, 0, Math.min(name.length, SHOWN_MAX), UTF_8);
  }

  /** Adds a record. After a failure, no more can be added. */
  public void add(List<byte[]> record) {
    Arrays.fill(values, null);
    if (keyPosition >= 0) {
      values[keyPosition] = record.getFirst();
    }
    for (int i = 1; i < record.size(); i += 2) {
      Integer position = positions.get(new ByteKey(record.get(i)));
      if (position != null) {
        values[position] = record.get(i + 1);
      }
    }
    for (int i = 0; i < values.length; i++) {
      Column column = rows.schema().columns().get(i);
      try {
        append(values[i], column, rows.column(i));
      } catch (TableException e) {
        if (e.reason() != TableException.Reason.VALUE) {
          throw e;
        }
        throw e.withMessage(
            "key '%s', column '%s': %s",
            shown(record.getFirst()), column.name(), String.valueOf(e.getMessage()));
      }
    }
  }

  /** Returns the number of buffered rows. */
  public int size() {
    return rows.size();
  }

  /** Whether the rows must be flushed before another is added. */
  public boolean isFull() {
    return rows.size() == RowGroup.ROWS || bytes > BATCH_BYTES;
  }

  private void append(byte @Nullable [] text, Column column, ColumnBuilder target) {
    Type type = column.type();
    boolean isString = type.isString();
    bytes += Long.BYTES;
    CsvScanner.Value value = text == null ? null : isString ? value(text) : value(text).strip();
    if (value == null || (!isString && value.length() == 0)) {
      if (!column.nullable()) {
        throw SqlState.NOT_NULL_VIOLATION.error("the column can't be NULL");
      }
      target.appendNull();
      return;
    }
    bytes += value.length();
    boolean isKept;
    if (type.isTime()) {
      ParsedTime time =
          Times.parseFields(
              value.bytes(), value.start(), value.length(), type, TimeSettings.ISO.order());
      target.append(time.as(type, TimeSettings.ISO.zone()));
      isKept = time.fits(type) && (conversion == Conversion.ROUNDING || time.keepsZone(type));
    } else {
      ValueText.append(target, value.bytes(), value.start(), value.length());
      isKept =
          conversion == Conversion.ROUNDING || !type.isNumber() || ExactValues.isKept(value, type);
    }
    if (!isKept) {
      throw SqlState.INVALID_TEXT_REPRESENTATION.error(
          "'%s' would be altered as %s", value.shown(), type);
    }
  }

  private static CsvScanner.Value value(byte[] text) {
    return new CsvScanner.Value(text, 0, text.length, false);
  }

  /**
   * Passes on the buffered rows, if there are any, and removes them.
   *
   * @return false if the receiver has returned false
   */
  public boolean flush(Predicate<Rows> to) {
    boolean wantsMore = rows.size() == 0 || to.test(rows);
    rows.clear();
    bytes = 0;
    return wantsMore;
  }

  /** Infers a table's columns and their types from the fields of the records added. */
  public static final class Inference {
    private final TreeMap<String, ColumnProfile> profiles = new TreeMap<>();

    /** Where each column's name comes from, for the error about a clash. */
    private final Map<String, String> origins = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);

    private final boolean isNested;

    /**
     * Starts with the columns that exist in any case.
     *
     * @param isNested whether a field {@code a.b} implies an object {@code a}, which only TEXT can
     *     hold
     */
    public Inference(Schema fixed, boolean isNested) {
      this.isNested = isNested;
      fixed.columns().forEach(column -> origins.put(column.name(), "a built-in column"));
    }

    public void add(List<byte[]> record) {
      for (int i = 1; i < record.size(); i += 2) {
        byte[] field = record.get(i);
        String name = new String(field, 0, Math.min(field.length, 4 * Schema.NAME_MAX + 1), UTF_8);
        if (name.isBlank()
            || name.length() > Schema.NAME_MAX
            || !Utf8.isValid(field, 0, field.length)) {
          throw TableException.invalid(
              "a field of key '%s' is not a valid column name: %s",
              shown(record.getFirst()), ADVICE);
        }
        CsvScanner.Value value = value(record.get(i + 1));
        profiles.computeIfAbsent(name, any -> addColumn(name, record.getFirst())).add(value);
      }
    }

    private ColumnProfile addColumn(String name, byte[] key) {
      String origin = "the field '%s' of key '%s'".formatted(name, shown(key));
      String other = origins.put(name, origin);
      if (other != null) {
        throw TableException.invalid("%s has the same name as %s: %s", origin, other, ADVICE);
      } else if (origins.size() > Schema.COLUMNS_MAX) {
        throw tooManyFields();
      }
      return new ColumnProfile(false, List.of(DatePattern.ISO), false);
    }

    /** Adds the columns, in the order of their names, and builds the schema. */
    public Schema complete(Schema.Builder schema) {
      // Fields with more than 18 digits stay TEXT, which stored views of them rely on.
      profiles.forEach(
          (name, profile) ->
              schema.nullable(
                  name, isObject(name) || profile.type().isNumeric() ? Type.TEXT : profile.type()));
      return schema.build();
    }

    private boolean isObject(String name) {
      String next = profiles.ceilingKey(name + '.');
      return isNested && next != null && next.startsWith(name + '.');
    }
  }
}
