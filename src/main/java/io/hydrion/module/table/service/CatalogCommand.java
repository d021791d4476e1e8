package io.hydrion.module.table.service;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.execution.Request;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.memory.Budget;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.table.catalog.CatalogCall;
import io.hydrion.module.table.catalog.CatalogContents;
import io.hydrion.module.table.catalog.CatalogContents.Attribute;
import io.hydrion.module.table.catalog.CatalogContents.Relation;
import io.hydrion.module.table.catalog.CatalogQuery;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.postgres.TransactionTicket;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.util.Bytes;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/** TABLE.CATALOG, with which the PostgreSQL port queries the system catalogs. */
final class CatalogCommand {
  /** The limit on all arguments together, since the event loop copies them. */
  private static final int REQUEST_BYTES_MAX = 1 << 20;

  private static final int ARGUMENT_BYTES = 32;

  private final ModuleContext context;
  private final TableService tables;

  CatalogCommand(ModuleContext context, TableService tables) {
    this.context = context;
    this.tables = tables;
    context.data().keyspace().keepDirectoryOf(TableValue.TYPE);
  }

  CommandDefinition definition() {
    return CommandDefinition.row(
            "TABLE.CATALOG",
            -2,
            "table",
            "0.1.0",
            CommandFlags.READONLY | CommandFlags.NOSCRIPT | CommandFlags.NO_MULTI)
        .syntax(
            "statement [TRANSACTION ticket] [TYPE oid:integer [TYPE oid:integer ...]] [<VALUE value"
                + " | NULL> [...]] [DESCRIBE] [SET name value [SET name value ...]] [TIMEOUT"
                + " milliseconds]")
        .complexity("O(N) for most statements, N = columns of all tables")
        .syscmd()
        .summary("An internal command that queries the system catalogs of the PostgreSQL port.")
        .run(TableAccess.refusing(this::run));
  }

  private void run(Request request, RespWriter out) {
    Cluster cluster = context.cluster();
    FanOut.Part part = cluster == null ? null : FanOut.part(request, cluster);
    if (part != null) {
      TransactionTicket ticket = part.argc() > 2 ? TableArguments.ticket(request, 2) : null;
      TableListing listing =
          new TableListing(request, cluster, part, ticket, changes(request, ticket).tables());
      reply(
          request,
          out,
          Long.MAX_VALUE,
          (budget, to) -> TableListing.write(listing.list(budget).values(), part.argc() > 1, to));
      return;
    }
    List<String> arguments = arguments(request);
    boolean hasTicket = request.argc() > 3 && request.is(2, "transaction");
    if (hasTicket) {
      arguments.subList(1, 3).clear();
    }
    CatalogCall call = CatalogCall.parse(arguments.iterator());
    TransactionTicket ticket = hasTicket ? TableArguments.ticket(request, 3) : null;
    SqlTransaction.Changes changes = changes(request, ticket);
    TableListing listing = new TableListing(request, cluster, null, ticket, changes.tables());
    String user = new String(Bytes.of(request.session().auth().user()), StandardCharsets.UTF_8);
    List<View> readable =
        tables.views.readable(request, changes.applyTo(tables.stored.views(request))).stream()
            .filter(view -> !view.isNewer())
            .toList();
    Instant now = Instant.ofEpochMilli(request.now());
    List<String> stores = visibleStores(request);
    reply(
        request,
        out,
        call.timeoutMillis(),
        (budget, to) -> {
          CatalogContents contents =
              new CatalogContents(
                  user, now, stores, call.settings(), () -> relations(listing, readable, budget));
          write(new CatalogQuery(call, contents, budget), to);
        });
  }

  /** Of the nodes in a sharded cluster, only one has a transaction's changes. */
  private SqlTransaction.Changes changes(Request request, @Nullable TransactionTicket ticket) {
    SqlTransaction transaction = ticket == null ? null : tables.transactions.find(request, ticket);
    return ticket == null || transaction == null
        ? SqlTransaction.Changes.NONE
        : transaction.changesAt(ticket.step());
  }

  private static List<String> arguments(Request request) {
    List<String> arguments = new ArrayList<>();
    long bytes = 0;
    for (int i = 1; i < request.argc(); i++) {
      bytes += (long) ARGUMENT_BYTES + request.length(i);
      if (bytes > REQUEST_BYTES_MAX) {
        throw TableException.invalid("the catalog query and its parameters are too large");
      }
      request.budget().reserve(2L * (ARGUMENT_BYTES + request.length(i)));
      arguments.add(new String(request.copy(i), StandardCharsets.UTF_8));
    }
    return arguments;
  }

  private static List<String> visibleStores(Request request) {
    IntPredicate isVisible = Authorization.visibleDatabases(request);
    return request.keyspace().stores().withDefault().stream()
        .filter(store -> isVisible.test(store.database()))
        .map(store -> store.definition().name())
        .toList();
  }

  /** Lists the tables and views. A view hides a table of the same name. */
  private static List<Relation> relations(TableListing listing, List<View> views, Budget budget) {
    Map<String, Relation> relations = listing.list(budget);
    for (View view : views) {
      List<Attribute> columns = TableListing.attributes(view.schema(), Set.of());
      budget.reserve(TableListing.ENTRY_BYTES * (1L + columns.size()));
      relations.put(
          view.name(), new Relation(view.name(), view.query(), -1, 0, false, columns, List.of()));
    }
    return List.copyOf(relations.values());
  }

  private void reply(
      Request request, RespWriter out, long timeoutMillis, BiConsumer<Budget, RespWriter> task) {
    Budget budget = context.queries().newBudget();
    long millisMax = request.settings().get(TableModule.TABLE_QUERY_TIMEOUT_MAX);
    budget.setTimeoutNanos(TimeUnit.MILLISECONDS.toNanos(Math.min(timeoutMillis, millisMax)));
    QueryRunner.Task refusing = (query, to) -> TableAccess.refusing(() -> task.accept(budget, to));
    context.queries().replyLater(request, out, budget, QueryRunner.Mode.SERIAL, refusing, () -> {});
  }

  private static void write(CatalogQuery query, RespWriter out) {
    List<String[]> rows = query.run();
    out.array(4);
    writeTexts(query.columnNames().toArray(String[]::new), out);
    writeNumbers(query.columnTypes(), out);
    out.array(rows.size());
    rows.forEach(row -> writeTexts(row, out));
    writeNumbers(query.parameterTypes(), out);
  }

  private static void writeTexts(String[] texts, RespWriter out) {
    out.array(texts.length);
    for (String text : texts) {
      if (text == null) {
        out.nil();
      } else {
        out.bulk(Bytes.utf8(text));
      }
    }
  }

  private static void writeNumbers(List<Integer> numbers, RespWriter out) {
    out.array(numbers.size());
    numbers.forEach(out::integer);
  }
}
