package io.hydrion.module.table;

import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.NumericMath;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Type.Kind;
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
import io.hydrion.module.table.expression.Function;
import io.hydrion.module.table.plan.AggregateCall;
import io.hydrion.module.table.plan.Frame;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.Plan.Aggregate;
import io.hydrion.module.table.plan.Plan.Distinct;
import io.hydrion.module.table.plan.Plan.Filter;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.JoinKind;
import io.hydrion.module.table.plan.Plan.Limit;
import io.hydrion.module.table.plan.Plan.Project;
import io.hydrion.module.table.plan.Plan.Scan;
import io.hydrion.module.table.plan.Plan.Sort;
import io.hydrion.module.table.plan.Plan.Union;
import io.hydrion.module.table.plan.Plan.Window;
import io.hydrion.module.table.plan.SortKey;
import io.hydrion.module.table.plan.WindowCall;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.math.RoundingMode;
import java.nio.charset.StandardCharsets;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * A simple reference interpreter that evaluates query plans one row at a time. A value is a Long, a
 * Double, a {@link Decimal}, a String with one character per byte, or null.
 */
public final class Interpreter {
  /** The maximum number of rows that the reference interpreter handles. */
  static final int ROWS_MAX = 130_000;

  /**
   * The maximum size of a window partition, which is small because each row is compared with all
   * others.
   */
  private static final int PARTITION_MAX = 500;

  /** Thrown when a value overflows its type or a plan produces too many rows. */
  public static final class Refused extends RuntimeException {
    private static final long serialVersionUID = 1;

    Refused(String why) {
      super(why);
    }
  }

  /** A NUMERIC, whose scale does not count in comparisons. */
  private record Decimal(BigDecimal value) implements Comparable<Decimal> {
    @Override
    public int compareTo(Decimal other) {
      return value.compareTo(other.value);
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Decimal decimal && compareTo(decimal) == 0;
    }

    @Override
    public int hashCode() {
      return value.stripTrailingZeros().hashCode();
    }

    @Override
    public String toString() {
      return value.stripTrailingZeros().toPlainString();
    }
  }

  private final Map<Table, List<List<Object>>> tables;

  public Interpreter(Map<Table, List<List<Object>>> tables) {
    this.tables = tables;
  }

  public static Object value(Type type, Object stored) {
    return type.isNumeric() && stored != null
        ? new Decimal((BigDecimal) Numerics.decode((byte[]) stored))
        : value(stored);
  }

  public static Object value(Object stored) {
    return stored instanceof byte[] bytes
        ? new String(bytes, StandardCharsets.ISO_8859_1)
        : stored instanceof Double d && d == 0 ? (Object) 0.0 : stored;
  }

  public List<List<Object>> run(Plan plan) {
    List<List<Object>> rows =
        switch (plan) {
          case Plan.ForeignScan scan -> throw new IllegalArgumentException(scan.name());
          case Scan scan -> filter(tables.get(scan.table()), scan.filter());
          case Filter filter -> filter(run(filter.input()), filter.condition());
          case Project project ->
              run(project.input()).stream().map(row -> all(project.expressions(), row)).toList();
          case Join join -> join(join);
          case Aggregate aggregate -> aggregate(aggregate);
          case Window window -> window(window);
          case Union union ->
              union.inputs().stream().flatMap(input -> run(input).stream()).toList();
          case Plan.RandomColumn random -> throw new IllegalArgumentException("no single answer");
          case Plan.Shared shared -> run(shared.input());
          case Distinct distinct -> new ArrayList<>(new LinkedHashSet<>(run(distinct.input())));
          case Sort sort -> {
            List<List<Object>> sorted = new ArrayList<>(run(sort.input()));
            sorted.sort((a, b) -> compare(sort.keys(), a, b));
            yield sorted;
          }
          case Limit limit ->
              run(limit.input()).stream().skip(limit.offset()).limit(limit.count()).toList();
        };
    if (rows.size() > ROWS_MAX) {
      throw new Refused("too many rows");
    }
    return rows;
  }

  private static List<List<Object>> filter(List<List<Object>> rows, Expression condition) {
    return rows.stream().filter(row -> isTrue(condition, row)).toList();
  }

  private static List<Object> all(List<Expression> expressions, List<Object> row) {
    List<Object> values = new ArrayList<>();
    expressions.forEach(e -> values.add(evaluate(e, row)));
    return values;
  }

  private List<List<Object>> join(Join join) {
    Map<List<Object>, List<List<Object>>> right = new LinkedHashMap<>();
    for (List<Object> row : run(join.right())) {
      right.computeIfAbsent(all(join.rightKeys(), row), key -> new ArrayList<>()).add(row);
    }
    List<List<Object>> rows = new ArrayList<>();
    int pairs = 0;
    for (List<Object> left : run(join.left())) {
      List<Object> key = all(join.leftKeys(), left);
      boolean matched = false;
      for (List<Object> match :
          key.contains(null) ? List.<List<Object>>of() : right.getOrDefault(key, List.of())) {
        if (++pairs > ROWS_MAX) {
          throw new Refused("too many rows");
        }
        List<Object> both = new ArrayList<>(left);
        both.addAll(match);
        if (isTrue(join.condition(), both)) {
          matched = true;
          if (join.kind() == JoinKind.INNER || join.kind() == JoinKind.LEFT) {
            rows.add(both);
          }
        }
      }
      if (join.kind() == JoinKind.LEFT && !matched) {
        List<Object> alone = new ArrayList<>(left);
        alone.addAll(Collections.nCopies(join.right().fields().size(), null));
        rows.add(alone);
      }
      if ((join.kind() == JoinKind.SEMI && matched) || (join.kind() == JoinKind.ANTI && !matched)) {
        rows.add(left);
      }
    }
    return rows;
  }

  private List<List<Object>> aggregate(Aggregate aggregate) {
    Map<List<Object>, List<List<Object>>> groups = new LinkedHashMap<>();
    if (aggregate.keys().isEmpty()) {
      groups.put(List.of(), new ArrayList<>());
    }
    for (List<Object> row : run(aggregate.input())) {
      groups.computeIfAbsent(all(aggregate.keys(), row), key -> new ArrayList<>()).add(row);
    }
    List<List<Object>> rows = new ArrayList<>();
    groups.forEach(
        (key, members) -> {
          List<Object> row = new ArrayList<>(key);
          aggregate.calls().forEach(call -> row.add(aggregate(call, members)));
          rows.add(row);
        });
    return rows;
  }

  private static Object aggregate(AggregateCall call, List<List<Object>> rows) {
    if (call.argument() == null) {
      return (long) rows.size();
    }
    List<Object> values = new ArrayList<>();
    rows.forEach(row -> values.add(evaluate(call.argument(), row)));
    values.removeIf(value -> value == null);
    List<Object> counted = call.distinct() ? new ArrayList<>(new LinkedHashSet<>(values)) : values;
    if (call.kind() == AggregateCall.Kind.COUNT) {
      return (long) counted.size();
    }
    if (call.kind() == AggregateCall.Kind.SINGLE && rows.size() > 1) {
      throw new Refused("more than one row");
    }
    if (counted.isEmpty()) {
      return null;
    }
    Type type = call.argument().type();
    return switch (call.kind()) {
      case SINGLE -> counted.getFirst();
      case MIN -> Collections.min(counted, Interpreter::order);
      case MAX -> Collections.max(counted, Interpreter::order);
      default -> {
        boolean average = call.kind() == AggregateCall.Kind.AVG;
        if (type.isFloat()) {
          double sum = counted.stream().mapToDouble(value -> (Double) value).sum();
          yield average ? sum / counted.size() : sum;
        }
        if (type.isNumeric()) {
          BigDecimal total =
              counted.stream()
                  .map(value -> exact(value, type))
                  .reduce(BigDecimal.ZERO, BigDecimal::add);
          yield new Decimal(
              average ? NumericMath.divide(total, BigDecimal.valueOf(counted.size())) : total);
        }
        BigInteger sum = BigInteger.ZERO;
        for (Object value : counted) {
          sum = sum.add(BigInteger.valueOf((Long) value));
        }
        yield average
            ? new BigDecimal(sum, type.scale()).doubleValue() / counted.size()
            : (Object) fit(sum, call.type());
      }
    };
  }

  private List<List<Object>> window(Window window) {
    Map<List<Object>, List<List<Object>>> partitions = new LinkedHashMap<>();
    for (List<Object> row : run(window.input())) {
      partitions.computeIfAbsent(all(window.partition(), row), key -> new ArrayList<>()).add(row);
    }
    List<List<Object>> rows = new ArrayList<>();
    for (List<List<Object>> partition : partitions.values()) {
      if (partition.size() > PARTITION_MAX) {
        throw new Refused("too many rows");
      }
      partition.sort((a, b) -> compare(window.order(), a, b));
      for (int i = 0; i < partition.size(); i++) {
        List<Object> row = new ArrayList<>(partition.get(i));
        for (WindowCall call : window.calls()) {
          row.add(window(call, partition, i, window.order()));
        }
        rows.add(row);
      }
    }
    return rows;
  }

  private static Object window(
      WindowCall call, List<List<Object>> partition, int place, List<SortKey> order) {
    List<Object> row = partition.get(place);
    List<List<Object>> before =
        partition.stream().filter(other -> compare(order, other, row) < 0).toList();
    return switch (call) {
      case WindowCall.Rank rank ->
          switch (rank) {
            case ROW_NUMBER -> place + 1L;
            case RANK -> before.size() + 1L;
            case DENSE_RANK ->
                1
                    + before.stream()
                        .map(other -> order.stream().map(k -> evaluate(k.value(), other)).toList())
                        .distinct()
                        .count();
            case PERCENT_RANK, CUME_DIST -> throw new IllegalArgumentException(rank.name());
          };
      case WindowCall.Neighbour neighbour -> {
        // Like the engines, fail if an argument fails for any row, even if no row needs its value.
        neighbour.arguments().forEach(argument -> evaluate(argument, row));
        long other = place + neighbour.distance();
        boolean isThere = other >= 0 && other < partition.size();
        yield isThere
            ? evaluate(neighbour.value(), partition.get((int) other))
            : evaluate(neighbour.otherwise(), row);
      }
      case WindowCall.Running running -> {
        int start = bound(running.frame().start(), false, partition, place, order);
        int end = bound(running.frame().end(), true, partition, place, order);
        yield aggregate(running.call(), partition.subList(start, Math.max(start, end)));
      }
      default -> throw new IllegalArgumentException(call.toString());
    };
  }

  private static int bound(
      Frame.Bound bound,
      boolean isEnd,
      List<List<Object>> partition,
      int place,
      List<SortKey> order) {
    int after = isEnd ? 1 : 0;
    if (bound instanceof Frame.Offset offset) {
      return Math.clamp(place + offset.rows() + after, 0, partition.size());
    }
    return bound.equals(Frame.Edge.PARTITION)
        ? after * partition.size()
        : (int)
            partition.stream()
                .filter(other -> compare(order, other, partition.get(place)) < after)
                .count();
  }

  private static int compare(List<SortKey> keys, List<Object> a, List<Object> b) {
    for (SortKey key : keys) {
      Object x = evaluate(key.value(), a);
      Object y = evaluate(key.value(), b);
      int order;
      if (x == null || y == null) {
        order = x == y ? 0 : (x == null) == key.nullsFirst() ? -1 : 1;
      } else {
        order = key.descending() ? order(y, x) : order(x, y);
      }
      if (order != 0) {
        return order;
      }
    }
    return 0;
  }

  @SuppressWarnings("unchecked")
  static int order(Object a, Object b) {
    return ((Comparable<Object>) a).compareTo(b);
  }

  private static boolean isTrue(Expression condition, List<Object> row) {
    return Long.valueOf(1).equals(evaluate(condition, row));
  }

  static Object evaluate(Expression e, List<Object> row) {
    return switch (e) {
      case Input input -> row.get(input.column());
      case Literal literal -> value(literal.type(), literal.value());
      case Compare c -> compare(c, row);
      case And and -> decide(and.terms(), 0L, row);
      case Or or -> decide(or.terms(), 1L, row);
      case Not not -> {
        Object term = evaluate(not.term(), row);
        yield term == null ? null : 1 - (Long) term;
      }
      case IsNull isNull -> evaluate(isNull.value(), row) == null ? 1L : 0L;
      case In in -> {
        Object value = evaluate(in.value(), row);
        List<Object> list = new ArrayList<>();
        in.list().forEach(one -> list.add(value(one.type(), one.value())));
        if (value == null || list.contains(value)) {
          yield value == null ? null : (Object) 1L;
        }
        yield list.contains(null) ? null : (Object) 0L;
      }
      case Case choice -> {
        for (Branch branch : choice.branches()) {
          if (isTrue(branch.condition(), row)) {
            yield evaluate(branch.value(), row);
          }
        }
        yield evaluate(choice.otherwise(), row);
      }
      case Cast cast -> cast(evaluate(cast.value(), row), cast.value().type(), cast.type());
      case Call call -> call(call, all(call.arguments(), row));
      case Expression.RowCall call -> throw new IllegalArgumentException(call.function().name());
    };
  }

  private static Object compare(Compare c, List<Object> row) {
    Object left = evaluate(c.left(), row);
    Object right = evaluate(c.right(), row);
    if (left == null || right == null) {
      return null;
    }
    int order = order(left, right);
    boolean holds =
        c.comparison() == Comparison.EQUAL && order == 0
            || c.comparison() == Comparison.NOT_EQUAL && order != 0
            || c.comparison() == Comparison.LESS && order < 0
            || c.comparison() == Comparison.LESS_OR_EQUAL && order <= 0
            || c.comparison() == Comparison.GREATER && order > 0
            || c.comparison() == Comparison.GREATER_OR_EQUAL && order >= 0;
    return holds ? 1L : 0L;
  }

  private static Object decide(List<Expression> terms, Long decisive, List<Object> row) {
    boolean unknown = false;
    for (Expression term : terms) {
      Object value = evaluate(term, row);
      if (decisive.equals(value)) {
        return decisive;
      }
      unknown |= value == null;
    }
    return unknown ? null : (Object) (1 - decisive);
  }

  private static Long fit(BigInteger value, Type type) {
    BigInteger limit =
        switch (type.kind()) {
          case I32 -> BigInteger.TWO.pow(31);
          case DECIMAL -> BigInteger.TEN.pow(type.precision());
          default -> BigInteger.TWO.pow(63);
        };
    boolean lowest = type.kind() != Kind.DECIMAL && value.equals(limit.negate());
    if (value.abs().compareTo(limit) >= 0 && !lowest) {
      throw new Refused(value + " as " + type);
    }
    return value.longValueExact();
  }

  private static BigDecimal exact(Object value, Type type) {
    if (value instanceof Decimal decimal) {
      return decimal.value;
    }
    return value instanceof Double d
        ? BigDecimal.valueOf(d)
        : BigDecimal.valueOf((Long) value, type.scale());
  }

  private static Object cast(Object value, Type from, Type to) {
    if (value == null || from.equals(to)) {
      return value;
    }
    if (to.kind() == Kind.BOOL) {
      return value instanceof Double d ? (Object) (d == 0 ? 0L : 1L) : (Long) value == 0 ? 0L : 1L;
    }
    if (to.kind() == Kind.F32) {
      return (double) (float) exact(value, from).doubleValue();
    }
    if (to.isFloat()) {
      return value instanceof Double ? value : (Object) exact(value, from).doubleValue();
    }
    if (to.kind() == Kind.TIMESTAMP || to.kind() == Kind.DATE) {
      return to.kind() == Kind.DATE
          ? Math.floorDiv((Long) value, 86_400_000_000L)
          : (Long) value * 86_400_000_000L;
    }
    if (from.isString()) {
      return value;
    } else if (to.isNumeric()) {
      return new Decimal(exact(value, from));
    }
    RoundingMode mode =
        from.isFloat() && to.isInteger() ? RoundingMode.HALF_EVEN : RoundingMode.HALF_UP;
    return fit(exact(value, from).setScale(to.scale(), mode).unscaledValue(), to);
  }

  private static Object call(Call call, List<Object> a) {
    if (a.contains(null)) {
      return null;
    }
    Type type = call.type();
    Type first = call.arguments().getFirst().type();
    Object x = a.getFirst();
    Object y = a.getLast();
    if (type.isNumeric()) {
      return new Decimal(numeric(call, exact(x, first), exact(y, Type.I64)));
    }
    return switch (call.function()) {
      case ADD, SUBTRACT, MULTIPLY, DIVIDE, CHECKED_DIVIDE, QUOTIENT, MODULO ->
          type.isFloat()
              ? arithmetic(call, (Double) x, (Double) y)
              : arithmetic(call, BigInteger.valueOf((Long) x), BigInteger.valueOf((Long) y));
      case NEGATE ->
          x instanceof Double d
              ? value(-d)
              : (Object) fit(BigInteger.valueOf((Long) x).negate(), type);
      case ABS ->
          x instanceof Double d
              ? (Object) Math.abs(d)
              : fit(BigInteger.valueOf((Long) x).abs(), type);
      case FLOOR -> rounded(x, first, type, RoundingMode.FLOOR);
      case CEIL -> rounded(x, first, type, RoundingMode.CEILING);
      case ROUND -> rounded(x, first, type, RoundingMode.HALF_UP);
      case ROUND_EVEN -> rounded(x, first, type, RoundingMode.HALF_EVEN);
      case LOWER -> text(utf8(x).toLowerCase(Locale.ROOT));
      case UPPER -> text(utf8(x).toUpperCase(Locale.ROOT));
      case LENGTH -> (long) utf8(x).codePointCount(0, utf8(x).length());
      case SUBSTRING -> {
        int[] points = utf8(x).codePoints().toArray();
        StringBuilder part = new StringBuilder();
        for (int i = 0; i < points.length; i++) {
          if (i + 1 >= (Long) a.get(1) && i + 1 < (Long) a.get(1) + (Long) a.get(2)) {
            part.appendCodePoint(points[i]);
          }
        }
        yield text(part.toString());
      }
      case CONTAINS -> ((String) x).contains((String) y) ? 1L : 0L;
      case STARTS_WITH -> ((String) x).startsWith((String) y) ? 1L : 0L;
      case ENDS_WITH -> ((String) x).endsWith((String) y) ? 1L : 0L;
      case LIKE -> like(utf8(x), utf8(y)) ? 1L : 0L;
      case YEAR -> (long) LocalDate.ofEpochDay((Long) x).getYear();
      case MONTH -> (long) LocalDate.ofEpochDay((Long) x).getMonthValue();
      case DAY -> (long) LocalDate.ofEpochDay((Long) x).getDayOfMonth();
      case ADD_DAYS -> (Long) x + (Long) y;
      case ADD_MONTHS -> LocalDate.ofEpochDay((Long) x).plusMonths((Long) y).toEpochDay();
      default -> throw new IllegalArgumentException(call.function().name());
    };
  }

  private static BigDecimal numeric(Call call, BigDecimal x, BigDecimal y) {
    if (y.signum() == 0
        && (call.function() == Function.DIVIDE || call.function() == Function.MODULO)) {
      refuseZero();
    }
    return switch (call.function()) {
      case ADD -> x.add(y);
      case SUBTRACT -> x.subtract(y);
      case MULTIPLY -> x.multiply(y);
      case DIVIDE -> NumericMath.divide(x, y);
      case MODULO -> x.remainder(y).setScale(Math.max(x.scale(), y.scale()));
      case NEGATE -> x.negate();
      case ABS -> x.abs();
      case FLOOR -> x.setScale(0, RoundingMode.FLOOR);
      case CEIL -> x.setScale(0, RoundingMode.CEILING);
      case ROUND -> x.setScale(y.intValue(), RoundingMode.HALF_UP);
      default -> throw new IllegalArgumentException(call.function().name());
    };
  }

  private static boolean like(String text, String pattern) {
    StringBuilder regex = new StringBuilder();
    for (int i = 0; i < pattern.length(); i++) {
      char c = pattern.charAt(i);
      if (c == '\\') {
        regex.append(Pattern.quote(pattern.substring(++i, i + 1)));
      } else {
        regex.append(c == '%' ? ".*" : c == '_' ? "." : Pattern.quote(String.valueOf(c)));
      }
    }
    return Pattern.compile(regex.toString(), Pattern.DOTALL).matcher(text).matches();
  }

  private static String utf8(Object text) {
    return new String(
        ((String) text).getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
  }

  private static String text(String utf8) {
    return new String(utf8.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
  }

  private static Object rounded(Object x, Type from, Type to, RoundingMode mode) {
    return x instanceof Double d
        ? value(exact(d, from).setScale(0, mode).doubleValue())
        : (Object) fit(exact(x, from).setScale(to.scale(), mode).unscaledValue(), to);
  }

  private static Object arithmetic(Call call, double x, double y) {
    return switch (call.function()) {
      case ADD -> value(x + y);
      case SUBTRACT -> value(x - y);
      case MULTIPLY -> value(x * y);
      case DIVIDE, CHECKED_DIVIDE -> y == 0 ? refuseZero() : value(x / y);
      default -> y == 0 ? refuseZero() : value(x % y);
    };
  }

  private static Object arithmetic(Call call, BigInteger x, BigInteger y) {
    boolean zero = y.signum() == 0;
    return switch (call.function()) {
      case ADD -> fit(x.add(y), call.type());
      case SUBTRACT -> fit(x.subtract(y), call.type());
      case MULTIPLY -> fit(x.multiply(y), call.type());
      case QUOTIENT -> zero ? refuseZero() : (Object) fit(x.divide(y), call.type());
      default -> zero ? refuseZero() : (Object) fit(x.remainder(y), call.type());
    };
  }

  private static Object refuseZero() {
    throw new Refused("division by zero");
  }
}
