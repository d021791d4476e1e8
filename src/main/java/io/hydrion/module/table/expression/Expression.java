package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A scalar expression over the columns of a relation. Boolean logic follows SQL: a comparison with
 * NULL is NULL. {@link Expressions} builds well-typed expressions, so engines may rely on the
 * invariants documented here.
 */
public sealed interface Expression {
  Type type();

  /** A column of the input, by position. */
  record Input(int column, Type type) implements Expression {}

  /** A constant in the form that {@link Vector#get} returns. */
  record Literal(Type type, @Nullable Object value) implements Expression {
    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof Literal literal
          && type.equals(literal.type)
          && Objects.deepEquals(value, literal.value);
    }

    @Override
    public int hashCode() {
      return value instanceof byte[] bytes ? Arrays.hashCode(bytes) : Objects.hashCode(value);
    }
  }

  /** A comparison. Both operands have the same type, or at least the same storage and scale. */
  record Compare(Comparison comparison, Expression left, Expression right) implements Expression {
    @Override
    public Type type() {
      return Type.BOOL;
    }
  }

  /**
   * A short-circuiting AND: a term is evaluated only for rows where no earlier term is false,
   * because it may fail for other rows.
   */
  record And(List<Expression> terms) implements Expression {
    @Override
    public Type type() {
      return Type.BOOL;
    }
  }

  /** A short-circuiting OR: a term is evaluated only for rows where no earlier term is true. */
  record Or(List<Expression> terms) implements Expression {
    @Override
    public Type type() {
      return Type.BOOL;
    }
  }

  record Not(Expression term) implements Expression {
    @Override
    public Type type() {
      return Type.BOOL;
    }
  }

  /** An IS NULL test. Its result is never NULL. */
  record IsNull(Expression value) implements Expression {
    @Override
    public Type type() {
      return Type.BOOL;
    }
  }

  /** Whether a value is one of a list of constants of its type, with SQL's rules for NULLs. */
  record In(Expression value, List<Literal> list) implements Expression {
    @Override
    public Type type() {
      return Type.BOOL;
    }
  }

  /**
   * A CASE expression, which yields the value of the first branch whose condition is true. All
   * branch values have the same type.
   */
  record Case(List<Branch> branches, Expression otherwise) implements Expression {
    @Override
    public Type type() {
      return otherwise.type();
    }
  }

  /** One WHEN condition of a CASE expression, with its THEN value. */
  record Branch(Expression condition, Expression value) {}

  record Cast(Expression value, Type type) implements Expression {}

  /** A function call. Each function's enum constant describes its arguments. */
  record Call(Function function, List<Expression> arguments, Type type) implements Expression {}

  /** A call of a {@link RowFunction}. The arguments already have the function's parameter types. */
  record RowCall(RowFunction function, List<Expression> arguments) implements Expression {
    @Override
    public Type type() {
      return function.type();
    }
  }
}
