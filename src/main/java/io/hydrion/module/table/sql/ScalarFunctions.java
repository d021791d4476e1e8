package io.hydrion.module.table.sql;

import static org.apache.calcite.sql.type.SqlTypeName.BIGINT;
import static org.apache.calcite.sql.type.SqlTypeName.DOUBLE;
import static org.apache.calcite.sql.type.SqlTypeName.TIMESTAMP;
import static org.apache.calcite.sql.type.SqlTypeName.VARCHAR;

import io.hydrion.module.table.data.CharType;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.expression.RowFunction;
import io.hydrion.module.table.expression.RowFunctions;
import io.hydrion.module.table.expression.SqlCasts;
import io.hydrion.module.table.expression.TextFormats;
import io.hydrion.module.table.sql.text.Parameters;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.module.table.sql.text.TypeNames;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.apache.calcite.rel.type.RelDataType;
import org.apache.calcite.sql.SqlBasicFunction;
import org.apache.calcite.sql.SqlNode;
import org.apache.calcite.sql.SqlOperator;
import org.apache.calcite.sql.SqlOperatorBinding;
import org.apache.calcite.sql.fun.SqlLibraryOperators;
import org.apache.calcite.sql.parser.SqlParserPos;
import org.apache.calcite.sql.type.InferTypes;
import org.apache.calcite.sql.type.OperandTypes;
import org.apache.calcite.sql.type.ReturnTypes;
import org.apache.calcite.sql.type.SqlOperandCountRanges;
import org.apache.calcite.sql.type.SqlOperandTypeChecker;
import org.apache.calcite.sql.type.SqlReturnTypeInference;
import org.apache.calcite.sql.type.SqlTypeFamily;
import org.apache.calcite.sql.type.SqlTypeName;
import org.apache.calcite.sql.type.SqlTypeUtil;
import org.jspecify.annotations.Nullable;

/**
 * The registry of SQL scalar functions, with each one's Calcite declaration and its translation to
 * an expression. It includes all {@link RowFunctions}.
 */
final class ScalarFunctions {
  /** Builds the expression of a call from those of its arguments. */
  interface Translation {
    Expression of(List<Expression> a);
  }

  /** A {@link Translation} that depends on the session's settings. */
  interface InSession {
    Expression of(List<Expression> a, TimeSettings settings);
  }

  /**
   * A registered SQL function.
   *
   * @param operator its Calcite declaration, or null to use Calcite's standard operator
   */
  private record Row(@Nullable SqlOperator operator, InSession translation) {}

  /** The scalar functions, by upper-case name. Not modified after class initialization. */
  private static final Map<String, Row> ROWS = new HashMap<>();

  static {
    RowFunctions.ALL.forEach(ScalarFunctions::add);
    addNumbers();
    addTexts();
    addTimes();
    addInternal();
  }

  private ScalarFunctions() {}

  private static void addNumbers() {
    standard("ROUND", ScalarFunctions::round);
    standard("ABS");
    for (Function function : List.of(Function.SQRT, Function.EXP, Function.LN, Function.LOG10)) {
      add(function, ScalarFunctions::inexactType, 1, DOUBLE);
    }
    add(Function.POWER, ScalarFunctions::inexactType, 2, DOUBLE, DOUBLE);

    add(Operators.REMAINDER, call(Function.MODULO));
    add(
        SqlBasicFunction.create("MOD", Operators.REMAINDER_TYPE, OperandTypes.NUMERIC_NUMERIC)
            .withOperandTypeInference(InferTypes.FIRST_KNOWN),
        call(Function.MODULO));
    add(Function.SIGN, ReturnTypes.ARG0, 1, DOUBLE);
    for (String name : List.of("GCD", "LCM")) {
      add(
          name,
          RowFunctions.find(name).orElseThrow()::call,
          ReturnTypes.LEAST_RESTRICTIVE,
          2,
          BIGINT,
          BIGINT);
    }
    add("POW", call(Function.POWER), ScalarFunctions::inexactType, 2, DOUBLE, DOUBLE);
    add("LOG", ScalarFunctions::log, ScalarFunctions::inexactType, 1, DOUBLE, DOUBLE);
    add("TRUNC", ScalarFunctions::trunc, ReturnTypes.ARG0, 1, DOUBLE, BIGINT);
    add(extreme("GREATEST"), unified(Expressions::greatest));
    add(extreme("LEAST"), unified(Expressions::least));
  }

  private static void addTexts() {
    SqlReturnTypeInference text = ReturnTypes.VARCHAR;
    SqlReturnTypeInference truth = ReturnTypes.BOOLEAN;
    standard("LOWER UPPER REPLACE");
    standard("SUBSTRING", ScalarFunctions::substring);
    standard("CHAR_LENGTH", call(Function.LENGTH));
    standard("CHARACTER_LENGTH", call(Function.LENGTH));
    standard("POSITION", a -> Expressions.call(Function.STRPOS, a.reversed()));
    add(
        SqlBasicFunction.create("LENGTH", ReturnTypes.INTEGER_NULLABLE, OperandTypes.STRING),
        call(Function.LENGTH));
    add(
        SqlBasicFunction.create("OCTET_LENGTH", ReturnTypes.INTEGER_NULLABLE, OperandTypes.STRING),
        ScalarFunctions::bytes);
    add(part("CONCAT", OperandTypes.ONE_OR_MORE), printed(call(Function.CONCAT)));
    add(SqlLibraryOperators.STARTS_WITH, call(Function.STARTS_WITH));
    add(SqlLibraryOperators.ENDS_WITH, call(Function.ENDS_WITH));
    add(part("LEFT", OperandTypes.STRING_INTEGER), call(Function.LEFT));
    add(part("RIGHT", OperandTypes.STRING_INTEGER), call(Function.RIGHT));
    add(part("SUBSTR", OperandTypes.STRING_INTEGER_OPTIONAL_INTEGER), ScalarFunctions::substring);
    add(
        part("CONCAT_WS", OperandTypes.variadic(SqlOperandCountRanges.from(2))),
        printed(ScalarFunctions::concatWithSeparator));
    add(part("FORMAT", OperandTypes.ONE_OR_MORE), printed(TextFormats::format));
    add(
        part("CONVERT_FROM", OperandTypes.family(SqlTypeFamily.BINARY, SqlTypeFamily.CHARACTER)),
        ScalarFunctions::decode);
    add("ASCII", RowFunctions.find("ASCII").orElseThrow()::call, ReturnTypes.INTEGER, 1, VARCHAR);
    add(part("PRINTF", OperandTypes.ONE_OR_MORE), TextFormats::printf);
    add("LEN", call(Function.LENGTH), ReturnTypes.BIGINT, 1, VARCHAR);
    add("STRLEN", ScalarFunctions::bytes, ReturnTypes.BIGINT, 1, VARCHAR);
    add("INSTR", call(Function.STRPOS), ReturnTypes.BIGINT, 2, VARCHAR, VARCHAR);
    add("LPAD", padding("LPAD"), text, 2, VARCHAR, BIGINT, VARCHAR);
    add("RPAD", padding("RPAD"), text, 2, VARCHAR, BIGINT, VARCHAR);
    add("REGEXP_LIKE", call(Function.REGEXP_MATCHES), truth, 2, VARCHAR, VARCHAR, VARCHAR);
    add(Function.LTRIM, text, 1, VARCHAR, VARCHAR);
    add(Function.RTRIM, text, 1, VARCHAR, VARCHAR);
    add(Function.STRPOS, ReturnTypes.INTEGER, 2, VARCHAR, VARCHAR);
    add(Function.CONTAINS, truth, 2, VARCHAR, VARCHAR);
    add(Function.SPLIT_PART, text, 3, VARCHAR, VARCHAR, BIGINT);

    add(Function.REGEXP_FULL_MATCH, truth, 2, VARCHAR, VARCHAR, VARCHAR);
    add(Function.REGEXP_EXTRACT, text, 2, VARCHAR, VARCHAR, BIGINT, VARCHAR);
    add(Function.REGEXP_REPLACE, text, 3, VARCHAR, VARCHAR, VARCHAR, VARCHAR);
  }

  private static void addTimes() {
    add(Operators.DATE_TRUNC, ScalarFunctions::dateTrunc);
    add(
        Operators.function(
            "TO_CHAR",
            call -> ((SqlTypes) call.getTypeFactory()).of(Type.TEXT, true),
            2,
            TIMESTAMP,
            VARCHAR),
        ScalarFunctions::toChar);
    add(
        Operators.TIMEZONE,
        (a, settings) -> SqlCasts.atTimeZone(instantIfDate(a.get(1), settings), a.get(0)));
    add(
        Operators.EXTRACT,
        (a, settings) -> TimeFunctions.extract(unit(a), a.get(1), settings.zone()));
    add(
        Operators.DATE_PART,
        (a, settings) ->
            Expressions.cast(TimeFunctions.extract(unit(a), a.get(1), settings.zone()), Type.F64));
    add(
        Operators.TIMESTAMPADD,
        (a, settings) -> TimeFunctions.add(unit(a), a.get(1), a.get(2), settings.zone()));
    add(
        Operators.EPOCH_OF_MINUS,
        (a, settings) -> TimeFunctions.epochOfMinus(a.get(0), a.get(1), settings));
    add(Operators.TIME_BUCKET, (a, settings) -> TimeFunctions.bucket(a.get(0), a.get(1)));
    InSession whole =
        (a, settings) -> TimeFunctions.difference(unit(a), a.get(1), a.get(2), settings);
    Translation begun = a -> TimeFunctions.boundaries(unit(a), a.get(1), a.get(2));
    add(Operators.TIMESTAMPDIFF, whole);
    add(Operators.difference("DATE_SUB"), whole);
    add(Operators.difference("DATE_DIFF"), begun);
    add(Operators.difference("DATEDIFF"), begun);
    add("DATE", a -> Expressions.cast(a.getFirst(), Type.DATE), ReturnTypes.DATE, 1, TIMESTAMP);
    add("LAST_DAY", a -> TimeFunctions.lastDay(a.getFirst()), ReturnTypes.DATE, 1, TIMESTAMP);
    add(
        SqlBasicFunction.create(
            "EPOCH_MS",
            ScalarFunctions::epochMillisType,
            OperandTypes.DATETIME.or(OperandTypes.INTEGER)),
        (a, settings) -> TimeFunctions.epochMillis(a.getFirst()));
    add(
        "TO_DATE",
        a -> Expressions.cast(byTemplate(a), Type.DATE),
        ReturnTypes.DATE,
        2,
        VARCHAR,
        VARCHAR);
    add(
        SqlBasicFunction.create(
                "TO_TIMESTAMP",
                call -> Operators.type(call, Type.TIMESTAMPTZ),
                OperandTypes.NUMERIC.or(OperandTypes.STRING_STRING))
            .withOperandTypeInference(
                (call, result, inferred) ->
                    Operators.parameters(
                            inferred.length == 1 ? List.of(DOUBLE) : List.of(VARCHAR, VARCHAR))
                        .inferOperandTypes(call, result, inferred)),
        (a, settings) ->
            a.size() == 1
                ? RowFunctions.find("TO_TIMESTAMP").orElseThrow().call(a)
                : SqlCasts.toInstant(byTemplate(a), settings.zone()));
    add("WEEKOFYEAR", field("WEEK"), ReturnTypes.BIGINT, 1, TIMESTAMP);
    add("WEEKDAY", field("DOW"), ReturnTypes.BIGINT, 1, TIMESTAMP);
    for (String unit : List.of("DAY", "ISODOW", "ISOYEAR")) {
      add(unit, field(unit), ReturnTypes.BIGINT, 1, TIMESTAMP);
    }
  }

  /** Adds the functions that only {@link Rewrites} calls. */
  private static void addInternal() {
    add(
        part("$ROW_KEY", OperandTypes.ONE_OR_MORE).withReturnTypeInference(ReturnTypes.VARCHAR),
        (a, settings) -> TextFormats.rowKey(a));
    add("$TEXT", List::getFirst, ReturnTypes.VARCHAR, 1, VARCHAR);
    // CharValues converts the arguments of these four.
    add("$PADDED", List::getFirst, ReturnTypes.VARCHAR, 1, VARCHAR);
    add(
        "$BPCHAR",
        List::getFirst,
        call -> ((SqlTypes) call.getTypeFactory()).ofText(CharType.RAGGED, false),
        1,
        VARCHAR);
    add(
        "$VARCHAR",
        List::getFirst,
        call -> ((SqlTypes) call.getTypeFactory()).ofText(CharType.VARYING, false),
        1,
        VARCHAR);
    add(
        "$CHAR",
        a -> CharValues.trim(Expressions.call(Function.LEFT, a)),
        ScalarFunctions::charType,
        2,
        VARCHAR,
        BIGINT);
    add(
        SqlBasicFunction.create(
            "$IN_ARRAY", ReturnTypes.BOOLEAN_FORCE_NULLABLE, OperandTypes.ONE_OR_MORE),
        ScalarFunctions::inArray);
    add(
        SqlBasicFunction.create(
                "$NUMERIC", call -> Operators.type(call, Type.NUMERIC), OperandTypes.ANY)
            .withOperandTypeInference(Operators.parameters(List.of(SqlTypeName.DECIMAL))),
        (a, settings) -> SqlCasts.cast(a.getFirst(), Type.NUMERIC, settings));
  }

  // ---- registering functions

  private static void standard(String names) {
    for (String name : names.split(" ", -1)) {
      standard(name, call(Function.valueOf(name)));
    }
  }

  private static void standard(String name, Translation translation) {
    ROWS.put(name, new Row(null, local(translation)));
  }

  private static void add(SqlOperator operator, Translation translation) {
    add(operator, local(translation));
  }

  private static void add(SqlOperator operator, InSession translation) {
    ROWS.put(operator.getName(), new Row(operator, translation));
  }

  /** Passes each TIMESTAMPTZ argument as the time in the session's zone. */
  private static InSession local(Translation translation) {
    return (a, settings) ->
        translation.of(a.stream().map(value -> SqlCasts.toLocal(value, settings.zone())).toList());
  }

  /** Passes the arguments as the texts that a client would receive for them. */
  private static InSession printed(Translation translation) {
    return (a, settings) ->
        translation.of(
            a.stream()
                .map(
                    value -> {
                      Expression text = SqlCasts.cast(value, Type.TEXT, settings);
                      return value.type().equals(Type.BOOL)
                          ? Expressions.call(Function.LEFT, text, Expressions.literal(1))
                          : text;
                    })
                .toList());
  }

  /** Converts the arguments to the first of TIMESTAMPTZ, F64 and F32 that one of them has. */
  private static InSession unified(Translation translation) {
    return (a, settings) ->
        translation.of(
            Stream.of(Type.TIMESTAMPTZ, Type.F64, Type.F32)
                .filter(type -> a.stream().anyMatch(value -> value.type().equals(type)))
                .findFirst()
                .map(type -> a.stream().map(value -> SqlCasts.cast(value, type, settings)).toList())
                .orElse(a));
  }

  private static void add(
      String name,
      Translation translation,
      SqlReturnTypeInference type,
      int required,
      SqlTypeName... operands) {
    add(Operators.function(name, type, required, operands), translation);
  }

  private static void add(
      Function function, SqlReturnTypeInference type, int required, SqlTypeName... operands) {
    add(function.name(), call(function), type, required, operands);
  }

  private static void add(RowFunction function) {
    add(
        function.name(),
        function::call,
        call -> ((SqlTypes) call.getTypeFactory()).of(function.type(), true),
        function.parameters().size(),
        function.parameters().stream().map(SqlTypes::name).toArray(SqlTypeName[]::new));
  }

  private static SqlBasicFunction part(String name, SqlOperandTypeChecker operands) {
    return SqlBasicFunction.create(name, ReturnTypes.VARCHAR_NULLABLE, operands);
  }

  private static SqlOperator extreme(String name) {
    return SqlBasicFunction.create(name, ReturnTypes.LEAST_RESTRICTIVE, OperandTypes.SAME_VARIADIC)
        .withOperandTypeInference(InferTypes.FIRST_KNOWN);
  }

  private static RelDataType charType(SqlOperatorBinding call) {
    int length = Objects.requireNonNull(call.getOperandLiteralValue(1, Integer.class));
    return ((SqlTypes) call.getTypeFactory()).ofText(new CharType(length), false);
  }

  private static RelDataType epochMillisType(SqlOperatorBinding call) {
    boolean isTime = SqlTypeUtil.isDatetime(call.getOperandType(0));
    return ((SqlTypes) call.getTypeFactory()).of(isTime ? Type.I64 : Type.TIMESTAMP, true);
  }

  /** Returns the type of a rounded result: NUMERIC if it comes from decimals, and otherwise F64. */
  private static RelDataType inexactType(SqlOperatorBinding call) {
    SqlTypes types = (SqlTypes) call.getTypeFactory();
    return types.of(
        types.numericOf(call.collectOperandTypes()) == null ? Type.F64 : Type.NUMERIC, true);
  }

  /** Creates the syntax node for a call of a registered function. */
  static SqlNode createCall(String name, SqlParserPos position, List<SqlNode> arguments) {
    return Objects.requireNonNull(Objects.requireNonNull(ROWS.get(name)).operator)
        .createCall(position, arguments);
  }

  /** Returns the custom operators that must be registered with Calcite. */
  static Stream<SqlOperator> operators() {
    return ROWS.values().stream().flatMap(row -> Stream.ofNullable(row.operator));
  }

  /** The translation of the function with an upper-case name, if there is one. */
  static @Nullable InSession find(String name) {
    Row row = ROWS.get(name);
    return row == null ? null : row.translation;
  }

  // ---- translations

  private static Translation call(Function function) {
    return a -> Expressions.call(function, a);
  }

  private static Translation field(String unit) {
    return a -> TimeFunctions.field(unit, a.getFirst());
  }

  private static String unit(List<Expression> a) {
    return TimeFunctions.unit(a.getFirst());
  }

  private static Expression bytes(List<Expression> a) {
    return Expressions.call(Function.LENGTH, Expressions.cast(a.getFirst(), Type.BYTES));
  }

  /** Translates ROUND. With a number of digits, it takes an integer as a decimal. */
  private static Expression round(List<Expression> a) {
    return a.size() == 2 && a.getFirst().type().isInteger()
        ? Expressions.call(
            Function.ROUND, Expressions.cast(a.getFirst(), Type.NUMERIC), a.getLast())
        : Expressions.call(Function.ROUND, a);
  }

  /** Where a function has no variant for a DATE, PostgreSQL takes it for a TIMESTAMPTZ. */
  private static Expression instantIfDate(Expression time, TimeSettings settings) {
    return time.type().equals(Type.TIMESTAMP)
        ? time
        : SqlCasts.cast(time, Type.TIMESTAMPTZ, settings);
  }

  private static Expression dateTrunc(List<Expression> a, TimeSettings settings) {
    Expression time = instantIfDate(a.get(1), settings);
    return a.getFirst().equals(new Literal(Type.TEXT, null))
        ? new Literal(time.type(), null)
        : TimeFunctions.truncate(unit(a), time, settings.zone());
  }

  private static Expression toChar(List<Expression> a, TimeSettings settings) {
    Expression time = SqlCasts.toLocal(instantIfDate(a.getFirst(), settings), settings.zone());
    return RowFunctions.find("TO_CHAR").orElseThrow().call(time, a.getLast());
  }

  private static Expression substring(List<Expression> a) {
    if (a.getFirst().type().equals(Type.BYTES)) {
      throw Scalars.unsupported("SUBSTRING of BYTES");
    }
    return Expressions.call(Function.SUBSTRING, a);
  }

  /** Translates CONVERT_FROM, which reads BYTES as a text. */
  private static Expression decode(List<Expression> a) {
    if (!(a.get(1) instanceof Literal encoding)
        || !(encoding.value() instanceof byte[] name)
        || !Bytes.string(name).matches("(?i)UTF-?8")) {
      throw SqlState.FEATURE_NOT_SUPPORTED.error("the only encoding is 'UTF8'");
    }
    return Expressions.cast(a.getFirst(), Type.TEXT);
  }

  /** Tests whether a value is in a constant array, given as text and its elements' type name. */
  private static Expression inArray(List<Expression> a, TimeSettings settings) {
    if (a.size() != 3 || !(a.get(1) instanceof Literal array) || !array.type().equals(Type.TEXT)) {
      throw Scalars.unsupported("ANY or ALL of a single value");
    }
    if (!(array.value() instanceof byte[] text)) {
      return new Literal(Type.BOOL, null);
    }
    Expression value = a.getFirst();
    Type type = elementType(a.getLast(), value.type());
    if (value instanceof Literal constant
        && constant.type().equals(Type.TEXT)
        && constant.value() instanceof byte[] untyped) {
      value = element(new String(untyped, StandardCharsets.UTF_8), type, settings);
    }
    // Times of different types are compared in the session's zone, as the more precise type.
    Type common = type;
    if (type.isTime() && value.type().isTime()) {
      common =
          type.equals(Type.DATE) || value.type().equals(Type.TIMESTAMPTZ) ? value.type() : type;
      value = SqlCasts.cast(value, common, settings);
    }
    List<Literal> list = new ArrayList<>();
    for (String element : SourceText.arrayElements(new String(text, StandardCharsets.UTF_8))) {
      Literal one = element == null ? new Literal(common, null) : element(element, type, settings);
      list.add(
          !common.equals(type) && one.value() instanceof Long time
              ? element(ValueText.format(type, time), common, settings)
              : one);
    }
    return list.isEmpty() ? Expressions.FALSE : Expressions.in(value, list);
  }

  /** Without a type, or with one for texts, the elements take the type of the tested value. */
  private static Type elementType(Expression name, Type tested) {
    String word =
        name instanceof Literal constant && constant.value() instanceof byte[] text
            ? Bytes.string(text)
            : "";
    Type type = word.matches("NUMERIC|DECIMAL") ? Type.NUMERIC : TypeNames.find(word);
    return type == null || type.equals(Type.TEXT) ? tested : type;
  }

  private static Literal element(String text, Type type, TimeSettings settings) {
    return type.isTime()
        ? SourceText.literal(text, type, settings)
        : Parameters.of(List.of(text)).operand(0, type);
  }

  /** Reads a text as a TIMESTAMP by a template of TO_TIMESTAMP or TO_DATE. */
  private static Expression byTemplate(List<Expression> a) {
    String format =
        a.get(1) instanceof Literal literal && literal.value() instanceof byte[] template
            ? Bytes.upper(Bytes.string(template))
            : "";
    if (!format.contains("YYYY")
        || !format.matches("(?:YYYY|MM|DD|HH24|MI|SS(?!SS)|US|[-/:. ])++")) {
      throw TableException.invalid(
          "the template must be a constant with fields of 'YYYY-MM-DD HH24:MI:SS.US', including"
              + " the year: use STRPTIME for others");
    }
    format =
        format
            .replace("YYYY", "%Y")
            .replace("MM", "%m")
            .replace("DD", "%d")
            .replace("HH24", "%H")
            .replace("MI", "%M")
            .replace("US", "%f")
            .replace("SS", "%S");
    return RowFunctions.find("STRPTIME")
        .orElseThrow()
        .call(a.getFirst(), Expressions.literal(format));
  }

  /** Translates LPAD or RPAD, which pad with spaces by default. */
  private static Translation padding(String name) {
    RowFunction pad = RowFunctions.find(name).orElseThrow();
    return a -> pad.call(a.get(0), a.get(1), a.size() > 2 ? a.get(2) : Expressions.literal(" "));
  }

  /** Translates {@code LOG(base, x)}, and {@code LOG(x)}, which uses base 10. */
  private static Expression log(List<Expression> a) {
    return a.size() == 1
        ? Expressions.call(Function.LOG10, a)
        : Expressions.call(
            Function.LOG,
            a.stream()
                .map(e -> e.type().isInteger() ? Expressions.cast(e, Type.NUMERIC) : e)
                .toList());
  }

  /** Rounds towards zero, to a number of digits after the point, which for a float is constant. */
  private static Expression trunc(List<Expression> a) {
    Expression value = Expressions.repeated(a.getFirst());
    Expression digits = a.size() == 1 ? Expressions.literal(0) : Rewriter.fold(a.get(1));
    if (!value.type().isFloat()) {
      return value.type().isInteger() && a.size() == 1
          ? value
          : Expressions.call(Function.TRUNC, Expressions.cast(value, Type.NUMERIC), digits);
    }
    if (!(digits instanceof Literal constant)
        || !constant.type().isInteger()
        || !(constant.value() instanceof Long n)
        || n < 0
        || n > Type.MAX_PRECISION) {
      throw TableException.invalid(
          "TRUNC needs a constant number of digits, 0 to %d", Type.MAX_PRECISION);
    }
    Expression factor = Expressions.literal(Decimals.power(n.intValue()));
    Expression scaled = Expressions.call(Function.MULTIPLY, value, factor);
    // Leave values above 2^52 unchanged: they have no fractional part, and scaling them might
    // overflow.
    Expression size = Expressions.call(Function.ABS, value);
    Expression isWhole = Expressions.compare(Comparison.GREATER, size, Expressions.literal(0x1p52));
    Expression isNegative = Expressions.compare(Comparison.LESS, value, Expressions.literal(0));
    Expression whole =
        Expressions.choose(
            List.of(new Branch(isNegative, Expressions.call(Function.CEIL, scaled))),
            Expressions.call(Function.FLOOR, scaled));
    // 0.29 has no digits to drop, although 0.29 * 100 is less than 29.
    Expression rounded =
        Expressions.call(Function.DIVIDE, Expressions.call(Function.ROUND_EVEN, scaled), factor);
    Expression isKept =
        n == 0 ? isWhole : Expressions.or(isWhole, Expressions.equal(rounded, value));
    return Expressions.choose(
        List.of(new Branch(isKept, value)), Expressions.call(Function.DIVIDE, whole, factor));
  }

  /**
   * Translates CONCAT_WS by prefixing each non-NULL value with the separator, and then removing the
   * leading separator.
   */
  private static Expression concatWithSeparator(List<Expression> a) {
    Expression separator = Expressions.cast(a.getFirst(), Type.TEXT);
    List<Expression> parts =
        a.stream().skip(1).map(value -> Expressions.concat(List.of(separator, value))).toList();
    Expression start =
        Expressions.call(
            Function.ADD, Expressions.call(Function.LENGTH, separator), Expressions.literal(1));
    return Expressions.call(Function.SUBSTRING, Expressions.call(Function.CONCAT, parts), start);
  }
}
