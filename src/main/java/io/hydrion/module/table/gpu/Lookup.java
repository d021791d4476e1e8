package io.hydrion.module.table.gpu;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.module.table.data.Doubles;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.StringTable;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.Layout;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Evaluator;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expression.Input;
import io.hydrion.module.table.expression.Rewriter;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * An expression over one low-cardinality column, precomputed for each value by the CPU engine's
 * evaluators. Kernels look up the result, so they need no string or date functions.
 *
 * @param tables for each layout of the column, the result for value {@code low + i}; one table for
 *     all of them when the column has numbers
 * @param ofNull the result for NULL
 * @param isNullable whether a result may be NULL
 * @param texts the dictionary of results if the expression is a string, else null
 * @param least the smallest result that is not NULL, with floating-point numbers in their {@link
 *     Doubles#order order}; above {@code most} when there is none
 */
record Lookup(
    long low,
    List<long[]> tables,
    long ofNull,
    boolean isNullable,
    @Nullable StringTable texts,
    long least,
    long most) {
  /** The value that represents NULL in a lookup table; kernels recognise it. */
  static final long NOTHING = 0x7ff4000000c0ffeeL;

  /** The largest value range of a numeric column for which a lookup table is precomputed. */
  static final int RANGE_MAX = 1 << 16;

  /**
   * A lookup table is precomputed for a string column only if its dictionaries have at most this
   * many strings, or few strings relative to the row count.
   */
  static final int TEXTS_MAX = 1 << 16;

  private static final int ROWS_PER_TEXT = 16;

  /**
   * Precomputes an expression for every possible value of a column.
   *
   * @param rows the number of rows in the column
   */
  static Lookup of(Expression e, ColumnSource source, long rows, Budget memory)
      throws UnsupportedException {
    long range = source.high() - source.low();
    if (source.isText()
        ? source.texts() > Math.max(TEXTS_MAX, rows / ROWS_PER_TEXT)
        : source.type().isFloat()
            || (source.low() <= source.high() && (range < 0 || range >= RANGE_MAX))) {
      throw new UnsupportedException("a function of a column with too many different values");
    }
    memory.reserve(Long.BYTES * source.texts());
    return new Maker(e, source, memory).make();
  }

  /** Builds the lookup tables for one expression, one after another. */
  private static final class Maker {
    private final Evaluator evaluator;
    private final ColumnSource source;
    private final Scratch scratch = new Scratch();
    private final @Nullable StringTable texts;
    private boolean hasNulls;
    private long least = Long.MAX_VALUE;
    private long most = Long.MIN_VALUE;

    Maker(Expression e, ColumnSource source, Budget memory) {
      Type type = source.type();
      evaluator =
          Evaluator.of(
              Rewriter.rewrite(e, part -> part instanceof Input ? new Input(0, type) : part));
      this.source = source;
      texts = e.type().storage() == Type.Storage.BYTES ? new StringTable(memory) : null;
    }

    Lookup make() throws UnsupportedException {
      List<long[]> tables = new ArrayList<>();
      long low = source.isText() || source.low() > source.high() ? 0 : source.low();
      try {
        if (source.isText()) {
          for (Layout layout : source.layouts()) {
            tables.add(
                strings(layout.dictionary() == null ? StringPool.EMPTY : layout.dictionary()));
          }
        } else {
          tables.add(numbers(low, source.low() > source.high() ? 1 : source.high() - low + 1));
        }
        long[] ofNull = new long[1];
        boolean[] isNull = {true};
        Vector none =
            source.isText()
                ? Vector.ofStrings(source.type(), 1, StringPool.of(new byte[0]), new int[1], isNull)
                : Vector.ofLongs(source.type(), 1, new long[1], isNull);
        boolean isNullable = hasNulls;
        evaluate(none, ofNull, 0);
        isNullable |= source.isNullable() && ofNull[0] == NOTHING;
        return new Lookup(low, tables, ofNull[0], isNullable, texts, least, most);
      } catch (TableException | BudgetException e) {

        // Fall back to the CPU instead of reporting the error, because the value that failed may
        // not occur in any row.
        throw new UnsupportedException("an expression that may fail for some value");
      }
    }

    private long[] numbers(long low, long n) throws UnsupportedException {
      long[] to = new long[(int) n];
      for (int from = 0; from < n; from += Scratch.ROWS) {
        long[] values = new long[(int) Math.min(Scratch.ROWS, n - from)];
        for (int i = 0; i < values.length; i++) {
          values[i] = low + from + i;
        }
        evaluate(Vector.ofLongs(source.type(), values.length, values, null), to, from);
      }
      return to;
    }

    private long[] strings(StringPool pool) throws UnsupportedException {
      long[] to = new long[Math.max(1, pool.size())];
      for (int from = 0; from < pool.size(); from += Scratch.ROWS) {
        int[] entries = new int[Math.min(Scratch.ROWS, pool.size() - from)];
        for (int i = 0; i < entries.length; i++) {
          entries[i] = from + i;
        }
        evaluate(Vector.ofStrings(source.type(), entries.length, pool, entries, null), to, from);
      }
      return to;
    }

    private void evaluate(Vector values, long[] to, int at) throws UnsupportedException {
      Scratch.Mark mark = scratch.mark();
      Vector results = evaluator.evaluate(Batch.of(values.size(), new Vector[] {values}, scratch));
      for (int i = 0; i < values.size(); i++) {
        hasNulls |= results.isNull(i);
        to[at + i] = results.isNull(i) ? NOTHING : value(results, i);
      }
      scratch.release(mark);
    }

    private long value(Vector results, int i) throws UnsupportedException {
      long value;
      long order;
      if (texts != null) {
        value = texts.add(results.pool(), results.entry(i));
        order = value;
      } else if (results.type().isFloat()) {
        value = Double.doubleToLongBits(results.doubles()[i]);
        order = Doubles.order(results.doubles()[i]);
      } else {
        value = results.longs()[i];
        order = value;
      }
      if (value == NOTHING) {
        throw new UnsupportedException("a value that stands for NULL");
      }
      least = Math.min(least, order);
      most = Math.max(most, order);
      return value;
    }
  }
}
