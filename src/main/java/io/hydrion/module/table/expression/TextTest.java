package io.hydrion.module.table.expression;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.StringTable;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.Vector;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates an integer or boolean function of a single string. Each dictionary entry is evaluated
 * once, however many rows refer to it.
 */
final class TextTest extends Evaluator {
  /**
   * The maximum size of a string pool whose results are cached. Larger pools are not treated as
   * dictionaries.
   */
  private static final int MEMO_MAX = 1 << 16;

  /** A function from a string to a non-negative integer. */
  private interface Test {
    int of(StringPool pool, int entry);
  }

  private final Evaluator text;
  private final Test test;

  /**
   * Caches the result plus one for each string in the most recently seen string pool. 0 means not
   * cached.
   */
  private int[] memo = {};

  private @Nullable StringPool pool;

  private TextTest(Type type, Evaluator text, Test test) {
    super(type);
    this.text = text;
    this.test = test;
  }

  static Evaluator comparison(Evaluator text, Comparison comparison, byte[] with) {
    StringPool other = StringPool.of(with);
    if (comparison == Comparison.EQUAL || comparison == Comparison.NOT_EQUAL) {
      int equal = comparison == Comparison.EQUAL ? 1 : 0;
      return new TextTest(
          Type.BOOL, text, (pool, i) -> pool.equal(i, other, 0) ? equal : 1 - equal);
    }
    return new TextTest(
        Type.BOOL, text, (pool, i) -> comparison.holds(pool.compare(i, other, 0)) ? 1 : 0);
  }

  static Evaluator membership(Evaluator text, List<byte[]> list) {
    StringTable known = new StringTable(Budget.NONE);
    for (byte[] one : list) {
      known.add(StringPool.of(one), 0);
    }
    return new TextTest(Type.BOOL, text, (pool, i) -> known.find(pool, i) >= 0 ? 1 : 0);
  }

  static Evaluator search(Evaluator text, TextSearch search) {
    return new TextTest(
        Type.BOOL,
        text,
        (pool, i) -> search.matches(pool.bytes(), pool.start(i), pool.length(i)) ? 1 : 0);
  }

  static Evaluator length(Evaluator text) {
    return new TextTest(
        Type.I64,
        text,
        text.type().kind() == Type.Kind.BYTES
            ? StringPool::length
            : (pool, i) -> Utf8.length(pool.bytes(), pool.start(i), pool.length(i)));
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector strings = text.evaluate(batch);
    long[] to = batch.scratch().longs();
    StringPool from = strings.pool();
    int[] entries = strings.entries();
    if (from.size() > MEMO_MAX || entries == null) {
      testEach(strings, batch.size(), batch.scratch(), to);
    } else {
      int[] known = memoOf(from);
      if (!recall(known, entries, batch.size(), to)) {
        learn(strings, batch.size(), batch.scratch(), known, to);
      }
    }
    return Vector.ofLongs(type(), batch.size(), to, strings.nulls());
  }

  private void testEach(Vector strings, int n, Scratch scratch, long[] to) {
    for (int i = 0; i < n; i++) {
      spend(strings, i, scratch);
      to[i] = test.of(strings.pool(), strings.entry(i));
    }
  }

  /** Copies the cached results, and returns false at the first that is missing. */
  private static boolean recall(int[] known, int[] entries, int n, long[] to) {
    for (int i = 0; i < n; i++) {
      int result = known[entries[i]];
      if (result == 0) {
        return false;
      }
      to[i] = result - 1L;
    }
    return true;
  }

  private void learn(Vector strings, int n, Scratch scratch, int[] known, long[] to) {
    for (int i = 0; i < n; i++) {
      int entry = strings.entry(i);
      if (known[entry] == 0) {
        spend(strings, i, scratch);
        known[entry] = test.of(strings.pool(), entry) + 1;
      }
      to[i] = known[entry] - 1L;
    }
  }

  private int[] memoOf(StringPool strings) {
    if (memo.length <= strings.size()) {
      memo = new int[strings.size() + 1];
    } else if (strings != pool) {
      Arrays.fill(memo, 0, strings.size() + 1, 0);
    }
    pool = strings;
    return memo;
  }
}
