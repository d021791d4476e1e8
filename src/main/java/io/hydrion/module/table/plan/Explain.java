package io.hydrion.module.table.plan;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.And;
import io.hydrion.module.table.expression.Expression.Branch;
import io.hydrion.module.table.expression.Expression.Call;
import io.hydrion.module.table.expression.Expression.Case;
import io.hydrion.module.table.expression.Expression.Cast;
import io.hydrion.module.table.expression.Expression.Compare;
import io.hydrion.module.table.expression.Expression.In;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Expression.IsNull;
import io.hydrion.module.table.expression.Expression.Literal;
import io.hydrion.module.table.expression.Expression.Not;
import io.hydrion.module.table.expression.Expression.Or;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Distinct;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.Limit;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.Plan.Union;
import io.hydrion.module.table.plan.Plan.Window;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Formats a plan as text: one line per operation, with its inputs indented below it. A shared
 * subplan has a number, and its input appears only below its first use.
 */
public final class Explain {
  private final StringBuilder to = new StringBuilder();
  private final Estimates estimates = new Estimates();

  /** The ids of the shared subplans that have been written, in the order of their numbers. */
  private final List<Object> sharedIds = new ArrayList<>();

  private final Function<Plan, @Nullable String> devices;

  private Explain(Function<Plan, @Nullable String> devices) {
    this.devices = devices;
  }

  public static String explain(Plan plan) {
    return explain(plan, node -> null);
  }

  /**
   * Formats a plan, and names the device of each operation.
   *
   * @param devices returns that of an operation, or null if it is that of the operation above
   */
  public static String explain(Plan plan, Function<Plan, @Nullable String> devices) {
    Explain explain = new Explain(devices);
    explain.write(plan, 0, "");
    return explain.to.toString();
  }

  private void write(Plan plan, int depth, String above) {
    String own = devices.apply(plan);
    String device = own == null ? above : " on " + own;
    boolean isRepeated = plan instanceof Plan.Shared shared && sharedIds.contains(shared.id());
    if (plan instanceof Plan.Shared shared && !isRepeated) {
      sharedIds.add(shared.id());
    }
    to.append("  ".repeat(depth)).append(line(plan)).append(isRepeated ? ", as above" : "");
    to.append(" (about ").append(Math.round(estimates.rows(plan))).append(" rows)");
    to.append(device).append('\n');
    if (!isRepeated) {
      plan.inputs().forEach(input -> write(input, depth + 1, device));
    }
  }

  private String line(Plan plan) {
    return switch (plan) {
      case Scan scan -> "Scan " + scan.name() + suffix(" where ", scan.filter(), scan.fields());
      case Plan.ForeignScan scan -> "Scan " + scan.name();
      case Filter filter -> "Filter " + text(filter.condition(), filter.fields());
      case Project project ->
          "Project " + named(project.expressions(), project.names(), project.input().fields());
      case Join join -> join(join);
      case Aggregate aggregate -> aggregate(aggregate);
      case Window window -> window(window);
      case Sort sort -> "Sort by " + order(sort.keys(), sort.fields());
      case Limit limit -> "Limit " + limit.count() + " offset " + limit.offset();
      case Union union -> "Union";
      case Plan.RandomColumn random -> "Random";
      case Distinct distinct -> "Distinct";
      case Plan.Shared shared -> "Shared #" + (sharedIds.indexOf(shared.id()) + 1);
    };
  }

  private static String join(Join join) {
    List<Field> both = new ArrayList<>(join.left().fields());
    both.addAll(join.right().fields());
    List<String> keys = new ArrayList<>();
    for (int i = 0; i < join.leftKeys().size(); i++) {
      keys.add(
          text(join.leftKeys().get(i), join.left().fields())
              + " = "
              + text(join.rightKeys().get(i), join.right().fields()));
    }
    return "Join "
        + join.kind()
        + (keys.isEmpty() ? "" : " on " + String.join(" AND ", keys))
        + suffix(" where ", join.condition(), both);
  }

  private static String aggregate(Aggregate aggregate) {
    List<Field> fields = aggregate.input().fields();
    int keys = aggregate.keys().size();
    List<String> parts = new ArrayList<>();
    for (int i = 0; i < aggregate.calls().size(); i++) {
      String call = call(aggregate.calls().get(i), fields);
      parts.add(call + " AS " + aggregate.names().get(keys + i));
    }
    String by = named(aggregate.keys(), aggregate.names().subList(0, keys), fields);
    return "Aggregate " + String.join(", ", parts) + (by.isEmpty() ? "" : " by " + by);
  }

  private static String call(AggregateCall call, List<Field> fields) {
    String argument = call.argument() == null ? "*" : text(call.argument(), fields);
    return call.kind()
        + "("
        + (call.distinct() ? "DISTINCT " : "")
        + argument
        + (call.second() == null ? "" : ", " + text(call.second(), fields))
        + (call.parameter() == null ? "" : ", " + text(call.parameter()))
        + (call.order().isEmpty() ? "" : " in order of " + order(call.order(), fields))
        + ")";
  }

  private static String window(Window window) {
    List<Field> fields = window.input().fields();
    List<String> parts = new ArrayList<>();
    for (int i = 0; i < window.calls().size(); i++) {
      String call =
          switch (window.calls().get(i)) {
            case WindowCall.Rank rank -> rank.name();
            case WindowCall.Neighbour row ->
                text(row.value(), fields)
                    + " of row "
                    + (row.distance() < 0 ? "" : "+")
                    + row.distance();
            case WindowCall.Running running ->
                call(running.call(), fields) + frame(running.frame(), fields);
            case WindowCall.Tile tile -> "NTILE(" + tile.tiles() + ")";
            case WindowCall.Nth nth ->
                text(nth.value(), fields)
                    + (nth.ignoresNulls() ? " of value " : " of row ")
                    + nth.place()
                    + frame(nth.frame(), fields);
          };
      parts.add(call + " AS " + window.names().get(i));
    }
    List<String> by = window.partition().stream().map(key -> text(key, fields)).toList();
    return "Window "
        + String.join(", ", parts)
        + (by.isEmpty() ? "" : " by " + String.join(", ", by))
        + (window.order().isEmpty() ? "" : " in order of " + order(window.order(), fields));
  }

  private static String frame(Frame frame, List<Field> fields) {
    return " from " + bound(frame.start(), fields) + " up to " + bound(frame.end(), fields);
  }

  private static String bound(Frame.Bound bound, List<Field> fields) {
    return switch (bound) {
      case Frame.Edge edge -> edge.name();
      case Frame.Offset offset -> "row " + (offset.rows() < 0 ? "" : "+") + offset.rows();
      case Frame.Value value -> text(value.limit(), fields);
    };
  }

  private static String order(List<SortKey> keys, List<Field> fields) {
    return keys.stream()
        .map(
            key ->
                text(key.value(), fields)
                    + (key.descending() ? " descending" : "")
                    + (key.nullsFirst() ? " nulls first" : ""))
        .collect(Collectors.joining(", "));
  }

  private static String suffix(String before, Expression condition, List<Field> fields) {
    return condition.equals(Expressions.TRUE) ? "" : before + text(condition, fields);
  }

  private static String named(List<Expression> all, List<String> names, List<Field> fields) {
    List<String> parts = new ArrayList<>();
    for (int i = 0; i < all.size(); i++) {
      String text = text(all.get(i), fields);
      parts.add(text.equals(names.get(i)) ? text : text + " AS " + names.get(i));
    }
    return String.join(", ", parts);
  }

  private static String text(Expression e, List<Field> fields) {
    return switch (e) {
      case Input input -> fields.get(input.column()).name();
      case Literal literal -> text(literal);
      case Compare c ->
          text(c.left(), fields) + " " + c.comparison().sign() + " " + text(c.right(), fields);
      case And and -> "(" + join(and.terms(), " AND ", fields) + ")";
      case Or or -> "(" + join(or.terms(), " OR ", fields) + ")";
      case Not not -> "NOT (" + text(not.term(), fields) + ")";
      case IsNull isNull -> text(isNull.value(), fields) + " IS NULL";
      case In in ->
          text(in.value(), fields)
              + in.list().stream()
                  .map(Explain::text)
                  .collect(Collectors.joining(", ", " IN (", ")"));
      case Case choice -> {
        StringBuilder to = new StringBuilder("CASE");
        for (Branch branch : choice.branches()) {
          to.append(" WHEN ").append(text(branch.condition(), fields));
          to.append(" THEN ").append(text(branch.value(), fields));
        }
        yield to.append(" ELSE ")
            .append(text(choice.otherwise(), fields))
            .append(" END")
            .toString();
      }
      // A cast that changes only how an exact number is stored is not shown.
      case Cast cast
          when cast.value().type().isExact()
              && (cast.type().equals(Type.NUMERIC) || cast.type().isFixedPoint()) ->
          text(cast.value(), fields);
      case Cast cast -> "CAST(" + text(cast.value(), fields) + " AS " + cast.type() + ")";
      case Call call -> call.function() + "(" + join(call.arguments(), ", ", fields) + ")";
      case Expression.RowCall call ->
          call.function().name() + "(" + join(call.arguments(), ", ", fields) + ")";
    };
  }

  private static String join(List<Expression> all, String between, List<Field> fields) {
    return all.stream().map(e -> text(e, fields)).collect(Collectors.joining(between));
  }

  private static String text(Literal literal) {
    if (literal.value() == null) {
      return "NULL";
    }
    ColumnBuilder one = new ColumnBuilder(literal.type(), Budget.NONE);
    one.appendValue(literal.value());
    String text = new String(ValueText.format(one.view(), 0), StandardCharsets.UTF_8);
    return literal.type().isNumber() ? text : "'" + text + "'";
  }
}
