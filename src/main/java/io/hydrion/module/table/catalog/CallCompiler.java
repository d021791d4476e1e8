package io.hydrion.module.table.catalog;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.joining;

import io.hydrion.module.table.catalog.BuiltInFunctions.Body;
import io.hydrion.module.table.catalog.CatalogDefinitions.Routine;
import io.hydrion.module.table.catalog.CatalogPlan.Computation;
import io.hydrion.module.table.catalog.CatalogPlan.Cursor;
import io.hydrion.module.table.catalog.CatalogPlan.Heading;
import io.hydrion.module.table.catalog.CatalogPlan.Scalar;
import io.hydrion.module.table.catalog.CatalogPlan.Scope;
import io.hydrion.module.table.catalog.CatalogPlan.Variable;
import io.hydrion.module.table.catalog.CatalogSyntax.Term;
import io.hydrion.module.table.catalog.CatalogType.Kind;
import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.Decimals;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.Type;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Compiles casts, and calls of the functions and operators of {@link CatalogDefinitions}. */
final class CallCompiler {
  /** The functions that take any number of arguments, which they receive as one array. */
  private static final Set<String> VARIADIC = Set.of("greatest", "least");

  private static final Set<String> VARIADIC_TEXT =
      Set.of("concat", "concat_ws", "format", "json_build_object");

  private final CatalogCompiler compiler;

  /**
   * The bodies by name and types. Calls share them, since one may hold a large compiled pattern.
   */
  private final Map<List<Object>, Body> builtIns = new HashMap<>();

  CallCompiler(CatalogCompiler compiler) {
    this.compiler = compiler;
  }

  /**
   * Compiles a call of the first function with that name that accepts the arguments.
   *
   * @param select expands the result if it is a set
   */
  Scalar compile(String name, List<Scalar> given, @Nullable SelectPlan select) {
    List<Scalar> arguments =
        VARIADIC.contains(name)
            ? List.of(array(given))
            : VARIADIC_TEXT.contains(name)
                ? List.of(array(given.stream().map(each -> text(name, each)).toList()))
                : given;
    for (Routine routine : CatalogDefinitions.get().functions.getOrDefault(name, List.of())) {
      if (accepts(routine.parameters(), arguments)) {
        Scalar call = call(routine, arguments);
        return routine.isSet()
            ? TermCompiler.selectFor(name, select).expand(call, arguments)
            : call;
      }
    }
    throw SqlState.UNDEFINED_FUNCTION.error(
        "a catalog query has no function or operator %s(%s)",
        name, given.stream().map(each -> each.type().sqlName()).collect(joining(", ")));
  }

  /** Converts an argument of a function of texts. CONCAT and FORMAT write a boolean as t or f. */
  private Scalar text(String function, Scalar argument) {
    Scalar text = cast(argument, CatalogType.TEXT);
    return !function.startsWith("json") && argument.type().equals(CatalogType.BOOL)
        ? compile("left", List.of(text, new Scalar(CatalogType.INT4, () -> 1L)), null)
        : text;
  }

  private static boolean accepts(List<CatalogType> parameters, List<Scalar> arguments) {
    return parameters.size() == arguments.size()
        && IntStream.range(0, parameters.size())
            .allMatch(i -> parameters.get(i).accepts(arguments.get(i).type()));
  }

  private Scalar call(Routine routine, List<Scalar> given) {
    CatalogType element = CatalogType.UNKNOWN;
    for (int i = 0; i < given.size(); i++) {
      CatalogType type = given.get(i).type();
      element =
          switch (routine.parameters().get(i).name()) {
            case "anyelement" -> element.common(type);
            case "anyarray" -> type.isUnknown() ? element : element.common(type.element());
            default -> element;
          };
    }
    List<Scalar> arguments = new ArrayList<>();
    for (Scalar argument : given) {
      arguments.add(
          cast(
              argument,
              instantiate(routine.parameters().get(arguments.size()), element, argument.type())));
    }
    CatalogType declared = instantiate(routine.result(), element, CatalogType.UNKNOWN);
    CatalogType result = routine.isSet() ? declared.array() : declared;
    List<CatalogType> types = arguments.stream().map(Scalar::type).toList();
    Body body =
        routine.body() == null
            ? builtIns.computeIfAbsent(
                List.of(routine.name(), types),
                any -> BuiltInFunctions.of(routine.name(), types, result, compiler.budget))
            : define(routine.body(), types, result);
    return new Scalar(
        result,
        () -> {
          Object[] values = compiler.evaluate(arguments);
          return routine.isStrict() && Arrays.asList(values).contains(null)
              ? null
              : body.apply(values);
        });
  }

  /** Replaces a polymorphic type by the type that it has in one call. */
  private static CatalogType instantiate(CatalogType type, CatalogType element, CatalogType given) {
    return switch (type.name()) {
      case "any", "anynonarray" -> given.resolved();
      case "anyelement" -> element.resolved();
      case "anyarray" ->
          given.isVector() && given.element().kind() == element.kind() ? given : element.array();
      default -> type;
    };
  }

  /** Compiles a function that is written in SQL. Its results are cached, since arguments repeat. */
  private Body define(Term term, List<CatalogType> parameters, CatalogType result) {
    Cursor arguments = compiler.newCursor();
    List<Variable> variables =
        IntStream.range(0, parameters.size())
            .mapToObj(
                i ->
                    new Variable(
                        "$",
                        new Heading(Integer.toString(i + 1), parameters.get(i)),
                        arguments,
                        i,
                        false))
            .toList();
    Scalar body = cast(compiler.terms.compile(term, Scope.EMPTY.with(variables)), result);
    Map<Object[], Optional<Object>> cache = new TreeMap<>(compiler.order);
    return values ->
        cache
            .computeIfAbsent(
                values,
                any -> {
                  arguments.row = compiler.keep(values);
                  return Optional.ofNullable(body.get());
                })
            .orElse(null);
  }

  Scalar array(List<Scalar> elements) {
    List<Scalar> unified = unify(elements);
    return new Scalar(commonType(unified).array(), () -> compiler.keep(compiler.evaluate(unified)));
  }

  static CatalogType commonType(List<Scalar> scalars) {
    return scalars.stream()
        .map(Scalar::type)
        .reduce(CatalogType.UNKNOWN, CatalogType::common)
        .resolved();
  }

  List<Scalar> unify(List<Scalar> scalars) {
    return castAll(scalars, commonType(scalars));
  }

  private List<Scalar> castAll(List<Scalar> scalars, CatalogType type) {
    return scalars.stream().map(scalar -> cast(scalar, type)).toList();
  }

  Scalar cast(Scalar scalar, CatalogType type) {
    if (scalar.type().equals(type)) {
      return scalar;
    }
    Function<Object, @Nullable Object> conversion = conversion(scalar.type(), type);
    scalar.onCast().accept(type);
    Computation converted =
        () -> {
          Object value = scalar.get();
          return value == null ? null : conversion.apply(value);
        };
    return new Scalar(type, converted, scalar.uses(), any -> {});
  }

  private Function<Object, @Nullable Object> conversion(CatalogType from, CatalogType to) {
    Kind source = from.resolved().kind();
    if (source == Kind.STRING && to.kind() != Kind.PSEUDO) {
      return fromText(to);
    } else if (to.kind() == Kind.STRING) {
      return toText(from);
    } else if (source == Kind.ARRAY && to.kind() == Kind.ARRAY) {
      Function<Object, @Nullable Object> each = conversion(from.element(), to.element());
      return value -> compiler.keep(CatalogValues.map(value, each));
    }
    return switch (source + " to " + to.kind()) {
      case "INTEGER to INTEGER" -> value -> CatalogValues.checkRange((long) value, to);
      case "FLOAT to INTEGER" ->
          value ->
              CatalogValues.checkRange(
                  value instanceof BigDecimal number
                      ? Decimals.of(number, Type.I64)
                      : Casts.toLong((double) value, Type.F64, Type.I64),
                  to);
      case "BOOLEAN to INTEGER" -> value -> (boolean) value ? 1L : 0L;
      case "INTEGER to BOOLEAN" -> value -> (long) value != 0;
      case "INTEGER to FLOAT", "FLOAT to FLOAT" ->
          value ->
              !to.equals(CatalogType.NUMERIC)
                  ? (Object) ((Number) value).doubleValue()
                  : value instanceof Long whole
                      ? BigDecimal.valueOf(whole)
                      : Decimals.ofFloat((double) value, Type.F64);
      default ->
          throw SqlState.DATATYPE_MISMATCH.error(
              "cannot cast type %s to %s", from.sqlName(), to.sqlName());
    };
  }

  private Function<Object, @Nullable Object> fromText(CatalogType to) {
    if (to.isOidAlias()) {
      Function<Object, @Nullable Object> lookUp = function("to_" + to.name(), CatalogType.TEXT);
      SqlState missing =
          to.name().equals("regclass") ? SqlState.UNDEFINED_TABLE : SqlState.UNDEFINED_OBJECT;
      return text ->
          ((String) text).matches("\\d{1,10}")
              ? CatalogValues.parse((String) text, to)
              : Optional.ofNullable(lookUp.apply(text))
                  .orElseThrow(() -> missing.error("\"%.200s\" does not exist", text));
    } else if (to.kind() != Kind.ARRAY) {
      return text -> {
        compiler.budget.spend(((String) text).length() / 16);
        return CatalogValues.parse((String) text, to);
      };
    }
    Function<Object, @Nullable Object> each = fromText(to.element());
    Map<Object, Object[]> cache = new TreeMap<>(compiler.order);
    return text ->
        cache.computeIfAbsent(
            text,
            any -> {
              compiler.budget.reserve(BuiltInFunctions.SPLIT_FACTOR * CatalogValues.bytes(text));
              return CatalogValues.map(CatalogValues.parse((String) text, to), each);
            });
  }

  private Function<Object, @Nullable Object> toText(CatalogType from) {
    if (from.isOidAlias() || from.isVector()) {
      return function(from.name() + "out", from);
    }
    Function<Object, @Nullable Object> printable =
        from.kind() == Kind.ARRAY ? conversion(from, from.printable()) : value -> value;
    return value -> {
      Object plain = requireNonNull(printable.apply(value));
      compiler.budget.reserve(CatalogValues.formattedBytes(plain));
      return plain instanceof Boolean ? plain.toString() : CatalogValues.format(plain);
    };
  }

  private Function<Object, @Nullable Object> function(String name, CatalogType parameter) {
    Cursor argument = compiler.newCursor();
    Scalar call = compile(name, List.of(compiler.read(argument, 0, parameter)), null);
    return value -> {
      argument.row = new Object[] {value};
      return call.get();
    };
  }
}
