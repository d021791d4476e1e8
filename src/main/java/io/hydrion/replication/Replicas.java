package io.hydrion.replication;

import static io.hydrion.config.Directives.CLIENT_OUTPUT_BUFFER_LIMIT;
import static io.hydrion.config.Directives.MIN_REPLICAS_MAX_LAG;
import static io.hydrion.config.Directives.MIN_REPLICAS_TO_WRITE;
import static io.hydrion.config.Directives.REPL_BACKLOG_SIZE;
import static io.hydrion.config.Directives.REPL_BACKLOG_TTL;
import static io.hydrion.config.Directives.REPL_DISKLESS_SYNC;
import static io.hydrion.config.Directives.REPL_LOG_RETENTION;
import static io.hydrion.config.Directives.REPL_PING_REPLICA_PERIOD;
import static io.hydrion.config.Directives.REPL_TIMEOUT;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.hydrion.config.Settings;
import io.hydrion.config.value.OutputBufferLimits.Limit;
import io.hydrion.durability.SnapshotService;
import io.hydrion.execution.CommandExecutor;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.persistence.log.Journal;
import io.hydrion.persistence.rdb.RdbFileWriter;
import io.hydrion.persistence.snapshot.Snapshot;
import io.hydrion.replication.Backlog.Position;
import io.hydrion.replication.Replica.Reservation;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The servers that receive this one's changes. Thread-safe. */
public final class Replicas {
  private static final Logger LOG = LoggerFactory.getLogger(Replicas.class);
  private static final byte[] PING = Bytes.of("*1\r\n$4\r\nPING\r\n");
  private static final byte[] GETACK =
      Bytes.of("*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n");
  private static final long WAIT_NANOS = 1_000_000;
  private static final byte[] PAUSE = {'\n'};

  /** The maximum number of disconnected replicas for which the backlog is retained. */
  private static final int AWAY_MAX = 100;

  private final ServerContext context;
  private final Settings settings;
  private final CommandExecutor executor;
  private final Journal journal;
  private final SnapshotService snapshots;
  private final ReplicationHistory history;
  private final Map<Session, Replica> bySession = new ConcurrentHashMap<>();

  /** The replicas that are expected back and need the backlog, by id or listening address. */
  private final Map<String, Reservation> away = new ConcurrentHashMap<>();

  /** The replicas that are receiving the replication stream. */
  private volatile Replica[] online = {};

  private final FailedSyncs failedSyncs = new FailedSyncs();
  private final AtomicLong copied = new AtomicLong();
  private final AtomicLong resumed = new AtomicLong();
  private final AtomicLong refused = new AtomicLong();
  private final AtomicLong sentBytes = new AtomicLong();

  /**
   * Whether shutdown is waiting for the replicas to catch up. Nothing more is added to the
   * replication stream.
   */
  private volatile boolean isEnding;

  /** The deadline for replicas during shutdown, in ms since the epoch. */
  private volatile long endMillis;

  private volatile ReplicatedState replicatedState = ReplicatedState.NONE;
  private volatile long pingedMillis;

  /** The replication offset covered by the last acknowledgement request (REPLCONF GETACK). */
  private volatile long askedOffset;

  private volatile Runnable onAcknowledged = () -> {};

  /**
   * The time from which repl-backlog-ttl is measured: when this server last had a replica, or last
   * had no backlog of its own to expire.
   */
  private volatile long neededMillis;

  Replicas(
      ServerContext context,
      CommandExecutor executor,
      SnapshotService snapshots,
      ReplicationHistory history) {
    this.context = context;
    this.executor = executor;
    this.snapshots = snapshots;
    this.history = history;
    settings = context.settings();
    journal = context.journal();
    neededMillis = now();
    pingedMillis = neededMillis;
    settings.addListener(this::countGoodReplicas, MIN_REPLICAS_TO_WRITE, MIN_REPLICAS_MAX_LAG);
  }

  void setReplicatedState(ReplicatedState value) {
    replicatedState = value;
  }

  /**
   * Returns whether the replication stream should include event store changes; false if all
   * replicas are non-Hydrion servers.
   */
  public boolean takeEvents() {
    boolean others = false;
    for (Replica replica : bySession.values()) {
      if (replica.state() != Replica.State.NEW) {
        if (replica.knowsEvents()) {
          return true;
        }
        others = true;
      }
    }
    return !others || away.values().stream().anyMatch(Reservation::knowsEvents);
  }

  private long now() {
    return context.clock().millis();
  }

  /** The replica for a connection that has identified itself as one. */
  public Replica of(Session session) {
    return bySession.computeIfAbsent(session, key -> new Replica(key, sentBytes::addAndGet));
  }

  /** Called when a connection has ended. */
  public void forget(Session session) {
    Replica replica = bySession.remove(session);
    if (replica != null) {
      if (replica.hasUnconfirmedCopy()) {
        failedSyncs.failed(replica, now());
      }
      Reservation kept =
          replica.isOnline() && replica.port() > 0 && mayReserve() ? replica.leave(now()) : null;
      if (kept != null) {
        reserve(name(replica), kept);
      } else {
        replica.end();
      }
      neededMillis = now();
      update();
    }
  }

  /** Retains the backlog for a cluster node that has not connected yet, as if it had just left. */
  void expect(String nodeId) {
    Backlog backlog = history.backlog();
    if (backlog != null && mayReserve()) {
      reserve(nodeId, new Reservation(backlog, backlog.openFirst(), now(), true));
    }
  }

  private boolean mayReserve() {
    return away.size() < AWAY_MAX && settings.get(REPL_LOG_RETENTION) > 0;
  }

  private void reserve(String name, Reservation reservation) {
    Reservation before = away.put(name, reservation);
    if (before != null) {
      before.free();
    }
  }

  private static String name(Replica replica) {
    return replica.nodeId().isEmpty() ? replica.address() + " " + replica.port() : replica.nodeId();
  }

  /**
   * Releases the backlog retained for a disconnected replica, now that it has resumed or begun a
   * full sync.
   */
  private void expireDisconnected(Replica back) {
    Reservation before = away.remove(name(back));
    if (before != null) {
      before.free();
    }
  }

  /**
   * Stops retaining the backlog for replicas that have been disconnected for longer than
   * repl-backlog-ttl.
   */
  private void expireDisconnected(List<Replica> connected, long now) {
    long millisMax = SECONDS.toMillis(settings.get(REPL_BACKLOG_TTL));
    away.forEach(
        (name, kept) -> {
          boolean isLate = millisMax > 0 && now - kept.sinceMillis() > millisMax;
          boolean isBack =
              connected.stream().anyMatch(other -> other.isOnline() && name(other).equals(name));
          if ((isLate || isBack || kept.position().isLost()) && away.remove(name, kept)) {
            kept.free();
          }
        });
  }

  /** Returns all replicas that have requested a sync, in the order in which they connected. */
  public List<Replica> connected() {
    return bySession.values().stream()
        .filter(replica -> replica.state() != Replica.State.NEW)
        .sorted(Comparator.comparingLong(replica -> replica.session().id()))
        .toList();
  }

  /** The addresses of the replicas that have recently failed to load a full sync. */
  public List<String> failedSyncs() {
    return failedSyncs.addresses(now());
  }

  /** The number of full syncs requested. */
  public long copied() {
    return copied.get();
  }

  /** The number of accepted partial resyncs. */
  public long resumed() {
    return resumed.get();
  }

  /** The number of refused partial resyncs. */
  public long refused() {
    return refused.get();
  }

  /**
   * Returns the number of bytes sent to replicas, both in snapshots and in the replication stream.
   */
  public long sentBytes() {
    return sentBytes.get();
  }

  /** Resets the sync counters and the count of bytes sent. */
  public void resetCounts() {
    copied.set(0);
    resumed.set(0);
    refused.set(0);
    sentBytes.set(0);
  }

  /** Wakes all online replicas after the replication stream has grown. */
  void wake() {
    for (Replica replica : online) {
      replica.wake();
    }
  }

  /** Closes all connections: the replicas have to resynchronize. */
  void disconnect() {
    connected().forEach(Replica::disconnect);
  }

  // ---- synchronizing

  /**
   * Resumes streaming at a replica's offset, and notifies the replica.
   *
   * @param id the replica's replication id
   * @return false if it needs a full sync
   */
  public boolean resume(Replica replica, String id, long offset) {
    if (id.equals("?")) {
      return false; // the replication ID "?" requests a full sync
    }
    if (!open(replica, id, offset)) {
      LOG.info("Partial resynchronization of {} not accepted", replica.session().address());
      refused.incrementAndGet();
      return false;
    }
    LOG.info("Partial resynchronization request from {} accepted", replica.session().address());
    resumed.incrementAndGet();
    replica.session().setPeer(Session.Peer.REPLICA);
    String name = replica.knowsNewIds() ? " " + history.ids().id() : "";
    replica.session().output().send(Bytes.of("+CONTINUE" + name + "\r\n"));
    begin(replica, true);
    return true;
  }

  /** The error for a replica whose full sync is known to fail; else null. */
  public @Nullable String copyError(Replica replica) {
    return replica.knowsEvents() ? replicatedState.copyError() : null;
  }

  /**
   * Performs a full sync: sends an RDB snapshot to the replica, followed by the replication stream.
   * Returns when the snapshot has been sent.
   *
   * @param tellsPlace whether to send +FULLRESYNC with the replication ID and offset first
   */
  public void copyTo(Replica replica, boolean tellsPlace) {
    Session session = replica.session();
    session.setPeer(Session.Peer.REPLICA);
    replica.enter(Replica.State.WAITING);
    if (!tellsPlace) {
      replica.expectNoAcknowledgements();
    }
    LOG.info("Full resync requested by replica {}", session.address());
    this.copied.incrementAndGet();
    try {
      SyncResult copied = new SyncResult(replica, tellsPlace);
      sentBytes.addAndGet(snapshots.send(copied));
      if (!replica.wantsFileOnly()) {
        begin(replica, !copied.findsEnd);
      }
      LOG.info("All keys have been sent to replica {}", session.address());
    } catch (IOException e) {
      LOG.warn("Synchronization with replica {} failed: {}", session.address(), e.toString());
      session.output().close(false);
    }
    if (!bySession.containsKey(session)) {
      // The replica disconnected during the full sync. Stop retaining the backlog for it, in case
      // the sync started doing so after the disconnect.
      replica.end();
    }
  }

  /** Receives the RDB snapshot of a full sync on behalf of one replica. */
  private final class SyncResult implements SnapshotService.Receiver {
    private final Replica replica;
    private final boolean tellsPlace;
    private final boolean findsEnd;
    private final ReplicatedState.Copy rest;

    SyncResult(Replica replica, boolean tellsPlace) throws IOException {
      rest = (replica.knowsEvents() ? replicatedState : ReplicatedState.NONE).newCopy();
      findsEnd = replica.findsEnd() && settings.get(REPL_DISKLESS_SYNC);
      this.replica = replica;
      this.tellsPlace = tellsPlace;
    }

    @Override
    public Session session() {
      return replica.session();
    }

    @Override
    public Snapshot.Purpose purpose() {
      return new Snapshot.Purpose(false, replica.dialect());
    }

    @Override
    public boolean wantsKeys() {
      return !replica.wantsFunctionsOnly();
    }

    @Override
    public boolean wantsRest() {
      return replica.knowsEvents();
    }

    @Override
    public void writeRest(RdbFileWriter to) throws IOException {
      rest.write(to::writeAuxField);
    }

    @Override
    public void ended() {
      rest.close();
    }

    @Override
    public boolean findsEnd() {
      return findsEnd;
    }

    @Override
    public void atMoment() {
      if (!replica.wantsFileOnly()) {
        open(replica);
      }
      rest.atMoment(); // second, so that the backlog has every change that comes later
    }

    @Override
    public boolean accepts(RdbFileWriter.Replication earlier, boolean isWhole) {
      boolean isOld =
          isWhole && history.offset() - earlier.offset() > settings.get(REPL_BACKLOG_SIZE);
      // A backup of a newly promoted server still has the replication ID of the former primary.
      return !isOld
          && !replica.wantsFileOnly()
          && earlier.id().equals(history.ids().id())
          && open(replica, earlier.id(), earlier.offset());
    }

    @Override
    public void begun(RdbFileWriter.Replication at) {
      if (!replica.wantsFileOnly()) {
        // Advance the replica's backlog position to the snapshot's offset. A PING may have entered
        // the replication stream since that position was set.
        replica.skip(at.offset());
      }
      if (tellsPlace) {
        String line = "+FULLRESYNC " + at.id() + " " + at.offset() + "\r\n";
        session().output().send(Bytes.of(line));
      }
    }

    @Override
    public void sending() {
      replica.enter(Replica.State.COPYING);
    }
  }

  /** Retains the backlog for a replica from an earlier offset; false if that data is gone. */
  private boolean open(Replica replica, String id, long offset) {
    Backlog backlog = history.backlog();
    Position position = backlog == null ? null : history.openFor(id, offset);
    if (backlog == null || position == null) {
      return false;
    }
    replica.setSource(backlog, position);
    expireDisconnected(replica);
    return true;
  }

  /** Retains the backlog for a replica from now on. No change may be in progress. */
  private void open(Replica replica) {
    neededMillis = now();
    Backlog backlog = history.open(true);
    Position position = backlog.open(journal.takenOffset());
    assert position != null;
    replica.setSource(backlog, position);
    expireDisconnected(replica);
  }

  private void begin(Replica replica, boolean isReady) {
    replica.begin(now(), isReady);
    update();
    replica.wake(); // send any data that was added before the replica was registered as online
    if (replica.knowsEvents()) {
      replicatedState.notifyEnd();
    }
  }

  // ---- acknowledgements

  /**
   * Records a replica's applied and fsynced replication offsets.
   *
   * @param synced the fsynced offset, or -1 if unknown
   */
  public void acknowledge(Session session, long offset, long synced) {
    Replica replica = bySession.get(session);
    if (replica != null) {
      if (replica.acknowledge(offset, synced, now())) {
        LOG.info("Synchronization with replica {} succeeded", session.address());
        failedSyncs.succeeded(replica);
      }
      countGoodReplicas();
      serveWaiting();
      onAcknowledged.run();
    }
  }

  /** Sets a task to run whenever a replica acknowledges an offset. */
  void onAcknowledged(Runnable task) {
    onAcknowledged = task;
  }

  /**
   * How many replicas have reached an offset. Even offset 0 needs an acknowledgement, since it
   * covers all writes made before the first replica connected.
   */
  public int count(long offset, ToLongFunction<Replica> reached) {
    int count = 0;
    for (Replica replica : online) {
      count += replica.hasAcknowledged() && reached.applyAsLong(replica) >= offset ? 1 : 0;
    }
    return count;
  }

  /**
   * The lowest offset among the given replicas; -1 if one of them is not connected.
   *
   * @param ids the replicas' cluster node IDs
   */
  public long leastOf(Set<String> ids) {
    long least = Long.MAX_VALUE;
    // Track IDs instead of counting, because a replica may have both an old and a new connection.
    Set<String> missing = new HashSet<>(ids);
    for (Replica replica : online) {
      if (ids.contains(replica.nodeId())) {
        least = Math.min(least, replica.hasAcknowledged() ? replica.acknowledged() : -1);
        missing.remove(replica.nodeId());
      }
    }
    return missing.isEmpty() ? least : -1;
  }

  /** Unblocks the clients in WAIT or WAITAOF whose conditions are met. */
  public void serveWaiting() {
    executor.blocking().checkConditions();
  }

  // ---- shutting down

  /**
   * Waits at shutdown until all replicas have acknowledged the whole replication stream.
   *
   * @return false if {@link #stopWaiting} cancelled the wait
   */
  public boolean awaitAll(long millisMax) {
    if (online.length == 0) {
      return true;
    }
    long until = now() + millisMax;
    endMillis = until;
    isEnding = true;
    askAll();
    long offset = journal.offset();
    while (isEnding && now() < until && count(offset, Replica::acknowledged) < online.length) {
      LockSupport.parkNanos(WAIT_NANOS);
    }
    for (Replica replica : online) {
      long lacking = offset - replica.acknowledged();
      if (lacking > 0) {
        LOG.warn("Lagging replica {} lacks {} bytes", replica.session().address(), lacking);
      }
    }
    int behind = online.length - count(offset, Replica::acknowledged);
    LOG.info(
        "{} of {} replicas are in sync when shutting down.", online.length - behind, online.length);
    return isEnding;
  }

  /**
   * Returns the remaining time in ms that shutdown waits for replicas, or -1 if it is not waiting.
   */
  public long shutdownMillisLeft() {
    return isEnding ? Math.max(0, endMillis - now()) : -1;
  }

  /**
   * Waits until all replicas have acknowledged the current replication offset. Returns false on
   * timeout.
   *
   * @param millisMax the timeout in ms
   */
  public boolean awaitNow(long millisMax) {
    long offset = journal.offset();
    long until = now() + millisMax;
    askAll();
    while (count(offset, Replica::acknowledged) < online.length) {
      if (now() >= until) {
        return false;
      }
      LockSupport.parkNanos(WAIT_NANOS);
    }
    return true;
  }

  /**
   * Requests a final acknowledgement, and then adds no GETACK or PING to the replication stream
   * until {@link #resumeSignals}. A demoted primary whose offset is ahead of the new primary's
   * would need a full sync.
   */
  public void pauseSignals() {
    journal.pauseSignals(GETACK);
  }

  public void resumeSignals() {
    journal.resumeSignals();
  }

  /** Requests an acknowledgement from all replicas. */
  public void askAll() {
    journal.signal(GETACK);
    for (Replica replica : online) {
      replica.flush();
    }
  }

  /**
   * Requests an acknowledgement from all replicas, unless an earlier request covers this offset.
   */
  public void askFor(long offset) {
    // An offset that went backwards means that the replication stream was replaced.
    if (askedOffset < offset || history.offset() < askedOffset) {
      askedOffset = journal.changedOffset();
      askAll();
    }
  }

  /**
   * Cancels the shutdown's wait for replicas ({@link #awaitAll}).
   *
   * @return false if there was no such wait
   */
  public boolean stopWaiting() {
    boolean waits = isEnding;
    isEnding = false;
    return waits;
  }

  // ---- periodic checks, once per second

  /**
   * Runs the periodic replica checks and pings.
   *
   * @param mayPing false while this server must not advance the replication offset, as on a replica
   *     or during a failover
   */
  void check(boolean mayPing) {
    long now = now();
    List<Replica> all = connected();
    for (Replica replica : all) {
      check(replica, now);
    }
    if (!all.isEmpty() || !history.isOwn() || !history.isKept() || history.hasTails()) {
      neededMillis = now;
    }
    if (!all.isEmpty()) {
      if (now - pingedMillis >= SECONDS.toMillis(settings.get(REPL_PING_REPLICA_PERIOD))) {
        pingedMillis = now;
        if (mayPing && !isEnding) {
          journal.signal(PING);
        }
      }
    } else if (settings.get(REPL_BACKLOG_TTL) > 0
        && now - neededMillis > SECONDS.toMillis(settings.get(REPL_BACKLOG_TTL))) {
      history.expire();
    }
    expireDisconnected(all, now);
    countGoodReplicas();
    serveWaiting();
  }

  private void check(Replica replica, long now) {
    Limit limit = settings.get(CLIENT_OUTPUT_BUFFER_LIMIT).replica();
    if (replica.state() == Replica.State.WAITING) {
      replica
          .session()
          .output()
          // Send the keepalive newline only if the replica is still waiting for its snapshot.
          // During the RDB transfer, it would corrupt the data.
          .send(PAUSE, () -> replica.state() == Replica.State.WAITING);
    } else if (replica.isTimedOut(now, SECONDS.toMillis(settings.get(REPL_TIMEOUT)))) {
      LOG.warn("Disconnecting timedout replica: {}", replica.session().address());
      replica.session().output().close(false);
    } else if (settings.get(REPL_LOG_RETENTION) == 0
        && replica.lags(limit.softBytes(), limit.softSeconds(), now)) {
      LOG.warn("Replica {} is too far behind", replica.session().address());
      replica.session().output().close(false);
    }
  }

  /** How many replicas have been heard from within min-replicas-max-lag. */
  public int good() {
    long now = now();
    long lagSecondsMax = settings.get(MIN_REPLICAS_MAX_LAG);
    int good = 0;
    for (Replica replica : online) {
      good += (now - replica.lastContactMillis()) / 1000 <= lagSecondsMax ? 1 : 0;
    }
    return good;
  }

  private synchronized void update() {
    online = bySession.values().stream().filter(Replica::isOnline).toArray(Replica[]::new);
    countGoodReplicas();
  }

  /** Refuses writes while there are fewer replicas than min-replicas-to-write demands. */
  void countGoodReplicas() {
    long wanted = settings.get(MIN_REPLICAS_TO_WRITE);
    boolean isWanted = wanted > 0 && settings.get(MIN_REPLICAS_MAX_LAG) > 0 && history.isOwn();
    context.flags().restrict(ServerFlags.LACKS_REPLICAS, isWanted && good() < wanted);
  }
}
