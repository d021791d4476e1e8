package io.hydrion.module.table.service;

import static java.util.Objects.requireNonNull;

import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.module.table.KeyLookup;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.module.table.format.TableLog.Definition;
import io.hydrion.module.table.format.TableLog.Part;
import io.hydrion.module.table.postgres.TransactionTicket;
import io.hydrion.module.table.service.SqlTransaction.Changes;
import io.hydrion.module.table.service.SqlTransaction.ViewDraft;
import io.hydrion.module.table.service.TableChanges.Built;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.Entry;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.ByteKey;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongPredicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One run of TABLE.COMMIT. A query thread encodes the net change of each table. Under the locks,
 * all of them are then validated before the first is stored, and they become one record of the log.
 */
final class Commit {
  /** A changed table, with the index of its key's argument. */
  private record Target(int key, Draft draft) {}

  /** The encoded change of a table. */
  private interface Prepared {
    /**
     * Fails if the change conflicts with the stored table. Returns false if it must be encoded
     * again.
     */
    boolean validate(Request request);

    /**
     * Builds the table's next version, and returns the step that stores it, which cannot be
     * refused.
     */
    Write build(Request request);
  }

  private record Write(long loggedBytes, Runnable store) {}

  private final TableService tables;
  private final StoredTables stored;
  private final TransactionTicket ticket;
  private final SqlTransaction transaction;
  private final boolean isSerializable;
  private final List<Target> targets = new ArrayList<>();
  private final Map<String, ViewDraft> views;
  private final Query query;

  Commit(TableService tables, Request request, TransactionTicket ticket, boolean isSerializable) {
    this.tables = tables;
    this.ticket = ticket;
    this.isSerializable = isSerializable;
    stored = tables.stored;
    transaction = tables.transactions.require(request, ticket);
    transaction.beginCommand(ticket);
    Changes changes = transaction.changesAt(ticket.step());
    Map<ByteKey, Draft> left = new HashMap<>(changes.tables());
    for (int key = 2; key < 2 + request.longAt(1); key++) {
      Draft draft = left.remove(new ByteKey(request.copy(key)));
      if (draft != null && (draft.base() != null || draft.table() != null)) {
        targets.add(new Target(key, draft));
      }
    }
    views = changes.views();
    if (!left.isEmpty() || !(views.isEmpty() || request.hasFlag(CommandFlags.ALL_SHARDS))) {
      throw TableException.invalid(
          "a commit needs the keys of all changed tables, and VIEWS for views");
    }
    views.keySet().forEach(name -> TableAccess.require(Authorization.keys(request, true), name));
    query = tables.query(TableChanges.MILLIS_MAX);
  }

  void start(Request request) {
    compact(request, 0);
  }

  /** Compacts the tables from one on that need it, as an UPDATE outside of a transaction would. */
  private void compact(Request request, int first) {
    for (int i = first; i < targets.size(); i++) {
      Target target = targets.get(i);
      TableValue table = find(request, target);
      if (target.draft.hasRead() && table != null && table.version().isLoose()) {
        int next = i + 1;
        new Compaction(tables, target.key, query)
            .run(request, table, (again, out) -> compact(again, next));
        return;
      }
    }
    prepare(request);
  }

  /** Returns the stored table, or null. A key that has got another type is a conflict. */
  private @Nullable TableValue find(Request request, Target target) {
    Entry entry = request.writeKey(target.key);
    TableValue table = TableAccess.find(request, entry);
    if (table == null && entry.exists()) {
      throw Draft.conflict();
    }
    return table;
  }

  private void prepare(Request request) {
    List<Supplier<Prepared>> work = new ArrayList<>();
    for (Target target : targets) {
      TableValue table = find(request, target);
      work.add(() -> target.draft.isWhole() ? new Replacement(target) : new Update(target, table));
    }
    tables.await(request, query, () -> work.stream().map(Supplier::get).toList(), this::finish);
  }

  private void finish(Request request, RespWriter out, List<Prepared> prepared) {
    if (isSerializable) {
      transaction.checkReadsUnchanged();
    }
    views.forEach(
        (name, draft) -> {
          if (!Objects.equals(stored.view(request, name), draft.base())) {
            throw Draft.conflict();
          }
        });
    if (!prepared.stream().allMatch(each -> each.validate(request))) {
      prepare(request);
      return;
    }
    List<Write> writes = prepared.stream().map(each -> each.build(request)).toList();
    StoredTables.requireRoomInLog(request, writes.stream().mapToLong(Write::loggedBytes).sum());
    request.propagation().logOnlyNamed();
    if (!views.isEmpty()) {
      storeViews(request, out); // first, since the catalog has limits of its own
    }
    writes.forEach(write -> write.store.run());
    tables.transactions.end(request, ticket);
    out.ok();
  }

  private void storeViews(Request request, RespWriter out) {
    tables.catalog.apply(
        request,
        out,
        entries -> {
          List<CatalogEntry> next = new ArrayList<>(entries);
          for (ViewDraft draft : views.values()) {
            Stream.ofNullable(draft.base()).map(View::entry).forEach(next::remove);
            Stream.ofNullable(draft.view()).map(View::entry).forEach(next::add);
          }
          return next;
        },
        noReply -> {});
    views.forEach((name, draft) -> ViewChanges.log(request, name, draft.view()));
  }

  /** A table that has been created, replaced or dropped. It conflicts with any other change. */
  private final class Replacement implements Prepared {
    private final Target target;
    private final @Nullable Built built;

    Replacement(Target target) {
      this.target = target;
      TableValue table = target.draft.table();
      built =
          table == null
              ? null
              : Built.of(
                  target.draft.definition(table.version()),
                  List.of(TableLog.change(new long[0], table.version().snapshot(), query.budget())),
                  query::check);
    }

    @Override
    public boolean validate(Request request) {
      boolean isHidden =
          built != null
              && stored.isView(request, target.key)
              && !views.containsKey(TableArguments.tableName(request, target.key));
      if (isHidden || !Objects.equals(find(request, target), target.draft.base())) {
        throw Draft.conflict();
      }
      return true;
    }

    @Override
    public Write build(Request request) {
      Built table = built;
      if (table == null) {
        return new Write(0, () -> stored.drop(request, target.key));
      }
      stored.checkFormat(table.table().schema());
      StoredTables.checkSize(request, table.table().bytes());
      return new Write(
          table.loggedBytes(), () -> stored.storeUnchecked(request, target.key, table, false));
    }
  }

  /**
   * A table whose rows have changed. It conflicts with the deletion or update of a row that it
   * deletes.
   */
  private final class Update implements Prepared {
    private final Target target;
    private final long numbering;
    private final long[] deleted;
    private final Part part;

    Update(Target target, @Nullable TableValue table) {
      this.target = target;
      deleted = target.draft.deletedIn(table, transaction, query.budget());
      numbering = requireNonNull(table).numbering();
      part = table.decode(TableLog.change(deleted, target.draft.inserted(), query.budget()));
    }

    @Override
    public boolean validate(Request request) {
      TableValue table = find(request, target);
      if (table != null && deleted.length > 0 && table.numbering() != numbering) {
        return false;
      }
      target.draft.checkApplicable(table, deleted);
      LongPredicate stays = row -> Arrays.binarySearch(deleted, row) < 0;
      target.draft.checkKeys(
          () ->
              KeyLookup.checkAgainst(
                  target.draft.inserted(), 0, requireNonNull(table).version(), stays));
      return true;
    }

    @Override
    public Write build(Request request) {
      TableValue before = requireNonNull(find(request, target));
      TableValue after = before.with(part);
      List<byte[]> parts = new ArrayList<>(List.of(part.bytes()));
      Definition definition = target.draft.definition(before.version());
      if (!definition.indexed().equals(before.version().indexed())) {
        parts.add(TableLog.definition(definition));
        after = after.with(after.decode(parts.getLast()));
      }
      if (parts.size() > 1 || target.draft.inserted().rows() > 0) {
        StoredTables.checkSize(request, after.bytes());
      }
      TableValue next = after;
      return new Write(
          parts.stream().mapToLong(each -> each.length).sum(),
          () -> stored.append(request, target.key, next, parts));
    }
  }
}
