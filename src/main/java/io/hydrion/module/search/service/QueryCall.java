package io.hydrion.module.search.service;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.hydrion.cluster.FanOut;
import io.hydrion.config.Settings;
import io.hydrion.execution.CommandHandler;
import io.hydrion.execution.Request;
import io.hydrion.execution.context.ServerData;
import io.hydrion.execution.context.ServerEnvironment;
import io.hydrion.execution.query.QueryRunner;
import io.hydrion.execution.query.RunningQuery;
import io.hydrion.execution.query.RunningQuery.Place;
import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.module.search.aggregate.StepArguments;
import io.hydrion.module.search.index.DocumentTable;
import io.hydrion.module.search.index.IndexSnapshot;
import io.hydrion.module.search.index.SegmentView;
import io.hydrion.module.search.query.QueryOptions;
import io.hydrion.module.search.query.SearchQuery;
import io.hydrion.module.search.schema.IndexDefinition;
import io.hydrion.module.search.schema.IndexField;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.security.acl.KeyPermission;
import io.hydrion.store.Shard;
import io.hydrion.store.catalog.CatalogEntry;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The context of one search command execution: its timeout, its memory budget and its access to
 * keys. Used by one thread at a time; a cursor carries it from one command to the next.
 */
final class QueryCall {
  static final String TIMED_OUT = "Timeout limit was reached";

  /** The least time that a command gets after its timeout to complete a partial result. */
  private static final long GRACE_MILLIS_MIN = 1000;

  private static final int MATCHES_PER_CLOCK_READ = 64;
  private static final long WAIT_NANOS = 2_000_000;
  private static final int EXPIRED_PER_ROUND = 256;

  final LiveIndex live;
  final IndexDefinition definition;
  final List<String> words;
  final Budget budget;

  /** The keys, and names of dictionaries, that the user may read. */
  final KeyPermission readable;

  private final ServerEnvironment environment;
  private final ServerData data;
  private final int scannedFields;
  private final FanOut.@Nullable Part part;
  private CommandHandler again;
  private RunningQuery query;
  private @Nullable Request nested;
  private @Nullable IndexSnapshot snapshot;

  /** The snapshot that was taken last, until it is closed. */
  private @Nullable IndexSnapshot unclosed;

  private long now;

  /** The index's count of compound writes before the snapshot was taken. */
  private long compoundWrites;

  /** Runs the command again while it holds all shards; null if it already does. */
  private final @Nullable CommandHandler isolated;

  /** The highest schema field number that the command uses, or 0 if it uses none. */
  private int lastField;

  private boolean usesVectors;
  private int commands;
  private boolean allowsPartialResult;
  private boolean isPartial;
  private int matchesRead;

  /**
   * The elapsed time after which a search stops reading matches, and replies with a partial result.
   */
  private long partialAfterNanos = Long.MAX_VALUE;

  /** The command's own TIMEOUT, in ms; -1 if it has none. */
  private long timeoutMillis = -1;

  /**
   * Creates the context for a search command. Call {@link #begin} before using it.
   *
   * @param part the slots that a coordinating node has requested from this node, or null if the
   *     command comes from a client
   * @param again reruns the command if the index is dropped or replaced meanwhile
   * @param isolated reruns the command under the locks of all shards; null if this run has them
   */
  QueryCall(
      ServerEnvironment environment,
      ServerData data,
      LiveIndex live,
      List<String> words,
      KeyPermission readable,
      RunningQuery query,
      FanOut.@Nullable Part part,
      CommandHandler again,
      @Nullable CommandHandler isolated) {
    this.isolated = isolated;
    this.environment = environment;
    this.data = data;
    this.live = live;
    this.words = words;
    this.readable = readable;
    this.query = query;
    this.part = part;
    this.again = again;
    definition = live.definition();
    scannedFields = live.scannedFields();
    budget = query.budget();
  }

  /**
   * Prepares this context for the next command, which is the query itself or a cursor read.
   *
   * @param request used only if the query runs nested, as in a transaction or script
   */
  void begin(RunningQuery next, Request request, long nowMillis, CommandHandler restart) {
    commands++;
    again = restart;
    query = next;
    nested = next.place() == Place.NESTED ? request : null;
    now = nowMillis;
    applyTimeout();
  }

  /**
   * Applies the query timeout to the budget. A query on an event loop has a work limit instead of a
   * timeout.
   */
  private void applyTimeout() {
    long millis = timeoutMillis >= 0 ? timeoutMillis : settings().get(SearchModule.SEARCH_TIMEOUT);
    boolean isOff = millis == 0 || place() == Place.EVENT_LOOP;
    long nanos = isOff ? Long.MAX_VALUE : MILLISECONDS.toNanos(millis);
    long graceNanos =
        allowsPartialResult ? Math.max(nanos, MILLISECONDS.toNanos(GRACE_MILLIS_MIN)) : 0;
    partialAfterNanos = allowsPartialResult ? nanos : Long.MAX_VALUE;
    budget.setTimeoutNanos(nanos + Math.min(graceNanos, Long.MAX_VALUE - nanos));
  }

  RunningQuery query() {
    return query;
  }

  private Place place() {
    return query.place();
  }

  /**
   * Throws a wrong-arity error unless the command has exactly {@code count} arguments, including
   * its name.
   */
  void requireArgumentCount(int count) {
    if (words.size() != count) {
      throw new CommandError(Errors.wrongArity(Bytes.lower(words.getFirst())));
    }
  }

  /** Reads TIMEOUT, if that is the next option. */
  boolean parseTimeout(StepArguments in) {
    boolean follows = in.accept("TIMEOUT");
    if (follows) {
      timeoutMillis = in.count("TIMEOUT");
      applyTimeout();
    }
    return follows;
  }

  Settings settings() {
    return environment.settings();
  }

  List<CatalogEntry> catalog() {
    return data.keyspace().catalog().entries();
  }

  QueryOptions newOptions(int dialectMin) {
    return new QueryOptions(
        Math.max(dialectMin, settings().get(SearchModule.SEARCH_DEFAULT_DIALECT)),
        settings().get(SearchModule.SEARCH_MIN_PREFIX),
        settings().get(SearchModule.SEARCH_MAX_PREFIX_EXPANSIONS));
  }

  /** Returns the time in milliseconds against which this query checks key expiry. */
  long now() {
    return now;
  }

  long nanos() {
    return environment.clock().nanos();
  }

  RandomGenerator random() {
    return environment.random();
  }

  double elapsedMillis() {
    return (double) budget.elapsedNanos() / 1e6;
  }

  /** Returns whether this node is responsible for a document's hash slot in this query. */
  boolean includes(DocumentTable documents, int document) {
    return part == null || part.contains(documents.slot(document));
  }

  /** Whether a coordinator will merge the result with those of other nodes. */
  boolean isPart() {
    return part != null;
  }

  // ---- time

  /** Lets a timeout cut the result short instead of failing, if the configuration asks for that. */
  void allowPartialResult() {
    if (settings().get(SearchModule.SEARCH_ON_TIMEOUT).equals("return")) {
      allowsPartialResult = true;
      applyTimeout();
    }
  }

  /**
   * Counts matches read, and returns whether the timeout allows reading more. If not, marks the
   * result as partial.
   */
  boolean hasTimeAfter(int matches) {
    if (partialAfterNanos != Long.MAX_VALUE && (matchesRead += matches) >= MATCHES_PER_CLOCK_READ) {
      matchesRead = 0;
      isPartial |= budget.elapsedNanos() > partialAfterNanos;
    }
    return !isPartial;
  }

  /**
   * Marks the result as partial because a cluster shard timed out, or throws if partial results are
   * not allowed.
   */
  void acceptPartialResult() {
    if (!allowsPartialResult) {
      throw new CommandError(TIMED_OUT);
    }
    isPartial = true;
  }

  boolean isPartial() {
    return isPartial;
  }

  /** The warnings for a reply in RESP3. */
  List<String> warnings() {
    return isPartial ? List.of(TIMED_OUT) : List.of();
  }

  /**
   * Runs a task that waits for the index or for other nodes. The wait counts against an explicit
   * TIMEOUT, but not against the default timeout.
   */
  void prepare(Runnable step) {
    if (timeoutMillis >= 0) {
      step.run();
    } else {
      budget.runUntimed(step);
      applyTimeout();
    }
  }

  /**
   * Returns the exception that aborts a query that would block an event loop, so that it restarts
   * on a background thread.
   */
  private static BudgetException wouldWait() {
    return BudgetException.tooManySteps();
  }

  // ---- the index and its keys

  /** Records that the command uses a schema field. Must be called before {@link #snapshot}. */
  void use(int field) {
    lastField = Math.max(lastField, field);
  }

  /** Records the fields that a query searches. Must be called before {@link #snapshot}. */
  void use(SearchQuery search) {
    use(search.lastField(definition));
    usesVectors |= search.usesVectors();
  }

  /** Whether a field has been read from every document of the snapshot. */
  boolean isScanned(IndexField field) {
    return field.number() < scannedFields;
  }

  /** Whether a cursor is being continued, so that the snapshot is older than the command. */
  boolean isResumed() {
    return commands > 1;
  }

  /**
   * Waits until the fields that the command uses are indexed for all keys. Inside a transaction,
   * the calling thread finishes the scan itself.
   */
  private void awaitBuild() {
    while (true) {
      IndexScan scan = live.scan();
      if (scan == null || lastField < scan.readyFields()) {
        return;
      }
      requireOpen();
      if (place() == Place.EVENT_LOOP) {
        throw wouldWait();
      } else if (isolated == null) {
        throw new QueryRunner.Restart(again); // the build needs the locks
      } else if (place() == Place.BACKGROUND) {
        LockSupport.parkNanos(WAIT_NANOS);
      } else if (!IndexUpkeep.mayGrow(data, live)) {
        throw NoMemoryException.forData(0);
      } else {
        Shard shard = scan.nextShard();
        if (shard != null) {
          underLock(shard.firstSlot(), locked -> scan.step(locked, now));
        }
      }
      budget.check();
    }
  }

  /**
   * Waits for the index build, and returns a snapshot without expired documents. The same snapshot
   * is used for the whole query.
   */
  IndexSnapshot snapshot() {
    if (snapshot == null) {
      prepare(this::awaitBuild);
      snapshotSoFar();
      live.index().requireComplete();
    }
    return snapshotSoFar();
  }

  /** Returns the query's index snapshot, without waiting for a running index build to finish. */
  IndexSnapshot snapshotSoFar() {
    if (snapshot == null) {
      prepare(this::takeSnapshot);
    }
    return requireNonNull(snapshot);
  }

  /** Returns the number of documents in the snapshot for which this node is responsible. */
  long documentCount() {
    if (!isPart()) {
      return snapshotSoFar().count();
    }
    long count = 0;
    for (SegmentView view : snapshotSoFar().segments()) {
      budget.spend(view.size() / 4);
      for (int document = 0; document < view.size(); document++) {
        count += view.isLive(document) && includes(view.segment().documents(), document) ? 1 : 0;
      }
    }
    return count;
  }

  private void takeSnapshot() {
    now = place() == Place.BACKGROUND ? environment.clock().millis() : now;
    while (true) {
      IndexSnapshot taken = isolatedSnapshot();
      requireOpen();
      List<byte[]> expired = taken.expired(now, EXPIRED_PER_ROUND);
      if (expired.isEmpty()) {
        snapshot = taken;
        return;
      }
      for (byte[] key : expired) {
        budget.spend(1000);
        underLock(Slots.of(key, 0, key.length), shard -> live.update(key, shard, now));
      }
      live.upkeep.isWritten = true;
    }
  }

  /**
   * Takes an index snapshot that contains either all or none of the changes of each transaction,
   * script and multi-key command.
   */
  private IndexSnapshot isolatedSnapshot() {
    for (boolean locksAll = false; ; locksAll = !locksAll) {
      long writes = live.compoundWrites();
      long shards = locksAll ? data.keyspace().allShards() : live.compoundShards();
      Runnable take =
          () -> {
            releaseVectors();
            unclosed = live.index().snapshot(usesVectors);
            // Mark the transactions in the locked shards as finished, unless this query runs inside
            // one that is still open.
            live.endCompoundWrites(nested == null ? shards : 0);
          };
      if (data.keyspace().tryUnderLocks(shards, take)) {
        if (locksAll || live.compoundWrites() == writes) {
          compoundWrites = writes;
          return requireNonNull(unclosed);
        }
      } else if (place() == Place.EVENT_LOOP) {
        throw wouldWait();
      } else {
        budget.check();
        LockSupport.parkNanos(WAIT_NANOS); // let other threads use the shard locks first
      }
    }
  }

  /**
   * Closes the snapshot at the end of a command. A cursor needs only its segments afterwards,
   * because vector searches run before the first row.
   */
  void releaseVectors() {
    if (unclosed != null) {
      unclosed.close();
      unclosed = null;
    }
  }

  /**
   * Returns the heap bytes of segments that the index has dropped, but that this query's snapshot
   * still retains.
   */
  long retiredBytes() {
    return snapshot == null ? 0 : snapshot.retiredBytes();
  }

  /**
   * Starts the query over if a transaction may have changed a key that it is about to read. The
   * later pages of a cursor are newer than its snapshot in any case. The key's lock is held.
   */
  void requireIsolation(byte[] key) {
    if (isolated != null
        && place() != Place.NESTED
        && !isResumed()
        && live.mayHaveCompoundWrite(key, compoundWrites)) {
      throw new QueryRunner.Restart(isolated);
    }
  }

  void requireOpen() {
    if (live.index().isClosed()) {
      throw new QueryRunner.Restart(again);
    }
  }

  /** Runs a short task under the lock of a slot's shard. */
  void underLock(int slot, Consumer<Shard> task) {
    Shard shard = data.keyspace().shardOfSlot(slot);
    if (nested != null && nested.isNested()) {
      // Inside a transaction, keep the shard locked until the transaction ends.
      nested.locks().beginStep(shard.index());
    }
    if (place() != Place.EVENT_LOOP) {
      data.keyspace().underLock(slot, () -> task.accept(shard));
    } else if (!data.keyspace().tryUnderLocks(1L << shard.index(), () -> task.accept(shard))) {
      throw wouldWait();
    }
  }
}
