package io.hydrion.module.search.service;

import io.hydrion.cluster.Cluster;
import io.hydrion.cluster.FanOut;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.memory.Budget;
import io.hydrion.module.search.index.IndexSnapshot;
import io.hydrion.module.search.index.SegmentView;
import io.hydrion.module.search.schema.DocumentAnalysis;
import io.hydrion.module.search.schema.DocumentContent;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.Entry;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/**
 * Deletes the documents of an index that is being dropped, a few at a time, so that other commands
 * run in between. The index stays in the catalog until the last one has gone: nobody can create it
 * anew meanwhile, and after a crash the command can be repeated.
 */
final class DocumentRemoval {
  /** The error that queries receive while the index's documents are being deleted. */
  static final String UNDER_WAY = "ERR The index is being dropped";

  /** The option with which a node sends FT.DEL to the owner of a key that a search has found. */
  static final String IF_DOCUMENT = "_ifdocument";

  private static final int KEYS_PER_ROUND = 256;
  private static final long PAUSE_NANOS = 100_000;

  private final Indexes indexes;
  private final Indexes.Registration registration;
  private final LiveIndex live;
  private final Deque<SegmentView> segments;
  private final CommandHandler drop;
  private int document;
  private int rounds;

  private DocumentRemoval(
      Indexes indexes,
      Indexes.Registration registration,
      LiveIndex live,
      IndexSnapshot snapshot,
      CommandHandler drop) {
    this.indexes = indexes;
    this.registration = registration;
    this.drop = drop;
    this.live = live;
    segments = new ArrayDeque<>(snapshot.segments());
  }

  /**
   * Starts deleting an index's documents. The caller holds all shard locks.
   *
   * @param live the index, which must be fully built
   * @param drop the handler that finally removes the index from the catalog and replies
   */
  static void start(
      Request request, RespWriter out, Indexes indexes, LiveIndex live, CommandHandler drop) {
    IndexSnapshot snapshot = live.index().snapshot(false);
    Indexes.Registration suspended = indexes.suspend(live, UNDER_WAY, Long.MAX_VALUE);
    if (suspended == null) {
      throw IndexCatalog.noSuchIndex(live.name());
    }
    DocumentRemoval removal = new DocumentRemoval(indexes, suspended, live, snapshot, drop);
    try {
      removal.round(request, out);
    } finally {
      removal.reopenIfStoppedAfter(0);
    }
  }

  /**
   * Starts deleting an index's documents across the cluster. It repeatedly searches for a page of
   * keys and deletes them, as a client could, until none are left.
   */
  static void startInCluster(
      Request request, QueryRunner queries, Cluster cluster, String index, CommandHandler drop) {
    FanOut fanOut = new FanOut(cluster, request);
    List<byte[]> search =
        Stream.of(
                "FT.SEARCH",
                index,
                "*",
                "NOCONTENT",
                "LIMIT",
                "0",
                "" + KEYS_PER_ROUND,
                "TIMEOUT",
                "0")
            .map(Bytes::of)
            .toList();
    Budget budget = queries.newBudget();
    queries.await(
        request,
        budget,
        QueryRunner.Mode.SERIAL,
        query -> {
          for (boolean hasMore = true; hasMore; budget.releaseAll()) {
            budget.check();
            ResultPage page =
                ResultPage.concat(
                    fanOut.run(search, budget).stream()
                        .map(reply -> ResultPage.of(IndexQueries.rows(reply, budget::reserve), 0))
                        .toList());
            fanOut.runForEach(
                key -> List.of(Bytes.of("FT.DEL"), Bytes.of(index), key, Bytes.of(IF_DOCUMENT)),
                page.rows().stream().map(row -> row[ResultPage.KEY].toBytes()).toList(),
                budget);
            hasMore = page.total() > page.rows().size();
          }
          return drop;
        },
        (later, out, then) -> then.handle(later, out),
        () -> {});
  }

  private void round(Request request, RespWriter out) {
    if (!indexes.has(registration)) {
      throw new CommandError(
          "ERR The index has been changed while its documents were being deleted");
    }
    request.propagation().logOnlyNamed();
    for (long left = request.suspension().mayBlock() ? KEYS_PER_ROUND : Long.MAX_VALUE;
        left > 0 && !segments.isEmpty();
        left--) {
      SegmentView view = segments.getFirst();
      if (view.isLive(document)) {
        delete(request, view.segment().documents().keys().copy(document));
      }
      if (++document == view.size()) {
        segments.removeFirst();
        document = 0;
      }
    }
    if (segments.isEmpty()) {
      request
          .propagation()
          .effect(2)
          .word("FT.DROPINDEX")
          .bytes(Bytes.of(registration.entry().name()));
      drop.handle(request, out);
    } else {
      int next = ++rounds;
      request
          .suspension()
          .awaitToWrite(
              () -> LockSupport.parkNanos(PAUSE_NANOS),
              this::round,
              () -> reopenIfStoppedAfter(next));
    }
  }

  private void delete(Request request, byte[] key) {
    Entry entry = new Entry().key(key, 0, key.length, request.keyspace().seed());
    if (isDocument(request, live, key) && request.db().write(entry)) {
      request.worker().effects().requireRoom(key.length + 64L);
      request.db().delete(entry, "del");
      request.propagation().effect(2).word("DEL").bytes(key);
    }
  }

  /**
   * Whether a key that the index once had still belongs to it. Other clients may have changed the
   * key since. Its shard is locked.
   */
  static boolean isDocument(Request request, LiveIndex live, byte[] key) {
    boolean[] belongs = {false};
    live.read(
        key,
        request.keyspace().shardOfSlot(Slots.of(key, 0, key.length)),
        request.now(),
        content -> belongs[0] = content != null && passesFilter(live, key, content));
    return belongs[0];
  }

  private static boolean passesFilter(LiveIndex live, byte[] key, DocumentContent content) {
    try {
      return live.definition().options().filter() == null
          || DocumentAnalysis.read(live.definition(), key, content, () -> 1) != null;
    } catch (CommandError e) {
      return false; // the index would not take this document either
    }
  }

  /**
   * Rebuilds the index from the remaining documents if a round of deletions has failed or was
   * rejected.
   */
  private void reopenIfStoppedAfter(int round) {
    if (rounds == round) {
      indexes.reopen(registration::equals);
    }
  }
}
