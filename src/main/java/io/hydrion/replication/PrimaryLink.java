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
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * The connection to this server's primary. Its thread connects, receives the primary's keys or only
 * the changes since the last connection, applies further changes, and connects again when that
 * ends. Thread-safe.
 */
public final class PrimaryLink implements Runnable {
  private static final Logger LOG = LogManager.getLogger(PrimaryLink.class);
  private static final int PIECE = 256 * 1024;

  /** The reconnect delay; it doubles while connections make no progress. */
  private static final long RETRY_MILLIS_MIN = 50;

  private static final long RETRY_MILLIS_MAX = 1000;
  private static final long POLL_MILLIS = 10;

  /**
   * The longest delay before a full sync that repairs a divergence. The first has none; then it
   * doubles from a second on, until a repair has lasted this long.
   */
  private static final long RESYNC_MILLIS_MAX = 60_000;

  /** How often the offset is acknowledged, even if the primary sends nothing. */
  private static final int ACK_MILLIS = 1000;

  /**
   * The offset is also acknowledged after this many bytes, because the primary retains them until
   * then.
   */
  private static final int ACK_BYTES = 1024 * 1024;

  /** What the thread is doing, as ROLE calls it. */
  public enum State {
    CONNECT,
    CONNECTING,
    HANDSHAKE,
    SYNC,
    CONNECTED
  }

  /** Keys that have been quarantined, and are superseded by any copy with this replication id. */
  private record Fallback(Path file, String id) {}

  /**
   * Why the link is down.
   *
   * @param reason with which the last attempt has ended
   * @param sinceMillis when the first one has, on the monotonic clock
   */
  public record Failure(String reason, long sinceMillis) {}

  /**
   * A change of the primary that could not be applied.
   *
   * @param sinceMillis when that was, or when it was repaired, on the monotonic clock
   * @param isRepaired whether a full sync has followed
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

  /** The latest offset known to be safely stored. */
  private long safeOffset;

  /** The offset that was on disk at the last acknowledgement. */
  private long syncedOffset;

  /** A later offset, and the position that the append log had then. */
  private long loggedOffset;

  private long loggedPosition;

  /** Represents the primary on this connection or, between two, on the last one. */
  private volatile @Nullable Session session;

  /**
   * @param database the one that the stream has selected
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

  /** Null while the link is up, and during its first attempt. */
  public @Nullable Failure failure() {
    return failure;
  }

  /** The latest one; null when there has been none. */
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

  /** The size of the copy that is being received, in bytes; 0 when it is not known. */
  public long copyBytes() {
    return copyBytes;
  }

  /** The database that the stream has selected. */
  int database() {
    Session current = session;
    return current == null ? firstDatabase : current.database();
  }

  /** Schedules an acknowledgement to the primary (REPLCONF GETACK). */
  void acknowledgeSoon() {
    mustAcknowledge = true;
  }

  /** Ends the connection for good, and waits until no more of it will be applied. */
  void close() {
    isClosed = true;
    ReplicationApplier applier = applying;
    if (applier != null) {
      applier.stop();
    }
    disconnect();
    LockSupport.unpark(thread); // an interrupt would close the files that it writes
    boolean isInterrupted = false;
    while (thread.isAlive() && state != State.CONNECTING) { // connecting cannot be interrupted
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
          LOG.warn(
              "The connection to the primary {}:{} has ended: {}", host, port, OsErrors.text(e));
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

  /** How long to wait after the attempt that has just ended. */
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

  /** A cluster node checks its primary's id, so it may use the last known address of a name. */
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
      enter(State.HANDSHAKE); // from here on, close waits for this thread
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
        if (asksForReservedPlace(opened)) {
          byte[] greeting = Bytes.of(AdmissionControl.REPLICA_GREETING);
          opened.write(greeting, 0, greeting.length);
        }
        if (replication.history().isOwn()) { // the offset must not move once the primary has it
          applier.runAlone(replication.history()::follow);
        }
        follow(introduce(handshake), handshake, applier, primary, opened);
      } finally {
        replication.sessions().remove(primary);
        applier.close();
        String reason = applier.divergence();
        if (reason != null) {
          replication.requireFullSync();
          recordDivergence(reason);
        }
      }
    } finally {
      link = null;
    }
  }

  /** Any other primary may be of another make. Over TLS, a full one does not say that it is. */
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
      worked = true; // also with a full sync, which follows when FORCE has left changes behind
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
      enter(State.SYNC);
      retryMillis = RETRY_MILLIS_MAX; // copies are expensive
      SnapshotTransfer transfer = handshake.transfer();
      copyBytes = transfer.size();
      LOG.info("MASTER <-> REPLICA sync: Loading DB in memory");
      try {
        DatasetLoader.Copy copy =
            replication
                .loading()
                .loadInBackground(transfer.input(), copyBytes, this::receiveAuxField);
        stream = transfer.end(copy.rest());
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
      } catch (IOException e) {
        if (e.getCause() instanceof NoMemoryException) {
          Path file = replication.dropKeysForCopy(applier, () -> isClosed);
          if (file != null && handshake.includesKeys()) {
            fallback = new Fallback(file, answer.id());
          }
        }
        throw e;
      } finally {
        replication.context().keyspace().dropLoaded(); // or what has been replaced
        replication.replicatedState().drop();
      }
    } else {
      replication.resume(answer.id());
      LOG.info("Successful partial resynchronization with master.");
    }
    receive(stream, applier, handshake, opened);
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
    syncedOffset = 0; // these may belong to another stream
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

  private void awaitUnpaused(ReplicationHandshake to) throws IOException {
    while (replication.isPaused()) {
      if (isClosed) {
        throw new IOException("replication has been stopped");
      }
      acknowledge(to);
      clock.park(TimeUnit.MILLISECONDS.toNanos(POLL_MILLIS));
    }
  }

  /** Records the current offset, if a whole command has been applied since the last call. */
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
        || Math.abs(now - acknowledgedMillis) >= ACK_MILLIS) { // the clock may jump back
      mustAcknowledge = false;
      unacknowledgedBytes = 0;
      acknowledgedMillis = now;
      long offset = replication.history().offset();
      to.acknowledge(safe(offset), synced(offset));
    }
  }

  /**
   * How much of the stream has been applied, and is as safe in the append log as what this server
   * acknowledges to its own clients.
   */
  private long safe(long offset) {
    AppendLog log = replication.context().journal().log();
    try {
      replication.durability().await(log == null ? 0 : log.appendedPosition());
      safeOffset = offset;
    } catch (UncheckedIOException e) {
      LOG.debug("Not acknowledged: {}", e.toString()); // the log itself has reported it
    }
    return safeOffset;
  }

  /** How much of the stream the append log has on disk; -1 without one. */
  private long synced(long offset) {
    AppendLog log = replication.context().journal().log();
    if (log == null) {
      return -1;
    }
    if (replication.durability().isIncomplete()) {
      return 0; // a restart would not find this log yet
    }
    if (log.syncedPosition() >= loggedPosition) {
      syncedOffset = loggedOffset;
      loggedOffset = offset;
      loggedPosition = log.appendedPosition();
      if (log.syncedPosition() >= loggedPosition) {
        syncedOffset = offset;
      }
    }
    return syncedOffset;
  }
}
