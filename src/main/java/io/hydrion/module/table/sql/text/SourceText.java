package io.hydrion.module.table.sql.text;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.expression.RowFunction;
import io.hydrion.module.table.expression.SqlCasts;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Reads the comments and string literals of an SQL statement, which SQL dialects interpret
 * differently. Does not depend on Calcite.
 */
public final class SourceText {
  /** The longest query, in characters. */
  public static final int LENGTH_MAX = 1 << 16;

  /** The length to which PostgreSQL truncates a name, in bytes of UTF-8. */
  public static final int NAME_BYTES_MAX = 63;

  private static final Pattern HEX = Pattern.compile("\\\\x\\p{XDigit}*+");

  private static final Pattern ELEMENT =
      Pattern.compile(
          "\\G(?:^\\{|(?!^),)\\s*+(?:\"((?:[^\"\\\\]++|\\\\.)*+)\"\\s*+|([^\"\\\\{},]++))",
          Pattern.DOTALL);

  private static final RowFunction DECODE =
      new RowFunction("CAST", Type.BYTES, List.of(Type.TEXT), a -> bytes(Bytes.utf8(a.text(0))));

  private SourceText() {}

  public static void checkLength(String text) {
    if (text.length() > LENGTH_MAX) {
      throw TableException.invalid("a statement has at most %d characters", LENGTH_MAX);
    }
  }

  /**
   * Puts unquoted names in lower case, and replaces comments by blanks, and all forms of strings by
   * the standard one. Calcite lacks dollar quotes, fails to find the end of some comments, and
   * mistakes others for optimizer hints. Also truncates long names, except those of the tables and
   * their columns, which may come from commands and files.
   *
   * @throws TableException for a comment or a string that would be misread
   */
  public static String normalize(String text, Collection<Scan> tables) {
    StringBuilder plain = new StringBuilder();
    int end = 0;
    for (SqlToken token : SqlLexer.tokens(text)) {
      plain.append(blank(text.substring(end, token.start())));
      boolean isSpecial = token.kind() == SqlToken.Kind.STRING && !token.text().startsWith("'");
      String name = token.kind() == SqlToken.Kind.QUOTED_NAME ? token.value() : token.folded();
      if (token.isName() && isLong(name) && tables.stream().noneMatch(table -> has(table, name))) {
        plain.append(' ').append(SourceCall.quote(truncate(name))).append(' ');
      } else {
        plain.append(isSpecial ? " '" + token.value().replace("'", "''") + "' " : token.folded());
      }
      end = token.end();
    }
    return plain.toString();
  }

  private static boolean has(Scan table, String name) {
    return table.name().equalsIgnoreCase(name)
        || table.schema().columns().stream()
            .anyMatch(column -> column.name().equalsIgnoreCase(name));
  }

  private static boolean isLong(String name) {
    return Bytes.utf8(name).length > NAME_BYTES_MAX;
  }

  /** Returns the whole characters of a name that fit into {@link #NAME_BYTES_MAX}. */
  public static String truncate(String name) {
    CharBuffer rest = CharBuffer.wrap(name);
    StandardCharsets.UTF_8.newEncoder().encode(rest, ByteBuffer.allocate(NAME_BYTES_MAX), true);
    return name.substring(0, rest.position());
  }

  /** Returns the name of a new table, view or column, unless PostgreSQL would truncate it. */
  static String checkNewName(String name) {
    if (isLong(name)) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error(
          "the name '%s' is longer than %d bytes", Printable.abbreviate(name, 64), NAME_BYTES_MAX);
    }
    return name;
  }

  /**
   * Replaces text by spaces, so that what follows keeps its line and column. Calcite would count a
   * tab as up to eight columns.
   */
  static String blank(String text) {
    return text.isBlank() ? text.replace('\t', ' ') : text.replaceAll("[^\\r\\n]", " ");
  }

  /**
   * Reads a string literal as a value of a type.
   *
   * @throws TableException if it is invalid, or if it has escapes for bytes other than PostgreSQL's
   *     hex format
   */
  public static Literal literal(String text, Type type, TimeSettings settings) {
    return value(Bytes.utf8(text), type, settings);
  }

  /** Reads a literal or a parameter in our own text format, or as PostgreSQL's drivers write it. */
  static Literal value(byte[] text, Type type, TimeSettings settings) {
    if (type.equals(Type.BYTES)) {
      return new Literal(type, bytes(text));
    }
    if (type.equals(Type.TEXT) && Utf8.isValid(text, 0, text.length)) {
      return new Literal(type, text);
    }
    if (type.isTime()) {
      return new Literal(type, Times.parse(text, 0, text.length, type, settings));
    }
    ColumnBuilder value = new ColumnBuilder(type, Budget.NONE);
    ValueText.append(value, text, 0, text.length);
    if (type.isFloat() && value.view().doubles()[0] == 0) {
      Doubles.checkZero(text, type);
    }
    return new Literal(type, value.view().get(0));
  }

  /**
   * Splits a one-dimensional array in PostgreSQL's text format, such as <code>{1,"a b",NULL}</code>
   * .
   *
   * @throws TableException if it is malformed, or has more elements than a statement may have
   *     parameters
   */
  public static List<@Nullable String> arrayElements(String text) {
    List<@Nullable String> elements = new ArrayList<>();
    int end = 0;
    for (Matcher found = ELEMENT.matcher(text);
        elements.size() < Placeholders.NUMBER_MAX && found.find();
        end = found.end()) {
      String plain = found.group(2);
      elements.add(
          plain == null
              ? found.group(1).replaceAll("(?s)\\\\(.)", "$1")
              : plain.strip().equalsIgnoreCase("NULL") ? null : plain.strip());
    }
    if (!text.substring(end).equals(end == 0 ? "{}" : "}")) {
      throw SqlState.INVALID_TEXT_REPRESENTATION.error(
          "an array is written like {1,2}, and has at most %d elements", Placeholders.NUMBER_MAX);
    }
    return elements;
  }

  /** Like {@link SqlCasts#cast}, but a computed text becomes BYTES as a literal does. */
  public static Expression cast(Expression value, Type to, TimeSettings settings) {
    Expression plain = SqlCasts.cast(value, to, settings);
    if (!value.type().equals(Type.TEXT) || !to.equals(Type.BYTES)) {
      return plain;
    }
    // Only these texts are decoded, since a row function limits their length.
    Expression hasBackslash =
        Expressions.call(Function.CONTAINS, Expressions.repeated(value), Expressions.literal("\\"));
    return Expressions.choose(List.of(new Branch(hasBackslash, DECODE.call(value))), plain);
  }

  private static byte[] bytes(byte[] text) {
    if (IntStream.range(0, text.length).noneMatch(i -> text[i] == '\\')) {
      return text;
    }
    String hex = Bytes.string(text);
    if (hex.length() % 2 != 0 || !HEX.matcher(hex).matches()) {
      throw SqlState.INVALID_TEXT_REPRESENTATION.error(
          "BYTES have no escapes: write them as '\\x5C41', or declare the parameter's type");
    }
    return HexFormat.of().parseHex(hex, 2, hex.length());
  }
}
