package io.hydrion.module.table.plan;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * A window function call. Its value for a row depends on the other rows of the partition, and on
 * their order.
 */
public sealed interface WindowCall {
  Type type();

  /**
   * Returns this window function's argument expressions, which are evaluated independently for each
   * row.
   */
  List<Expression> arguments();

  /** Returns a copy of this window call with the function applied to each argument. */
  WindowCall map(UnaryOperator<Expression> by);

  /** The ranking window functions, which give a row's position counted from 1, or as a fraction. */
  enum Rank implements WindowCall {
    ROW_NUMBER,
    /**
     * The rank with gaps: the position of the first row that ties with this row in the sort order.
     */
    RANK,
    /** The rank without gaps, in which tied rows count as one. */
    DENSE_RANK,
    /** The relative rank: (rank - 1) / (rows in the partition - 1). */
    PERCENT_RANK,
    /** The fraction of the partition's rows that sort before this row or tie with it. */
    CUME_DIST;

    @Override
    public Type type() {
      return this == PERCENT_RANK || this == CUME_DIST ? Type.F64 : Type.I64;
    }

    @Override
    public List<Expression> arguments() {
      return List.of();
    }

    @Override
    public WindowCall map(UnaryOperator<Expression> by) {
      return this;
    }
  }

  /**
   * LAG or LEAD, which returns a value from another row.
   *
   * @param distance the offset of that row; negative for a preceding row
   * @param otherwise the value where there is no such row, of the same type
   */
  record Neighbour(Expression value, long distance, Expression otherwise) implements WindowCall {
    public Neighbour {
      if (!value.type().equals(otherwise.type())) {
        throw TableException.invalid("%s can't replace %s", otherwise.type(), value.type());
      }
    }

    @Override
    public Type type() {
      return value.type();
    }

    @Override
    public List<Expression> arguments() {
      return List.of(value, otherwise);
    }

    @Override
    public WindowCall map(UnaryOperator<Expression> by) {
      return new Neighbour(by.apply(value), distance, by.apply(otherwise));
    }
  }

  /**
   * NTILE, which divides a partition into buckets numbered from 1. The first buckets may have one
   * extra row.
   */
  record Tile(long tiles) implements WindowCall {
    @Override
    public Type type() {
      return Type.I64;
    }

    @Override
    public List<Expression> arguments() {
      return List.of();
    }

    @Override
    public WindowCall map(UnaryOperator<Expression> by) {
      return this;
    }
  }

  /**
   * FIRST_VALUE, LAST_VALUE or NTH_VALUE: the value at a position in the window frame, or NULL if
   * there is no such row.
   *
   * @param place 1 for the first row, -1 for the last
   */
  record Nth(Expression value, long place, boolean ignoresNulls, Frame frame)
      implements WindowCall {
    @Override
    public Type type() {
      return value.type();
    }

    @Override
    public List<Expression> arguments() {
      return Stream.concat(frame.arguments().stream(), Stream.of(value)).toList();
    }

    @Override
    public WindowCall map(UnaryOperator<Expression> by) {
      return new Nth(by.apply(value), place, ignoresNulls, frame.map(by));
    }
  }

  /** An aggregate function computed over a window frame. */
  record Running(AggregateCall call, Frame frame) implements WindowCall {
    public Running {
      if (!call.order().isEmpty()) {
        throw TableException.invalid("%s of a frame can't have an order of its own", call.kind());
      }
    }

    @Override
    public Type type() {
      return call.type();
    }

    @Override
    public List<Expression> arguments() {
      return Stream.concat(frame.arguments().stream(), call.arguments().stream()).toList();
    }

    @Override
    public WindowCall map(UnaryOperator<Expression> by) {
      return new Running(call.map(by), frame.map(by));
    }
  }
}
