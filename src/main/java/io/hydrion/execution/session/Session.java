package io.hydrion.execution.session;

import io.hydrion.protocol.CommandBatch;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.LogTags;
import io.hydrion.security.audit.RequestIds;
import io.hydrion.util.io.Addresses;
import java.net.InetAddress;
import org.jspecify.annotations.Nullable;

/**
 * The state of one client. Only the I/O thread of its connection changes it, except for volatile
 * fields, which other threads may set, or read for CLIENT LIST.
 */
public final class Session implements LogTags.Source {
  /**
   * Set while the client has not authenticated. Like the following restriction bits, it keeps the
   * client's commands off the dispatcher's fast path.
   */
  public static final int UNAUTHENTICATED = 1;

  public static final int IN_MULTI = 1 << 1;
  public static final int SUBSCRIBED = 1 << 2;
  public static final int MUTED = 1 << 3;

  /** The client's user has restricted ACL permissions. */
  public static final int LIMITED = 1 << 5;

  /** The client is a replica, and may not run commands that access keys. */
  public static final int REPLICATING = 1 << 6;

  /** The client may get invalidations of keys, which go between its replies. */
  public static final int TRACKING = 1 << 7;

  /** The client is connected to {@code sentinel-port}, which supports only a few commands. */
  public static final int SENTINEL = 1 << 8;

  /** The client has had to wait for a shard; see {@link WaitState#awaitLock}. */
  public static final int AWAITED_LOCK = 1 << 9;

  /** The client has sent SCRIPT DEBUG, and expects that its scripts do not simply run. */
  public static final int EXPECTS_DEBUGGER = 1 << 10;

  /** What is at the other end of the connection. */
  public enum Peer {
    CLIENT,
    /** A server that receives this one's changes. */
    REPLICA,
    /** The server whose changes this one receives. */
    PRIMARY,
    /** Another node of the cluster, which passes commands on. */
    NODE
  }

  private final long id;
  private final ClientOutput output;
  private final RespDecoder decoder = new RespDecoder();
  private final ClusterState cluster = new ClusterState();
  private final ReplyControl replies = new ReplyControl(this);
  private final BufferStats buffers = new BufferStats();
  private final ClientActivity activity;
  private final SubscriptionState subscriptions = new SubscriptionState(this);
  private final WatchState watched = new WatchState();
  private final ClientLabels labels = new ClientLabels();
  private final AuthState auth = new AuthState(this);
  private final WaitState waiting = new WaitState(this);
  private final SessionMemory memory = new SessionMemory(this);
  private final ClientModes modes = new ClientModes();
  private final Fieldsets fieldsets = new Fieldsets();
  private final SessionAddresses addresses;
  private final @Nullable InetAddress ip;

  private volatile int restrictions;
  private volatile @Nullable ClientWait wait;
  private volatile boolean isClosing;
  private volatile int database;
  private volatile boolean resp3;
  private int batchSize = CommandBatch.COMMANDS_MAX;

  /** Whether the client is restoring a backup; see {@link ClientMemory#setRestoring}. */
  volatile boolean isRestoring;

  /** The I/O thread under which {@link Sessions} counts the client. Guarded by this object. */
  int countedThread = Sessions.UNCOUNTED;

  private volatile Peer peer = Peer.CLIENT;

  /** The IDs of the HTTP request that this session serves, or null if there is none. */
  public volatile @Nullable RequestIds requestIds;

  private volatile boolean cutOff;
  private volatile @Nullable Departure departure;
  private volatile @Nullable Transaction transaction;
  private volatile @Nullable TrackingState tracking;

  public Session(long id, ClientOutput output, SessionAddresses addresses, long nowMillis) {
    this.id = id;
    this.output = output;
    this.addresses = addresses;
    ip = addresses.isUnix() ? null : Addresses.ip(addresses.remote());
    activity = new ClientActivity(nowMillis);
  }

  public SessionAddresses addresses() {
    return addresses;
  }

  public AuthState auth() {
    return auth;
  }

  public WaitState waiting() {
    return waiting;
  }

  public SessionMemory memory() {
    return memory;
  }

  public ClientModes modes() {
    return modes;
  }

  public ClusterState cluster() {
    return cluster;
  }

  public ReplyControl replies() {
    return replies;
  }

  public BufferStats buffers() {
    return buffers;
  }

  public ClientActivity activity() {
    return activity;
  }

  public SubscriptionState subscriptions() {
    return subscriptions;
  }

  public WatchState watched() {
    return watched;
  }

  /**
   * Returns the client-side caching state, or null until the client enables tracking or becomes a
   * REDIRECT target.
   */
  public @Nullable TrackingState tracking() {
    return tracking;
  }

  public void setTracking(TrackingState value) {
    tracking = value;
    restrict(TRACKING, true);
  }

  public ClientLabels labels() {
    return labels;
  }

  public long id() {
    return id;
  }

  public ClientOutput output() {
    return output;
  }

  /** The decoder of the client's bytes. */
  public RespDecoder decoder() {
    return decoder;
  }

  /** The most commands that are decoded at once. */
  public int batchSize() {
    return batchSize;
  }

  public void setBatchSize(int commands) {
    batchSize = Math.min(commands, CommandBatch.COMMANDS_MAX);
  }

  /** The client's address as {@code ip:port}, or {@code path:0}. */
  public String address() {
    return addresses.remote();
  }

  /** The client's IP address; null if it does not come through TCP. */
  public @Nullable InetAddress ip() {
    return ip;
  }

  /** Whether the client has no socket, like one of the embedding application. */
  public boolean isInProcess() {
    return ip == null && !addresses.isUnix();
  }

  /**
   * Whether the peer is an ordinary client, not another server, and speaks RESP on its own
   * connection.
   */
  public boolean isRespClient() {
    return peer == Peer.CLIENT && output.takesPushes();
  }

  /** Whether the client is connected to {@code sentinel-port}. */
  public boolean isSentinel() {
    return (restrictions & SENTINEL) != 0;
  }

  public void setSentinel() {
    restrict(SENTINEL, true);
  }

  /** Returns the client's identity for the server log and the audit log. */
  @Override
  public Actor actor() {
    return new Actor(id, address(), ip, isAuthenticated() ? auth.user() : null, requestIds);
  }

  /**
   * Returns the restriction bits that send this client's commands through the full checks, or 0 if
   * there are none.
   */
  public int restrictions() {
    return restrictions;
  }

  public int database() {
    return database;
  }

  public void selectDatabase(int index) {
    database = index;
  }

  public boolean isResp3() {
    return resp3;
  }

  public void setResp3(boolean value) {
    resp3 = value;
    subscriptions.updateSubscribed();
  }

  /** Whether the client's user has restricted ACL permissions. */
  public boolean isLimited() {
    return (restrictions & LIMITED) != 0;
  }

  public boolean isAuthenticated() {
    return (restrictions & UNAUTHENTICATED) == 0;
  }

  /**
   * Stops the client's commands until the returned wait ends. Call this on the thread that runs its
   * current command.
   *
   * @param cancel runs at most once, on any thread, if a departure cancels the wait; it must not
   *     block. It releases what the wait holds. Unless the wait {@linkplain
   *     ClientWait#repeatsCommand repeats its command}, it also sees to it that the wait ends.
   */
  public ClientWait suspend(ClientWait.Reason reason, Runnable cancel) {
    assert wait == null : "the client is already suspended";
    ClientWait begun = new ClientWait(this, reason, cancel);
    wait = begun;
    return begun;
  }

  /** The client's wait, or null if it is not suspended. */
  public @Nullable ClientWait currentWait() {
    return wait;
  }

  /** Whether the client waits, and will then go on: it is not closing. */
  public boolean isSuspended() {
    return wait != null && !isClosing;
  }

  /** Whether the client's next command may run: it is neither suspended nor closing. */
  public boolean isRunnable() {
    return wait == null && !isClosing;
  }

  /** Whether the client is suspended for this reason. */
  public boolean awaits(ClientWait.Reason reason) {
    ClientWait current = wait;
    return current != null && current.reason() == reason;
  }

  /**
   * Whether the current command has not run, and is {@linkplain ClientWait#repeatsCommand
   * repeated}.
   */
  public boolean isPostponed() {
    ClientWait current = wait;
    return current != null && current.repeatsCommand();
  }

  /** Whether another thread is going to supply the current command's reply. */
  public boolean awaitsReply() {
    ClientWait current = wait;
    return current != null && !current.repeatsCommand();
  }

  /** Whether the connection closes once its replies have been sent. */
  public boolean isClosing() {
    return isClosing;
  }

  /**
   * Reports that the client has left, and applies that to its current wait, to all later ones, and
   * to its commands on other nodes. Any thread may call it, also repeatedly.
   */
  public void leave(Departure how) {
    synchronized (this) {
      if (departure == null || how.compareTo(departure) > 0) {
        departure = how;
      }
    }
    if (how == Departure.CLOSE) {
      closeAfterReply();
    }
    ClientWait current = wait;
    if (current != null) {
      current.applyDeparture();
    }
    ClusterState.Forwarding forwarding = cluster.forwarding();
    if (forwarding != null) {
      forwarding.tellDeparture();
    }
  }

  /** Takes back an {@link Departure#INTERRUPT}, once the interrupted call is over. */
  public synchronized void endInterrupt() {
    if (departure == Departure.INTERRUPT) {
      departure = null;
    }
  }

  /** How the client has left; null if it has not. */
  public @Nullable Departure departure() {
    return departure;
  }

  /** Whether the client has left in any way, or its connection is closing. */
  public boolean hasLeft() {
    return departure != null || isClosing;
  }

  /** Closes a client that has left, because the commands behind a cancelled one must not run. */
  public void dropCommands() {
    if (!isClosing && departure != Departure.INTERRUPT) {
      closeAfterReply();
      output.close(true);
    }
  }

  /**
   * Lets commands run again after a wait, on the client's own thread.
   *
   * @param nowMillis when the client begins to be idle, in ms since the epoch
   * @return false when the connection is closing
   */
  public boolean resume(long nowMillis) {
    if (isClosing) {
      return false;
    }
    wait = null;
    activity.setActive(nowMillis);
    replies.resume();
    TrackingState state = tracking;
    if (state != null) {
      state.resume();
    }
    return true;
  }

  /** Closes the connection once the replies written so far have been sent. */
  public void closeAfterReply() {
    isClosing = true;
  }

  /** Closes the connection at once, without sending pending replies. Any thread may call it. */
  public void cutOff() {
    cutOff = true;
    isClosing = true;
  }

  public boolean isCutOff() {
    return cutOff;
  }

  /**
   * Applies proto-max-bulk-len, except while restoring a backup, because a RESTORE payload is
   * longer than its value.
   */
  public void limitBulkLength(long bytes) {
    decoder.setBulkLengthMax(isRestoring || isPrimary() ? Integer.MAX_VALUE : bytes);
  }

  /** Whether the client restores a backup. */
  public boolean isRestoring() {
    return isRestoring;
  }

  public void setExpectsDebugger(boolean value) {
    restrict(EXPECTS_DEBUGGER, value);
  }

  public Fieldsets fieldsets() {
    return fieldsets;
  }

  public Peer peer() {
    return peer;
  }

  public void setPeer(Peer value) {
    peer = value;
    restrict(REPLICATING, value == Peer.REPLICA);
  }

  /**
   * Whether this session carries the commands of this server's primary, which bypass all checks.
   */
  public boolean isPrimary() {
    return peer == Peer.PRIMARY;
  }

  /** The client's commands since MULTI; null outside a transaction. */
  public @Nullable Transaction transaction() {
    return transaction;
  }

  /** The database of the client's next command, after any SELECT that it has queued. */
  public int nextDatabase() {
    Transaction queued = transaction;
    return queued == null ? database : queued.database();
  }

  public boolean isInTransaction() {
    return transaction != null;
  }

  /** How many commands MULTI has queued; -1 outside a transaction. */
  public int queuedCommands() {
    Transaction t = transaction;
    return t == null ? -1 : t.size();
  }

  public void setTransaction(@Nullable Transaction value) {
    transaction = value;
    restrict(IN_MULTI, value != null);
  }

  /**
   * Sets or clears a restriction bit. Synchronized because another thread may end the client's
   * subscriptions.
   */
  synchronized void restrict(int bit, boolean on) {
    restrictions = on ? restrictions | bit : restrictions & ~bit;
  }
}
