package io.hydrion.replication;

import static java.util.Objects.requireNonNull;

import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.persistence.rdb.RdbDialect;
import io.hydrion.replication.Backlog.Position;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.util.io.Addresses;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** A server that receives this one's changes, or is about to. Thread-safe. */
public final class Replica {
  /** How many bytes are given to the connection before it has transmitted earlier ones. */
  private static final int PENDING_MAX = 256 * 1024;

  /** The replica's sync stage. */
  public enum State {
    /** It has only introduced itself. */
    NEW(""),
    WAITING("wait_bgsave"),
    COPYING("send_bulk"),
    ONLINE("online");

    private final String text;

    State(String text) {
      this.text = text;
    }

    /** The name shown by INFO. */
    public String text() {
      return text;
    }
  }

  private final Session session;

  /** Carries bytes from the backlog to the connection; belongs to the connection's thread. */
  private final byte[] piece = new byte[Backlog.BLOCK];

  private final LongConsumer onSent;
  private final AtomicBoolean isAwake = new AtomicBoolean();
  private volatile State state = State.NEW;
  private volatile String address;
  private volatile int port;
  private volatile String nodeId = "";
  private volatile boolean knowsNewIds;
  private volatile boolean knowsEvents;
  private volatile boolean findsEnd;
  private volatile @Nullable RdbDialect announcedDialect;
  private volatile boolean wasSentCopy;
  private volatile boolean wantsFileOnly;
  private volatile boolean wantsFunctionsOnly;
  private volatile boolean isReady;
  private volatile boolean isDisconnected;
  private volatile boolean acknowledges = true;
  private volatile long acknowledged;
  private volatile boolean hasAcknowledged;
  private volatile long synced;
  private volatile long lastContactMillis;
  private volatile long laggingSinceMillis;
  private volatile @Nullable Backlog backlog;
  private volatile @Nullable Position position;

  /**
   * @param onSent counts the bytes of the stream that it is sent
   */
  Replica(Session session, LongConsumer onSent) {
    this.onSent = onSent;
    this.session = session;
    address = Addresses.hostOf(session.address());
  }

  public Session session() {
    return session;
  }

  public State state() {
    return state;
  }

  void enter(State next) {
    state = next;
    if (next == State.COPYING) {
      wasSentCopy = true;
    }
  }

  public boolean isOnline() {
    return state == State.ONLINE;
  }

  /** Its listening address, as far as it has announced it. */
  public String address() {
    return address;
  }

  public void setAddress(String value) {
    address = value;
  }

  public int port() {
    return port;
  }

  public void setPort(int value) {
    port = value;
  }

  /** Its id in the cluster; empty if it is no node of it. */
  public String nodeId() {
    return nodeId;
  }

  public void setNodeId(String value) {
    nodeId = value;
  }

  /** Whether it can resume under a new replication id (capa psync2). */
  public boolean knowsNewIds() {
    return knowsNewIds;
  }

  public void setKnowsNewIds(boolean value) {
    knowsNewIds = value;
  }

  /** Whether it has an event store (capa events). */
  public boolean knowsEvents() {
    return knowsEvents;
  }

  public void setKnowsEvents(boolean value) {
    knowsEvents = value;
  }

  /** Records the version of Valkey that it has announced. */
  public void setValkeyVersion(String version) {
    announcedDialect = RdbDialect.ofValkey(version);
  }

  /** Whether it is Valkey 8 or later. Hydrion and its tools announce such a version too. */
  private boolean isValkey() {
    return announcedDialect != null && !knowsEvents && port > 0;
  }

  /** The dialect of its full syncs. */
  RdbDialect dialect() {
    return isValkey() ? requireNonNull(announcedDialect) : RdbDialect.REDIS;
  }

  /**
   * Names data that this replica cannot store; null if none is known. Redis announces no version.
   */
  public @Nullable String unsupportedData(Keyspace keyspace) {
    if (!isValkey()) {
      return null;
    } else if (keyspace.sum(Partition::newer) > 0) {
      return "arrays, or streams with features of Redis 8.8";
    } else if (keyspace.sum(Partition::objectBytes) > 0) {
      return "JSON, filters, time series or other values of modules, unless it has their module";
    }
    return dialect() == RdbDialect.REDIS && keyspace.sum(Partition::fieldExpiring) > 0
        ? "hash fields with a TTL"
        : null;
  }

  /**
   * Whether it is a server that has been sent a copy, or a part of one, and has not confirmed it.
   */
  boolean hasUnconfirmedCopy() {
    return wasSentCopy && !hasAcknowledged && acknowledges && !wantsFileOnly && port > 0;
  }

  /** Whether it takes a copy of unknown length, which ends with a mark (capa eof). */
  public boolean findsEnd() {
    return findsEnd;
  }

  public void setFindsEnd(boolean value) {
    findsEnd = value;
  }

  /** Whether it wants only the copy, as {@code redis-cli --rdb} does. */
  public boolean wantsFileOnly() {
    return wantsFileOnly;
  }

  public void setWantsFileOnly(boolean value) {
    wantsFileOnly = value;
  }

  /** Whether the copy should contain functions but no keys. */
  public boolean wantsFunctionsOnly() {
    return wantsFunctionsOnly;
  }

  public void setWantsFunctionsOnly(boolean value) {
    wantsFunctionsOnly = value;
  }

  /** How much of the stream it has applied, in bytes. */
  public long acknowledged() {
    return acknowledged;
  }

  /** Whether it has confirmed any offset on this connection, and so has loaded its copy. */
  public boolean hasAcknowledged() {
    return hasAcknowledged;
  }

  /** How much of the stream its append log has on disk, in bytes. */
  public long synced() {
    return synced;
  }

  /** When it last acknowledged its offset, in ms since the epoch. */
  public long lastContactMillis() {
    return lastContactMillis;
  }

  /** Records that it has used SYNC, whose clients do not acknowledge anything. */
  void expectNoAcknowledgements() {
    acknowledges = false;
  }

  /** Whether it has been silent for too long. While Redis loads a copy, it sends empty lines. */
  boolean isTimedOut(long nowMillis, long timeoutMillis) {
    return isOnline()
        && acknowledges
        && nowMillis - Math.max(lastContactMillis, session.lastActiveMillis()) > timeoutMillis;
  }

  /**
   * Records an acknowledgement.
   *
   * @return whether it is the first one since streaming started
   */
  boolean acknowledge(long offset, long syncedOffset, long nowMillis) {
    acknowledged = Math.max(acknowledged, offset);
    synced = Math.max(synced, syncedOffset);
    lastContactMillis = nowMillis;
    Backlog from = backlog;
    Position at = position;
    if (from != null && at != null) {
      from.acknowledge(at, acknowledged);
    }
    boolean isFirst = isOnline() && !hasAcknowledged;
    hasAcknowledged |= isFirst;
    if (isFirst && !isReady) {
      isReady = true;
      wake();
    }
    return isFirst;
  }

  // ---- the stream

  /** Sets the replica's starting point in the stream. Nothing is sent until {@link #begin}. */
  void setSource(Backlog of, Position from) {
    backlog = of;
    position = from;
  }

  /** Skips ahead to the stream offset of the full sync. */
  void skip(long offset) {
    Backlog from = backlog;
    Position at = position;
    if (from != null && at != null) {
      from.skip(at, offset);
    }
  }

  /**
   * Sends the stream from now on.
   *
   * @param isReady whether it takes the stream at once; otherwise it is looking for the mark that
   *     ends the copy, and begins with an acknowledgement
   */
  void begin(long nowMillis, boolean isReady) {
    this.isReady = isReady;
    lastContactMillis = nowMillis;
    state = State.ONLINE;
  }

  /** Closes the connection; it gets nothing that is added to the stream from now on. */
  void disconnect() {
    isDisconnected = true;
    session.output().close(false);
  }

  /** Releases its position in the stream. */
  void end() {
    state = State.NEW;
    free();
  }

  /** Stops receiving the stream, but needs what it has not acknowledged until {@link #free}. */
  void leave(long nowMillis) {
    state = State.NEW;
    lastContactMillis = nowMillis;
    Backlog from = backlog;
    Position at = position;
    if (from != null && at != null) {
      from.rewind(at, acknowledged);
    }
  }

  void free() {
    Backlog from = backlog;
    Position at = position;
    if (from != null && at != null) {
      from.close(at);
    }
  }

  /** Whether it was so far behind that it needs a new copy. */
  boolean isLost() {
    Position at = position;
    return at == null || at.isLost();
  }

  /** Whether it may still need the stream before an offset. */
  boolean lacks(long offset) {
    return !isLost() && (acknowledges ? acknowledged < offset : behind() > 0);
  }

  /** How many bytes of the stream have not been given to the connection. */
  long behind() {
    Backlog from = backlog;
    Position at = position;
    return from == null || at == null ? 0 : from.behind(at);
  }

  /** Called when there are more bytes. */
  void wake() {
    if (isReady && isOnline() && !isAwake.get() && !isAwake.getAndSet(true)) {
      session.output().execute(this::send);
    }
  }

  private void send() {
    isAwake.set(false);
    Backlog from = backlog;
    Position at = position;
    if (!isOnline() || from == null || at == null) {
      return;
    }
    ClientOutput output = session.output();
    for (int sent = 0; sent < PENDING_MAX && output.pendingBytes() < PENDING_MAX; ) {
      int length = from.read(at, piece);
      if (length == 0 || isDisconnected) {
        if (at.isLost()) {
          output.close(false);
        }
        return;
      }
      output.sendFullSync(piece, length);
      onSent.accept(length);
      sent += length;
    }
    output.whenDrained(this::wake);
  }

  /**
   * Whether it has been this far behind for too long.
   *
   * @param bytes 0: never too far
   */
  boolean lags(long bytes, long seconds, long nowMillis) {
    if (bytes == 0 || behind() < bytes) {
      laggingSinceMillis = 0;
      return false;
    }
    if (laggingSinceMillis == 0) {
      laggingSinceMillis = nowMillis;
    }
    return (nowMillis - laggingSinceMillis) / 1000 >= seconds;
  }
}
