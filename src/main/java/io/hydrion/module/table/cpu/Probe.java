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

/** The probe stage of a hash join, which looks up left rows in the build side. */
final class Probe implements Stage {
  private final Query query;
  private final JoinKind kind;
  private final BuildSide build;
  private final KeyTable table;
  private final Evaluator[] keys;
  private final @Nullable Evaluator condition;
  private final int leftColumns;
  private final int rightColumns;
  private final Stage next;

  Probe(Join join, BuildSide build, Query query, Stage next) {
    this.query = query;
    this.kind = join.kind();
    this.build = build;
    this.table = build.keys.finder();
    this.keys = join.leftKeys().stream().map(Evaluator::of).toArray(Evaluator[]::new);
    this.condition =
        join.condition().equals(Expressions.TRUE) ? null : Evaluator.of(join.condition());
    this.leftColumns = join.left().fields().size();
    this.rightColumns = join.right().fields().size();
    this.next = next;
  }

  @Override
  public void accept(Batch batch) {
    Scratch scratch = batch.scratch();
    int n = batch.size();
    int[] numbers = scratch.ints();
    if (keys.length > 0) {
      Vector[] values = new Vector[keys.length];
      for (int i = 0; i < values.length; i++) {
        values[i] = keys[i].evaluate(batch);
      }
      table.find(values, n, scratch, numbers);
    }
    if (condition == null && (kind == JoinKind.SEMI || kind == JoinKind.ANTI)) {
      boolean all = keys.length == 0 && build.size > 0;
      boolean none = keys.length == 0 && build.size == 0;
      int[] rows = scratch.ints();
      int found = 0;
      for (int i = 0; i < n; i++) {
        rows[found] = i;
        boolean matches = all || (!none && numbers[i] >= 0);
        found += matches == (kind == JoinKind.SEMI) ? 1 : 0;
      }
      emit(batch.select(rows, found));
    } else if (condition == null && keys.length > 0 && build.isUnique()) {
      acceptUnique(batch, numbers);
    } else {
      acceptMany(batch, numbers);
    }
  }

  private void emit(Batch batch) {
    if (batch.size() > 0) {
      next.accept(batch);
    }
  }

  /**
   * Probes a build side with unique keys, where a key's ID is also the index of its only matching
   * row.
   */
  private void acceptUnique(Batch batch, int[] numbers) {
    if (kind == JoinKind.LEFT) {
      next.accept(pairs(batch, batch.size(), numbers, true));
      return;
    }
    int[] rows = batch.scratch().ints();
    int[] matches = batch.scratch().ints();
    int found = 0;
    for (int i = 0; i < batch.size(); i++) {
      rows[found] = i;
      matches[found] = numbers[i];
      found += numbers[i] >= 0 ? 1 : 0;
    }
    if (found > 0) {
      next.accept(pairs(batch.select(rows, found), found, matches, false));
    }
  }

  /**
   * Joins each left row i with build-side row {@code right[i]}, or with NULLs if that index is -1.
   */
  private Batch pairs(Batch left, int n, int[] right, boolean mayMiss) {
    return new Batch(n, leftColumns + rightColumns, left.scratch()) {
      @Override
      protected Vector load(int column) {
        return column < leftColumns
            ? left.column(column)
            : build.columns[column - leftColumns].gather(right, n, mayMiss, scratch());
      }
    };
  }

  /** Handles any number of matches per row, emitting a batch whenever it is full. */
  private void acceptMany(Batch batch, int[] numbers) {
    Scratch scratch = batch.scratch();
    // Load the left columns up front, so that they stay valid when each output batch's scratch
    // arrays are released.
    for (int i = 0; i < leftColumns; i++) {
      batch.column(i);
    }
    boolean[] matched = scratch.flags();
    Arrays.fill(matched, 0, batch.size(), false);
    int[] rows = scratch.ints();
    int[] matches = scratch.ints();
    int filled = 0;
    for (int i = 0; i < batch.size(); i++) {
      int match = first(numbers[i]);
      while (match >= 0) {
        rows[filled] = i;
        matches[filled++] = match;
        if (filled == Scratch.ROWS) {
          flush(batch, rows, matches, filled, matched);
          filled = 0;
          if (matched[i] && (kind == JoinKind.SEMI || kind == JoinKind.ANTI)) {
            break;
          }
        }
        match = keys.length == 0 ? match - 1 : build.isUnique() ? -1 : build.before[match];
      }
    }
    if (filled > 0) {
      flush(batch, rows, matches, filled, matched);
    }
    if (kind != JoinKind.INNER) {
      int left = 0;
      for (int i = 0; i < batch.size(); i++) {
        rows[left] = i;
        left += matched[i] == (kind == JoinKind.SEMI) ? 1 : 0;
      }
      if (kind == JoinKind.LEFT && left > 0) {
        Arrays.fill(matches, 0, left, -1);
        next.accept(pairs(batch.select(rows, left), left, matches, true));
      } else if (left > 0) {
        next.accept(batch.select(rows, left));
      }
    }
  }

  private int first(int number) {
    if (keys.length == 0) {
      return build.size - 1;
    }
    return number < 0 || build.isUnique() ? number : build.last[number];
  }

  private void flush(Batch batch, int[] rows, int[] matches, int n, boolean[] matched) {
    query.check();
    Scratch scratch = batch.scratch();
    Scratch.Mark mark = scratch.mark();
    Batch left =
        new Batch(n, leftColumns, scratch) {
          @Override
          protected Vector load(int column) {
            return batch.column(column).gather(rows, n, false, scratch());
          }
        };
    Batch joined = pairs(left, n, matches, false);
    if (condition != null) {
      int[] hits = scratch.ints();
      int found = condition.select(joined, hits);
      for (int i = 0; i < found; i++) {
        matched[rows[hits[i]]] = true;
      }
      joined = joined.select(hits, found);
    } else {
      for (int i = 0; i < n; i++) {
        matched[rows[i]] = true;
      }
    }
    if (joined.size() > 0 && (kind == JoinKind.INNER || kind == JoinKind.LEFT)) {
      next.accept(joined);
    }
    scratch.release(mark);
  }
}
