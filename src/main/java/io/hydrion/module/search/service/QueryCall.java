package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;

import io.hydrion.cluster.FanOut;
import io.hydrion.config.Settings;
import io.hydrion.execution.Request;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.search.aggregate.StepArguments;
import io.hydrion.module.search.index.DocumentTable;
import io.hydrion.module.search.index.IndexSnapshot;
import io.hydrion.module.search.query.QueryOptions;
import io.hydrion.module.search.query.QueryWork;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.store.Shard;
import io.hydrion.util.Slots;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * One run of a command that reads an index: its time, its memory, and its way to the keys. Used by
 * one thread at a time; a cursor takes it from one command to the next.
 */
final class QueryCall implements AutoCloseable {
  /** Ends a run that has to begin anew. It has no stack trace. */
  static final class Restart extends RuntimeException {
    private static final long serialVersionUID = 1;

    /**
     * True if the index has been dropped or replaced; false if it is too long for an event loop.
     */
    final boolean needsNewIndex;

    private Restart(boolean needsNewIndex) {
      super(null, null, false, false);
      this.needsNewIndex = needsNewIndex;
    }

    static Restart inBackground() {
      return new Restart(false);
    }

    static Restart withNewIndex() {
      return new Restart(true);
    }
  }

  /** Where a query runs. */
  enum Place {
    /** On its client's event loop, where it gives up rather than wait or work for long. */
    EVENT_LOOP,
    /** On a thread of its own, while only its client waits. */
    BACKGROUND,
    /** In a transaction or script, which holds locks and cannot wait. */
    NESTED
  }

  /** How much an event loop works on a query: about half a millisecond. */
  private static final long EVENT_LOOP_UNITS = 50_000;

  private static final long EVENT_LOOP_LOCK_NANOS = 50_000;
  private static final long WAIT_NANOS = 2_000_000;
  private static final int EXPIRED_PER_ROUND = 256;

  final LiveIndex live;
  final IndexDefinition definition;
  final List<String> words;
  final QueryWork work;

  private final ServerContext server;
  private final Semaphore turns;
  private final FanOut.@Nullable Part part;
  private Place place = Place.BACKGROUND;
  private @Nullable Request nested;
  private @Nullable Session session;
  private @Nullable IndexSnapshot snapshot;
  private long now;
  private long beganNanos;

  /** The command's own TIMEOUT, in ms; -1 if it has none. */
  private long timeoutMillis = -1;

  private boolean isPreparing;
  private boolean hasTurn;
  private boolean isLocking;

  /**
   * Prepares a run, which must {@link #begin}, and be closed.
   *
   * @param turns limits how many queries work in the background at once
   * @param part what a coordinator asks of this node; null if a client asks
   */
  QueryCall(
      ServerContext server,
      LiveIndex live,
      List<String> words,
      Semaphore turns,
      FanOut.@Nullable Part part) {
    this.server = server;
    this.live = live;
    this.words = words;
    this.turns = turns;
    this.part = part;
    definition = live.definition();
    work =
        new QueryWork(server.budget().work().reservation(MemoryBudget.Part.QUERIES), this::check);
  }

  /** Starts the clock for a command. */
  void begin(Request request, Place where) {
    place = where;
    nested = where == Place.NESTED ? request : null;
    session = request.session();
    now = request.now();
    beganNanos = server.clock().nanos();
  }

  /** Stops the clock until the next command begins, and keeps the memory. */
  void pause() {
    nested = null;
    session = null;
  }

  /** Fails unless the command has exactly so many words. */
  void requireWords(int count) {
    if (words.size() != count) {
      throw new CommandError(Errors.wrongArity(words.getFirst().toLowerCase(Locale.ROOT)));
    }
  }

  /** Reads TIMEOUT, if that is the next option. */
  boolean parseTimeout(StepArguments in) {
    boolean follows = in.accept("TIMEOUT");
    if (follows) {
      timeoutMillis = in.count("TIMEOUT");
    }
    return follows;
  }

  Settings settings() {
    return server.settings();
  }

  QueryOptions newOptions(int dialectMin) {
    return new QueryOptions(
        Math.max(dialectMin, settings().get(SearchModule.SEARCH_DEFAULT_DIALECT)),
        settings().get(SearchModule.SEARCH_MIN_PREFIX),
        settings().get(SearchModule.SEARCH_MAX_PREFIX_EXPANSIONS));
  }

  /** The time by which keys count as expired, in ms. */
  long now() {
    return now;
  }

  long nanos() {
    return server.clock().nanos();
  }

  RandomGenerator random() {
    return server.random();
  }

  double elapsedMillis() {
    return (double) (server.clock().nanos() - beganNanos) / 1e6;
  }

  /** Whether this node answers for a document's slot. */
  boolean includes(DocumentTable documents, int document) {
    return part == null || part.contains(documents.slot(document));
  }

  /** Whether another node may have a document too. */
  boolean isShared(DocumentTable documents, int document) {
    return part != null && part.isMoving(documents.slot(document));
  }

  /** Whether a coordinator will merge the result with those of other nodes. */
  boolean isPart() {
    return part != null;
  }

  // ---- time

  private void check(long units) {
    if (session == null) {
      return;
    } else if (place == Place.EVENT_LOOP) {
      if (units > EVENT_LOOP_UNITS) {
        throw Restart.inBackground();
      }
      return;
    }
    checkTime();
    if (place == Place.BACKGROUND && !isLocking) {
      Thread.yield(); // a virtual thread keeps its carrier otherwise
    }
  }

  /** The default timeout is for the query itself, not for what it waits for. */
  void checkTime() {
    long limit =
        timeoutMillis >= 0
            ? timeoutMillis
            : isPreparing ? 0 : settings().get(SearchModule.SEARCH_TIMEOUT);
    if (limit > 0 && elapsedMillis() > (double) limit) {
      throw new CommandError("Timeout limit was reached");
    } else if (place == Place.BACKGROUND
        && (Thread.currentThread().isInterrupted() || requireNonNull(session).isClosing())) {
      throw new CommandError(Errors.INTERRUPTED);
    }
  }

  /** Runs something that the query has to wait for. */
  void prepare(Runnable step) {
    isPreparing = true;
    step.run();
    isPreparing = false;
    if (timeoutMillis < 0) {
      beganNanos = server.clock().nanos();
    }
  }

  /** In the background, waits until few enough other queries are working. */
  void takeTurn() {
    if (place == Place.BACKGROUND && !hasTurn) {
      prepare(
          () -> {
            try {
              turns.acquire();
              hasTurn = true;
            } catch (InterruptedException e) {
              Thread.currentThread().interrupt();
            }
            checkTime();
          });
    }
  }

  // ---- the index and its keys

  /** Waits until the index has all keys. Within a transaction, it does the rest of the work. */
  void awaitBuild() {
    while (live.scan() instanceof IndexScan scan) {
      requireOpen();
      if (place == Place.EVENT_LOOP) {
        throw Restart.inBackground();
      } else if (place == Place.BACKGROUND) {
        LockSupport.parkNanos(WAIT_NANOS);
      } else if (!IndexUpkeep.mayGrow(server)) {
        throw NoMemoryException.forData(0);
      } else if (scan.nextShard() instanceof Shard shard) {
        underLock(shard.firstSlot(), locked -> scan.step(locked, now));
      }
      checkTime();
    }
  }

  /** All documents, without what has expired; the same for the whole run. */
  IndexSnapshot snapshot() {
    if (snapshot == null) {
      prepare(this::awaitBuild);
      takeTurn();
    }
    return snapshotSoFar();
  }

  /** The same without waiting for a build. */
  IndexSnapshot snapshotSoFar() {
    if (snapshot == null) {
      prepare(this::takeSnapshot);
    }
    return requireNonNull(snapshot);
  }

  private void takeSnapshot() {
    now = place == Place.BACKGROUND ? server.clock().millis() : now;
    while (true) {
      IndexSnapshot taken = isolatedSnapshot();
      requireOpen();
      List<byte[]> expired = taken.expired(now, EXPIRED_PER_ROUND);
      if (expired.isEmpty()) {
        snapshot = taken;
        return;
      }
      for (byte[] key : expired) {
        work.spend(1000);
        underLock(Slots.of(key, 0, key.length), shard -> live.update(key, shard, now));
      }
      live.upkeep.isWritten = true;
    }
  }

  /** One that has all or nothing of each transaction, script and command with several keys. */
  private IndexSnapshot isolatedSnapshot() {
    for (boolean locksAll = false; ; locksAll = !locksAll) {
      long writes = live.compoundWrites();
      long shards = locksAll ? server.keyspace().allShards() : live.compoundShards();
      IndexSnapshot[] taken = {null};
      Runnable take =
          () -> {
            taken[0] = live.index().snapshot();
            live.endCompoundWrites(nested == null ? shards : 0); // its own transaction goes on
          };
      if (nested != null && nested.isNested()) {
        nested.worker().locks().holdMore(shards);
      }
      long waitNanos = place == Place.EVENT_LOOP ? EVENT_LOOP_LOCK_NANOS : WAIT_NANOS;
      if (server.keyspace().tryUnderLocks(shards, waitNanos, take)) {
        if (locksAll || live.compoundWrites() == writes) {
          return requireNonNull(taken[0]);
        }
      } else if (place == Place.EVENT_LOOP) {
        throw Restart.inBackground();
      } else {
        checkTime();
        LockSupport.parkNanos(WAIT_NANOS); // others need the locks that it has held meanwhile
      }
    }
  }

  /** The heap that only this still holds of its snapshot, in bytes. */
  long retiredBytes() {
    return snapshot == null ? 0 : snapshot.retiredBytes();
  }

  void requireOpen() {
    if (live.index().isClosed()) {
      throw Restart.withNewIndex();
    }
  }

  /** Runs a brief task under the lock of a slot's shard. */
  void underLock(int slot, Consumer<Shard> task) {
    Shard shard = server.keyspace().shardOfSlot(slot);
    if (nested != null && nested.isNested()) {
      nested.beginStep(shard.index()); // the lock stays until the transaction ends
    }
    isLocking = true;
    try {
      if (place != Place.EVENT_LOOP) {
        server.keyspace().underLock(slot, () -> task.accept(shard));
      } else if (!server
          .keyspace()
          .tryUnderLocks(1L << shard.index(), EVENT_LOOP_LOCK_NANOS, () -> task.accept(shard))) {
        throw Restart.inBackground();
      }
    } finally {
      isLocking = false;
    }
  }

  // ---- the end

  /** Lets the next query work. */
  void endTurn() {
    if (hasTurn) {
      hasTurn = false;
      turns.release();
    }
  }

  @Override
  public void close() {
    endTurn();
    work.close();
  }
}
