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
  /*
   * Waking the replicas' event loop for each write would cost 20 % more CPU. So writes are
   * collected for LINGER_NANOS, unless somebody waits for an acknowledgement.
   */

  /** The maximum number of unsent bytes queued on a replica's connection. */
  private static final int PENDING_MAX = 256 * 1024;

  /**
   * How long further writes are collected after a send. Without this, a busy primary would wake the
   * replica's event loop, and write to its socket, for nearly every command.
   */
  private static final long LINGER_NANOS = 500_000;

  /** The replica's sync stage. */
  public enum State {
    /** The replica has begun the handshake, but has not requested a sync yet. */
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
  private volatile boolean isLingering;
  private volatile boolean isDisconnected;
  private volatile boolean acknowledges = true;
  private volatile long acknowledged;
  private volatile boolean hasAcknowledged;
  private volatile long synced = -1;
  private volatile long lastContactMillis;
  private volatile long laggingSinceMillis;
  private volatile @Nullable Backlog backlog;
  private volatile @Nullable Position position;

  /**
   * @param onSent counts the replication stream bytes sent to the replica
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

  /** Returns the address that the replica has announced, or else the address of its connection. */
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

  /** Returns the replica's cluster node ID, or an empty string if it is not a cluster node. */
  public String nodeId() {
    return nodeId;
  }

  public void setNodeId(String value) {
    nodeId = value;
  }

  /** Returns whether the replica can resume under a new replication ID (capa psync2). */
  public boolean knowsNewIds() {
    return knowsNewIds;
  }

  public void setKnowsNewIds(boolean value) {
    knowsNewIds = value;
  }

  /** Returns whether the replica has an event store (capa events). */
  public boolean knowsEvents() {
    return knowsEvents;
  }

  public void setKnowsEvents(boolean value) {
    knowsEvents = value;
  }

  /** Records the Valkey version that the replica has announced. */
  public void setValkeyVersion(String version) {
    announcedDialect = RdbDialect.ofValkey(version);
  }

  /**
   * Returns whether the replica is Valkey 8 or later. This excludes Hydrion and its tools, which
   * also announce a Valkey version.
   */
  private boolean isValkey() {
    return announcedDialect != null && !knowsEvents && port > 0;
  }

  /** Returns the RDB dialect to use for this replica's full syncs. */
  RdbDialect dialect() {
    return isValkey() ? requireNonNull(announcedDialect) : RdbDialect.REDIS;
  }

  /**
   * Describes data in the keyspace that this replica cannot store, or returns null if none is
   * known. Only Valkey replicas are checked, because Redis announces no version.
   */
  public @Nullable String unsupportedData(Keyspace keyspace) {
    if (!isValkey()) {
      return null;
    } else if (keyspace.sum(Partition::redis88Values) > 0) {
      return "arrays, or streams with features of Redis 8.8";
    } else if (keyspace.sum(Partition::objectBytes) > 0) {
      return "JSON, filters, time series or other values of modules, unless it has their module";
    }
    return dialect() == RdbDialect.REDIS && keyspace.sum(Partition::fieldExpiring) > 0
        ? "hash fields with a TTL"
        : null;
  }

  /**
   * Returns whether this is a replica server that was sent all or part of a full sync, but has not
   * acknowledged it.
   */
  boolean hasUnconfirmedCopy() {
    return wasSentCopy && !hasAcknowledged && acknowledges && !wantsFileOnly && port > 0;
  }

  /**
   * Returns whether the replica accepts an RDB transfer of unknown length, terminated by an EOF
   * marker (capa eof).
   */
  public boolean findsEnd() {
    return findsEnd;
  }

  public void setFindsEnd(boolean value) {
    findsEnd = value;
  }

  /**
   * Returns whether the client wants only the RDB snapshot and no replication stream, as {@code
   * redis-cli --rdb} does.
   */
  public boolean wantsFileOnly() {
    return wantsFileOnly;
  }

  public void setWantsFileOnly(boolean value) {
    wantsFileOnly = value;
  }

  /** Returns whether the replica's RDB snapshot should contain functions but no keys. */
  public boolean wantsFunctionsOnly() {
    return wantsFunctionsOnly;
  }

  public void setWantsFunctionsOnly(boolean value) {
    wantsFunctionsOnly = value;
  }

  /** Returns the replication offset that the replica has acknowledged as applied. */
  public long acknowledged() {
    return acknowledged;
  }

  /**
   * Returns whether the replica has acknowledged any offset on this connection, which implies that
   * it has loaded its snapshot.
   */
  public boolean hasAcknowledged() {
    return hasAcknowledged;
  }

  /** Returns the replication offset up to which the replica has fsynced its append log, or -1. */
  public long synced() {
    return synced;
  }

  /** Returns when the replica last acknowledged its offset, in ms since the epoch. */
  public long lastContactMillis() {
    return lastContactMillis;
  }

  /**
   * Records that the replica used the legacy SYNC command, and so will send no acknowledgements.
   */
  void expectNoAcknowledgements() {
    acknowledges = false;
  }

  /**
   * Returns whether the replica has been silent for too long. The empty lines that Redis sends
   * while loading a snapshot count as activity.
   */
  boolean isTimedOut(long nowMillis, long timeoutMillis) {
    return isOnline()
        && acknowledges
        && nowMillis - Math.max(lastContactMillis, session.activity().lastActiveMillis())
            > timeoutMillis;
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

  // ---- the replication stream

  /**
   * Sets the replica's starting point in the replication stream. Nothing is sent until {@link
   * #begin}.
   */
  void setSource(Backlog of, Position from) {
    backlog = of;
    position = from;
  }

  /** Skips ahead to the replication offset of the full sync's snapshot. */
  void skip(long offset) {
    Backlog from = backlog;
    Position at = position;
    if (from != null && at != null) {
      from.skip(at, offset);
    }
  }

  /**
   * Marks the replica as online and starts streaming to it.
   *
   * @param isReady whether to start at once; otherwise the replica is still scanning for the
   *     snapshot's EOF marker, and streaming starts at its first acknowledgement
   */
  void begin(long nowMillis, boolean isReady) {
    this.isReady = isReady;
    lastContactMillis = nowMillis;
    state = State.ONLINE;
  }

  /**
   * Closes the replica's connection. Nothing added to the replication stream afterwards is sent to
   * it.
   */
  void disconnect() {
    isDisconnected = true;
    session.output().close(false);
  }

  /** Stops streaming to the replica, and releases its position in the backlog. */
  void end() {
    state = State.NEW;
    free();
  }

  /**
   * Stops streaming to a disconnected replica. Returns the reservation of its unacknowledged
   * backlog, which the caller must free.
   */
  @Nullable Reservation leave(long nowMillis) {
    state = State.NEW;
    Backlog from = backlog;
    Position at = position;
    if (from == null || at == null) {
      return null;
    }
    from.rewind(at, acknowledged);
    position = null;
    return new Reservation(from, at, nowMillis, knowsEvents);
  }

  /** A position from which the backlog is retained for a replica that is not connected. */
  record Reservation(Backlog backlog, Position position, long sinceMillis, boolean knowsEvents) {
    void free() {
      backlog.close(position);
    }
  }

  void free() {
    Backlog from = backlog;
    Position at = position;
    if (from != null && at != null) {
      from.close(at);
    }
  }

  /** Returns whether the replica fell so far behind that it needs a full sync. */
  boolean isLost() {
    Position at = position;
    return at == null || at.isLost();
  }

  /** Returns whether the replica may still need replication data before the given offset. */
  boolean lacks(long offset) {
    return !isLost() && (acknowledges ? acknowledged < offset : behind() > 0);
  }

  /** Returns the number of replication stream bytes not yet handed to the replica's connection. */
  long behind() {
    Backlog from = backlog;
    Position at = position;
    return from == null || at == null ? 0 : from.behind(at);
  }

  /** Schedules a send to the replica after the replication stream has grown. */
  void wake() {
    if (!isLingering) {
      flush();
    }
  }

  /** Schedules a send to the replica without waiting for further writes. */
  void flush() {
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
        } else if (sent > 0 && behind() < Backlog.BLOCK) {
          linger(); // it has caught up, and does not wait for a block from the disk
        }
        return;
      }
      output.sendCopy(piece, length);
      onSent.accept(length);
      sent += length;
    }
    output.whenDrained(this::flush);
  }

  private void linger() {
    if (!isLingering) {
      isLingering = true;
      session.output().schedule(this::endLinger, LINGER_NANOS);
    }
  }

  private void endLinger() {
    isLingering = false;
    flush();
  }

  /**
   * Returns whether the replica has lagged by at least {@code bytes} for {@code seconds}.
   *
   * @param bytes the lag limit, or 0 for none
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
