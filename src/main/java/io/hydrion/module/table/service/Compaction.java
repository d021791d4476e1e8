package io.hydrion.module.table.service;

import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.TableUpdates;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.format.TableLog.Definition;
import io.hydrion.module.table.service.TableChanges.Built;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Rewrites a stored table without its deleted rows, on a query thread. The result is discarded if
 * conflicting changes or too many inserts happen meanwhile.
 *
 * @param key the index of the table's key among the command's arguments
 */
record Compaction(TableService tables, int key, Query query) {
  /** A compaction is abandoned if more rows than this were inserted while it ran. */
  private static final int MOVED_ROWS_MAX = RowGroup.ROWS;

  /** Compacts a table, and then continues the command. */
  void run(Request request, TableValue table, CommandHandler then) {
    Table old = table.version();
    if (table.bytes() > tables.availableBytes() / 3) {
      relocateSparseGroup(request, table, then);
      return;
    }
    tables.await(
        request,
        query,
        () -> rewritten(old, old.snapshot()),
        (again, to, built) -> {
          TableValue now = find(again);
          if (built.isEmpty() && now != null) {
            relocateSparseGroup(again, now, then);
            return;
          }
          built.ifPresent(rows -> replace(again, table, new long[0], rows));
          then.handle(again, to);
        });
  }

  private @Nullable TableValue find(Request request) {
    return tables.stored.lookUp(request, key, true);
  }

  /**
   * Builds a compacted table of the rows that survive a deletion, if most rows are deleted and
   * there is enough memory. This happens up front, because compacting afterwards could fail a
   * command that has already taken effect.
   */
  Optional<Built> remainder(TableValue table, TableUpdates.Change change) {
    Table old = table.version();
    long left = old.liveRows() - change.deleted().length;
    return leavesFew(old, change)
            && table.bytes() / heldRows(old) * left <= tables.availableBytes() / 3
        ? rewritten(old, old.snapshot().without(change.deleted()))
        : Optional.empty();
  }

  /** Whether a change is a deletion after which most of the stored rows are deleted ones. */
  static boolean leavesFew(Table table, TableUpdates.Change change) {
    long left = table.liveRows() - change.deleted().length;
    return change.deleted().length > 0
        && change.inserted().size() == 0
        && left > 0
        && 2 * left < heldRows(table);
  }

  private static long heldRows(Table table) {
    return table.snapshot().groups().stream().mapToLong(RowGroup::size).sum();
  }

  private Optional<Built> rewritten(Table old, TableSnapshot rows) {
    return ifMemory(
        () ->
            Built.of(
                Definition.of(old),
                TableLog.insertions(rows, 0, query.budget(), query::check),
                query::check));
  }

  /**
   * Stores a compacted table. Returns false if the original has changed too much in the meantime,
   * or if memory is short.
   *
   * @param deleted the rows of the original that it lacks, in ascending order
   */
  boolean replace(Request request, TableValue old, long[] deleted, Built built) {
    TableValue now = find(request);
    long firstRow = old.version().nextRow();
    if (now == null
        || !now.hasOnlyGrownSince(old)
        || now.version().nextRow() - firstRow > MOVED_ROWS_MAX) {
      return false;
    }
    Optional<Built> whole =
        ifMemory(() -> withRowsSince(built, now.version(), firstRow))
            .filter(all -> StoredTables.hasRoomInLog(request, all.loggedBytes()));
    query.budget().releaseAll();
    if (whole.isPresent()) {
      tables.stored.storeUnchecked(request, key, whole.get(), true);
      tables.transactions.renumbered(now, deleted, whole.get().table());
    }
    return whole.isPresent();
  }

  private Built withRowsSince(Built built, Table now, long firstRow) {
    TableValue all = built.table();
    List<byte[]> parts = new ArrayList<>(built.parts());
    for (byte[] part : TableLog.insertions(now.snapshot(), firstRow, query.budget(), () -> {})) {
      all = all.with(all.decode(part));
      parts.add(part);
    }
    return new Built(all, parts);
  }

  /**
   * Compacts a table one row group at a time, as far as memory allows. Used when a full copy of the
   * table would not fit.
   */
  private void relocateSparseGroup(Request request, TableValue table, CommandHandler then) {
    List<RowGroup> groups = table.version().snapshot().groups();
    Optional<RowGroup> sparse =
        groups.stream()
            .limit(Math.max(0, groups.size() - 1))
            .filter(group -> group.live() < group.size() * 0.75)
            .findFirst();
    tables.await(
        request,
        query,
        () ->
            sparse.flatMap(
                group ->
                    ifMemory(
                        () ->
                            table.decode(
                                TableLog.relocation(group, table.schema(), query.budget())))),
        (again, to, part) -> {
          TableValue now = find(again);
          if (part.isPresent()
              && now != null
              && StoredTables.hasRoomInLog(again, part.get().bytes().length)
              && now.hasOnlyGrownSince(table)) {
            relocateSparseGroup(again, tables.stored.append(again, key, now, part.get()), then);
          } else {
            then.handle(again, to);
          }
        });
  }

  /**
   * Runs optional compaction work, returning empty if memory runs out. A lack of memory must not
   * prevent rows from being deleted.
   */
  private static <T> Optional<T> ifMemory(Supplier<T> work) {
    try {
      return Optional.of(work.get());
    } catch (NoMemoryException e) {
      return Optional.empty();
    }
  }
}
