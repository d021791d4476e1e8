package io.hydrion.module.event.store;

import io.hydrion.memory.BufferPool;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.index.EventIndex;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.DiskReserve;
import io.hydrion.module.event.segment.EventCopies;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.segment.EventRecord.Kind;
import io.hydrion.module.event.segment.EventSegment;
import io.hydrion.module.event.segment.EventSegments;
import io.hydrion.module.event.segment.OpenFiles;
import io.hydrion.module.event.segment.RecordCursor;
import io.hydrion.module.event.segment.SegmentWriter;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Appends events: the one place where their order, versions and ids are decided. Any thread
 * submits; one thread at a time {@linkplain #runOnce writes a batch}.
 */
final class Appender {
  /*
   * Each batch takes the submitted requests, accepts or rejects each one, and collects the records
   * of the accepted ones. These are written together, synced if appends wait for a sync, and only
   * then made visible to readers. Requests that arrive meanwhile go into the next batch, so many
   * appends share one sync.
   *
   * An event is indexed as soon as it is accepted, so that later requests in the same batch see it.
   * If the batch can't be written, these index entries are rolled back.
   *
   * The events of one append are taken together, so they are in one write. All but the last are
   * marked as continued, by which an append that a crash has cut short is found and removed.
   */

  /** The maximum bytes of queued appends. Beyond this, new ones fail as BUSY. */
  private static final long WAITING_MAX = 64L << 20;

  /** The approximate limits on bytes and requests per write batch. */
  private static final int BATCH = 1 << 20;

  private static final int REQUESTS_MAX = 1 << 14;

  /**
   * The maximum distance of a restored record's position from its segment's first position, since
   * relative positions are stored as ints.
   */
  private static final int SPAN_MAX = 1 << 29;

  /**
   * A batch and a segment end after this many positions, so that they stay within {@link
   * #SPAN_MAX}. Only the copy of a scavenged store, which skips positions, has so many.
   */
  private static final int SPAN = 1 << 26;

  /** How often a disk that has refused a write is tried again. */
  private static final long PROBE_NANOS = 1_000_000_000;

  private final EventIndex index;
  private final EventSegments segments;
  private final SegmentWriter writer;
  private final DiskReserve reserve;
  private final SyncSchedule syncs;
  private final Clock clock;
  private final boolean isSyncedEach;
  private final EventStoreThreads threads;
  private final Subscriptions subscriptions;

  /** Held by the thread that is processing a batch of appends. */
  private final ReentrantLock batchLock = new ReentrantLock();

  private final Queue<AppendRequest> queue = new ConcurrentLinkedQueue<>();
  private final AtomicLong waiting = new AtomicLong();
  private final AtomicLong batchNumber = new AtomicLong(1);

  /** The number of batches whose callers have not all been notified yet. */
  private final AtomicInteger notifyingBatches = new AtomicInteger();

  private volatile @Nullable Thread parked;
  private volatile StoreReplication.RecordListener listener = (end, a, off, len) -> {};
  private volatile Supplier<@Nullable AppendException> refusal = () -> null;
  private volatile @Nullable StreamRouter router;
  private volatile boolean isClosing;
  private volatile boolean isClosed;
  private volatile UnaryOperator<CompletableFuture<AppendResult>> confirmation =
      UnaryOperator.identity();

  /** The position after the last event that readers may see. */
  private volatile long end;

  private long next;
  private long probedNanos;

  /** Whether an event from another store has got a different position here. */
  private boolean hasDisplacedEvents;

  /**
   * Why the disk reserve could not be filled, or null. If set, the current batch accepts only
   * requests that free space.
   */
  private @Nullable IOException noSpace;

  /** The requests in the current batch. */
  private List<AppendRequest> batch = List.of();

  private final byte[] usualBuffer = new byte[SegmentWriter.HEADROOM + BATCH];

  /** The write buffer: normally {@code usualBuffer}, or a larger one from the pool. */
  private byte[] buffer = usualBuffer;

  private int to;

  /** The index tombstones for the current batch's deletions, resets and retention changes. */
  private final Map<Digest, Long> deletions = new HashMap<>();

  /** The retention settings, including changes made earlier in the current batch. */
  private final Retentions retentions;

  Appender(
      EventIndex index,
      EventSegments segments,
      SegmentWriter writer,
      DiskReserve reserve,
      long end,
      SyncPolicy durability,
      Clock clock,
      EventStoreThreads threads,
      Subscriptions subscriptions) {
    this.index = index;
    this.segments = segments;
    this.writer = writer;
    this.reserve = reserve;
    this.end = end;
    next = end;
    probedNanos = clock.nanos();
    isSyncedEach = durability.isSyncedEach();
    syncs = new SyncSchedule(durability, writer, clock, threads);
    this.clock = clock;
    this.threads = threads;
    this.subscriptions = subscriptions;
    retentions = new Retentions(index, segments, clock, this::deletedBefore);
  }

  /** The position after the last event that was acknowledged; any thread. */
  long end() {
    return end;
  }

  void confirm(UnaryOperator<CompletableFuture<AppendResult>> value) {
    confirmation = value;
  }

  void setListener(StoreReplication.RecordListener value) {
    listener = value;
  }

  void refuse(Supplier<@Nullable AppendException> why) {
    refusal = why;
  }

  /** Why new requests are refused now; null if they are not. */
  @Nullable AppendException currentRefusal() {
    return refusal.get();
  }

  void setRouter(StreamRouter value) {
    router = value;
  }

  /** Returns the sequence number of the batch in progress, or 0 if there is none. */
  long currentBatch() {
    return batchLock.isLocked() ? batchNumber.get() : 0;
  }

  /** Waits for the current batch to finish, and returns {@link #end}. */
  long awaitEnd() {
    batchLock.lock();
    try {
      return end;
    } finally {
      batchLock.unlock();
    }
  }

  // ---- submitting

  CompletableFuture<AppendResult> submit(AppendRequest request) {
    if (waiting.get() > WAITING_MAX) {
      request.error =
          new AppendException(Reason.BUSY, "too much is waiting to be written; try again", -1);
      request.complete();
      return request.future;
    }
    waiting.addAndGet(request.memory());
    queue.add(request);
    if (isClosed) {
      refuseAll();
    } else {
      LockSupport.unpark(parked);
    }
    if (router == null) {
      return confirmation.apply(request.future);
    }
    // A forwarded request does not wait for local replicas, since the node that appended it has
    // waited for its own.
    return request
        .future
        .handle((where, failure) -> failure == null && request.where == null)
        .thenCompose(
            wasForwarded -> wasForwarded ? request.future : confirmation.apply(request.future));
  }

  private void refuseAll() {
    for (AppendRequest r = queue.poll(); r != null; r = queue.poll()) {
      r.error = new AppendException(Reason.CLOSED, "the event store is closed", -1);
      r.complete();
    }
  }

  /**
   * Appends another store's records on the calling thread, to avoid waiting for another thread.
   *
   * @throws AppendException for the first that can't be appended
   */
  void applyRecords(List<AppendRequest> requests) {
    batchLock.lock();
    try {
      finish(requests);
    } finally {
      batchLock.unlock();
      LockSupport.unpark(parked); // wake the appender thread to schedule the fsync
    }
  }

  /**
   * Appends records that reset event streams, on the calling thread.
   *
   * @param mayReset tested for each stream, while no migrated records can be appended
   * @throws AppendException for the first record that cannot be appended
   */
  void reset(List<AppendRequest> requests, Predicate<byte[]> mayReset) {
    batchLock.lock();
    try {
      if (!requests.stream().allMatch(request -> mayReset.test(request.streamName))) {
        throw new AppendException(Reason.BUSY, "streams are moving; try again", -1);
      }
      finish(requests);
    } finally {
      batchLock.unlock();
      LockSupport.unpark(parked); // wake the appender thread to schedule the fsync
    }
  }

  /** Closes the active segment, so that it can be scavenged. */
  void closeSegment() throws IOException {
    batchLock.lock();
    try {
      writer.sync();
      reserve.lendTo(
          () -> {
            if (end > writer.segment().first() && !writer.rotateNow(end)) {
              throw new IOException("no new file for events can be created; the disk may be full");
            }
            return true;
          });
    } finally {
      batchLock.unlock();
    }
  }

  /** Writes the index of all records so far to files. */
  void saveIndex() throws IOException {
    batchLock.lock();
    try {
      index.next();
    } finally {
      batchLock.unlock();
    }
    flushIndex();
  }

  private void finish(List<AppendRequest> requests) {
    for (AppendRequest request : requests) {
      waiting.addAndGet(request.memory());
      queue.add(request);
    }
    while (!isClosed && runOnce()) {
      // write batches until the queue is empty
    }
    if (isClosed) {
      refuseAll();
    }
    for (AppendRequest request : requests) {
      if (request.error != null) {
        throw request.error;
      }
    }
  }

  // ---- batch processing

  /** Writes batches until {@link #stop} is called and the queue is empty. */
  void run(Runnable betweenBatches) {
    try {
      while (!isClosing || !queue.isEmpty()) {
        betweenBatches.run();
        if (!runOnce()) {
          parked = Thread.currentThread();
          if (queue.isEmpty() && !isClosing) {
            LockSupport.parkNanos(this, syncs.nanosLeft());
          }
          parked = null;
        }
      }
    } catch (RuntimeException | Error e) {
      // A bug: don't leave callers waiting forever.
      isClosed = true;
      batch.forEach(request -> request.fail(Reason.FAILED, e));
      batch.forEach(AppendRequest::complete);
      refuseAll();
      throw e;
    }
  }

  boolean isClosing() {
    return isClosing;
  }

  /** Whether this node handles an event stream's requests itself, rather than forwarding them. */
  boolean serves(byte[] stream) {
    StreamRouter current = router;
    return current == null || current.serves(stream);
  }

  void stop() {
    isClosing = true;
    LockSupport.unpark(parked);
  }

  /** Processes pending work; returns false if nothing was submitted. */
  boolean runOnce() {
    batchLock.lock();
    try {
      batchNumber.incrementAndGet();
      return processBatch();
    } finally {
      batchLock.unlock();
    }
  }

  private boolean processBatch() {
    List<AppendRequest> taken = new ArrayList<>();
    batch = taken;
    to = SegmentWriter.HEADROOM;
    boolean hasWork = !queue.isEmpty();
    IOException obstacle = hasWork ? refusal() : null;
    noSpace = hasWork && obstacle == null ? reserve.fill(writer.size()) : null;
    int count = 0;
    for (; hasWork && to < BATCH && count < REQUESTS_MAX && next - end < SPAN; count++) {
      AppendRequest request = queue.poll();
      if (request == null) {
        break;
      }
      StreamRouter current = router;
      if (current != null
          && request.isNew()
          && request.kind != Kind.RESET
          && request.kind != Kind.GROUP
          && current.divert(request)) {
        request.future.whenComplete((where, failure) -> waiting.addAndGet(-request.memory()));
        continue;
      }
      taken.add(request);
      if (obstacle != null) {
        request.fail(writer.failure() == null ? Reason.NOT_WRITTEN : Reason.FAILED, obstacle);
      } else if (request.following == null) {
        take(request);
      } else {
        count += takeAll(request) - 1;
      }
    }
    if (to > SegmentWriter.HEADROOM) {
      commit();
    }
    if (!taken.isEmpty()) {
      notifyCallers(taken);
    }
    if (to > SegmentWriter.HEADROOM) {
      afterCommit();
    }
    syncs.syncIfDue();
    probeIfDue();
    return count > 0;
  }

  private void probeIfDue() {
    if (segments.health().isWritable() || writer.failure() != null) {
      probedNanos = clock.nanos();
    } else if (clock.nanos() - probedNanos >= PROBE_NANOS) {
      probedNanos = clock.nanos();
      if (reserve.fill(writer.size()) == null) {
        segments.health().probe();
      }
    }
  }

  /** Why nothing can be appended now; null when all is well. */
  private @Nullable IOException refusal() {
    IOException failure = writer.failure();
    if (failure == null && index.isBehind()) {
      try {
        reserve.lendTo(
            () -> {
              flushIndex();
              return true;
            });
      } catch (IOException e) {
        segments.health().writeFailed(e);
        failure = e;
      }
    }
    return failure;
  }

  /** Accepts all events of an append, or none; returns how many it has. */
  private int takeAll(AppendRequest first) {
    List<AppendRequest> parts = first.parts();
    int toBefore = to;
    long nextBefore = next;
    for (int i = 0; i < parts.size() && first.error == null; i++) {
      AppendRequest part = parts.get(i);
      take(part);
      if (part.error != null) {
        first.error = part.error;
      } else if (part.isNew() && part.isWritten() != first.isWritten()) {
        first.error =
            new AppendException(Reason.DUPLICATE_ID, "only some of the events are new", -1);
      }
    }
    if (first.error != null) {
      undo(first);
      to = toBefore;
      next = nextBefore;
    }
    return parts.size();
  }

  /** Rolls back the index entries of an append's events. */
  private void undo(AppendRequest first) {
    for (AppendRequest part : first.parts().reversed()) {
      if (part.isWritten() && part.isListed()) {
        index.recent().undo(part.indexed(), part.idDigest);
        part.where = null;
      }
    }
  }

  /**
   * Validates an append request, and adds its record to the current write batch if it is accepted.
   */
  private void take(AppendRequest request) {
    try {
      long generation = deletedBefore(request.stream.ofGenerations());
      if (generation > 0) {
        request.setKey(request.stream.ofGeneration(generation));
      }
      if (request.original != null && !request.isMoved) {
        applyRecords(request, request.original);
        return;
      }
      AppendException no = refusal.get();
      if (no != null) {
        throw no;
      }
      if (request.original != null) {
        adopt(request, request.original);
        return;
      }
      if (request.groupWrite != null) {
        changeGroup(request, request.groupWrite);
        return;
      }
      if (request.idDigest != null) {
        AppendResult before = find(request, request.idDigest);
        if (before != null) {
          checkStillStored(request, before.version());
          request.where = new AppendResult(before.position(), before.version(), true);
          return;
        }
      }
      Digest stream = request.indexed();
      long nextVersion = OpenFiles.read(() -> index.nextVersion(stream));
      if (request.kind == Kind.EVENT || request.kind == Kind.DELETION) {
        check(request, nextVersion);
      } else if (request.kind == Kind.SNAPSHOT) {
        checkSnapshot(request);
      } else if (request.kind == Kind.RESET
          && request.version > 0
          && request.version != nextVersion) {
        request.where = new AppendResult(next, nextVersion, true); // it has been written again
        return;
      } else if (request.kind == Kind.RETENTION) {
        retain(request, nextVersion);
        return;
      }
      accept(request, next, nextVersion, clock.millis());
    } catch (AppendException e) {
      request.error = e;
    } catch (IOException e) {
      segments.health().readFailed(e);
      request.fail(Reason.NOT_WRITTEN, e);
    }
  }

  /**
   * Sets an event stream's retention, and makes the expiry of its already expired events permanent.
   */
  private void retain(AppendRequest request, long nextVersion) throws IOException {
    if (request.version == AppendRequest.KEEP_RETENTION) {
      Retentions.encode(retentions.of(request.key), request.content.data());
    }
    accept(request, next, retentions.first(request.key, nextVersion, end), clock.millis());
  }

  /** Appends a consumer group's record, if it follows from the group's records so far. */
  private void changeGroup(AppendRequest request, GroupLog.Write write) throws IOException {
    long groupEnd = deletedBefore(GroupIndex.endKey(request.stream));
    if (!serves(request.streamName) || !write.follows(groupEnd)) {
      throw new AppendException(Reason.BUSY, "the group could not be saved; try again", -1);
    }
    accept(request, next, write.isBase() ? 0 : groupEnd, clock.millis());
    write.accepted(next);
  }

  /**
   * Whether a consumer group's record from a backup is valid here. It refers to events and to the
   * group's previous record by their positions, so all of those must have kept theirs.
   */
  private boolean canRestoreGroup(AppendRequest request) throws IOException {
    return !hasDisplacedEvents
        && request.position() >= next
        && request.position() <= writer.segment().first() + SPAN_MAX
        && (request.version == 0
            || request.version == deletedBefore(GroupIndex.endKey(request.stream)));
  }

  /** Appends a record at the position it has in another store, unless it is already there. */
  private void applyRecords(AppendRequest request, AppendRequest.Original original)
      throws IOException {
    long position = original.where().position();
    if ((position > next && !request.mayFollowGap)
        || (position < next && !hasSame(request, original, position))) {
      throw new AppendException(
          Reason.DIVERGED, "position " + position + " does not follow " + (next - 1), -1);
    }
    if (position < next) {
      request.where = new AppendResult(position, original.where().version(), true);
    } else {
      Digest stream = request.indexed();
      long version =
          request.kind.isOfSnapshots()
              ? OpenFiles.read(() -> index.nextVersion(stream))
              : original.where().version();
      accept(request, position, version, original.timeMillis());
    }
  }

  /**
   * Appends a record of an event stream that is migrating here, unless it is still present from an
   * earlier migration.
   */
  private void adopt(AppendRequest request, AppendRequest.Original original) throws IOException {
    if (request.isRestored && !serves(request.streamName)) {
      throw new AppendException(Reason.BUSY, "this node does not serve the stream now", -1);
    }
    Digest stream = request.indexed();
    long nextVersion = OpenFiles.read(() -> index.nextVersion(stream));
    long version = original.where().version();
    boolean isThere =
        switch (request.kind) {
          case SNAPSHOT, NO_SNAPSHOT, RETENTION -> false;
          // A slot move does not copy a reset record, which applies only to the store that the
          // event stream came from. An import follows it. A blank one is restored, so that the log
          // ends where it did.
          case RESET ->
              EventRecord.isBlank(request.streamName)
                  ? request.position() < next
                  : !request.isRestored;
          case GROUP -> !canRestoreGroup(request);
          case DELETION -> version <= index.deletedBefore(stream);
          case EVENT, ERASED -> version < nextVersion && hasVersion(request, original);
        };
    if (isThere) {
      request.where = new AppendResult(next, version, true);
    } else if (request.kind == Kind.GROUP) {
      accept(request, request.position(), version, original.timeMillis());
    } else if (version == nextVersion
        || request.kind.isOfSnapshots()
        || request.kind == Kind.RESET
        || request.kind == Kind.RETENTION) {
      long wanted =
          request.isRestored
              ? Math.min(request.position(), writer.segment().first() + SPAN_MAX)
              : next;
      long stored =
          request.kind == Kind.RETENTION
              ? Math.max(retentions.floor(stream), Math.min(version, nextVersion))
              : nextVersion;
      accept(request, Math.max(next, wanted), stored, original.timeMillis());
      hasDisplacedEvents |= request.kind == Kind.EVENT && next - 1 != request.position();
    } else {
      throw new AppendException(
          Reason.DIVERGED,
          "stream " + Bytes.string(request.streamName) + " differs at version " + version,
          -1);
    }
  }

  private boolean hasVersion(AppendRequest request, AppendRequest.Original original)
      throws IOException {
    long[] at = OpenFiles.read(() -> index.positions(request.key, request.version, 1, next));
    return at.length > 0 && hasSame(request, original, at[0]);
  }

  /** Whether this store has the same record at that position, or has scavenged it. */
  private boolean hasSame(AppendRequest request, AppendRequest.Original original, long position)
      throws IOException {
    return OpenFiles.read(
        () -> {
          RecordCursor cursor = new RecordCursor(segments, Math.min(position + 1, end));
          cursor.seek(position);
          if (!cursor.next()) {
            return true; // no record to compare with: it is still unwritten, or already scavenged
          }
          return cursor
              .record()
              .isSameAs(
                  request.kind,
                  original.where().version(),
                  original.timeMillis(),
                  request.streamName,
                  request.id);
        });
  }

  private @Nullable AppendResult find(AppendRequest request, Digest id) throws IOException {
    return OpenFiles.read(() -> Optional.ofNullable(index.findId(id, at -> readId(request, at))))
        .orElse(null);
  }

  private @Nullable AppendResult readId(AppendRequest request, long position) throws IOException {
    RecordCursor cursor = new RecordCursor(segments, position + 1);
    cursor.seek(position);
    if (!cursor.next()) {
      return null;
    }
    EventRecord found = cursor.record();
    boolean isSame = found.isOf(request.streamName) && found.hasId(request.id);
    return isSame ? new AppendResult(position, found.version(), true) : null;
  }

  private long deletedBefore(Digest stream) throws IOException {
    Long deletedNow = deletions.isEmpty() ? null : deletions.get(stream);
    return deletedNow != null ? deletedNow : index.deletedBefore(stream);
  }

  /**
   * Rejects the duplicate of an event that was deleted or has expired. A success would acknowledge
   * an event that nobody can read, and storing it again would let a late retry undo the deletion.
   */
  private void checkStillStored(AppendRequest request, long version) throws IOException {
    long nextVersion = OpenFiles.read(() -> index.nextVersion(request.key));
    if (version < deletedBefore(request.key)
        || version < retentions.first(request.key, nextVersion, end)) {
      throw new AppendException(
          Reason.DUPLICATE_ID, "the ID belongs to an event that was deleted or has expired", -1);
    }
  }

  /**
   * Rejects a snapshot for a version that the event stream does not contain, because readers that
   * resume from it would skip events.
   */
  private void checkSnapshot(AppendRequest request) throws IOException {
    long first = deletedBefore(request.key);
    long nextVersion = OpenFiles.read(() -> index.nextVersion(request.key));
    if (nextVersion <= first) {
      throw new AppendException(Reason.STREAM_NOT_FOUND, "stream not found", 0);
    } else if (request.version < first || request.version >= nextVersion) {
      throw new AppendException(
          Reason.WRONG_VERSION, "the stream has no such version", nextVersion);
    }
  }

  private void check(AppendRequest request, long nextVersion) throws IOException {
    boolean exists = nextVersion > deletedBefore(request.key);
    long current = exists ? nextVersion : 0;
    long expected = request.version;
    if (expected == EventStore.NO_STREAM && exists) {
      throw new AppendException(Reason.STREAM_EXISTS, "stream already exists", current);
    } else if (!exists && (expected == EventStore.STREAM_EXISTS || request.kind == Kind.DELETION)) {
      throw new AppendException(Reason.STREAM_NOT_FOUND, "stream not found", current);
    } else if (expected > 0 && expected != current) {
      throw new AppendException(Reason.WRONG_VERSION, "wrong expected version", current);
    }
  }

  private void accept(AppendRequest request, long position, long nextVersion, long timeMillis) {
    if (noSpace != null && !request.freesSpace()) {
      throw new AppendException(Reason.NOT_WRITTEN, noSpace);
    }
    int needed = to + request.size();
    if (needed > buffer.length) {
      useBuffer(EventCopies.pooled(buffer, to, needed));
    }
    boolean isOfSnapshots = request.kind.isOfSnapshots();
    AppendResult where =
        new AppendResult(position, isOfSnapshots ? request.version : nextVersion, false);
    request.offset = to - SegmentWriter.HEADROOM;
    to =
        EventRecord.put(
            buffer,
            to,
            request.kind,
            where,
            timeMillis,
            request.content,
            request.following != null);
    if (request.isMoved || (request.original != null && request.original.isMoved())) {
      EventRecord.markMoved(buffer, request.offset + SegmentWriter.HEADROOM);
    }
    if (request.kind == Kind.RETENTION) {
      retentions.index(request.key, position, nextVersion, request.content.data(), deletions::put);
    } else if (request.kind == Kind.GROUP) {
      GroupIndex.add(index, request.stream, position, nextVersion, deletions::put);
    } else if (request.kind == Kind.DELETION) {
      deletions.put(request.key, nextVersion);
    } else if (request.kind == Kind.RESET) {
      deletions.put(request.stream.ofGenerations(), position + 1);
    } else {
      index.recent().add(request.indexed(), nextVersion, position);
    }
    if (request.idDigest != null) {
      index.recent().addId(request.idDigest, where);
    }
    request.where = where;
    next = position + 1;
  }

  // ---- writing

  private void commit() {
    int first;
    try {
      boolean frees = batch.stream().anyMatch(each -> each.isWritten() && each.freesSpace());
      first = frees ? reserve.lendTo(this::write) : write();
    } catch (IOException e) {
      segments.health().writeFailed(e);
      rollBack(writer.failure() == null ? Reason.NOT_WRITTEN : Reason.FAILED, e);
      return;
    }
    EventSegment segment = writer.segment();
    for (AppendRequest request : batch) {
      for (AppendRequest part = request; part != null; part = part.following) {
        AppendResult where = part.where;
        if (where != null && !where.isDuplicate()) {
          int position = (int) (where.position() - segment.first());
          segment.offsets().add(position, first + part.offset);
        }
      }
    }
    boolean isSynced = isSyncedEach && batch.stream().anyMatch(AppendRequest::isNew);
    if (isSynced) {
      try {
        writer.sync();
      } catch (IOException e) {
        batch.forEach(request -> request.fail(Reason.FAILED, e));
        return;
      }
    }
    deletions.forEach(index::delete);
    deletions.clear();
    end = next;
    listener.appended(end, buffer, SegmentWriter.HEADROOM, to - SegmentWriter.HEADROOM);
    if (!isSynced) {
      syncs.written(to);
    }
  }

  private int write() throws IOException {
    IOException failure = writer.failure();
    if (failure != null) {
      throw failure; // do not retry if the failed write could not be rolled back
    }
    return writer.write(buffer, SegmentWriter.HEADROOM, to);
  }

  /** Rolls back the records that could not be written, and every decision that depended on them. */
  private void rollBack(Reason reason, Throwable why) {
    for (AppendRequest request : batch.reversed()) {
      undo(request);
      request.fail(reason, why);
    }
    deletions.clear();
    next = end;
  }

  private void useBuffer(byte[] other) {
    if (buffer != usualBuffer) {
      BufferPool.release(buffer);
    }
    buffer = other;
  }

  private void afterCommit() {
    if (buffer.length > 2 * BATCH) {
      useBuffer(usualBuffer);
    }
    if (writer.failure() != null) {
      return;
    }
    if (index.added(end)) {
      threads.maintain(this::flushIndex);
    }
    try {
      if (end - writer.segment().first() >= SPAN) {
        writer.rotateNow(end);
      } else {
        writer.rotate(end);
      }
    } catch (IOException e) {
      // Ignore the exception: the segment writer remembers its failure, and the next append reports
      // it.
    }
  }

  /**
   * Flushes the in-memory index parts to files. The index must not get ahead of the events on disk.
   */
  void flushIndex() throws IOException {
    writer.sync();
    index.flush();
  }

  /**
   * Notifies the waiting callers. Uses the current thread if there is nothing else to write,
   * because each handoff to another thread may have to wait for a CPU.
   */
  private void notifyCallers(List<AppendRequest> done) {
    if (queue.isEmpty() && notifyingBatches.compareAndSet(0, 1)) {
      acknowledge(done);
      notifyingBatches.decrementAndGet();
    } else {
      notifyingBatches.incrementAndGet();
      threads.acknowledge(
          () -> {
            acknowledge(done);
            notifyingBatches.decrementAndGet();
          });
    }
  }

  private void acknowledge(List<AppendRequest> done) {
    subscriptions.appended(done);
    long memory = 0;
    for (AppendRequest request : done) {
      memory += request.memory();
    }
    // Release the queue's memory before notifying the callers, so that their next appends are not
    // refused for a full queue.
    waiting.addAndGet(-memory);
    done.forEach(AppendRequest::complete);
  }

  /**
   * Closes the appender after its thread has stopped. Requests already submitted are still
   * appended.
   */
  void close() {
    while (runOnce()) {
      // write batches until the queue is empty
    }
    isClosed = true;
    refuseAll();
    if (writer.failure() == null) {
      index.next();
      // Write the index to disk, so that the next start need not rebuild it.
      threads.maintain(this::flushIndex);
    }
  }

  /** The size of the requests in the queue, in bytes. */
  long waitingBytes() {
    return waiting.get();
  }
}
