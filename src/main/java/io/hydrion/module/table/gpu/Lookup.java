package io.hydrion.module.table.gpu;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.module.table.data.ColumnBuilder;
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
import io.hydrion.module.table.gpu.PtxCode.Register;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The results of an expression, precomputed by the CPU engine's evaluators for each value of a
 * column or each row of a join's build side. Kernels look a result up, so they need no string or
 * date functions. Entry 0 is the result for NULL.
 */
final class Lookup {
  /** The entry for a result that is NULL. As a double, it is a NaN that no operation produces. */
  private static final long NOTHING = 0x7ff4000000c0ffeeL;

  /** The largest value range of a numeric column for which a lookup table is precomputed. */
  private static final int RANGE_MAX = 1 << 16;

  /**
   * A lookup table is precomputed for a string column only if its dictionaries have at most this
   * many strings, or few strings relative to the row count.
   */
  private static final int TEXTS_MAX = 1 << 16;

  private static final int ROWS_PER_TEXT = 16;

  private final Expression expression;
  private final Evaluator evaluator;
  private final Budget memory;
  private final Scratch scratch = new Scratch();
  private final @Nullable StringTable texts;
  private final long[] entries;

  /** For each row group of a column, what is added to a value to get the index of its entry. */
  private final long[] offsets;

  private int size;
  private boolean isNullable;
  private long least = Long.MAX_VALUE;
  private long most = Long.MIN_VALUE;

  private Lookup(Expression expression, long capacity, int rowGroups, Budget memory) {
    this.expression = expression;
    this.memory = memory;
    memory.reserve(Long.BYTES * capacity);
    evaluator = Evaluator.of(expression);
    texts = Program.isText(expression) ? new StringTable(memory) : null;
    entries = new long[Math.toIntExact(capacity)];
    offsets = new long[rowGroups];
  }

  /**
   * Precomputes an expression for every possible value of its only column.
   *
   * @param rows the number of rows in the column
   */
  static Lookup ofColumn(Expression e, ColumnSource source, long rows, Budget memory)
      throws UnsupportedException {
    Type type = source.type();
    long range = source.low() > source.high() ? 0 : source.high() - source.low();
    if (source.isText()
        ? source.texts() > Math.max(TEXTS_MAX, rows / ROWS_PER_TEXT)
        : type.isFloat() || range < 0 || range >= RANGE_MAX) {
      throw new UnsupportedException("a function of a column with too many different values");
    }
    long count = source.isText() ? source.texts() : source.low() > source.high() ? 0 : range + 1;
    Expression ofFirst =
        Rewriter.rewrite(e, one -> one instanceof Input ? new Input(0, type) : one);
    Lookup lookup = new Lookup(ofFirst, 1 + count, source.layouts().size(), memory);
    ColumnBuilder none = new ColumnBuilder(type, Budget.NONE);
    none.appendNull();
    lookup.add(List.of(none.view()), source.isNullable() ? 0 : 1, 1);
    if (source.isText()) {
      for (int i = 0; i < lookup.offsets.length; i++) {
        Layout layout = source.layouts().get(i);
        StringPool pool = Objects.requireNonNull(layout.dictionary());
        lookup.offsets[i] = lookup.size;
        lookup.add(List.of(Vector.ofStrings(type, pool.size(), pool, null, null)), 0, pool.size());
      }
    } else {
      long[] values = new long[(int) count];
      Arrays.setAll(values, i -> source.low() + i);
      Arrays.fill(lookup.offsets, 1 - source.low());
      lookup.add(List.of(Vector.ofLongs(type, values.length, values, null)), 0, values.length);
    }
    return lookup;
  }

  /**
   * Precomputes an expression for each row of a build side, whose first row is all NULL.
   *
   * @param isOptional whether that first row can be looked up, as in an outer join
   */
  static Lookup ofRows(Expression e, List<Vector> columns, boolean isOptional, Budget memory)
      throws UnsupportedException {
    int rows = columns.getFirst().size();
    Lookup lookup = new Lookup(e, rows, 0, memory);
    lookup.add(columns, isOptional ? 0 : 1, rows);
    return lookup;
  }

  /** Appends an entry for each of some rows, and computes those from {@code first} on. */
  private void add(List<Vector> columns, int first, int count) throws UnsupportedException {
    size += first;
    for (int from = first; from < count; from += Scratch.ROWS) {
      memory.check();
      Scratch.Mark mark = scratch.mark();
      int n = Math.min(Scratch.ROWS, count - from);
      int[] rows = scratch.ints();
      for (int i = 0; i < n; i++) {
        rows[i] = from + i;
      }
      Vector[] inputs = new Vector[columns.size()];
      for (int input : Rewriter.inputs(expression).intStream().distinct().toArray()) {
        inputs[input] = columns.get(input).gather(rows, n, false, scratch);
      }
      Vector results = evaluate(Batch.of(n, inputs, scratch));
      for (int i = 0; i < n; i++) {
        isNullable |= results.isNull(i);
        entries[size++] = results.isNull(i) ? NOTHING : entry(results, i);
      }
      scratch.release(mark);
    }
  }

  private Vector evaluate(Batch batch) throws UnsupportedException {
    try {
      return evaluator.evaluate(batch);
    } catch (TableException | BudgetException e) {
      // Fall back to the CPU instead of reporting the error, because the value that failed may not
      // occur in any row.
      throw new UnsupportedException("an expression that may fail for some value");
    }
  }

  private long entry(Vector results, int i) throws UnsupportedException {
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

  long[] entries() {
    return entries;
  }

  long offset(int rowGroup) {
    return offsets[rowGroup];
  }

  /** Emits the code that reads an entry from the copy of {@link #entries} at an address. */
  KernelValue read(PtxCode code, Register address, Register index) {
    Register entry = code.b64("ld.global.nc.u64", code.element(address, index, 8));
    Register isNull = isNullable ? code.predicate("setp.eq.s64", entry, NOTHING) : null;
    return new KernelValue(entry, isNull, least, most, texts);
  }
}
