package io.hydrion.table.plan;

import io.hydrion.table.data.TableException;
import io.hydrion.table.data.Type;
import io.hydrion.table.expression.Expression;
import java.util.List;
import java.util.function.UnaryOperator;

/** A value for each row that depends on the other rows of its partition, and on their order. */
public sealed interface WindowCall {
  Type type();

  /** The expressions that are evaluated for each row independently. */
  List<Expression> arguments();

  /** The same with other arguments. */
  WindowCall map(UnaryOperator<Expression> by);

  /** The 1-based position of a row. */
  enum Rank implements WindowCall {
    ROW_NUMBER,
    /** The position of the row's first peer in the sort order. */
    RANK,
    /** The same, as if equal rows were one. */
    DENSE_RANK;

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

  /** The last row of an aggregate's frame. A frame always starts at the start of the partition. */
  enum Frame {
    ROW,
    /** The row's last peer in the sort order. */
    PEERS,
    PARTITION
  }

  /** An aggregate of the rows up to the end of a frame. */
  record Running(AggregateCall call, Frame frame) implements WindowCall {
    public Running {
      boolean canRun =
          switch (call.kind()) {
            case COUNT, SUM, MIN, MAX -> !call.distinct();
            case AVG, SINGLE -> false;
          };
      if (frame != Frame.PARTITION && !canRun) {
        throw TableException.invalid(
            "%s%s can't be computed up to a row", call.kind(), call.distinct() ? " DISTINCT" : "");
      }
    }

    @Override
    public Type type() {
      return call.type();
    }

    @Override
    public List<Expression> arguments() {
      return call.argument() == null ? List.of() : List.of(call.argument());
    }

    @Override
    public WindowCall map(UnaryOperator<Expression> by) {
      return new Running(call.map(by), frame);
    }
  }
}
