package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Computes an expression a batch at a time. The loops run over all rows of a batch without looking
 * at NULLs, so that the JIT compiler vectorises them; their result for a NULL row is undefined.
 */
public abstract class Evaluator {
  /**
   * Strings up to this length are not charged as work, because a whole batch of them takes only
   * milliseconds to process.
   */
  static final int SHORT_TEXT = 1024;

  private final Type type;

  protected Evaluator(Type type) {
    this.type = type;
  }

  /** Creates an evaluator for an expression. It has its own buffers and is not thread-safe. */
  public static Evaluator of(Expression expression) {
    return EvaluatorCompiler.compile(expression);
  }

  public final Type type() {
    return type;
  }

  /**
   * Evaluates the expression for all rows of a batch. The result is valid for as long as the batch
   * is.
   */
  public abstract Vector evaluate(Batch batch);

  /**
   * Finds the rows for which a condition is true.
   *
   * @return the row count; the positions are written to {@code to}, in order
   */
  public int select(Batch batch, int[] to) {
    Vector truth = evaluate(batch);
    return pick(truth.longs(), truth.nulls(), batch.size(), to);
  }

  static int pick(long[] truth, boolean @Nullable [] nulls, int n, int[] to) {
    int found = 0;
    for (int i = 0; i < n; i++) {
      to[found] = i;
      found += (int) truth[i];
    }
    return nulls == null ? found : dropNulls(nulls, to, found);
  }

  /** Removes the NULL rows from a list of row positions, and returns how many remain. */
  public static int dropNulls(boolean[] nulls, int[] rows, int n) {
    int left = 0;
    for (int i = 0; i < n; i++) {
      rows[left] = rows[i];
      left += nulls[rows[i]] ? 0 : 1;
    }
    return left;
  }

  static Vector[] evaluateAll(List<Evaluator> all, Batch batch) {
    Vector[] values = new Vector[all.size()];
    for (int i = 0; i < values.length; i++) {
      values[i] = all.get(i).evaluate(batch);
    }
    return values;
  }

  /** Returns the length in bytes of a row's string, or 0 for NULL and non-string values. */
  static int length(Vector values, int row) {
    return values.type().storage() == Type.Storage.BYTES && !values.isNull(row)
        ? values.pool().length(values.entry(row))
        : 0;
  }

  /**
   * Charges the work of reading a long string. Even one such string can be expensive, because all
   * rows of a batch may refer to it.
   */
  static void spend(Vector values, int row, Scratch scratch) {
    int length = length(values, row);
    if (length > SHORT_TEXT) {
      scratch.spend(length);
    }
  }

  static boolean isAnyNull(Vector[] values, int row) {
    for (Vector value : values) {
      if (value.isNull(row)) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns flags for the rows that are NULL in either vector, or null if neither vector has NULL
   * flags.
   */
  static boolean @Nullable [] eitherNull(Vector a, Vector b, Scratch scratch) {
    boolean[] left = a.nulls();
    boolean[] right = b.nulls();
    if (left == null || right == null) {
      return left == null ? right : left;
    }
    boolean[] either = scratch.flags();
    for (int i = 0; i < a.size(); i++) {
      either[i] = left[i] || right[i];
    }
    return either;
  }
}
