package io.hydrion.module.event.service;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.execution.context.ClientControls;
import io.hydrion.execution.session.PendingReplies;
import io.hydrion.execution.state.Pause;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.segment.DiskHealth;
import io.hydrion.module.event.segment.EventCopies;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.store.EventStore;
import io.hydrion.module.event.store.ReadMemory;
import io.hydrion.module.event.store.StoreReplication;
import io.hydrion.persistence.log.Journal;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.replication.ReplicatedState;
import io.hydrion.replication.Replication;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replicates the event store. Thread-safe, except as noted in {@link ReplicatedState}.
 *
 * <p>A primary propagates appends with {@code REPLCONF EVENTS piece}. A piece consists of a
 * position (u64, little-endian) up to which the replica has everything, followed by zero or more
 * raw records, the next ones that the primary has. In a full sync, pieces omit the position and are
 * sent as RDB aux fields named {@value #AUX_FIELD}.
 *
 * <p>Events are copied after the keys, so they may be newer. The field {@value #MOMENT_FIELD} comes
 * first, and has the end of the event log at the instant of the keys' snapshot. A consumer group's
 * records from there on may acknowledge work that the keys lack, so no receiver takes them.
 */
public final class EventReplication implements ReplicatedState {
  private static final Logger LOG = LoggerFactory.getLogger(EventReplication.class);

  public static final String AUX_FIELD = RdbFileWriter.EVENTS_FIELD;
  public static final String MOMENT_FIELD = "hydrion-events-moment";
  private static final byte[] COMMAND = Bytes.of("*3\r\n$8\r\nREPLCONF\r\n$6\r\nEVENTS\r\n$");

  /** The refusals of a write that depend on earlier writes. */
  private static final Set<Reason> CONFLICTS =
      Set.of(
          Reason.WRONG_VERSION, Reason.STREAM_EXISTS, Reason.STREAM_NOT_FOUND, Reason.DUPLICATE_ID);

  private final EventService events;
  private final Journal journal;
  private final Replication replication;
  private final Pause pause;
  private final ServerFlags flags;

  /** The position after the last propagated record. */
  @GuardedBy("this")
  private long propagatedEnd;

  /** Whether the current full sync includes the primary's events. */
  private boolean hasAuxFields;

  /** The position in {@link #MOMENT_FIELD} of the current full sync. */
  private long receivedMoment = Long.MAX_VALUE;

  /** The temporary store for the events received in a full sync, or null if none have arrived. */
  private @Nullable EventStore copy;

  EventReplication(
      EventService events, Journal journal, Replication replication, ClientControls controls) {
    this.events = events;
    this.journal = journal;
    this.replication = replication;
    pause = controls.pause();
    flags = controls.flags();
  }

  /** Called with a store that has just been opened, before anybody else uses it. */
  synchronized void opened(EventStore store) {
    propagatedEnd = store.end();
    StoreReplication hooks = new StoreReplication(store);
    hooks.refuse(this::refusal);
    hooks.setListener(this::propagate);
    hooks.confirm(this::confirm);
    hooks.holdBackSweeps(flags::isImporting);
    hooks.confirmReads(() -> confirmRead(store));
    pause.setAwaitModuleWrites(hooks::awaitEnd);
  }

  private @Nullable AppendException refusal() {
    if (replication.link() != null) {
      return new AppendException(
          Reason.READ_ONLY, "You can't write against a read only replica.", -1);
    }
    // Events have files of their own, and their readers are checked before they reach the store.
    String error =
        flags.refusal(
            CommandFlags.WRITE,
            ServerFlags.DISK_FAILS | ServerFlags.UNAVAILABLE | ServerFlags.READ_ONLY);
    if (error != null) {
      return new AppendException(Reason.NO_REPLICAS, error, -1);
    }
    return pause.holdsBack(CommandFlags.WRITE)
        ? new AppendException(Reason.BUSY, "writes are paused; try again", -1)
        : null;
  }

  // ---- as a primary

  /**
   * Makes a write wait for replicas if the settings require it. Duplicates wait too, since they are
   * retries. A conflict reveals a stream's state, so it waits like a read.
   */
  private CompletableFuture<AppendResult> confirm(CompletableFuture<AppendResult> written) {
    if (!replication.ackTracker().holdsEventWrites()) {
      return written;
    }
    return written
        .exceptionallyCompose(
            failure ->
                failure instanceof AppendException refusal
                        && CONFLICTS.contains(refusal.reason())
                        && holdsReads()
                    ? whenInSync()
                        .thenCompose(
                            isConfirmed ->
                                isConfirmed
                                    ? written
                                    : CompletableFuture.failedFuture(unconfirmed()))
                    : written)
        .thenCompose(this::whenConfirmed);
  }

  private boolean holdsReads() {
    return replication.ackTracker().hasFailover() && replication.link() == null;
  }

  /** Blocks until no failover can lose what a reader has just found in the store. */
  private void confirmRead(EventStore store) {
    if (holdsReads()) {
      if (!hasReached(store.end())) {
        // Events become readable just before they are propagated.
        new StoreReplication(store).awaitEnd();
      }
      if (!whenInSync().join()) {
        throw unconfirmed();
      }
    }
  }

  /** Yields whether all in-sync replicas have confirmed the changes so far in time. */
  private CompletableFuture<Boolean> whenInSync() {
    CompletableFuture<Boolean> isConfirmed = new CompletableFuture<>();
    replication.ackTracker().awaitInSync(journal.changedOffset(), isConfirmed::complete);
    return isConfirmed;
  }

  private static AppendException unconfirmed() {
    return new AppendException(Reason.UNCONFIRMED, PendingReplies.ERROR, -1);
  }

  private CompletableFuture<AppendResult> whenConfirmed(AppendResult where) {
    CompletableFuture<AppendResult> result = new CompletableFuture<>();
    replication
        .ackTracker()
        .awaitEvents(
            journal.changedOffset(),
            isConfirmed -> {
              if (isConfirmed && replication.link() == null) {
                result.complete(where);
              } else {
                result.completeExceptionally(unconfirmed());
              }
            });
    return result;
  }

  private synchronized void propagate(long end, byte[] a, int off, int len) {
    if (journal.hasReaders() && journal.isLeading() && replication.replicas().takeEvents()) {
      int size = Long.BYTES + len;
      int digits = Bytes.decimalLength(size);
      byte[] command;
      try {
        command = EventCopies.newBytes(COMMAND.length + digits + 2 + size + 2);
      } catch (AppendException e) {
        LOG.warn("The heap is too full to pass events on. The replicas will ask for a full sync.");
        propagatedEnd = end;
        sendHeartbeat();
        return;
      }
      System.arraycopy(COMMAND, 0, command, 0, COMMAND.length);
      int at = Bytes.putDecimal(command, COMMAND.length, size);
      at = putLineEnd(command, at);
      Bytes.putLong(command, at, propagatedEnd);
      System.arraycopy(a, off, command, at + Long.BYTES, len);
      putLineEnd(command, at + size);
      journal.notifyChange(command);
    }
    propagatedEnd = end;
  }

  private static int putLineEnd(byte[] a, int at) {
    a[at] = '\r';
    a[at + 1] = '\n';
    return at + 2;
  }

  @Override
  public boolean mayHaveData() {
    EventStore open = events.ifOpen();
    return open == null ? events.exists() : open.end() > 0;
  }

  @Override
  public long end() throws IOException {
    return events.exists() ? events.store().end() : 0;
  }

  @Override
  public synchronized boolean hasReached(long position) {
    return position <= propagatedEnd;
  }

  @Override
  public void notifyEnd() {
    if (replication.link() == null && events.exists()) {
      events.whenOpen().thenRun(this::sendHeartbeat);
    }
  }

  private synchronized void sendHeartbeat() {
    propagate(propagatedEnd, Bytes.EMPTY, 0, 0);
  }

  @Override
  public boolean isDiskFailing() {
    // More space does not repair damage, and the replica that is to take over may need the backlog.
    return !events.isWritable() && !events.isDamaged();
  }

  @Override
  public @Nullable String copyError() {
    EventStore store = events.ifOpen();
    IOException loss = store != null ? new StoreReplication(store).loss() : null;
    return loss != null
        ? "IOERR %s. %s"
            .formatted(
                Printable.withoutDirectories(String.valueOf(loss.getMessage())), DiskHealth.REMEDY)
        : null;
  }

  @Override
  public Copy newCopy() throws IOException {
    return new EventCopy(events.exists() ? events.store() : null);
  }

  /** Keeps the records that consumer groups had at the instant of a snapshot, and copies them. */
  private final class EventCopy implements Copy {
    private @Nullable EventStore store;
    private ReadMemory.@Nullable Held<Long> moment;

    EventCopy(@Nullable EventStore store) {
      this.store = store;
    }

    @Override
    public void atMoment() {
      store = store == null ? events.ifOpen() : store;
      moment = store == null ? null : new StoreReplication(store).beginCopy();
    }

    @Override
    public void write(AuxFields to) throws IOException {
      if (store != null && store != events.ifOpen()) {
        throw new IOException("the events were replaced while the keys were copied");
      }
      to.add(MOMENT_FIELD, Bytes.of(Long.toString(moment == null ? 0 : moment.value())));
      // Send this field even if there are no events, so that the replica discards its old events.
      to.add(AUX_FIELD, Bytes.EMPTY);
      if (store != null) {
        EventReplication.this.write(store, 0, to);
      }
    }

    @Override
    public void close() {
      if (moment != null) {
        moment.close();
      }
    }
  }

  private void write(EventStore store, long first, AuxFields to) throws IOException {
    BooleanSupplier isIntact = new StoreReplication(store).watchErasures();
    try (ReadMemory.Held<Long> copied = new StoreReplication(store).beginCopy()) {
      long end = copied.value();
      for (long from = first; from < end; ) {
        StoreReplication.Records records =
            new StoreReplication(store).records(from, events.readMemory());
        to.add(AUX_FIELD, records.bytes());
        from = records.bytes().length == 0 ? end : records.next();
      }
    }
    if (!isIntact.getAsBoolean()) {
      throw new IOException("the events were purged while they were copied");
    }
  }

  // ---- as a replica

  @Override
  public void apply(byte[] a, int off, int len) throws IOException {
    long position = len < Long.BYTES ? -1 : Bytes.getLong(a, off);
    if (position < 0) {
      throw new IOException("the primary has sent no events");
    }
    if (position == 0 && len == Long.BYTES) {
      return;
    }
    EventStore store = events.store();
    try {
      if (store.end() < position) {
        throw new AppendException(
            Reason.DIVERGED, "events from " + store.end() + " to " + position + " are missing", -1);
      }
      new StoreReplication(store).applyRecords(a, off + Long.BYTES, len - Long.BYTES, true);
    } catch (AppendException e) {
      if (e.reason() == Reason.DIVERGED) {
        LOG.warn(
            "The events are not those of the primary, which has to send all: {}", e.toString());
        replication.requireFullSync();
      }
      throw new IOException(e.getMessage(), e);
    }
  }

  @Override
  public void receive(String name, byte[] a, int off, int len) {
    if (name.equals(MOMENT_FIELD)) {
      receivedMoment = moment(a, off, len);
    }
    if (!name.equals(AUX_FIELD)) {
      return;
    }
    hasAuxFields = true;
    try {
      // A replica gets the later records from the replication stream, in step with the keys.
      int length = lengthBeforeMoment(a, off, len);
      if (length == 0) {
        return;
      }
      EventStore to = copy;
      if (to == null) {
        to = events.newCopy();
        copy = to;
      }
      new StoreReplication(to).applyRecords(a, off, length, true);
    } catch (AppendException e) {
      throw new UncheckedIOException(new IOException(e.getMessage(), e));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Decodes the value of {@link #MOMENT_FIELD}; 0 if it is invalid. */
  public static long moment(byte[] a, int off, int len) {
    return Bytes.isLong(a, off, len) ? Bytes.parseLong(a, off, len) : 0;
  }

  private int lengthBeforeMoment(byte[] a, int off, int len) throws IOException {
    EventRecord record = new EventRecord();
    for (int at = off; at < off + len; at += record.size()) {
      record.read(a, at, off + len);
      if (record.position() >= receivedMoment) {
        return at - off;
      }
    }
    return len;
  }

  @Override
  public @Nullable Surplus surplus(BooleanSupplier isAborted) throws IOException {
    if (!hasAuxFields || !events.exists()) {
      return null;
    }
    EventStore own = events.store();
    long first = new StoreReplication(own).firstLackingIn(copy, isAborted);
    return first < 0
        ? null
        : to ->
            write(
                own,
                first,
                (name, value) -> {
                  if (isAborted.getAsBoolean()) {
                    throw new IOException("aborted");
                  }
                  to.add(name, value);
                });
  }

  @Override
  public void replace() throws IOException {
    EventStore made = copy;
    if (made != null) {
      made.close();
      copy = null;
    }
    if (made != null || (hasAuxFields && events.exists())) {
      events.useCopy();
    }
  }

  @Override
  public void drop() {
    hasAuxFields = false;
    receivedMoment = Long.MAX_VALUE;
    EventStore made = copy;
    if (made != null) {
      copy = null;
      try {
        made.close();
        events.dropCopy();
      } catch (IOException e) {
        LOG.warn("A copy of the primary's events is left over: {}", e.toString());
      }
    }
    events.setCopying(false);
  }

  @Override
  public void suspendSubscriptions() {
    EventStore store = events.ifOpen();
    if (store != null) {
      new StoreReplication(store).awaitEnd();
    }
    events.live.forEach(ResumableSubscription::suspend);
  }

  @Override
  public void resumeSubscriptions() {
    events.live.forEach(ResumableSubscription::resume);
  }
}
