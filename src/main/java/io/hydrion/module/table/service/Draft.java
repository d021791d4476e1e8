package io.hydrion.module.table.service;

import static java.util.Objects.requireNonNull;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.KeyLookup;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.format.TableLog;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What an SQL transaction has made of one table. Immutable.
 *
 * @param base the stored table on which the changes are based, or null if there was none
 * @param table the table as the transaction sees it, which is a fork once it has changed; null if
 *     there is none
 * @param isWhole whether the table has been created, replaced or dropped. Otherwise, it is a fork
 *     of the base.
 * @param indexes the ids of the columns that get an index at the commit
 * @param hasRead whether a change has depended on the rows that the table had
 */
record Draft(
    @Nullable TableValue base,
    @Nullable TableValue table,
    boolean isWhole,
    Set<Integer> indexes,
    boolean hasRead) {
  /** The estimated memory of a version's own objects, for each column and for each row group. */
  private static final int COLUMN_BYTES = 256;

  private static final int GROUP_BYTES = 16;

  /** A table that is not changed yet. */
  static Draft of(@Nullable TableValue stored) {
    return new Draft(stored, stored, false, Set.of(), false);
  }

  /** Returns the error for a transaction that has lost against another client. */
  static TableException conflict() {
    return SqlState.SERIALIZATION_FAILURE.error(
        "could not serialize access due to a concurrent change: run the transaction again");
  }

  private TableValue fork() {
    TableValue current = requireNonNull(table);
    return current.version().origin() == null ? current.fork() : current;
  }

  /**
   * Applies a change of rows, unless it violates a key.
   *
   * @param stored the current version of a base that comes from a snapshot; otherwise null
   */
  Draft with(Workspace.RowChange change, @Nullable TableValue stored) {
    TableValue before = fork();
    TableValue after = before.with(change.part());
    Table latest =
        isWhole || stored == null || !stored.schema().equals(before.schema())
            ? null
            : stored.version();
    KeyLookup.checkAdded(before.version(), after.version(), latest);
    return new Draft(base, after, isWhole, indexes, hasRead || change.hasRead());
  }

  Draft withIndex(String column) {
    Set<Integer> all = new HashSet<>(indexes);
    all.add(requireNonNull(table).schema().column(column).id());
    return new Draft(base, fork(), isWhole, Set.copyOf(all), hasRead);
  }

  /** Replaces the table, or drops it if the other one is null. */
  Draft replacedBy(@Nullable TableValue other) {
    return new Draft(base, other == null ? null : other.fork(), true, Set.of(), false);
  }

  /** Adds this draft's indexes to the definition of a table. */
  TableLog.Definition definition(Table of) {
    Set<Integer> all = new HashSet<>(of.indexed());
    all.addAll(indexes);
    return TableLog.Definition.of(of).withIndexes(all);
  }

  /** The rows that have been inserted into the fork. */
  TableSnapshot inserted() {
    return requireNonNull(table).version().snapshot().from(Table.FORK_ROW);
  }

  /**
   * Returns the rows that this draft has deleted, by their numbers in a later version of its base.
   * Fails if that version has other columns or lacks one of them.
   */
  long[] deletedIn(@Nullable TableValue stored, SqlTransaction transaction, Budget memory) {
    TableValue from = requireNonNull(base);
    long[] rows =
        from.version().snapshot().deletedIn(requireNonNull(table).version().snapshot(), memory);
    long[] now =
        stored == null || rows.length == 0 ? rows : transaction.renumber(rows, from, stored);
    checkApplicable(stored, now);
    return now;
  }

  /** Fails unless the stored table has the columns of this draft, and some rows. */
  void checkApplicable(@Nullable TableValue stored, long[] deleted) {
    if (stored == null
        || !stored.schema().equals(requireNonNull(base).schema())
        || !Arrays.stream(deleted).allMatch(stored.version().snapshot()::has)) {
      throw conflict();
    }
  }

  /** Moves the changes of rows to a later version of the base. */
  Draft rebase(@Nullable TableValue stored, SqlTransaction transaction, Budget memory) {
    long[] deleted = deletedIn(stored, transaction, memory);
    TableValue onto = requireNonNull(stored);
    TableValue from = requireNonNull(base);
    Table own = requireNonNull(table).version();
    long firstNew = onto.numbering() == from.numbering() ? from.version().nextRow() : 0;
    checkKeys(
        () -> {
          // Look up the rows of the side that has fewer.
          if (onto.version().nextRow() - firstNew < inserted().rows()) {
            TableSnapshot kept = onto.version().snapshot();
            KeyLookup.checkAgainst(
                firstNew == 0 ? kept.without(deleted) : kept,
                firstNew,
                own,
                row -> row >= Table.FORK_ROW);
          } else {
            KeyLookup.checkAgainst(
                inserted(), 0, onto.version(), row -> Arrays.binarySearch(deleted, row) < 0);
          }
        });
    return new Draft(
        onto, new TableValue(own.rebase(onto.version(), deleted)), false, indexes, hasRead);
  }

  /**
   * Runs a check of keys against rows that others have stored meanwhile. If the transaction has
   * looked for such rows, as ON CONFLICT does, a violation is a conflict: another attempt sees
   * them.
   */
  void checkKeys(Runnable check) {
    try {
      check.run();
    } catch (TableException e) {
      throw hasRead && e.state() == SqlState.UNIQUE_VIOLATION ? conflict() : e;
    }
  }

  /**
   * Estimates the memory of this draft that neither its base nor an earlier draft has. It leaves
   * out the fork's indexes.
   */
  long bytesBeyond(@Nullable Draft earlier) {
    if (table == null) {
      return 0;
    }
    TableSnapshot rows = table.version().snapshot();
    Table origin = requireNonNull(table.version().origin());
    long bytes = rows.bytesBeyond(origin.snapshot()) + (isWhole ? origin.memoryBytes() : 0);
    if (earlier != null
        && earlier.table != null
        && (isWhole ? origin.equals(earlier.table.version().origin()) : !earlier.isWhole)) {
      bytes = Math.min(bytes, rows.bytesBeyond(earlier.table.version().snapshot()));
    }
    return bytes
        + (long) COLUMN_BYTES * rows.schema().columns().size()
        + (long) GROUP_BYTES * rows.groups().size();
  }
}
