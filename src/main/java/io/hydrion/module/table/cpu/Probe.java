package io.hydrion.module.table.cpu;

import io.hydrion.module.table.aggregate.KeyTable;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Evaluator;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.plan.Plan.Join;
import io.hydrion.module.table.plan.Plan.JoinKind;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The probe stage of a hash join, which looks up left rows in the build side. In a batch of pairs,
 * an extra column after those of both sides holds the index of the build side's row.
 */
final class Probe implements Stage {
  private final Query query;
  private final JoinKind kind;
  private final BuildSide build;
  private final @Nullable KeyTable table;
  private final Evaluator[] keys;
  private final @Nullable Evaluator condition;
  private final int leftColumns;
  private final int rightColumns;
  private final Stage next;

  Probe(Join join, BuildSide build, Query query, Stage next) {
    this.query = query;
    this.kind = join.kind();
    this.build = build;
    this.table = build.table == null ? null : build.table.finder();
    this.keys = join.leftKeys().stream().map(Evaluator::of).toArray(Evaluator[]::new);
    this.condition =
        join.condition().equals(Expressions.TRUE) ? null : Evaluator.of(join.condition());
    this.leftColumns = join.left().fields().size();
    this.rightColumns = join.right().fields().size();
    this.next = next;
  }

  @Override
  public void accept(Batch batch) {
    int[] rows = batch.scratch().ints();
    int[] matches = batch.scratch().ints();
    int found = find(batch, rows, matches);
    Batch result;
    if (condition != null || !(build.isUnique() || onlyFilters())) {
      result = joinMany(batch, rows, matches, found);
    } else {
      result =
          switch (kind) {
            case INNER -> new Pairs(batch.select(rows, found), matches, false);
            case LEFT -> new Pairs(batch, batch.spread(rows, matches, found), true);
            case SEMI -> batch.select(rows, found);
            case ANTI -> unmatched(batch, batch.spread(rows, matches, found));
          };
    }
    if (result.size() > 0) {
      next.accept(result);
    }
  }

  private boolean onlyFilters() {
    return kind == JoinKind.SEMI || kind == JoinKind.ANTI;
  }

  /**
   * Finds the rows whose keys the build side has, and returns their count.
   *
   * @param matches receives the build side's last row for each of them
   */
  private int find(Batch batch, int[] rows, int[] matches) {
    int found = batch.size();
    KeyBitmap bitmap = build.bitmap;
    if (bitmap == null) {
      batch.selectAll(rows);
    } else {
      Vector first = keys[0].evaluate(batch);
      found = bitmap.select(first.longs(), found, rows);
      boolean[] nulls = first.nulls();
      found = nulls == null ? found : Evaluator.dropNulls(nulls, rows, found);
      if (table == null) {
        rank(bitmap, first.longs(), rows, found, matches);
      }
    }
    if (keys.length == 0) {
      Arrays.fill(matches, build.size - 1);
      return build.size == 0 ? 0 : found;
    } else if (table != null && found > 0) {
      found = lookUp(table, batch.select(rows, found), rows, matches);
    }
    build.toLastRows(matches, found);
    return found;
  }

  private static void rank(KeyBitmap bitmap, long[] values, int[] rows, int n, int[] ids) {
    for (int i = 0; i < n; i++) {
      ids[i] = bitmap.rank(values[rows[i]]);
    }
  }

  /** Keeps the rows whose keys have IDs, and returns their count. */
  private int lookUp(KeyTable known, Batch candidates, int[] rows, int[] ids) {
    Vector[] values = new Vector[keys.length];
    for (int i = 0; i < values.length; i++) {
      values[i] = keys[i].evaluate(candidates);
    }
    known.find(values, candidates.size(), candidates.scratch(), ids);
    int[] hits = candidates.scratch().ints();
    int found = select(ids, candidates.size(), true, hits);
    Vector.gather(rows, hits, found, rows);
    Vector.gather(ids, hits, found, ids);
    return found;
  }

  private static Batch unmatched(Batch batch, int[] matchOfEach) {
    int[] rows = batch.scratch().ints();
    return batch.select(rows, select(matchOfEach, batch.size(), false, rows));
  }

  /** Finds the positions that have a match, or those that have none. Returns their count. */
  private static int select(int[] matchOfEach, int n, boolean isMatched, int[] to) {
    int flip = isMatched ? 1 : 0;
    int found = 0;
    for (int i = 0; i < n; i++) {
      to[found] = i;
      found += (matchOfEach[i] >>> 31) ^ flip;
    }
    return found;
  }

  /**
   * Handles any number of matches per row. Emits a batch of pairs whenever it is full, and returns
   * the rows that are still to be emitted.
   */
  private Batch joinMany(Batch batch, int[] found, int[] lastMatches, int n) {
    Candidates pairs = new Candidates(batch);
    pairs.addAll(found, lastMatches, n);
    if (kind == JoinKind.LEFT) {
      pairs.flush();
      int[] none = batch.spread(found, lastMatches, 0);
      return new Pairs(unmatched(batch, pairs.matchOfEach), none, true);
    }
    Batch last = pairs.test();
    return kind == JoinKind.INNER
        ? last
        : batch.select(
            found, select(pairs.matchOfEach, batch.size(), kind == JoinKind.SEMI, found));
  }

  /** Collects the pairs with equal keys for one batch of left rows. */
  private final class Candidates {
    private final Batch batch;
    private final int[] rows;
    private final int[] matches;
    private int size;

    /** For each left row, a match that has satisfied the condition so far, or -1. */
    final int[] matchOfEach;

    Candidates(Batch batch) {
      this.batch = batch;
      rows = batch.scratch().ints();
      matches = batch.scratch().ints();
      matchOfEach = batch.spread(rows, matches, 0);
    }

    void addAll(int[] found, int[] lastMatches, int n) {
      for (int i = 0; i < n; i++) {
        for (int match = lastMatches[i]; match >= 0; match = build.before(match)) {
          if (size == Scratch.ROWS) {
            flush();
            if (matchOfEach[found[i]] >= 0 && onlyFilters()) {
              break;
            }
          }
          rows[size] = found[i];
          matches[size++] = match;
        }
      }
    }

    /** Emits the pairs, and frees their scratch arrays for further ones. */
    void flush() {
      query.check();
      // Load the left columns first, so that their arrays are not among those.
      for (int i = 0; i < leftColumns; i++) {
        batch.column(i);
      }
      Scratch.Mark mark = batch.scratch().mark();
      Batch pairs = test();
      if (pairs.size() > 0 && !onlyFilters()) {
        next.accept(pairs);
      }
      batch.scratch().release(mark);
      size = 0;
    }

    /** Returns the pairs that satisfy the condition. */
    Batch test() {
      Batch pairs = new Pairs(batch.repeat(rows, size), matches, false);
      int[] hits = batch.scratch().ints();
      int n =
          condition == null || size == 0 ? pairs.selectAll(hits) : condition.select(pairs, hits);
      if (kind != JoinKind.INNER) {
        note(hits, n);
      }
      return pairs.select(hits, n);
    }

    private void note(int[] hits, int n) {
      for (int i = 0; i < n; i++) {
        matchOfEach[rows[hits[i]]] = matches[hits[i]];
      }
    }
  }

  /** Each left row i with the build side's row {@code right[i]}, or with NULLs if that is -1. */
  private final class Pairs extends Batch {
    private final Batch left;
    private final int[] right;
    private final boolean mayMiss;

    Pairs(Batch left, int[] right, boolean mayMiss) {
      super(left.size(), leftColumns + rightColumns + 1, left.scratch());
      this.left = left;
      this.right = right;
      this.mayMiss = mayMiss;
    }

    @Override
    protected Vector load(int column) {
      return column < leftColumns ? left.column(column) : read(column, right, size());
    }

    @Override
    protected Vector load(int column, int[] rows, int n) {
      return column < leftColumns
          ? left.gather(column, rows, n)
          : read(column, compose(right, rows, n), n);
    }

    private Vector read(int column, int[] rows, int n) {
      return column < leftColumns + rightColumns
          ? build.columns[column - leftColumns].gather(rows, n, mayMiss, scratch())
          : Vector.ofInts(rows, n, scratch());
    }
  }
}
