package io.hydrion.command.array;

import static io.hydrion.execution.CommandDefinition.row;
import static io.hydrion.protocol.spec.CommandFlags.*;

import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.array.ArrayValue;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.DoubleText;
import io.hydrion.util.text.LongDouble;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** AROP: combines the elements in a range of an array to one value. */
public final class ArrayAggregation {
  public static final List<CommandDefinition> TABLE =
      List.of(
          row("AROP", -5, "array", "8.8.0", READONLY)
              .syntax(
                  "key start:integer end:integer"
                      + " operation=<SUM | MIN | MAX | AND | OR | XOR | MATCH value | USED>")
              .keys(1, 1, 1, "RO ACCESS")
              .complexity("O(N), N = elements in the range")
              .summary("Combines the elements in a range of an array to one value.")
              .run((request, out) -> new ArrayAggregation(request).run(out)));

  private enum Operation {
    SUM,
    MIN,
    MAX,
    AND,
    OR,
    XOR,
    MATCH,
    USED;

    boolean counts() {
      return this == MATCH || this == USED;
    }

    boolean isBitwise() {
      return this == AND || this == OR || this == XOR;
    }
  }

  private static final BigDecimal LONG_MIN = BigDecimal.valueOf(Long.MIN_VALUE);
  private static final BigDecimal LONG_MAX = BigDecimal.valueOf(Long.MAX_VALUE);
  private static final int LOW_BITS = 3;

  private final Request request;
  private final byte[] text = new byte[DoubleText.LENGTH_MAX + 2];
  private Operation operation = Operation.SUM;
  private long count;

  /**
   * The running result of the aggregation while it is a 64-bit integer. Valid only while {@link
   * #number} is null.
   */
  private long integer;

  private @Nullable LongDouble number;

  /** Whether a sum includes both infinities. */
  private boolean isUndefined;

  private ArrayAggregation(Request request) {
    this.request = request;
  }

  private void run(RespWriter out) {
    ArrayIndex.check(request, 2);
    ArrayIndex.check(request, 3);
    String error = parse();
    if (error != null) {
      throw new CommandError(error);
    }
    ArrayValue array = request.values().array(request.readKey(1));
    ArrayRange range =
        new ArrayRange(array, ArrayIndex.get(request, 2), ArrayIndex.get(request, 3));
    for (boolean more = range.first(); more; more = range.next()) {
      add(array.bytes(), array.offset(), array.length());
    }
    if (operation.counts()) {
      out.integer(count);
    } else if (count == 0) {
      out.nil();
    } else if (operation.isBitwise()) {
      out.integer(integer);
    } else if (isUndefined) {
      out.bulk("nan");
    } else {
      out.bulk((number == null ? LongDouble.of(integer) : number).toGeneral());
    }
  }

  private @Nullable String parse() {
    try {
      operation = Operation.valueOf(Bytes.upper(request.text(4, 10)));
    } catch (IllegalArgumentException none) {
      return "ERR unknown operation";
    }
    if (operation == Operation.MATCH) {
      return request.argc() == 6 ? null : "ERR MATCH requires a value argument";
    }
    return request.argc() == 5 ? null : Errors.wrongArity("arop");
  }

  private void add(ByteBuffer a, int off, int len) {
    if (operation == Operation.USED) {
      count++;
    } else if (operation == Operation.MATCH) {
      boolean isEqual =
          len == request.length(5)
              && Buffers.equal(a, off, request.bytes(5), request.offset(5), len);
      count += isEqual ? 1 : 0;
    } else if (len <= Bytes.LONG_TEXT_MAX && Buffers.isLong(a, off, len)) {
      add(Buffers.parseLong(a, off, len));
    } else {
      LongDouble value = LongDouble.parse(a, off, len);
      if (value != null) {
        add(asStored(value, a, off, len));
      }
    }
  }

  private void add(long value) {
    if (count++ == 0) {
      integer = value;
      return;
    }
    switch (operation) {
      case AND -> integer &= value;
      case OR -> integer |= value;
      case XOR -> integer ^= value;
      default -> {
        if (number != null) {
          combine(number, LongDouble.of(value));
        } else if (operation != Operation.SUM) {
          integer =
              operation == Operation.MIN ? Math.min(integer, value) : Math.max(integer, value);
        } else {
          long sum = integer + value;
          if (((integer ^ sum) & (value ^ sum)) < 0) {
            combine(LongDouble.of(integer), LongDouble.of(value));
          } else {
            integer = sum;
          }
        }
      }
    }
  }

  private void add(LongDouble value) {
    if (operation.isBitwise()) {
      BigDecimal exact = value.finite() ? value.toBigDecimal() : null;
      if (exact != null && exact.compareTo(LONG_MIN) >= 0 && exact.compareTo(LONG_MAX) <= 0) {
        add(exact.longValue());
      }
    } else if (count++ == 0) {
      number = value;
    } else {
      combine(number == null ? LongDouble.of(integer) : number, value);
    }
  }

  private void combine(LongDouble before, LongDouble value) {
    isUndefined |=
        operation == Operation.SUM
            && !before.finite()
            && !value.finite()
            && before.negative() != value.negative();
    number =
        switch (operation) {
          case MIN -> before.isAbove(value) ? value : before;
          case MAX -> value.isAbove(before) ? value : before;
          default -> before.plus(value);
        };
  }

  /**
   * Returns a number with the precision that Redis would compute with. Redis stores a decimal
   * fraction as a double if the double prints as the same text and its lowest two bits are 0.
   */
  private LongDouble asStored(LongDouble value, ByteBuffer a, int off, int len) {
    if (len > text.length || !value.finite()) {
      return value;
    }
    double stored = DoubleText.parse(Buffers.copy(a, off, len), 0, len);
    boolean isFraction = Double.isFinite(stored) && stored != Math.rint(stored);
    if (!isFraction || (Double.doubleToRawLongBits(stored) & LOW_BITS) != 0) {
      return value;
    }
    int n = DoubleText.put(text, 0, stored);
    return n == len && Buffers.equal(a, off, text, 0, n) ? LongDouble.of(stored) : value;
  }
}
