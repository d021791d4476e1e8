package io.hydrion.replication;

import static io.hydrion.config.Directives.REPL_TIMEOUT;

import io.hydrion.config.Settings;
import io.hydrion.durability.DatasetLoader;
import io.hydrion.execution.replay.ReplicationApplier;
import io.hydrion.execution.session.AdmissionControl;
import io.hydrion.execution.session.NoOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.persistence.log.AppendLog;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.protocol.RespClient;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Addresses;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.NameResolver;
import io.hydrion.util.io.Network;
import io.hydrion.util.io.OsErrors;
import io.hydrion.util.time.Clock;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The connection to this server's primary. Its thread connects, receives the primary's keys or only
 * the changes since the last connection, applies further changes, and connects again when that
 * ends. Thread-safe.
 */
public final class PrimaryLink implements Runnable {
  /*
   * A full sync is loaded into a second set of databases, and the two are swapped under all locks.
   * So readers see all old keys or all new ones, and a broken connection changes nothing. If both
   * do not fit, only a cache or a cluster node drops the old keys: elsewhere nothing is
   * quarantined, and Sentinel might promote an empty replica.
   */

  private static final Logger LOG = LoggerFactory.getLogger(PrimaryLink.class);

  /** A replica that applies nothing for this long has caught up with its primary. */
  private static final long QUIET_NANOS = 100_000_000;

  private static final int PIECE = 256 * 1024;

  /** The reconnect delay; it doubles while connections make no progress. */
  private static final long RETRY_MILLIS_MIN = 50;

  private static final long RETRY_MILLIS_MAX = 1000;
  private static final long POLL_MILLIS = 10;

  /**
   * The maximum backoff before a full sync that repairs a diverged replica. The first repair starts
   * at once. The delay then doubles from one second, and resets once a repair has held for this
   * long.
   */
  private static final long RESYNC_MILLIS_MAX = 60_000;

  /** How often the offset is acknowledged, even if the primary sends nothing. */
  private static final int ACK_MILLIS = 1000;

  /**
   * The replica also sends an acknowledgement after this many bytes, because the primary retains
   * unacknowledged bytes.
   */
  private static final int ACK_BYTES = 1024 * 1024;

  /** The state of the link to the primary, as reported by ROLE. */
  public enum State {
    CONNECT,
    CONNECTING,
    HANDSHAKE,
    SYNC,
    CONNECTED
  }

  /**
   * A quarantine file with this replica's dropped keys. It can be deleted once a full sync with
   * this replication ID succeeds.
   */
  private record Fallback(Path file, String id) {}

  /**
   * Why the link to the primary is down.
   *
   * @param reason the error of the latest connection attempt
   * @param sinceMillis the time of the first failed attempt, on the monotonic clock
   */
  public record Failure(String reason, long sinceMillis) {}

  /**
   * A replicated write that this replica could not apply.
   *
   * @param sinceMillis when it failed or was repaired, on the monotonic clock
   * @param isRepaired whether a full sync has completed since
   */
  public record Divergence(String reason, long sinceMillis, boolean isRepaired) {}

  private final Replication replication;
  private final Settings settings;
  private final Clock clock;
  private final String host;
  private final int port;
  private final int firstDatabase;
  private final Thread thread = new Thread(this, "hydrion-replica");
  private volatile State state = State.CONNECT;
  private volatile @Nullable Failure failure;
  private volatile @Nullable Divergence divergence;
  private volatile boolean isClosed;
  private volatile Network.@Nullable Link link;
  private volatile long lastContactMillis = -1;
  private volatile long downMillis = -1;
  private volatile long copyBytes;
  private volatile boolean handsOver;
  private volatile boolean mustAcknowledge;
  private long acknowledgedMillis;
  private long unacknowledgedBytes;
  private long notedOffset;
  private @Nullable Fallback fallback;
  private long retryMillis = RETRY_MILLIS_MIN;
  private long resyncMillis;
  private volatile @Nullable ReplicationApplier applying;

  /** The latest replication offset that is as durable as the fsync policy requires. */
  private long safeOffset;

  /**
   * The replication offset up to which this replica had fsynced its append log when it last sent
   * REPLCONF ACK.
   */
  private long syncedOffset;

  /**
   * The next replication offset that is waiting for an fsync, and the corresponding append log
   * position.
   */
  private long loggedOffset;

  private long loggedPosition;

  /**
   * The session that represents the primary on the current connection or, while disconnected, on
   * the previous one.
   */
  private volatile @Nullable Session session;

  /**
   * @param database the database selected in the replication stream
   * @param handsOver whether the other server is still a replica of this one, and is to take over
   */
  PrimaryLink(Replication replication, String host, int port, int database, boolean handsOver) {
    this.handsOver = handsOver;
    firstDatabase = database;
    this.replication = replication;
    this.host = host;
    this.port = port;
    settings = replication.context().settings();
    clock = replication.context().clock();
    thread.setDaemon(true);
  }

  void start() {
    thread.start();
  }

  public String host() {
    return host;
  }

  public int port() {
    return port;
  }

  public State state() {
    return state;
  }

  /** Whether the changes of the primary are arriving. */
  public boolean isUp() {
    return state == State.CONNECTED;
  }

  /**
   * Returns why the link to the primary is down; null while it is up, and during the first
   * connection attempt.
   */
  public @Nullable Failure failure() {
    return failure;
  }

  /** Returns the latest failure to apply a replicated write, or null if there has been none. */
  public @Nullable Divergence divergence() {
    return divergence;
  }

  /** When the primary last sent something, in ms since the epoch; -1: not on this connection. */
  public long lastContactMillis() {
    return lastContactMillis;
  }

  /** When the connection was lost, in ms since the epoch; -1: there was none. */
  public long downMillis() {
    return downMillis;
  }

  /** Returns the size in bytes of the RDB snapshot being received, or 0 if unknown. */
  public long copyBytes() {
    return copyBytes;
  }

  /** Returns the database selected in the replication stream. */
  int database() {
    Session current = session;
    return current == null ? firstDatabase : current.database();
  }

  /** Schedules an acknowledgement to the primary (REPLCONF GETACK). */
  void acknowledgeSoon() {
    mustAcknowledge = true;
  }

  /** Closes the link permanently, and waits until no more replicated commands will be applied. */
  void close() {
    isClosed = true;
    ReplicationApplier applier = applying;
    if (applier != null) {
      applier.stop();
    }
    disconnect();
    // Unpark instead of interrupting, which would close the file channels that the thread is
    // writing.
    LockSupport.unpark(thread);
    boolean isInterrupted = false;
    // Do not wait for a thread that is connecting, which cannot be interrupted.
    while (thread.isAlive() && state != State.CONNECTING) {
      try {
        thread.join(POLL_MILLIS);
      } catch (InterruptedException e) {
        isInterrupted = true;
      }
    }
    if (isInterrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /** Ends the current connection; the thread begins another one. */
  void disconnect() {
    Network.Link current = link;
    if (current != null) {
      current.close();
    }
  }

  @Override
  public void run() {
    while (!isClosed) {
      try {
        connect();
      } catch (SocketTimeoutException e) {
        LOG.warn(isUp() ? e.getMessage() : "Timeout connecting to the MASTER...");
        recordFailure(e);
      } catch (IOException e) {
        recordFailure(e);
        if (!isClosed) {
          LOG.warn("Cannot replicate from the primary {}:{}: {}", host, port, OsErrors.text(e));
        }
      } catch (RuntimeException | Error e) {
        LOG.error("Replication of {}:{} has failed", host, port, e);
        recordFailure(e);
      }
      if (state == State.CONNECTED) {
        downMillis = clock.millis();
      }
      long until = clock.nanos() + TimeUnit.MILLISECONDS.toNanos(nextDelayMillis());
      enter(State.CONNECT);
      lastContactMillis = -1;
      for (long left; !isClosed && (left = until - clock.nanos()) > 0; ) {
        clock.park(left);
      }
    }
  }

  private void recordFailure(Throwable e) {
    Failure first = failure;
    long since = first != null ? first.sinceMillis : clock.monotonicMillis();
    failure = new Failure(Objects.requireNonNullElse(e.getMessage(), e.toString()), since);
  }

  private void recordDivergence(String reason) {
    long now = clock.monotonicMillis();
    Divergence last = divergence;
    if (last != null && last.isRepaired && now - last.sinceMillis >= RESYNC_MILLIS_MAX) {
      resyncMillis = 0;
    }
    divergence = new Divergence(reason, now, false);
  }

  /** Returns the backoff before the next attempt to connect to the primary. */
  private long nextDelayMillis() {
    long delay = retryMillis;
    retryMillis = Math.min(2 * retryMillis, RETRY_MILLIS_MAX);
    Divergence last = divergence;
    if (last != null && !last.isRepaired && (state == State.SYNC || state == State.CONNECTED)) {
      delay = Math.max(delay, resyncMillis);
      resyncMillis = Math.clamp(2 * resyncMillis, RETRY_MILLIS_MAX, RESYNC_MILLIS_MAX);
      LOG.warn("This replica lacks a change, and asks for a full sync in {} ms.", delay);
    }
    return delay;
  }

  private void enter(State next) {
    state = next;
    replication.updateServerFlags();
  }

  private int timeoutMillis() {
    return (int) Math.min(settings.get(REPL_TIMEOUT) * 1000L, Integer.MAX_VALUE);
  }

  /**
   * Returns the primary's address. A cluster node may fall back to the last known address if DNS
   * fails, because it verifies the primary's node ID.
   */
  private String target() throws IOException {
    return replication.nodes() == null
        ? host
        : NameResolver.await(NameResolver.SYSTEM.resolveOrLastKnown(host), timeoutMillis())
            .getHostAddress();
  }

  private void connect() throws IOException {
    enter(State.CONNECTING);
    LOG.info("Connecting to MASTER {}:{}", host, port);
    try (Network.Link opened = replication.network().connect(target(), port, timeoutMillis())) {
      link = opened;
      // A full primary waits only briefly for the greeting, so nothing slow may come before it.
      if (asksForReservedPlace(opened)) {
        byte[] greeting = Bytes.of(AdmissionControl.REPLICA_GREETING);
        opened.write(greeting, 0, greeting.length);
      }
      enter(State.HANDSHAKE); // from here on, close() waits for this thread to exit
      ReplicationHandshake handshake =
          new ReplicationHandshake(
              new RespClient(opened), host + ':' + port, opened.isEncrypted(), replication);
      Session primary = begin(opened);
      ReplicationApplier applier = replication.newApplier(primary);
      replication.sessions().add(primary);
      applying = applier;
      try {
        if (isClosed) {
          return;
        }
        // A former primary must stop adding its own writes to the replication stream now, so that
        // the offset that it sends in PSYNC stays valid.
        if (replication.history().isOwn()) {
          replication.context().pause().awaitModuleWrites();
          applier.runAlone(replication.history()::follow);
        }
        follow(introduce(handshake), handshake, applier, primary, opened);
      } finally {
        replication.sessions().remove(primary);
        applier.close();
        String reason = applier.divergence();
        if (reason != null) {
          replication.history().rename();
          replication.context().journal().resumeMarkers();
          recordDivergence(reason);
        }
      }
    } finally {
      link = null;
    }
  }

  /**
   * Returns whether to ask the primary for one of its connections reserved for replicas. Outside a
   * cluster the primary may not be Hydrion, so this is done only after a "too many clients" error,
   * or after any failure over TLS, where that error is not sent.
   */
  private boolean asksForReservedPlace(Network.Link opened) {
    Failure last = failure;
    return replication.nodes() != null
        || (last != null
            && (opened.isEncrypted() || last.reason.contains(AdmissionControl.TOO_MANY)));
  }

  private ReplicationHandshake.Answer introduce(ReplicationHandshake handshake) throws IOException {
    if (!handsOver) {
      return handshake.begin(false);
    }
    boolean worked = false;
    try {
      ReplicationHandshake.Answer answer = handshake.begin(true);
      // The failover also succeeds with a full sync, which is needed if FORCE promoted a lagging
      // replica.
      worked = true;
      return answer;
    } finally {
      handsOver = false;
      replication.failover().ended(worked);
    }
  }

  private Session begin(Network.Link opened) {
    Session made =
        new Session(
            replication.sessions().nextId(),
            new NoOutput() {
              @Override
              public void close(boolean gently) {
                opened.close();
              }
            },
            new SessionAddresses(
                Addresses.text(opened.remoteAddress()),
                Addresses.text(opened.localAddress()),
                true,
                false),
            clock.millis());
    made.selectDatabase(database());
    session = made;
    return made;
  }

  private void follow(
      ReplicationHandshake.Answer answer,
      ReplicationHandshake handshake,
      ReplicationApplier applier,
      Session primary,
      Network.Link opened)
      throws IOException {
    Disk.Input stream = handshake.stream();
    if (answer.isFull()) {
      while (!replication.fullSync.tryLock()) {
        if (isClosed) {
          return;
        }
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
      }
      try {
        stream = fullSync(answer, handshake, applier, primary);
      } finally {
        replication.fullSync.unlock();
      }
    } else {
      replication.resume(answer.id());
      LOG.info("Successful partial resynchronization with master.");
    }
    receive(stream, applier, handshake, opened);
  }

  /** Replaces the data with the primary's snapshot, and returns the stream that follows it. */
  private Disk.Input fullSync(
      ReplicationHandshake.Answer answer,
      ReplicationHandshake handshake,
      ReplicationApplier applier,
      Session primary)
      throws IOException {
    enter(State.SYNC);
    // Use the longest retry delay, because full syncs are expensive.
    retryMillis = RETRY_MILLIS_MAX;
    SnapshotTransfer transfer = handshake.transfer();
    copyBytes = transfer.size();
    LOG.info("MASTER <-> REPLICA sync: Loading DB in memory");
    try {
      DatasetLoader.Copy copy =
          replication
              .loading()
              .loadInBackground(transfer.input(), copyBytes, this::receiveAuxField);
      Disk.Input stream = transfer.end(copy.rest());
      replication.quarantineOwnData(handshake.hasOwnData(copy), () -> isClosed);
      replication.replaceKeys(applier, copy, answer);
      primary.selectDatabase(copy.database());
      if (fallback != null && fallback.id.equals(answer.id())) {
        replication.quarantine().discard(fallback.file);
      }
      fallback = null;
      retryMillis = RETRY_MILLIS_MIN;
      Divergence last = divergence;
      if (last != null && !last.isRepaired) {
        divergence = new Divergence(last.reason, clock.monotonicMillis(), true);
      }
      return stream;
    } catch (IOException e) {
      if (e.getCause() instanceof NoMemoryException) {
        Path file = replication.dropKeysForCopy(applier, () -> isClosed);
        if (file != null && handshake.includesKeys()) {
          fallback = new Fallback(file, answer.id());
        }
      }
      throw e;
    } finally {
      // Free the partly loaded dataset or, after a successful sync, the old one.
      replication.context().keyspace().dropLoaded();
      replication.replicatedState().drop();
    }
  }

  private void receiveAuxField(RdbString name, RdbString value) {
    replication
        .replicatedState()
        .receive(name.text(), value.bytes(), value.offset(), value.length());
  }

  /** Applies changes until the connection ends. */
  private void receive(
      Disk.Input stream, ReplicationApplier applier, ReplicationHandshake to, Network.Link opened)
      throws IOException {
    lastContactMillis = clock.millis();
    failure = null;
    replication.synced();
    enter(State.CONNECTED);
    opened.setReadTimeout(ACK_MILLIS);
    safeOffset = replication.history().offset();
    // Reset the fsync tracking, whose offsets may belong to a previous replication stream.
    syncedOffset = 0;
    loggedOffset = 0;
    loggedPosition = 0;
    mustAcknowledge = true;
    byte[] piece = new byte[PIECE];
    while (!isClosed) {
      acknowledge(to);
      int n;
      try {
        n = stream.read(piece, 0, piece.length);
      } catch (SocketTimeoutException e) {
        n = 0;
      }
      if (n < 0) {
        throw new EOFException("closed by the primary");
      }
      long now = clock.millis();
      if (n > 0) {
        awaitUnpaused(to);
        lastContactMillis = clock.millis();
        applier.receive(piece, 0, n);
        recordPosition();
        unacknowledgedBytes += n;
      } else if (now - lastContactMillis > timeoutMillis()) {
        throw new SocketTimeoutException("MASTER timeout: no data nor PING received...");
      }
    }
  }

  /**
   * Waits until the changes that a local script has held up are applied, so that they survive a
   * change of role.
   *
   * @return false if the script makes the server BUSY first
   */
  boolean awaitDelayedChanges() {
    long offset = -1;
    for (ReplicationApplier applier; !isClosed && (applier = applying) != null; ) {
      if (applier.isWaitingForLock()) {
        if (replication.context().flags().isBusy()) {
          return false;
        }
        offset = -1;
      } else if (applier.isCatchingUp() && replication.history().offset() != offset) {
        offset = replication.history().offset();
      } else {
        break;
      }
      LockSupport.parkNanos(QUIET_NANOS);
    }
    return true;
  }

  private void awaitUnpaused(ReplicationHandshake to) throws IOException {
    while (replication.isPaused()) {
      if (isClosed) {
        throw new IOException("replication has been stopped");
      }
      acknowledge(to);
      clock.park(TimeUnit.MILLISECONDS.toNanos(POLL_MILLIS));
    }
  }

  /**
   * Records the replication offset in the append log, if a whole command has been applied since the
   * last call.
   */
  private void recordPosition() {
    long offset = replication.history().offset();
    if (offset != notedOffset) {
      notedOffset = offset;
      retryMillis = RETRY_MILLIS_MIN;
      replication.durability().recordPosition();
    }
  }

  private void acknowledge(ReplicationHandshake to) throws IOException {
    long now = clock.millis();
    if (mustAcknowledge
        || unacknowledgedBytes >= ACK_BYTES
        // Use the absolute difference, because the wall clock may jump back.
        || Math.abs(now - acknowledgedMillis) >= ACK_MILLIS) {
      mustAcknowledge = false;
      unacknowledgedBytes = 0;
      acknowledgedMillis = now;
      long offset = replication.history().offset();
      to.acknowledge(safe(offset), synced(offset));
    }
  }

  /**
   * Waits until the applied changes are as durable as this server's own acknowledged writes, and
   * returns the replication offset up to which that holds.
   */
  private long safe(long offset) {
    AppendLog log = replication.context().journal().log();
    try {
      replication.durability().await(log == null ? 0 : log.appendedPosition());
      safeOffset = offset;
    } catch (UncheckedIOException e) {
      // Debug level is enough, because the append log has already reported its failure.
      LOG.debug("Not acknowledged: {}", e.toString());
    }
    return safeOffset;
  }

  /**
   * Returns the replication offset up to which the append log is fsynced, or -1 if appendonly is
   * off or the log still lacks its initial snapshot.
   */
  private long synced(long offset) {
    AppendLog log = replication.context().journal().log();
    if (log == null
        || !replication.durability().isWanted()
        || replication.durability().isIncomplete()) {
      return -1;
    }
    if (log.syncedPosition() >= loggedPosition) {
      syncedOffset = loggedOffset;
      loggedOffset = offset;
      loggedPosition = log.appendedPosition();
      if (log.syncedPosition() >= loggedPosition) {
        syncedOffset = offset;
      }
    }
    var base = replication.durability().baseOffset();
    boolean isOfThisStream = replication.history().includes(base.id(), base.offset());
    return isOfThisStream ? Math.max(syncedOffset, base.offset()) : syncedOffset;
  }
}
