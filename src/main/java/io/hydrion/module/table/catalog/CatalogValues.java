package io.hydrion.module.table.catalog;

import static java.util.stream.Collectors.joining;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.format.PostgresWriter;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.math.BigDecimal;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/** The order and the text and binary formats of values; see {@link CatalogType.Kind}. */
final class CatalogValues {
  private static final int BYTES_MAX = 8 << 20;

  private static final Pattern ELEMENT =
      Pattern.compile("\"((?:[^\"\\\\]++|\\\\.)*+)\"?|[^,\\s][^,]*+", Pattern.DOTALL);
  private static final Pattern PLAIN_ELEMENT = Pattern.compile("(?i)(?!null$)[^\\s\"\\\\{},]+");

  private CatalogValues() {}

  /** Compares two values or rows of the same type. NULL is the largest value. */
  static int compare(@Nullable Object left, @Nullable Object right, Budget budget) {
    budget.spend(left instanceof String text ? 1 + text.length() / 16 : 1);
    if (left == null || right == null) {
      return Boolean.compare(left == null, right == null);
    }
    return switch (left) {
      case Long number -> number.compareTo((Long) right);
      case BigDecimal number when right instanceof BigDecimal other -> number.compareTo(other);
      case Number number -> Long.compare(order(number), order((Number) right));
      case String text -> Utf8.compare(text, (String) right);
      case Boolean truth -> truth.compareTo((Boolean) right);
      default -> Arrays.compare((Object[]) left, (Object[]) right, (a, b) -> compare(a, b, budget));
    };
  }

  /** A numeric gets here only beside one that is NaN or infinite. */
  private static long order(Number number) {
    return number instanceof Double value ? Doubles.order(value) : 0;
  }

  /** Estimates the heap size of a value or a row in bytes, as if it shared nothing. */
  static long bytes(@Nullable Object value) {
    if (!(value instanceof Object[] array)) {
      return value instanceof String text
          ? 24 + 2L * text.length()
          : value instanceof BigDecimal number
              ? 128L + number.precision() + number.scale()
              : value instanceof Double ? 64 : 8;
    }
    long bytes = 64;
    for (Object element : array) {
      bytes += bytes(element);
    }
    return bytes;
  }

  /** Estimates the memory in bytes that {@link #format} or {@link #encode} needs for a value. */
  static long formattedBytes(Object value) {
    return 6 * checkSize(bytes(value));
  }

  /** Limits the input of a step that cannot be cancelled, and returns its size in bytes. */
  static long checkSize(long bytes) {
    if (bytes > BYTES_MAX) {
      throw TableException.invalid("a value of the catalog query is too large");
    }
    return bytes;
  }

  /** Applies a function to the elements of an array that are not NULL. */
  static Object[] map(Object array, Function<Object, @Nullable Object> function) {
    Object[] mapped = ((Object[]) array).clone();
    Arrays.setAll(mapped, i -> mapped[i] == null ? null : function.apply(mapped[i]));
    return mapped;
  }

  /** Parses the text of a value. The elements of an array remain strings. */
  static Object parse(String text, CatalogType type) {
    return switch (type.kind()) {
      case STRING, PSEUDO -> text;
      case INTEGER -> (Object) checkRange(ValueText.parseLong(Type.I64, Bytes.utf8(text)), type);
      case FLOAT ->
          type.equals(CatalogType.NUMERIC)
              ? Numerics.parse(text)
              : (Object) ValueText.parseDouble(Type.F64, Bytes.utf8(text));
      case BOOLEAN -> (Object) (ValueText.parseLong(Type.BOOL, Bytes.utf8(text)) != 0);
      case ARRAY ->
          parseArray(type.isVector() ? "{" + text.replace(' ', ',') + "}" : text.strip(), type);
      case OPAQUE -> throw unsupported(type);
    };
  }

  static long checkRange(long value, CatalogType type) {
    boolean fits =
        switch (type.name()) {
          case "int2" -> value == (short) value;
          case "int4" -> value == (int) value;
          default -> true;
        };
    if (!fits) {
      throw TableException.value("%s out of range", type.sqlName());
    }
    return value;
  }

  private static Object[] parseArray(String text, CatalogType type) {
    if (!text.startsWith("{") || !text.endsWith("}") || text.startsWith("{{")) {
      throw invalid(type);
    }
    return ELEMENT
        .matcher(text.substring(1, text.length() - 1))
        .results()
        .map(CatalogValues::parseElement)
        .toArray();
  }

  private static @Nullable String parseElement(MatchResult element) {
    if (element.group(1) != null) {
      return element.group(1).replaceAll("(?s)\\\\(.)", "$1");
    }
    String text = element.group().strip();
    return text.equalsIgnoreCase("null") ? null : text;
  }

  /** Returns a value in PostgreSQL's text format. */
  static String format(Object value) {
    return switch (value) {
      case Boolean truth -> truth ? "t" : "f";
      case Double number -> ValueText.formatSql(Type.F64, number);
      case BigDecimal number -> number.toPlainString();
      case Object[] array ->
          Arrays.stream(array).map(CatalogValues::formatElement).collect(joining(",", "{", "}"));
      default -> value.toString();
    };
  }

  private static String formatElement(@Nullable Object element) {
    String text = element == null ? "NULL" : format(element);
    return element == null || PLAIN_ELEMENT.matcher(text).matches()
        ? text
        : '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
  }

  /** Returns a value in PostgreSQL's binary format. */
  static byte[] encode(Object value, CatalogType type) {
    return switch (value) {
      case Boolean truth -> new byte[] {(byte) (truth ? 1 : 0)};
      case Number number when type.equals(CatalogType.NUMERIC) -> PostgresWriter.binary(number);
      case Long number ->
          Arrays.copyOfRange(ByteBuffer.allocate(8).putLong(number).array(), 8 - type.length(), 8);
      case Double number ->
          encode(
              type.length() == 4
                  ? Float.floatToIntBits(number.floatValue())
                  : Double.doubleToLongBits(number),
              type);
      case Object[] array -> encodeArray(array, type.element());
      default -> Bytes.utf8((String) value);
    };
  }

  private static byte[] encodeArray(Object[] array, CatalogType element) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    // The header has the number of dimensions, a flag for NULLs, the type, and the bounds.
    LongStream.of(
            Math.min(1, array.length),
            Arrays.asList(array).contains(null) ? 1 : 0,
            element.oid(),
            array.length,
            1)
        .limit(array.length == 0 ? 3 : 5)
        .forEach(field -> out.writeBytes(encode(field, CatalogType.INT4)));
    for (Object value : array) {
      byte[] bytes = value == null ? Bytes.EMPTY : encode(value, element);
      out.writeBytes(encode(value == null ? -1L : bytes.length, CatalogType.INT4));
      out.writeBytes(bytes);
    }
    return out.toByteArray();
  }

  /** Reads a value in PostgreSQL's binary format. */
  static Object decode(ByteBuffer in, CatalogType type) {
    try {
      return switch (type.kind()) {
        case STRING, PSEUDO -> StandardCharsets.UTF_8.decode(in).toString();
        case BOOLEAN -> in.get() != 0;
        case INTEGER ->
            (Object)
                (type.length() == 2
                    ? in.getShort()
                    : type.length() == 4 ? in.getInt() : in.getLong());
        case FLOAT -> {
          if (type.equals(CatalogType.NUMERIC)) {
            throw unsupported(type);
          }
          yield (Object) (type.length() == 4 ? in.getFloat() : in.getDouble());
        }
        case ARRAY -> decodeArray(in, type);
        case OPAQUE -> throw unsupported(type);
      };
    } catch (BufferUnderflowException | IndexOutOfBoundsException e) {
      throw invalid(type);
    }
  }

  private static Object[] decodeArray(ByteBuffer in, CatalogType type) {
    if (in.getInt(0) > 1) {
      throw invalid(type);
    }
    List<@Nullable Object> elements = new ArrayList<>();
    for (int at = 5 * Integer.BYTES;
        at < in.limit();
        at += Integer.BYTES + Math.max(0, in.getInt(at))) {
      elements.add(
          in.getInt(at) < 0
              ? null
              : decode(in.slice(at + Integer.BYTES, in.getInt(at)), type.element()));
    }
    return elements.toArray();
  }

  private static TableException invalid(CatalogType type) {
    return SqlState.INVALID_TEXT_REPRESENTATION.error("invalid input for type %s", type.sqlName());
  }

  private static TableException unsupported(CatalogType type) {
    return SqlState.FEATURE_NOT_SUPPORTED.error(
        "a catalog query can't have values of type %s", type.sqlName());
  }
}
