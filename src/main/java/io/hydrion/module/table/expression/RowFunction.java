package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Casts;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Numerics;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Times;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A scalar function that is computed a row at a time, and is NULL when an argument is. {@link
 * RowFunctions} lists them; those that have loops over whole vectors are in {@link Function}.
 */
public record RowFunction(String name, Type type, List<Type> parameters, Kernel kernel) {
  /** The maximum length in bytes of a row function's string arguments and result. */
  static final int TEXT_MAX = 1 << 20;

  /**
   * The implementation of a row function. It returns a Boolean, a String, or a value in the form of
   * {@link Vector#get}.
   */
  public interface Kernel {
    @Nullable Object apply(Row arguments);
  }

  /** The argument values of a function call for one row, accessed by position. */
  public static final class Row {
    private final Vector[] values;
    private int row;

    private Row(Vector[] values) {
      this.values = values;
    }

    int size() {
      return values.length;
    }

    Type type(int i) {
      return values[i].type();
    }

    /** Returns an argument of any type as a cast to TEXT would. */
    byte[] formatted(int i) {
      return type(i).isString() ? bytes(i) : ValueText.format(values[i], row);
    }

    public long integer(int i) {
      return values[i].longs()[row];
    }

    public double number(int i) {
      return values[i].doubles()[row];
    }

    /** Returns an argument of an exact type, as {@link Numerics} describes it. */
    public Number numeric(int i) {
      return Numerics.get(values[i], row);
    }

    LocalDateTime time(int i) {
      return Times.dateTime(integer(i));
    }

    byte[] bytes(int i) {
      checkLength(Evaluator.length(values[i], row));
      return values[i].pool().get(values[i].entry(row));
    }

    public String text(int i) {
      return new String(bytes(i), StandardCharsets.UTF_8);
    }
  }

  static void checkLength(long bytes) {
    if (bytes > TEXT_MAX) {
      throw TableException.value("the text is too long: this function allows %d bytes", TEXT_MAX);
    }
  }

  public Expression call(Expression... arguments) {
    return call(List.of(arguments));
  }

  /**
   * Creates a call of this function, converting the arguments to the parameter types.
   *
   * @throws TableException if the arguments are incompatible
   */
  public Expression call(List<Expression> arguments) {
    if (arguments.size() != parameters.size()) {
      throw TableException.invalid(
          "%s takes %d arguments, not %d", name, parameters.size(), arguments.size());
    }
    List<Expression> converted = new ArrayList<>();
    for (Expression argument : arguments) {
      Type wanted = parameters.get(converted.size());
      if (!Casts.isLossless(argument.type(), wanted)
          && !(argument.type().isNumber() && wanted.isFloat())
          && !Expressions.isNullLiteral(argument)) {
        throw TableException.invalid(
            "%s takes %s, not %s",
            name, parameters, arguments.stream().map(Expression::type).toList());
      }
      converted.add(Expressions.cast(argument, wanted));
    }
    return new Expression.RowCall(this, List.copyOf(converted));
  }

  Evaluator evaluator(List<Evaluator> arguments) {
    return new Evaluator(type) {
      @Override
      public Vector evaluate(Batch batch) {
        return compute(evaluateAll(arguments, batch), batch);
      }
    };
  }

  private Vector compute(Vector[] values, Batch batch) {
    ColumnBuilder to = new ColumnBuilder(type, batch.scratch().texts());
    Row arguments = new Row(values);
    for (int row = 0; row < batch.size(); row++) {
      for (Vector value : values) {
        Evaluator.spend(value, row, batch.scratch());
      }
      arguments.row = row;
      Object result = Evaluator.isAnyNull(values, row) ? null : kernel.apply(arguments);
      if (result instanceof String text) {
        byte[] bytes = Bytes.utf8(text);
        checkLength(bytes.length);
        if (bytes.length > Evaluator.SHORT_TEXT) {
          batch.scratch().spend(bytes.length);
        }
        to.appendValue(bytes);
      } else if (result instanceof Boolean truth) {
        to.append(truth ? 1L : 0L);
      } else {
        to.appendValue(result);
      }
    }
    return to.view();
  }
}
