package io.hydrion.module.table.expression;

import io.hydrion.module.table.data.StringPool;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Utf8;
import io.hydrion.module.table.data.Vector;
import java.util.List;

/**
 * Evaluates substring searches and LIKE when the search string or pattern may differ from row to
 * row.
 */
final class SearchCall extends Evaluator {
  private final Function function;
  private final List<Evaluator> arguments;

  SearchCall(Function function, Type type, List<Evaluator> arguments) {
    super(type);
    this.function = function;
    this.arguments = arguments;
  }

  @Override
  public Vector evaluate(Batch batch) {
    Vector texts = arguments.getFirst().evaluate(batch);
    Vector patterns = arguments.getLast().evaluate(batch);
    boolean[] nulls = eitherNull(texts, patterns, batch.scratch());
    long[] to = batch.scratch().longs();
    for (int row = 0; row < batch.size(); row++) {
      to[row] = 0;
      if (nulls == null || !nulls[row]) {
        byte[] wanted = patterns.pool().get(patterns.entry(row));
        batch.scratch().spend((long) wanted.length + length(texts, row));
        to[row] = search(texts, row, wanted);
      }
    }
    return Vector.ofLongs(type(), batch.size(), to, nulls);
  }

  private int search(Vector texts, int row, byte[] wanted) {
    StringPool pool = texts.pool();
    int off = pool.start(texts.entry(row));
    int len = pool.length(texts.entry(row));
    if (function != Function.STRPOS) {
      return TextSearch.of(function, wanted).matches(pool.bytes(), off, len) ? 1 : 0;
    }
    int at = TextSearch.indexOf(pool.bytes(), off, off + len, wanted);
    boolean isText = texts.type().equals(Type.TEXT);
    return at < 0 ? 0 : 1 + (isText ? Utf8.length(pool.bytes(), off, at - off) : at - off);
  }
}
