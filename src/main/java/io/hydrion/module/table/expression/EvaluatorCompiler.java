package io.hydrion.module.table.expression;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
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
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Chooses the evaluator of each kind of expression, and implements the simple ones. */
final class EvaluatorCompiler {
  private EvaluatorCompiler() {}

  static Evaluator compile(Expression expression) {
    return switch (expression) {
      case Input input -> new InputEvaluator(input);
      case Literal literal -> new Constant(literal);
      case Compare compare -> comparison(compare);
      case And and -> new Conjunction(Between.compileTerms(and.terms()));
      case Or or -> new Disjunction(or.terms().stream().map(EvaluatorCompiler::compile).toList());
      case Not not -> new Negation(compile(not.term()));
      case IsNull isNull -> new NullTest(compile(isNull.value()));
      case In in -> InList.of(in);
      case Case choice -> new Choice(choice);
      case Cast cast -> new Conversion(compile(cast.value()), cast.type(), Casts.OnError.FAIL);
      case Call call when call.function() == Function.OR_ZERO ->
          orZero(call.arguments().getFirst());
      case Call call -> call(call, true);
      case Expression.RowCall call ->
          call.function()
              .evaluator(call.arguments().stream().map(EvaluatorCompiler::compile).toList());
    };
  }

  private static Evaluator comparison(Compare compare) {
    if (compare.left().type().storage() != Type.Storage.BYTES) {
      return new NumberComparison(compare);
    }
    if (compare.left().type().isNumeric()) {
      return new TextComparison(compare);
    }
    if (compare.right() instanceof Literal constant && constant.value() != null) {
      return TextTest.comparison(
          compile(compare.left()), compare.comparison(), (byte[]) constant.value());
    }
    if (compare.left() instanceof Literal constant && constant.value() != null) {
      return TextTest.comparison(
          compile(compare.right()), compare.comparison().mirrored(), (byte[]) constant.value());
    }
    return new TextComparison(compare);
  }

  private static Evaluator orZero(Expression value) {
    return switch (value) {
      case Cast cast ->
          new Conversion(compile(cast.value()), cast.type(), Casts.OnError.FAIL_UNLESS_UNDERFLOW);
      case Call call -> call(call, false);
      default -> compile(value);
    };
  }

  private static Evaluator call(Call call, boolean checksUnderflow) {
    if (call.type().isNumeric() && call.function() != Function.TRY_CAST) {
      return new NumericCall(call);
    }
    List<Evaluator> arguments = call.arguments().stream().map(EvaluatorCompiler::compile).toList();
    return switch (call.function()) {
      case ADD, SUBTRACT, MULTIPLY, DIVIDE, CHECKED_DIVIDE, QUOTIENT, MODULO ->
          new Arithmetic(
              call.function(), call.type(), arguments.get(0), arguments.get(1), checksUnderflow);
      case NEGATE, ABS, SIGN, FLOOR, CEIL, ROUND, ROUND_EVEN, SQRT, EXP, LN, LOG10, LOG, POWER ->
          new MathCall(call.function(), call.type(), arguments, checksUnderflow);
      case OR_ZERO -> arguments.getFirst();
      case TRUNC, WITH_SCALE ->
          throw new IllegalArgumentException(call.function() + " needs a NUMERIC");
      case LOWER,
          UPPER,
          TRIM,
          LTRIM,
          RTRIM,
          SUBSTRING,
          LEFT,
          RIGHT,
          CONCAT,
          REPLACE,
          SPLIT_PART,
          LIKE_ESCAPE ->
          new TextCall(call.function(), arguments);
      case LENGTH -> TextTest.length(arguments.getFirst());
      case CONTAINS, STARTS_WITH, ENDS_WITH, LIKE ->
          call.arguments().get(1) instanceof Literal constant
                  && constant.value() instanceof byte[] wanted
              ? TextTest.search(arguments.getFirst(), TextSearch.of(call.function(), wanted))
              : new SearchCall(call.function(), call.type(), arguments);
      case SINGLE_ROW -> new SingleRowCheck(arguments.getFirst());
      case STRPOS -> new SearchCall(call.function(), call.type(), arguments);
      case REGEXP_MATCHES, REGEXP_FULL_MATCH, REGEXP_EXTRACT, REGEXP_REPLACE ->
          new RegexCall(call.function(), call.type(), arguments);
      case TRY_CAST -> new Conversion(arguments.getFirst(), call.type(), Casts.OnError.NULL);

      case DATE_TRUNC ->
          new TimeTruncation(TimeTruncation.unit(call.arguments().getFirst()), arguments.getLast());
      case YEAR,
          QUARTER,
          MONTH,
          DAY,
          DAY_OF_WEEK,
          DAY_OF_YEAR,
          WEEK,
          ISO_YEAR,
          MICROSECOND,
          WHOLE_MONTHS,
          HOUR,
          MINUTE,
          SECOND,
          ADD_DAYS,
          ADD_MONTHS,
          ADD_MICROSECONDS ->
          new TimeCall(call.function(), call.type(), arguments);
    };
  }

  private static final class InputEvaluator extends Evaluator {
    private final int column;

    InputEvaluator(Input input) {
      super(input.type());
      this.column = input.column();
    }

    @Override
    public Vector evaluate(Batch batch) {
      return batch.column(column);
    }
  }

  /**
   * Evaluates a literal. The vector that repeats its value is filled once and reused for every
   * batch.
   */
  static final class Constant extends Evaluator {
    private final Vector one;
    private Vector all;

    Constant(Literal literal) {
      super(literal.type());
      one = Vector.of(literal.type(), literal.value());
      all = one;
    }

    @Override
    public Vector evaluate(Batch batch) {
      if (all.size() < batch.size()) {
        int rows = batch.scratch().rows();
        // Charge the constant's vector to the current batch, to limit the memory of expressions
        // with very many constants.
        batch.scratch().texts().reserve(8L * rows);
        all = one.gather(new int[rows], rows, false, new Scratch(Budget.NONE, rows));
      }
      return all.first(batch.size());
    }
  }

  private static final class Conversion extends Evaluator {
    private final Casts.OnError onError;

    private final Evaluator value;

    Conversion(Evaluator value, Type type, Casts.OnError onError) {
      super(type);

      this.onError = onError;
      this.value = value;
    }

    @Override
    public Vector evaluate(Batch batch) {
      Vector from = value.evaluate(batch);
      if (from.type().equals(Type.BYTES) && type().equals(Type.TEXT)) {
        // Reserve memory first: BYTES to TEXT is the only cast that copies strings of unbounded
        // length.
        batch
            .scratch()
            .texts()
            .reserve(IntStream.range(0, batch.size()).mapToLong(row -> length(from, row)).sum());
      }
      return Casts.cast(from, type(), onError, batch.scratch());
    }
  }

  private static final class NullTest extends Evaluator {
    private final Evaluator value;

    NullTest(Evaluator value) {
      super(Type.BOOL);
      this.value = value;
    }

    @Override
    public Vector evaluate(Batch batch) {
      boolean[] nulls = value.evaluate(batch).nulls();
      long[] to = batch.scratch().longs();
      widen(nulls, batch.size(), to);
      return Vector.ofLongs(Type.BOOL, batch.size(), to, null);
    }

    private static void widen(boolean @Nullable [] nulls, int n, long[] to) {
      for (int i = 0; i < n; i++) {
        to[i] = nulls != null && nulls[i] ? 1 : 0;
      }
    }
  }

  private static final class Negation extends Evaluator {
    private final Evaluator term;

    Negation(Evaluator term) {
      super(Type.BOOL);
      this.term = term;
    }

    @Override
    public Vector evaluate(Batch batch) {
      Vector truth = term.evaluate(batch);
      long[] to = batch.scratch().longs();
      negate(truth.longs(), batch.size(), to);
      return Vector.ofLongs(Type.BOOL, batch.size(), to, truth.nulls());
    }

    private static void negate(long[] from, int n, long[] to) {
      for (int i = 0; i < n; i++) {
        to[i] = from[i] ^ 1;
      }
    }
  }

  /** CASE: each branch sees only the rows that take it. */
  private static final class Choice extends Evaluator {
    private final Evaluator[] conditions;
    private final Evaluator[] values;

    Choice(Case choice) {
      super(choice.type());
      List<Branch> branches = choice.branches();
      conditions = branches.stream().map(b -> compile(b.condition())).toArray(Evaluator[]::new);
      values =
          Arrays.copyOf(
              branches.stream().map(b -> compile(b.value())).toArray(Evaluator[]::new),
              branches.size() + 1);
      values[branches.size()] = compile(choice.otherwise());
    }

    @Override
    public Vector evaluate(Batch batch) {
      Scratch scratch = batch.scratch();
      int[] rest = scratch.ints();
      int left = batch.selectAll(rest);
      Merge merge = new Merge(type(), batch.size(), scratch);
      for (int branch = 0; branch < values.length && left > 0; branch++) {
        Batch open = batch.select(rest, left);
        int[] hits = scratch.ints();
        int n =
            branch < conditions.length
                ? conditions[branch].select(open, hits)
                : open.selectAll(hits);
        if (n > 0) {
          merge.put(values[branch].evaluate(open.select(hits, n)), rest, hits, n);
        }
        left = remove(rest, left, hits, n);
      }
      return merge.result();
    }
  }

  /** Removes the entries at the given positions from a list. Both arrays are sorted. */
  static int remove(int[] from, int size, int[] places, int n) {
    int left = 0;
    int next = 0;
    for (int i = 0; i < size; i++) {
      if (next < n && places[next] == i) {
        next++;
      } else {
        from[left++] = from[i];
      }
    }
    return left;
  }

  /** Combines the values for subsets of the rows into one vector. */
  private static final class Merge {
    private final Type type;
    private final int size;
    private final long[] longs;
    private final double[] doubles;
    private final boolean[] nulls;
    private final @Nullable Vector[] sources;
    private final int[] places;
    private final Budget texts;

    Merge(Type type, int size, Scratch scratch) {
      texts = scratch.texts();
      this.type = type;
      this.size = size;
      longs = scratch.longs();
      doubles = scratch.doubles();
      nulls = scratch.flags();
      places = scratch.ints();
      sources = new @Nullable Vector[type.storage() == Type.Storage.BYTES ? size : 0];
    }

    void put(Vector values, int[] rows, int[] hits, int n) {
      for (int i = 0; i < n; i++) {
        int row = rows[hits[i]];
        nulls[row] = values.isNull(i);
        switch (type.storage()) {
          case LONG -> longs[row] = values.longs()[i];
          case DOUBLE -> doubles[row] = values.doubles()[i];
          case BYTES -> {
            sources[row] = values;
            places[row] = i;
          }
        }
      }
    }

    Vector result() {
      return switch (type.storage()) {
        case LONG -> Vector.ofLongs(type, size, longs, nulls);
        case DOUBLE -> Vector.ofDoubles(type, size, doubles, nulls);
        case BYTES -> {
          ColumnBuilder strings = new ColumnBuilder(type, texts);
          for (int i = 0; i < size; i++) {
            Vector source = sources[i];
            if (source == null) {
              strings.appendNull();
            } else {
              strings.append(source, places[i], 1);
            }
          }
          yield strings.view();
        }
      };
    }
  }
}
