package io.hydrion.module.table.expression;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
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
import it.unimi.dsi.fastutil.ints.IntArrayList;
import it.unimi.dsi.fastutil.ints.IntList;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Expression transformations used by rewrite rules. */
public final class Rewriter {
  /** The maximum length in bytes of a string produced by constant folding. */
  private static final int FOLDED_MAX = 1 << 20;

  private Rewriter() {}

  /** Applies a function to each subexpression, innermost first. */
  public static Expression rewrite(Expression e, UnaryOperator<Expression> by) {
    return by.apply(
        switch (e) {
          case Input input -> input;
          case Literal literal -> literal;
          case Compare c ->
              new Compare(c.comparison(), rewrite(c.left(), by), rewrite(c.right(), by));
          case And and -> new And(rewrite(and.terms(), by));
          case Or or -> new Or(rewrite(or.terms(), by));
          case Not not -> new Not(rewrite(not.term(), by));
          case IsNull isNull -> new IsNull(rewrite(isNull.value(), by));
          case In in -> new In(rewrite(in.value(), by), in.list());
          case Case choice ->
              new Case(
                  choice.branches().stream()
                      .map(b -> new Branch(rewrite(b.condition(), by), rewrite(b.value(), by)))
                      .toList(),
                  rewrite(choice.otherwise(), by));
          case Cast cast -> new Cast(rewrite(cast.value(), by), cast.type());
          case Call call -> new Call(call.function(), rewrite(call.arguments(), by), call.type());
          case Expression.RowCall call ->
              new Expression.RowCall(call.function(), rewrite(call.arguments(), by));
        });
  }

  private static List<Expression> rewrite(List<Expression> all, UnaryOperator<Expression> by) {
    return all.stream().map(e -> rewrite(e, by)).toList();
  }

  /** Replaces each input column by an expression. */
  public static Expression substitute(Expression e, List<Expression> inputs) {
    return rewrite(e, part -> part instanceof Input input ? inputs.get(input.column()) : part);
  }

  /** Shifts the input column positions by an offset. */
  public static Expression shift(Expression e, int by) {
    return rewrite(
        e,
        part -> part instanceof Input input ? new Input(input.column() + by, input.type()) : part);
  }

  /** The referenced input columns, possibly with duplicates. */
  public static IntList inputs(Expression e) {
    IntList columns = new IntArrayList();
    rewrite(
        e,
        part -> {
          if (part instanceof Input input) {
            columns.add(input.column());
          }
          return part;
        });
    return columns;
  }

  /** Returns whether an expression or any part of it passes a test. */
  public static boolean contains(Expression e, Predicate<Expression> test) {
    boolean[] found = {false};
    rewrite(
        e,
        part -> {
          found[0] |= test.test(part);
          return part;
        });
    return found[0];
  }

  /** How many operations, columns and constants an expression has. */
  public static int size(Expression e) {
    int[] size = {0};
    rewrite(
        e,
        part -> {
          size[0]++;
          return part;
        });
    return size[0];
  }

  /** The terms of a conjunction, or the expression itself. */
  public static List<Expression> terms(Expression e) {
    return e instanceof And and ? and.terms() : List.of(e);
  }

  /** Whether a folded condition has a term that is the constant FALSE or NULL. */
  public static boolean isNeverTrue(Expression condition) {
    return terms(condition).stream()
        .anyMatch(term -> term instanceof Literal && !term.equals(Expressions.TRUE));
  }

  /**
   * Folds constants, and rewrites comparisons so that a column is compared with a constant of its
   * own type, which lets indexes and row group bounds apply. An expression that fails is left
   * unfolded, since it may never be evaluated.
   */
  public static Expression fold(Expression e) {
    return rewrite(
        e,
        original -> {
          Expression part = normalizeComparison(original);
          boolean constant =
              (part instanceof Call call
                      && call.arguments().stream().allMatch(a -> a instanceof Literal))
                  || (part instanceof Expression.RowCall row
                      && row.arguments().stream().allMatch(a -> a instanceof Literal))
                  || (part instanceof Cast cast && cast.value() instanceof Literal)
                  || (part instanceof Compare compare
                      && compare.left() instanceof Literal
                      && compare.right() instanceof Literal);
          if (!constant) {
            return part;
          }
          try {
            Batch one = Batch.of(1, new Vector[0], new Scratch(new Budget(FOLDED_MAX), 1));
            return new Literal(part.type(), Evaluator.of(part).evaluate(one).get(0));
          } catch (TableException | NoMemoryException | BudgetException asked) {
            return part;
          }
        });
  }

  /**
   * Normalizes a comparison: moves the constant to the right, and removes a cast on the left by
   * converting the constant to the original type.
   */
  private static Expression normalizeComparison(Expression e) {
    if (e instanceof Compare c && c.left() instanceof Literal && !(c.right() instanceof Literal)) {
      return normalizeComparison(new Compare(c.comparison().mirrored(), c.right(), c.left()));
    }
    if (e instanceof Compare c
        && c.left() instanceof Cast cast
        && c.right() instanceof Literal constant) {
      Literal back = castBack(constant, cast);
      return back == null
          ? c
          : normalizeComparison(new Compare(c.comparison(), cast.value(), back));
    }
    if (e instanceof In in && in.value() instanceof Cast cast) {
      List<Literal> list = new ArrayList<>();
      for (Literal constant : in.list()) {
        Literal back = castBack(constant, cast);
        if (back == null) {
          return in;
        }
        list.add(back);
      }
      return new In(cast.value(), list);
    }
    return e;
  }

  /**
   * Inverts a cast for a constant: returns the source-type value that casts to it, or null if there
   * is no unique such value.
   */
  private static @Nullable Literal castBack(Literal constant, Cast cast) {
    Type type = cast.value().type();
    if (!keepsOrder(type, cast.type())) {
      return null;
    }
    try {
      Literal back = (Literal) Expressions.convert(constant, type);
      Literal again = (Literal) Expressions.convert(back, constant.type());
      return constant.value() == null
              || Expressions.vector(again).compare(0, Expressions.vector(constant), 0) == 0
          ? back
          : null;
    } catch (TableException outOfRange) {
      return null;
    }
  }

  /** Returns whether a cast of numbers or times is strictly order-preserving. */
  private static boolean keepsOrder(Type from, Type to) {
    return !from.isString()
        && (Casts.isLossless(from, to)
            || (to.kind() == Type.Kind.DECIMAL
                && from.storage() == Type.Storage.LONG
                && to.scale() >= from.scale()));
  }
}
