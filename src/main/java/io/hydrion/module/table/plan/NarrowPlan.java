package io.hydrion.module.table.plan;

import io.hydrion.module.table.data.NumericMath;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Call;
import io.hydrion.module.table.expression.Expression.Cast;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expression.RowCall;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.FixedPoint;
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.expression.RowFunction;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A plan whose NUMERIC expressions are computed in 64 bits where possible (decision 26). If it
 * fails as out of range, the exact plan has the answer.
 *
 * <p>A column of the exact plan need not be one of the narrow plan. It is an expression over those:
 * a sum is a {@link FixedPoint}, and an average the quotient of a sum and a count. Each operator
 * gets these expressions substituted into its own, so a quotient is computed only where its digits
 * are needed, which is usually for the result.
 *
 * <p>The columns' bounds cannot rule out an overflow beforehand: the bound of a sum of products is
 * far above its value, so large tables would lose this path.
 *
 * @param columns the columns of the exact plan, over those of {@code plan}
 */
public record NarrowPlan(Plan plan, List<Expression> columns) {
  /** The maximum size, in nodes, of an expression that is left to the operators above. */
  private static final int DEFERRED_MAX = 64;

  /** Takes a sum, a sum of squares, a count, and 1 for a sample or 0 for a population. */
  private static final RowFunction VARIANCE =
      new RowFunction(
          "VARIANCE",
          Type.NUMERIC,
          List.of(Type.NUMERIC, Type.NUMERIC, Type.I64, Type.I64),
          a ->
              a.integer(2) == a.integer(3)
                  ? null
                  : Numerics.encode(
                      NumericMath.variance(
                          a.numeric(0), a.numeric(1), a.integer(2), a.integer(2) - a.integer(3))));

  private NarrowPlan(Plan plan) {
    this(plan, plan.columns());
  }

  /** Rewrites an optimized plan. Returns null if it has no NUMERIC expression. */
  public static @Nullable NarrowPlan of(Plan exact) {
    Narrowing narrowing = new Narrowing();
    try {
      NarrowPlan narrow = narrowing.narrow(exact);
      return narrowing.hasNumeric ? narrow : null;
    } catch (TableException tooManyColumns) {
      return null;
    }
  }

  private static boolean hasNumeric(Expression e) {
    return Rewriter.contains(e, part -> part.type().isNumeric());
  }

  /** Collects the columns of a projection. */
  private static final class Columns {
    final List<Expression> values = new ArrayList<>();
    final List<String> names = new ArrayList<>();

    Expression add(Expression value, String name) {
      values.add(value);
      names.add(name);
      return new Input(values.size() - 1, value.type());
    }

    /**
     * Adds the columns from which an expression can be computed later, and returns it over those.
     * It is NULL if they are, so it may also be computed after an outer join.
     */
    Expression defer(Expression e, String name) {
      FixedPoint form = FixedPoint.of(e);
      if (form != null) {
        Expression value = add(form.value(), name);
        return new FixedPoint(value, form.hasOneScale() ? form.scale() : add(form.scale(), name))
            .asNumeric();
      } else if (!hasNumeric(e)
          || Rewriter.size(e) > DEFERRED_MAX
          || Rewriter.inputs(e).isEmpty()) {
        return add(e, name);
      }
      return switch (e) {
        case Cast cast -> new Cast(defer(cast.value(), name), cast.type());
        case Call call when call.function() != Function.CONCAT ->
            new Call(call.function(), defer(call.arguments(), name), call.type());
        case RowCall call -> new RowCall(call.function(), defer(call.arguments(), name));
        default -> add(e, name);
      };
    }

    private List<Expression> defer(List<Expression> operands, String name) {
      return operands.stream().map(e -> e instanceof Literal ? e : defer(e, name)).toList();
    }

    Plan over(Plan input) {
      return new Plan.Project(input, values, names);
    }
  }

  private static final class Narrowing {
    private final Map<Object, NarrowPlan> shared = new HashMap<>();
    private boolean hasNumeric;

    /** Rewrites an expression for the columns of a narrow plan. */
    private Expression over(List<Expression> columns, Expression e) {
      Expression substituted = Rewriter.substitute(e, columns);
      if (!hasNumeric(substituted)) {
        return substituted;
      }
      hasNumeric = true;
      return FixedPoint.narrow(substituted);
    }

    NarrowPlan narrow(Plan plan) {
      return switch (plan) {
        case Plan.Scan scan ->
            new NarrowPlan(
                new Plan.Scan(
                    scan.name(), scan.table(), scan.schema(), over(scan.columns(), scan.filter())));
        case Plan.Filter filter -> {
          NarrowPlan input = narrow(filter.input());
          yield new NarrowPlan(
              new Plan.Filter(input.plan, over(input.columns, filter.condition())), input.columns);
        }
        case Plan.Project project -> project(project);
        case Plan.Join join -> join(join);
        case Plan.Aggregate aggregate -> aggregate(aggregate);
        case Plan.Distinct distinct -> distinct(distinct);
        case Plan.Union union -> union(union);
        case Plan.Sort sort -> {
          NarrowPlan input = narrow(sort.input());
          List<SortKey> keys =
              sort.keys().stream()
                  .map(key -> key.map(e -> ordered(over(input.columns, e))))
                  .toList();
          yield new NarrowPlan(new Plan.Sort(input.plan, keys), input.columns);
        }
        case Plan.Limit limit -> keepingColumns(limit);
        case Plan.Shared use -> {
          NarrowPlan known = shared.get(use.id());
          known = known != null ? known : keepingColumns(use);
          shared.put(use.id(), known);
          yield new NarrowPlan(
              new Plan.Shared(known.plan.inputs().getFirst(), use.id()), known.columns);
        }
        default ->
            new NarrowPlan(plan.withInputs(plan.inputs().stream().map(this::restored).toList()));
      };
    }

    private NarrowPlan keepingColumns(Plan operator) {
      NarrowPlan input = narrow(operator.inputs().getFirst());
      return new NarrowPlan(operator.withInputs(List.of(input.plan)), input.columns);
    }

    /** Returns a narrow plan that ends in the columns of the exact one. */
    private Plan restored(Plan exact) {
      NarrowPlan narrow = narrow(exact);
      return narrow.columns.equals(narrow.plan.columns())
          ? narrow.plan
          : new Plan.Project(
              narrow.plan, narrow.columns, exact.fields().stream().map(Field::name).toList());
    }

    /** Returns an expression with the same order, for where the scale does not matter. */
    private static Expression ordered(Expression e) {
      FixedPoint form = FixedPoint.of(e);
      return form == null ? e : form.value();
    }

    /** Returns an expression from which {@link #restore} gets the value back. */
    private static Expression stored(Expression e) {
      FixedPoint form = FixedPoint.of(e);
      return form == null || !form.hasOneScale() ? e : form.value();
    }

    private static Expression restore(Expression stored, Type type) {
      return stored.type().equals(type) ? stored : new Cast(stored, type);
    }

    private NarrowPlan project(Plan.Project project) {
      NarrowPlan input = narrow(project.input());
      Columns own = new Columns();
      List<Expression> columns = new ArrayList<>();
      for (Expression e : project.expressions()) {
        Expression column = own.defer(over(input.columns, e), project.names().get(columns.size()));
        columns.add(restore(column, e.type()));
      }
      return new NarrowPlan(own.over(input.plan), columns);
    }

    private NarrowPlan join(Plan.Join join) {
      NarrowPlan left = narrow(join.left());
      NarrowPlan right = narrow(join.right());
      List<Expression> leftKeys = new ArrayList<>();
      List<Expression> rightKeys = new ArrayList<>();
      for (int i = 0; i < join.leftKeys().size(); i++) {
        List<Expression> pair =
            List.of(
                over(left.columns, join.leftKeys().get(i)),
                over(right.columns, join.rightKeys().get(i)));
        List<FixedPoint> forms = FixedPoint.ofAll(pair);
        leftKeys.add(
            forms == null ? pair.getFirst() : forms.getFirst().at(FixedPoint.digits(forms)));
        rightKeys.add(
            forms == null ? pair.getLast() : forms.getLast().at(FixedPoint.digits(forms)));
      }
      int width = left.plan.fields().size();
      List<Expression> both = new ArrayList<>(left.columns);
      right.columns.forEach(column -> both.add(Rewriter.shift(column, width)));
      return new NarrowPlan(
          new Plan.Join(
              left.plan,
              right.plan,
              join.kind(),
              leftKeys,
              rightKeys,
              over(both, join.condition())),
          join.hasRightColumns() ? both : left.columns);
    }

    private NarrowPlan distinct(Plan.Distinct distinct) {
      NarrowPlan input = narrow(distinct.input());
      if (input.columns.equals(input.plan.columns())) {
        return new NarrowPlan(new Plan.Distinct(input.plan));
      }
      Columns own = new Columns();
      List<Expression> columns = new ArrayList<>();
      for (Field field : distinct.fields()) {
        columns.add(
            restore(
                own.add(stored(input.columns.get(columns.size())), field.name()), field.type()));
      }
      return new NarrowPlan(new Plan.Distinct(own.over(input.plan)), columns);
    }

    private NarrowPlan union(Plan.Union union) {
      List<NarrowPlan> inputs = union.inputs().stream().map(this::narrow).toList();
      if (inputs.stream().allMatch(input -> input.columns.equals(input.plan.columns()))) {
        return new NarrowPlan(new Plan.Union(inputs.stream().map(NarrowPlan::plan).toList()));
      }
      List<Columns> own = inputs.stream().map(input -> new Columns()).toList();
      List<Expression> columns = new ArrayList<>();
      for (Field field : union.fields()) {
        List<Expression> values =
            inputs.stream().map(input -> input.columns.get(columns.size())).toList();
        List<FixedPoint> forms = FixedPoint.ofAll(values);
        if (forms == null) {
          columns.add(addToEach(own, values, field));
          continue;
        }
        int digits = FixedPoint.digits(forms);
        Expression value =
            addToEach(own, forms.stream().map(form -> form.at(digits)).toList(), field);
        FixedPoint form =
            FixedPoint.haveOneScale(forms)
                ? new FixedPoint(value)
                : new FixedPoint(
                    value, addToEach(own, forms.stream().map(FixedPoint::scale).toList(), field));
        columns.add(restore(form.asNumeric(), field.type()));
      }
      return new NarrowPlan(
          new Plan.Union(
              IntStream.range(0, own.size())
                  .mapToObj(i -> own.get(i).over(inputs.get(i).plan))
                  .toList()),
          columns);
    }

    private static Expression addToEach(List<Columns> to, List<Expression> values, Field field) {
      for (int i = 1; i < to.size(); i++) {
        to.get(i).add(values.get(i), field.name());
      }
      return to.getFirst().add(values.getFirst(), field.name());
    }

    private NarrowPlan aggregate(Plan.Aggregate aggregate) {
      NarrowPlan input = narrow(aggregate.input());
      Columns keys = new Columns();
      List<Expression> columns = new ArrayList<>();
      for (Expression key : aggregate.keys()) {
        String name = aggregate.names().get(columns.size());
        columns.add(restore(keys.add(stored(over(input.columns, key)), name), key.type()));
      }
      List<AggregateCall> calls = new ArrayList<>();
      List<String> names = new ArrayList<>(keys.names);
      for (AggregateCall call : aggregate.calls()) {
        String name = aggregate.names().get(columns.size());
        Calls own =
            part -> {
              if (!calls.contains(part)) {
                calls.add(part);
                names.add(name);
              }
              return new Input(keys.values.size() + calls.indexOf(part), part.type());
            };
        columns.add(restore(compute(call.map(e -> over(input.columns, e)), own), call.type()));
      }
      return new NarrowPlan(new Plan.Aggregate(input.plan, keys.values, calls, names), columns);
    }

    /** Adds a call to an aggregation, and returns its column. */
    private interface Calls {
      Expression add(AggregateCall call);
    }

    private static Expression compute(AggregateCall call, Calls calls) {
      FixedPoint x = call.argument() == null ? null : FixedPoint.of(call.argument());
      AggregateCall.Kind kind = call.kind();
      boolean isVariance =
          kind == AggregateCall.Kind.VAR_SAMP || kind == AggregateCall.Kind.VAR_POP;
      if (x == null) {
        return calls.add(call);
      } else if (kind == AggregateCall.Kind.COUNT) {
        return calls.add(call.map(Narrowing::ordered));
      } else if (kind != AggregateCall.Kind.SUM && kind != AggregateCall.Kind.AVG && !isVariance) {
        return calls.add(call.map(Narrowing::stored));
      }
      FixedPoint square = isVariance ? x.times(x) : x;
      if (square == null || (call.distinct() && (isVariance || !x.hasOneScale()))) {
        return calls.add(call);
      }
      Expression sum = sum(x, call.distinct(), calls);
      if (kind == AggregateCall.Kind.SUM) {
        return sum;
      }
      Expression count =
          calls.add(new AggregateCall(AggregateCall.Kind.COUNT, x.at(x.digits()), call.distinct()));
      return isVariance
          ? VARIANCE.call(
              sum,
              sum(square, false, calls),
              count,
              Expressions.literal(kind == AggregateCall.Kind.VAR_SAMP ? 1 : 0))
          : Expressions.call(Function.DIVIDE, sum, count);
    }

    /** A sum has the largest scale of its values. */
    private static Expression sum(FixedPoint x, boolean isDistinct, Calls calls) {
      Expression sum =
          calls.add(new AggregateCall(AggregateCall.Kind.SUM, x.at(x.digits()), isDistinct));
      if (x.hasOneScale()) {
        return new FixedPoint(sum).asNumeric();
      }
      return new FixedPoint(
              sum, calls.add(AggregateCall.of(AggregateCall.Kind.MAX, x.scaleOrNull())))
          .asNumeric();
    }
  }
}
