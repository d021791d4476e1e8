package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.Event;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.EventCopies;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** What a server needs to replicate an {@link EventStore} and to shard its streams. Thread-safe. */
public final class StoreReplication {
  private final EventStore store;

  public StoreReplication(EventStore store) {
    this.store = store;
  }

  /** Receives every appended record. */
  @FunctionalInterface
  public interface RecordListener {
    /**
     * Receives newly appended records. The bytes are valid only during the call, which must return
     * quickly.
     *
     * @param end the position in the event log after these records
     */
    void appended(long end, byte[] a, int off, int len);
  }

  /**
   * A batch of encoded event log records: events, deletions and snapshots.
   *
   * @param bytes the records, in the form that {@link #applyRecords} accepts
   * @param next the position after the last record
   */
  public record Records(byte[] bytes, long next) {}

  /**
   * Sets the listener for appended records. It is called in order, before the writers are notified.
   */
  public void setListener(RecordListener listener) {
    store.appender.setListener(listener);
  }

  /**
   * Sets an additional confirmation that each write waits for, such as acknowledgements from
   * replicas. The function receives the future of the local write, and returns the future that the
   * writer's caller sees.
   */
  public void confirm(UnaryOperator<CompletableFuture<AppendResult>> confirmation) {
    store.appender.confirm(confirmation);
  }

  /**
   * Sets a task that runs after each read for a client, before the result is returned. It may
   * block, and refuses the result by throwing {@link AppendException}.
   */
  public void confirmReads(Runnable confirmation) {
    store.reader.confirmation = confirmation;
  }

  /**
   * Sets a check that is called for each event. It returns the reason to reject appends, or null to
   * allow them. Records from another store are exempt.
   */
  public void refuse(Supplier<@Nullable AppendException> why) {
    store.appender.refuse(why);
  }

  /**
   * Sets a check for whether background scavenging must wait. It appends records, whose positions
   * the records of an import may need.
   */
  public void holdBackSweeps(BooleanSupplier condition) {
    store.scavenger.isHeldBack = condition;
  }

  /**
   * Reads a batch of records starting at a position. The batch is empty at the end of the event
   * log. Blocks like {@link EventStore#read}.
   */
  public Records records(long from) throws IOException {
    return records(from, ReadMemory.UNLIMITED);
  }

  /**
   * Reads a batch of records like {@link #records(long)}, but first reserves memory for large
   * events.
   */
  public Records records(long from, ReadMemory memory) throws IOException {
    try (ReadMemory.Held<Records> held =
        memory.read(
            false, ReadMemory.Reader.INTERNAL, limit -> store.reader.records(from, limit))) {
      return held.value();
    } catch (AppendException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  /**
   * Returns the end of a copy of this store. Until the result is closed, scavenging keeps the
   * records that consumer groups had at that position.
   */
  public ReadMemory.Held<Long> beginCopy() {
    store.groups.copies.incrementAndGet();
    return new ReadMemory.Held<>(store.end(), store.groups.copies::decrementAndGet);
  }

  /**
   * As {@link EventStore#purge}, and also erases the IDs of deleted events and the names of deleted
   * event streams. Such a stream then begins again at version 0.
   *
   * @param mayForget tests the record of a stream's deletion
   */
  public CompletableFuture<Void> erase(Predicate<EventRecord> mayForget) {
    return store.maintain(() -> store.eraser.erase(mayForget));
  }

  /**
   * Returns a test of whether the {@link #records} read from now on fit together. They do not if
   * {@link #erase} has removed a deletion, after the events before it were read.
   */
  public BooleanSupplier watchErasures() {
    return store.eraser.watch();
  }

  /**
   * Returns the known corruption in the event log that would make {@link #records} fail, or null if
   * there is none.
   */
  public @Nullable IOException loss() {
    return store.loss();
  }

  /**
   * Appends records from the store that this one replicates, preserving their positions, versions
   * and times. Records that are already present are skipped. On return they are written but not
   * synced: the other store still has whatever a power failure loses here.
   *
   * @param mayLeaveOut whether positions may be missing, because the other store was scavenged or
   *     restored
   * @throws AppendException if they do not continue this store's log, or can't be written
   * @throws IOException if the bytes are not valid records
   */
  public void applyRecords(byte[] a, int off, int len, boolean mayLeaveOut) throws IOException {
    List<AppendRequest> requests = requests(a, off, len);
    parts(requests).forEach(request -> request.mayFollowGap = mayLeaveOut);
    store.appender.applyRecords(requests);
  }

  /**
   * Decodes records into append requests. The events of a multi-event append are chained into a
   * single request.
   */
  private List<AppendRequest> requests(byte[] a, int off, int len) throws IOException {
    List<AppendRequest> requests = new ArrayList<>();
    EventRecord record = new EventRecord();
    int end = off + len;
    AppendRequest continued = null;
    int parts = 0;
    for (int at = off; at < end; at += record.size()) {
      record.read(a, at, end);
      AppendRequest request = AppendRequest.of(record, record.stream(store.index.seed()));
      boolean isEvent = request.kind == EventRecord.Kind.EVENT;
      if (continued != null && isEvent && continued.stream.equals(request.stream)) {
        continued.following = request;
        parts++;
      } else {
        requests.add(request);
        parts = 1;
      }
      continued = isEvent && record.isContinued() && parts < NewEvent.COUNT_MAX ? request : null;
    }
    return requests;
  }

  private static List<AppendRequest> parts(List<AppendRequest> appends) {
    List<AppendRequest> parts = new ArrayList<>();
    appends.forEach(append -> parts.addAll(append.parts()));
    return parts;
  }

  /**
   * Finds where the event log of another store, which once had the same records, diverges from this
   * store's. Gaps in the other log are assumed to be scavenged records.
   *
   * @param other the other store, or null if it is empty
   * @param isAborted polled during the comparison, which fails once this returns true
   * @return the position of the first record that the other store lacks, or -1 if it has them all
   */
  public long firstLackingIn(@Nullable EventStore other, BooleanSupplier isAborted)
      throws IOException {
    Walk own = new Walk(store);
    Walk theirs = other == null ? null : new Walk(other);
    for (EventRecord mine = own.atOrAfter(0);
        mine != null;
        mine = own.atOrAfter(mine.position() + 1)) {
      if (isAborted.getAsBoolean()) {
        throw new IOException("aborted");
      } else if (mine.kind() == EventRecord.Kind.GROUP) {
        continue; // a consumer group's progress cannot be imported into another history
      }
      EventRecord found = theirs == null ? null : theirs.atOrAfter(mine.position());
      if (found == null
          || (found.position() == mine.position()
              && !found.isSameAs(
                  mine.kind(),
                  mine.version(),
                  mine.timeMillis(),
                  mine.streamBytes(),
                  mine.idBytes()))) {
        return mine.position();
      }
    }
    return -1;
  }

  /** Reads the records of a store in order, a batch at a time. */
  private static final class Walk {
    private final EventStore store;
    private final EventRecord record = new EventRecord();
    private byte[] batch = Bytes.EMPTY;
    private int at;

    Walk(EventStore store) {
      this.store = store;
    }

    /**
     * Returns the first record at or after a position, or null if there is none. The record is
     * valid until the next call.
     */
    @Nullable EventRecord atOrAfter(long position) throws IOException {
      while (true) {
        if (at == batch.length) {
          batch =
              position < store.end()
                  ? new StoreReplication(store).records(position).bytes()
                  : Bytes.EMPTY;
          at = 0;
          if (batch.length == 0) {
            return null;
          }
        }
        record.read(batch, at, batch.length);
        if (record.position() >= position) {
          return record;
        }
        at += record.size();
      }
    }
  }

  // ---- sharding event streams across stores

  /** Starts forwarding reads and appends to the stores that own their streams. */
  public void join(StorePeers peers) {
    StreamRouter joined = new StreamRouter(peers, store.appender, store.reader);
    store.appender.setRouter(joined);
    store.router = joined;
  }

  /** Handles a request from one of the {@link StorePeers}; blocks. */
  public byte[] answer(byte[] question, ReadMemory memory) throws IOException {
    return Objects.requireNonNull(store.router, "the store has no peers").answer(question, memory);
  }

  /** Returns the bytes used by the event index. They are included in {@link EventStore#memory}. */
  public long indexBytes() {
    return store.index.memory();
  }

  /** Returns the bytes held by queued appends. They are included in {@link EventStore#memory}. */
  public long waitingBytes() {
    return store.appender.waitingBytes();
  }

  /** Wakes all subscribers, so that they check for events appended on other nodes. */
  public void poll() {
    store.subscriptions.poll();
  }

  /** Like {@link EventStore#end}, but first waits for the appends that are being written. */
  public long awaitEnd() {
    return store.appender.awaitEnd();
  }

  /**
   * Returns the number that identifies the batch of appends being written, or 0 if no write is in
   * progress. Takes no lock.
   */
  public long currentBatch() {
    return store.appender.currentBatch();
  }

  /**
   * Reads a batch like {@link #records}, but keeps only the records of the selected event streams.
   * Omits consumer groups, superseded snapshots and retention settings, and records written before
   * a {@link #reset}.
   */
  public Records export(long from, Predicate<byte[]> streams, ReadMemory memory)
      throws IOException {
    Records all = records(from, memory);
    int kept = 0;
    EventRecord record = new EventRecord();
    for (int at = 0, size; at < all.bytes.length; at += size) {
      record.read(all.bytes, at, all.bytes.length);
      size = record.size();
      if (record.kind() != EventRecord.Kind.GROUP
          && !store.reader.isReset(record)
          && streams.test(record.streamBytes())
          && (!record.kind().isOfSnapshots() || store.reader.isLastSnapshot(record))
          && (record.kind() != EventRecord.Kind.RETENTION
              || store.reader.isLastRetention(record))) {
        System.arraycopy(all.bytes, at, all.bytes, kept, size);
        kept += size;
      }
    }
    return kept == all.bytes.length
        ? all
        : new Records(EventCopies.resized(all.bytes, kept), all.next);
  }

  /**
   * Appends and syncs what another store has {@link #export exported}. Events keep their versions,
   * ids and times, and get new positions. Those that are here already are skipped.
   *
   * @throws AppendException when a stream has other events here, or they can't be written
   */
  public void adopt(byte[] records) throws IOException {
    adopt(requests(records, 0, records.length));
  }

  private void adopt(List<AppendRequest> requests) throws IOException {
    parts(requests).forEach(request -> request.isMoved = true);
    store.appender.applyRecords(requests);
    store.writer.sync();
  }

  /**
   * Appends records from a backup, like {@link #adopt}. Each record keeps its position, unless the
   * event log has already passed that position.
   *
   * @throws IllegalArgumentException if the bytes are not valid records
   * @throws AppendException in the same cases as {@code adopt}, or if this store does not serve a
   *     record's event stream
   */
  public void restore(byte[] records) throws IOException {
    List<AppendRequest> requests;
    try {
      requests = requests(records, 0, records.length);
    } catch (IOException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
    for (AppendRequest request : parts(requests)) {
      if (request.streamName.length == 0
          || request.version < 0
          || request.content.data().length > Event.DATA_MAX) {
        throw new IllegalArgumentException("invalid record of an event");
      }
      request.isRestored = true;
    }
    adopt(requests);
  }

  /**
   * Drops the event streams of {@link #export exported} records. This store and its replicas then
   * treat those streams as if they had never existed, so they can be scavenged, and adopted again
   * from version 0.
   *
   * @param mayReset called for each event stream while adoption of records is blocked
   * @throws AppendException if {@code mayReset} returns false, or the write fails
   */
  public void reset(byte[] records, Predicate<byte[]> mayReset) throws IOException {
    Map<Digest, AppendRequest> resets = new LinkedHashMap<>();
    for (AppendRequest of : requests(records, 0, records.length)) {
      resets.computeIfAbsent(
          of.stream,
          stream ->
              new AppendRequest(EventRecord.Kind.RESET, stream, of.streamName, Bytes.EMPTY, 0));
    }
    store.appender.reset(List.copyOf(resets.values()), mayReset);
  }
}
