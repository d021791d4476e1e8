package io.hydrion.module.table;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.ValueText;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.Longs;
import io.hydrion.util.text.Printable;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds a table's rows by the values of a {@link UniqueKey}, and finds duplicates. Not thread-safe.
 */
public final class KeyLookup {
  private static final int SHOWN_MAX = 64;

  private final Table table;
  private final UniqueKey key;
  private final List<Column> columns;
  private final List<ColumnBuilder> stored = new ArrayList<>();
  private final Scratch scratch = new Scratch();
  private @Nullable KeyLookup inOrigin;

  public KeyLookup(Table table, UniqueKey key) {
    this.table = table;
    this.key = key;
    columns = table.schema().columns(key.columns());
    columns.forEach(column -> stored.add(new ColumnBuilder(column.type(), Budget.NONE)));
  }

  UniqueKey key() {
    return key;
  }

  /**
   * Returns the number of the row that has the values at a position of the vectors, or -1.
   *
   * @param values a vector for each column of the key
   */
  public long find(Vector[] values, int position) {
    Table origin = table.origin();
    // A row can take a key only once the previous one is deleted, so the newest row decides. That
    // does not hold for a fork, which may have reused a key that a later version has freed.
    long found =
        table.findOwn(
            key.columns(),
            values,
            position,
            row -> origin == null ? hasKey(row, values, position) : matches(row, values, position));
    if (found < 0 && origin != null) {
      if (inOrigin == null) {
        inOrigin = new KeyLookup(origin, key);
      }
      found = inOrigin.find(values, position);
    }
    return table.snapshot().has(found) ? found : -1;
  }

  private boolean matches(long row, Vector[] values, int position) {
    return table.snapshot().has(row) && hasKey(row, values, position);
  }

  /** Whether a row, which may be deleted, is known to have a key. */
  private boolean hasKey(long row, Vector[] values, int position) {
    RowGroup group = table.groupOf(row);
    if (group == null) {
      return false;
    }
    for (int i = 0; i < values.length; i++) {
      ColumnBuilder value = stored.get(i);
      value.clear();
      group.copy(columns.get(i), (int) (row - group.firstRow()), scratch, value);
      Vector one = value.view();
      if (one.isNull(0) || one.compare(0, values[i], position) != 0) {
        return false;
      }
    }
    return true;
  }

  /**
   * Fails if a row that a version has gained since an earlier one duplicates another of its rows.
   * The time is linear in the number of those rows.
   */
  public static void checkAdded(Table before, Table after) {
    checkAdded(before, after, null);
  }

  /**
   * Like {@link #checkAdded(Table, Table)}, for a fork of an earlier version of a table.
   *
   * @param latest the current version. A key that it no longer has is free, as in PostgreSQL.
   */
  public static void checkAdded(Table before, Table after, @Nullable Table latest) {
    TableSnapshot added = after.snapshot().from(before.nextRow());
    for (UniqueKey key : after.schema().keys()) {
      KeyLookup old = new KeyLookup(before, key);
      KeyLookup all = new KeyLookup(after, key);
      all.check(
          added,
          before.nextRow(),
          (values, position, own) -> {
            // Both lookups stop at a key's newest row, instead of visiting its deleted versions.
            LongPredicate isNewest = row -> row == own || all.matches(row, values, position);
            long newest = after.find(key.columns(), values, position, isNewest);
            if (newest != own) {
              return newest >= 0;
            }
            long other = old.find(values, position);
            return after.snapshot().has(other)
                && (latest == null
                    || other >= Table.FORK_ROW
                    || new KeyLookup(latest, key).find(values, position) >= 0);
          });
    }
  }

  /**
   * Fails if a row has the same key as one in another table with the same schema.
   *
   * @param firstRow the rows with lower numbers are not checked
   * @param counts tests the number of the row in the other table
   */
  public static void checkAgainst(
      TableSnapshot rows, long firstRow, Table other, LongPredicate counts) {
    for (UniqueKey key : other.schema().keys()) {
      KeyLookup lookup = new KeyLookup(other, key);
      lookup.check(
          rows.from(firstRow),
          firstRow,
          (values, position, own) -> {
            long found = lookup.find(values, position);
            return found >= 0 && counts.test(found);
          });
    }
  }

  private interface RowTest {
    boolean isDuplicate(Vector[] values, int position, long row);
  }

  private void check(TableSnapshot rows, long firstRow, RowTest test) {
    for (RowGroup group : rows.groups()) {
      Scratch batch = new Scratch(Budget.NONE, Longs.batchLength(group.size()));
      int skipped = Math.clamp(firstRow - group.firstRow(), 0, group.size());
      for (int from = skipped / Scratch.ROWS * Scratch.ROWS;
          from < group.size();
          from += Scratch.ROWS) {
        Scratch.Mark mark = batch.mark();
        int n = Math.min(Scratch.ROWS, group.size() - from);
        Vector[] values = group.read(columns, from, n, batch);
        for (int i = Math.max(0, skipped - from); i < n; i++) {
          if (!group.isDeleted(from + i)
              && test.isDuplicate(values, i, group.firstRow() + from + i)) {
            throw violation(values, i);
          }
        }
        batch.release(mark);
      }
    }
  }

  private TableException violation(Vector[] values, int position) {
    StringJoiner shown = new StringJoiner(", ");
    for (int i = 0; i < values.length; i++) {
      byte[] text = ValueText.format(values[i], position);
      String start =
          new String(text, 0, Math.min(text.length, 8 * SHOWN_MAX), StandardCharsets.UTF_8);
      shown.add(
          columns.get(i).name() + " = " + Printable.line(Printable.abbreviate(start, SHOWN_MAX)));
    }
    return key.violation(shown.toString());
  }
}
