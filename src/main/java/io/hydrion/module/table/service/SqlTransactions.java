package io.hydrion.module.table.service;

import static java.util.Objects.requireNonNull;

import io.hydrion.execution.Request;
import io.hydrion.execution.query.Cursors;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.memory.Budget;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.postgres.TransactionTicket;
import io.hydrion.store.Entry;
import io.hydrion.util.ByteKey;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The open SQL transactions of a server. They are kept with the cursors, and so end like those when
 * others need their memory. Thread-safe.
 */
final class SqlTransactions {
  /** A node does not learn that the client of another node has left, so it waits only this long. */
  private static final long FORWARDED_IDLE_MILLIS = 600_000;

  private record Scope(int database) {}

  private final QueryRunner runner;

  /**
   * All transactions. That of a client of this node is found by its session, and replaces the
   * previous one.
   */
  private final Map<Object, SqlTransaction> open = new ConcurrentHashMap<>();

  private final Set<SqlTransaction> withSnapshot = ConcurrentHashMap.newKeySet();

  SqlTransactions(QueryRunner runner) {
    this.runner = runner;
  }

  /** Returns the client's transaction with a ticket, or null. */
  @Nullable SqlTransaction find(Request request, TransactionTicket ticket) {
    return runner
        .cursors()
        .use(
            new Scope(request.db().index()),
            ticket.id(),
            request.session().auth().user(),
            SqlTransaction.class);
  }

  /** Returns the transaction of a ticket. One without a snapshot begins with its first change. */
  SqlTransaction require(Request request, TransactionTicket ticket) {
    SqlTransaction transaction = find(request, ticket);
    if (transaction == null && (ticket.step() > 0 || ticket.hasSnapshot())) {
      throw SqlTransaction.lost();
    }
    return transaction == null ? begin(request, ticket) : transaction;
  }

  /** Begins a transaction. For a snapshot, all shards must be locked. */
  SqlTransaction begin(Request request, TransactionTicket ticket) {
    Budget budget = runner.newBudget();
    SqlTransaction transaction =
        new SqlTransaction(request, ticket.hasSnapshot(), budget, this::forget);
    long idleMillis = transaction.client == null ? FORWARDED_IDLE_MILLIS : Long.MAX_VALUE;
    String user = request.session().auth().user();
    if (!runner
        .cursors()
        .keep(
            new Scope(transaction.database), ticket.id(), transaction, idleMillis, user, budget)) {
      throw SqlTransaction.lost();
    }
    SqlTransaction previous = open.put(keyOf(transaction), transaction);
    if (previous != null) {
      previous.closed();
    }
    if (transaction.hasSnapshot) {
      withSnapshot.add(transaction);
    }
    if (!transaction.isValid()) { // its client may have left meanwhile
      forget(transaction);
    }
    return transaction;
  }

  private static Object keyOf(SqlTransaction transaction) {
    return Objects.requireNonNullElse(transaction.client, transaction);
  }

  private void forget(SqlTransaction transaction) {
    open.remove(keyOf(transaction), transaction);
    withSnapshot.remove(transaction);
  }

  /** Ends the client's transaction with a ticket, if there is one. */
  void end(Request request, TransactionTicket ticket) {
    Cursors.Taken<SqlTransaction> taken =
        runner
            .cursors()
            .take(
                new Scope(request.db().index()),
                ticket.id(),
                request.session().auth().user(),
                SqlTransaction.class);
    if (taken != null) {
      taken.cursor().closed();
      taken.budget().releaseAll();
    }
  }

  /**
   * Lets each snapshot keep a table that is about to change. A new table has no rows there.
   *
   * @param entry has been looked up
   * @param next null if the table is dropped
   */
  void beforeChange(Request request, Entry entry, @Nullable TableValue next) {
    if (withSnapshot.isEmpty()) {
      return;
    }
    ByteKey key = new ByteKey(entry.copyKey());
    TableValue old =
        Objects.requireNonNullElseGet(
            TableAccess.find(request, entry),
            () -> new TableValue(Table.empty(requireNonNull(next).schema())));
    for (SqlTransaction transaction : withSnapshot) {
      if (transaction.database == request.db().index()) {
        transaction.keep(key, old);
      }
    }
  }

  /**
   * Tells the transactions that a table has been compacted, so that they still find their rows.
   *
   * @param deleted the rows that were deleted in the same step, in ascending order
   */
  void renumbered(TableValue before, long[] deleted, TableValue after) {
    AtomicReference<@Nullable TableSnapshot> kept = new AtomicReference<>();
    Supplier<TableSnapshot> once =
        () ->
            requireNonNull(
                kept.updateAndGet(
                    known ->
                        known != null
                            ? known
                            : before.version().snapshot().withoutValues().without(deleted)));
    open.values().forEach(transaction -> transaction.renumbered(before, once, after));
  }
}
