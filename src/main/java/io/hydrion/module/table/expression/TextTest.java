package io.hydrion.module.table.expression;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.Comparison;
import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.StringTable;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.Vector;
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
    boolean remember = from.size() <= MEMO_MAX && strings.entries() != null;
    if (remember && from != pool) {
      pool = from;
      memo = new int[from.size() + 1];
    }
    for (int i = 0; i < batch.size(); i++) {
      int entry = strings.entry(i);
      int known = remember ? memo[entry] : 0;
      if (known == 0) {
        spend(strings, i, batch.scratch());
        known = test.of(from, entry) + 1;
        if (remember) {
          memo[entry] = known;
        }
      }
      to[i] = known - 1L;
    }
    return Vector.ofLongs(type(), batch.size(), to, strings.nulls());
  }
}
