package io.hydrion.module.table.service;

import static java.util.Objects.requireNonNull;

import io.hydrion.execution.Request;
import io.hydrion.module.table.postgres.TransactionTicket;
import io.hydrion.module.table.service.SqlTransaction.Changes;
import io.hydrion.module.table.service.SqlTransaction.ViewDraft;
import io.hydrion.module.table.service.TableChanges.Built;
import io.hydrion.module.table.sql.text.SqlChange.IfExists;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The tables and views of one command in an SQL transaction. A table stays as the command has first
 * looked it up, and its changes go into the transaction. Used by one thread at a time.
 */
final class PrivateTables implements Workspace {
  private final StoredTables stored;
  private final SqlTransaction transaction;
  private final long command;
  private final long nextStep;
  private final Map<ByteKey, Draft> seen = new HashMap<>();
  private Changes changes;

  PrivateTables(StoredTables stored, SqlTransaction transaction, TransactionTicket ticket) {
    this.stored = stored;
    this.transaction = transaction;
    command = transaction.beginCommand(ticket);
    changes = transaction.changesAt(ticket.step());
    nextStep = ticket.step() + 1;
  }

  @Override
  public boolean isShared() {
    return false;
  }

  private static ByteKey name(Request request, int key) {
    return new ByteKey(request.copy(key));
  }

  @Override
  public @Nullable TableValue lookUp(Request request, int key, boolean toChange) {
    ByteKey name = name(request, key);
    Draft draft = draft(request, key, name);
    if (toChange && draft.base() != null) {
      transaction.follow(draft.base());
    } else if (!toChange) {
      transaction.noteRead(name);
    }
    return draft.table();
  }

  private Draft draft(Request request, int key, ByteKey name) {
    return seen.computeIfAbsent(name, any -> current(request, key, name));
  }

  /** Without a snapshot, the changes are moved to the latest version of the table. */
  private Draft current(Request request, int key, ByteKey name) {
    Draft own = changes.tables().get(name);
    if (own != null && (own.isWhole() || transaction.hasSnapshot)) {
      return own;
    } else if (transaction.hasSnapshot) {
      return Draft.of(transaction.inSnapshot(name, () -> stored.lookUp(request, key, false)));
    }
    TableValue latest = stored.lookUp(request, key, false);
    if (own == null || Objects.equals(own.base(), latest)) {
      return own == null ? Draft.of(latest) : own;
    }
    Draft moved = own.rebase(latest, transaction, request.budget());
    transaction.follow(requireNonNull(latest));
    update(changes.with(changes.step(), name, moved));
    return moved;
  }

  private void update(Changes next) {
    transaction.update(command, next);
    changes = next;
  }

  private void change(Request request, int key, UnaryOperator<Draft> change) {
    ByteKey name = name(request, key);
    update(changes.with(nextStep, name, change.apply(draft(request, key, name))));
  }

  @Override
  public void apply(Request request, int key, TableValue table, RowChange change) {
    if (change.hasRead()) {
      transaction.noteRead(name(request, key));
    }
    if (!change.isEmpty()) {
      TableValue latest =
          transaction.hasSnapshot ? TableAccess.find(request, request.writeKey(key)) : null;
      change(request, key, draft -> draft.with(change, latest));
    }
  }

  @Override
  public void store(Request request, int key, Built built, boolean keepsExpiry) {
    change(request, key, draft -> draft.replacedBy(built.table()));
  }

  @Override
  public void drop(Request request, int key) {
    change(request, key, draft -> draft.replacedBy(null));
  }

  @Override
  public void addIndex(Request request, int key, String column) {
    require(request, key, true);
    change(request, key, draft -> draft.withIndex(column));
  }

  // ---- views

  @Override
  public @Nullable View view(Request request, String name) {
    ViewDraft own = changes.views().get(name);
    return own == null ? stored.view(request, name) : own.view();
  }

  @Override
  public List<View> views(Request request) {
    return changes.applyTo(stored.views(request));
  }

  @Override
  public void checkViewChange(Request request) {
    if (stored.hasClusterCatalog(request)) {
      throw TransactionTicket.noViews();
    }
  }

  @Override
  public void setView(
      Request request, RespWriter out, String name, @Nullable View view, IfExists ifExists) {
    if (ifExists == IfExists.FAIL && view(request, name) != null) {
      throw ViewChanges.exists(name);
    }
    ViewDraft own = changes.views().get(name);
    update(
        changes.with(
            nextStep,
            name,
            new ViewDraft(own == null ? stored.view(request, name) : own.base(), view)));
    out.ok();
  }

  @Override
  public @Nullable Boolean hasTable(String name) {
    Draft own = changes.tables().get(new ByteKey(Bytes.utf8(name)));
    return own == null ? null : own.table() != null;
  }
}
