package io.hydrion.module.table.catalog;

import io.hydrion.module.table.catalog.CatalogPlan.Computation;
import io.hydrion.module.table.catalog.CatalogPlan.Cursor;
import io.hydrion.module.table.catalog.CatalogPlan.RowSource;
import io.hydrion.module.table.catalog.CatalogPlan.Scalar;
import io.hydrion.module.table.catalog.CatalogPlan.Scope;
import io.hydrion.module.table.catalog.CatalogPlan.Variable;
import io.hydrion.module.table.catalog.CatalogSyntax.Aggregate;
import io.hydrion.module.table.catalog.CatalogSyntax.Call;
import io.hydrion.module.table.catalog.CatalogSyntax.Cast;
import io.hydrion.module.table.catalog.CatalogSyntax.Constant;
import io.hydrion.module.table.catalog.CatalogSyntax.Name;
import io.hydrion.module.table.catalog.CatalogSyntax.Parameter;
import io.hydrion.module.table.catalog.CatalogSyntax.Quantified;
import io.hydrion.module.table.catalog.CatalogSyntax.RowNumber;
import io.hydrion.module.table.catalog.CatalogSyntax.Star;
import io.hydrion.module.table.catalog.CatalogSyntax.Subquery;
import io.hydrion.module.table.catalog.CatalogSyntax.Term;
import io.hydrion.module.table.data.SqlState;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Compiles names, subqueries, and the operators that may leave some of their operands unevaluated.
 */
final class TermCompiler {
  private final CatalogCompiler compiler;
  private final List<Scalar> parameters;

  TermCompiler(CatalogCompiler compiler, List<Scalar> parameters) {
    this.compiler = compiler;
    this.parameters = parameters;
  }

  List<Scalar> compile(List<Term> terms, Scope scope) {
    List<Scalar> scalars = new ArrayList<>();
    for (Term term : terms) {
      scalars.add(compile(term, scope));
    }
    return scalars;
  }

  /** Compiles a term that must have a certain type. */
  Scalar compile(Term term, Scope scope, CatalogType type) {
    return require(compile(term, scope), type);
  }

  Scalar compile(Term term, Scope scope) {
    BitSet uses = new BitSet();
    Scalar scalar = compiler.tracking(uses, () -> translate(term, scope));
    Computation computation = scalar.computation();
    if (uses.isEmpty() && !(term instanceof Constant)) {
      Supplier<Optional<Object>> value =
          CatalogCompiler.once(() -> Optional.ofNullable(scalar.get()));
      computation = () -> value.get().orElse(null);
    }
    return new Scalar(scalar.type(), computation, uses, scalar.onCast());
  }

  private Scalar require(Scalar scalar, CatalogType type) {
    if (!type.accepts(scalar.type())) {
      throw SqlState.DATATYPE_MISMATCH.error(
          "expected type %s, not %s", type.sqlName(), scalar.type().sqlName());
    }
    return compiler.calls.cast(scalar, type);
  }

  private Scalar translate(Term term, Scope scope) {
    return switch (term) {
      case Constant constant -> new Scalar(constant.type(), constant::value);
      case Parameter parameter -> parameter(parameter.number(), scope);
      case Name name -> compiler.read(variable(name, scope));
      case Star unused -> throw SqlState.SYNTAX_ERROR.error("* is allowed only in the select list");
      case Cast cast -> cast(cast, scope);
      case Call call -> call(call.name(), compile(call.arguments(), scope), scope);
      case Quantified quantified -> quantified(quantified, scope);
      case Subquery subquery -> subquery(subquery.use(), compiler.query(subquery.query(), scope));
      case Aggregate aggregate ->
          selectFor(aggregate.call().name(), scope.select()).aggregate(aggregate);
      case RowNumber window -> selectFor("row_number", scope.select()).rowNumber(window);
    };
  }

  private Scalar cast(Cast cast, Scope scope) {
    List<Scalar> arguments = compile(cast.modifiers(), scope);
    arguments.addFirst(compiler.calls.cast(compile(cast.value(), scope), cast.type()));
    String function = cast.type().name().equals("bpchar") ? "apply_char_length" : "apply_modifiers";
    return arguments.size() == 1
        ? arguments.getFirst()
        : compiler.calls.cast(compiler.calls.compile(function, arguments, null), cast.type());
  }

  static SelectPlan selectFor(String function, @Nullable SelectPlan select) {
    if (select == null) {
      throw SqlState.GROUPING_ERROR.error("%s() is not allowed here", function);
    }
    return select;
  }

  Variable variable(Name name, Scope scope) {
    Variable variable = scope.find(name, compiler.budget);
    if (variable == null) {
      throw SqlState.UNDEFINED_COLUMN.error(
          "column \"%s%s\" does not exist",
          name.table() == null ? "" : name.table() + ".", name.column());
    }
    return variable;
  }

  /**
   * Compiles {@code $n}: an argument in a function's body, and otherwise the client's parameter.
   */
  private Scalar parameter(int number, Scope scope) {
    Variable argument = scope.find(new Name("$", Integer.toString(number)), compiler.budget);
    if (argument == null && number > parameters.size()) {
      throw SqlState.SYNTAX_ERROR.error("there is no parameter $%s", number);
    }
    return argument == null ? parameters.get(number - 1) : compiler.read(argument);
  }

  private Scalar call(String name, List<Scalar> arguments, Scope scope) {
    return switch (name) {
      case "AND", "OR" -> {
        arguments.replaceAll(argument -> require(argument, CatalogType.BOOL));
        yield new Scalar(
            CatalogType.BOOL,
            () -> junction(name.equals("AND"), arguments.size(), i -> arguments.get(i).get()));
      }
      case "case" -> choice(arguments);
      case "coalesce" -> coalesce(compiler.calls.unify(arguments));
      case "array" -> compiler.calls.array(arguments);
      default -> compiler.calls.compile(name, arguments, scope.select());
    };
  }

  /** Computes AND or OR in three-valued logic. */
  private @Nullable Object junction(
      boolean isAnd, int count, IntFunction<@Nullable Object> operand) {
    compiler.budget.spend(count);
    boolean hasNull = false;
    for (int i = 0; i < count; i++) {
      Object value = operand.apply(i);
      if (value instanceof Boolean truth && truth != isAnd) {
        return truth;
      }
      hasNull |= value == null;
    }
    return hasNull ? null : isAnd;
  }

  private Scalar choice(List<Scalar> arguments) {
    List<Scalar> conditions = new ArrayList<>();
    List<Scalar> branches = new ArrayList<>();
    for (int i = 0; i + 1 < arguments.size(); i += 2) {
      conditions.add(require(arguments.get(i), CatalogType.BOOL));
      branches.add(arguments.get(i + 1));
    }
    List<Scalar> values = compiler.calls.unify(branches);
    return new Scalar(
        CallCompiler.commonType(values),
        () -> {
          compiler.budget.spend(values.size());
          for (int i = 0; i < values.size(); i++) {
            if (conditions.get(i).isTrue()) {
              return values.get(i).get();
            }
          }
          return null;
        });
  }

  private Scalar coalesce(List<Scalar> values) {
    return new Scalar(
        CallCompiler.commonType(values),
        () -> {
          compiler.budget.spend(values.size());
          return values.stream().map(Scalar::get).filter(Objects::nonNull).findFirst().orElse(null);
        });
  }

  private Scalar quantified(Quantified term, Scope scope) {
    List<Term> fields = TermParser.rowFields(term.left());
    if (fields != null
        && term.array() instanceof Subquery rows
        && term.operator().matches("=|<>")) {
      return quantifiedRow(term, compile(fields, scope), compiler.query(rows.query(), scope));
    }
    Scalar left = compile(term.left(), scope);
    Scalar right = compile(term.array(), scope);
    Scalar array =
        right.type().isUnknown() ? compiler.calls.cast(right, left.type().array()) : right;
    Cursor element = compiler.newCursor();
    List<Scalar> operands = List.of(left, compiler.read(element, 0, array.type().element()));
    Scalar test =
        require(compiler.calls.compile(term.operator(), operands, null), CatalogType.BOOL);
    return new Scalar(
        CatalogType.BOOL,
        () -> {
          if (!(array.get() instanceof Object[] values)) {
            return null;
          }
          return junction(
              term.isAll(),
              values.length,
              i -> {
                element.row = new Object[] {values[i]};
                return test.get();
              });
        });
  }

  /** Compares a row with ANY or ALL rows of a subquery, by {@code =} or {@code <>}. */
  private Scalar quantifiedRow(Quantified term, List<Scalar> fields, RowSource source) {
    if (source.columns().size() != fields.size()) {
      throw SqlState.SYNTAX_ERROR.error("the subquery must return %s columns", fields.size());
    }
    Cursor other = compiler.newCursor();
    List<Scalar> tests = new ArrayList<>();
    for (int i = 0; i < fields.size(); i++) {
      Scalar column = compiler.read(other, i, source.columns().get(i).type().resolved());
      tests.add(compiler.calls.compile(term.operator(), List.of(fields.get(i), column), null));
    }
    return new Scalar(
        CatalogType.BOOL,
        () -> {
          List<Object[]> rows = source.rows().get();
          return junction(
              term.isAll(),
              rows.size(),
              row -> {
                other.row = rows.get(row);
                return junction(term.operator().equals("="), tests.size(), i -> tests.get(i).get());
              });
        });
  }

  private Scalar subquery(Subquery.Use use, RowSource source) {
    if (use == Subquery.Use.EXISTS) {
      return new Scalar(CatalogType.BOOL, () -> !source.rows().get().isEmpty());
    } else if (source.columns().size() != 1) {
      throw SqlState.SYNTAX_ERROR.error("the subquery must return one column");
    }
    CatalogType type = source.columns().getFirst().type().resolved();
    if (use == Subquery.Use.ARRAY) {
      return new Scalar(
          type.array(),
          () -> compiler.keep(source.rows().get().stream().map(row -> row[0]).toArray()));
    }
    return new Scalar(
        type,
        () -> {
          List<Object[]> rows = source.rows().get();
          if (rows.size() > 1) {
            throw SqlState.CARDINALITY_VIOLATION.error(
                "more than one row returned by a subquery used as an expression");
          }
          return rows.isEmpty() ? null : rows.getFirst()[0];
        });
  }
}
