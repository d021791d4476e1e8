package io.hydrion.module.table.service;

import io.hydrion.module.table.Column;
import io.hydrion.module.table.KeyLookup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.UniqueKey;
import io.hydrion.module.table.aggregate.KeyTable;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.TableUpdates;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.encoding.OpenSegment;
import io.hydrion.module.table.sql.text.SqlChange;
import io.hydrion.util.text.Printable;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Applies ON CONFLICT to the rows of an INSERT, in their order. Each row costs a lookup in the
 * index of a key. Used by one thread at a time.
 */
final class Upsert {
  /** Computes DO UPDATE. */
  interface Updater {
    /**
     * Returns the new rows, and the numbers of the pairs that meet the condition.
     *
     * @param existing the stored row of each pair
     * @param excluded the proposed row of each pair
     */
    TableUpdates.Change update(SqlChange.Update update, Table existing, Table excluded);
  }

  /** The steps of the query's budget that one lookup counts as. */
  private static final int LOOKUP_STEPS = 32;

  private final Table table;
  private final Schema schema;
  private final Rows proposed;
  private final Vector[] values;
  private final Query query;
  private final Scratch scratch = new Scratch();

  Upsert(Table table, Rows proposed, Query query) {
    proposed.check();
    this.table = table;
    this.proposed = proposed;
    this.query = query;
    schema = table.schema();
    values = proposed.vectors();
  }

  /** A key on which conflicts are looked for. */
  private final class Arbiter {
    private final KeyLookup stored;
    private final Vector[] key;

    /** For each proposed row, a number that it shares with those that have the same key. */
    private final int[] groups;

    /** The groups of which a row has been inserted or has updated another. */
    private final BitSet used = new BitSet();

    Arbiter(UniqueKey unique) {
      stored = new KeyLookup(table, unique);
      List<Column> columns = schema.columns(unique.columns());
      key =
          columns.stream()
              .map(column -> values[schema.columns().indexOf(column)])
              .toArray(Vector[]::new);
      query.budget().reserve((long) Integer.BYTES * proposed.size());
      groups = new int[proposed.size()];
      if (groups.length > 1) {
        group(new KeyTable(columns.stream().map(Column::type).toList(), query.budget()));
      }
    }

    private void group(KeyTable distinct) {
      for (int from = 0; from < groups.length; from += Scratch.ROWS) {
        query.check();
        Scratch.Mark mark = scratch.mark();
        int n = Math.min(Scratch.ROWS, groups.length - from);
        Vector[] batch = new Vector[key.length];
        for (int i = 0; i < key.length; i++) {
          batch[i] = new OpenSegment(key[i], 0).read(from, n, scratch);
        }
        int[] numbers = scratch.ints();
        distinct.add(batch, n, scratch, numbers);
        System.arraycopy(numbers, 0, groups, from, n);
        scratch.release(mark);
      }
      distinct.release();
    }

    /** Returns the number of the stored row with the key of a proposed one, or -1. */
    long findStored(int row) {
      query.budget().spend(LOOKUP_STEPS);
      return stored.find(key, row);
    }

    boolean isUsed(int row) {
      return used.get(groups[row]);
    }

    void use(int row) {
      if (Arrays.stream(key).noneMatch(column -> column.isNull(row))) {
        used.set(groups[row]);
      }
    }

    void useOnce(int row, boolean hasEffect) {
      if (isUsed(row)) {
        throw SqlState.CARDINALITY_VIOLATION.error(
            "ON CONFLICT DO UPDATE cannot affect a row a second time");
      } else if (hasEffect) {
        use(row);
      }
    }
  }

  TableUpdates.Change resolve(SqlChange.OnConflict clause, Updater updater) {
    List<Arbiter> arbiters = keys(clause).stream().map(Arbiter::new).toList();
    return clause.update() == null
        ? skipConflicts(arbiters)
        : updateConflicts(arbiters.getFirst(), clause.update(), updater);
  }

  private List<UniqueKey> keys(SqlChange.OnConflict clause) {
    if (clause.constraint() == null && clause.columns().isEmpty()) {
      return schema.keys();
    }
    Set<Integer> ids =
        clause.columns().stream().map(name -> schema.column(name).id()).collect(Collectors.toSet());
    for (UniqueKey key : schema.keys()) {
      if (key.name().equals(clause.constraint()) || ids.equals(Set.copyOf(key.columns()))) {
        return List.of(key);
      }
    }
    throw clause.constraint() == null
        ? SqlState.INVALID_COLUMN_REFERENCE.error(
            "no PRIMARY KEY or UNIQUE constraint has the columns of ON CONFLICT")
        : SqlState.UNDEFINED_OBJECT.error(
            "there is no constraint '%s'", Printable.abbreviate(clause.constraint(), 64));
  }

  private TableUpdates.Change skipConflicts(List<Arbiter> arbiters) {
    Rows inserted = new Rows(schema, query.budget());
    for (int i = 0; i < proposed.size(); i++) {
      int row = i;
      if (arbiters.stream().noneMatch(key -> key.isUsed(row) || key.findStored(row) >= 0)) {
        arbiters.forEach(key -> key.use(row));
        copy(row, inserted);
      }
    }
    return new TableUpdates.Change(new long[0], inserted);
  }

  private TableUpdates.Change updateConflicts(
      Arbiter key, SqlChange.Update update, Updater updater) {
    Schema withoutKeys = new Schema(schema.version(), schema.nextId(), schema.columns());
    Rows existing = new Rows(withoutKeys, query.budget());
    Rows excluded = new Rows(withoutKeys, query.budget());
    query.budget().reserve(2L * Long.BYTES * proposed.size());
    long[] conflicts = new long[proposed.size()];
    for (int row = 0; row < conflicts.length; row++) {
      conflicts[row] = key.findStored(row);
      if (conflicts[row] >= 0) {
        copy(row, excluded);
        for (int i = 0; i < values.length; i++) {
          table
              .snapshot()
              .copy(schema.columns().get(i), conflicts[row], scratch, existing.column(i));
        }
      }
    }

    TableUpdates.Change updated =
        updater.update(
            update,
            Table.empty(withoutKeys).with(existing),
            Table.empty(withoutKeys).with(excluded));
    long[] pairs = updated.deleted();
    long[] deleted = new long[pairs.length];
    for (int row = 0, pair = 0, count = 0; row < conflicts.length; row++) {
      boolean isUpdated = conflicts[row] >= 0 && count < pairs.length && pairs[count] == pair;
      key.useOnce(row, isUpdated || conflicts[row] < 0);
      if (conflicts[row] < 0) {
        copy(row, updated.inserted());
      } else {
        pair++;
      }
      if (isUpdated) {
        deleted[count++] = conflicts[row];
      }
    }
    Arrays.sort(deleted);
    return new TableUpdates.Change(deleted, updated.inserted());
  }

  private void copy(int row, Rows to) {
    for (int i = 0; i < values.length; i++) {
      to.column(i).append(values[i], row, 1);
    }
  }
}
