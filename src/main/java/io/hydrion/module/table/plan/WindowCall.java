package io.hydrion.module.table.plan;

import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/** A value for each row that depends on the other rows of its partition, and on their order. */
public sealed interface WindowCall {
  Type type();

  /** The expressions that are evaluated for each row independently. */
  List<Expression> arguments();

  /** The same with other arguments. */
  WindowCall map(UnaryOperator<Expression> by);

  /** The position of a row, from 1 or as a share. */
  enum Rank implements WindowCall {
    ROW_NUMBER,
    /** The position of the row's first peer in the sort order. */
    RANK,
    /** The same, as if equal rows were one. */
    DENSE_RANK,
    /** The share of the other rows that come before the row's first peer. */
    PERCENT_RANK,
    /** The share of the rows that come no later than the row's last peer. */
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
   * A value of another row.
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

  /** The 1-based number of a row's tile, of which the first ones may have one row more. */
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
   * The value of a row of the frame, or NULL.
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

  /** An aggregate of the rows of a frame. */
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
