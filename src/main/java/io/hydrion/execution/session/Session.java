package io.hydrion.execution.session;

import io.hydrion.protocol.RespDecoder;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.security.acl.User;
import io.hydrion.security.audit.Actor;
import io.hydrion.security.audit.LogTags;
import io.hydrion.security.audit.RequestIds;
import io.hydrion.util.ByteKey;
import io.hydrion.util.io.Addresses;
import java.net.InetAddress;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The state of one client. Only the I/O thread of its connection changes it, except for volatile
 * fields, which other threads may set, or read for CLIENT LIST.
 */
public final class Session implements LogTags.Source {
  /** Bits that keep a command from running at once; 0 for an ordinary client. */
  public static final int UNAUTHENTICATED = 1;

  public static final int IN_MULTI = 1 << 1;
  public static final int SUBSCRIBED = 1 << 2;
  public static final int MUTED = 1 << 3;

  /** The next command, or transaction, is for a slot that is still being moved here. */
  public static final int ASKING = 1 << 4;

  /** The client's user may not do everything. */
  public static final int LIMITED = 1 << 5;

  /** The client receives this server's changes, and has to leave its keys alone. */
  public static final int REPLICATING = 1 << 6;

  /** The client may get invalidations of keys, which go between its replies. */
  public static final int TRACKING = 1 << 7;

  /** The client has come to {@code sentinel-port}, which has only a few commands. */
  public static final int SENTINEL = 1 << 8;

  /**
   * The overhead of a watched key or a subscription besides its name: lists, maps and their
   * entries.
   */
  static final int NAME_BYTES = 360;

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

  /** Why the client's commands are not running. */
  public enum Halt {
    /** Commands run. */
    NONE,
    /** A blocking command is waiting. */
    BLOCKED,
    /** CLIENT PAUSE has postponed the next command. */
    POSTPONED,
    /** The connection closes once its replies have been sent. */
    CLOSING
  }

  private final long id;
  private final ClientOutput output;
  private final RespDecoder decoder = new RespDecoder();
  private final ClusterState cluster = new ClusterState();
  private final ReplyControl replies = new ReplyControl(this);
  private final BufferStats buffers = new BufferStats();
  private final ClientTotals totals = new ClientTotals();
  private final SubscriptionState subscriptions = new SubscriptionState(this);
  private final WatchState watched = new WatchState();
  private final ClientLabels labels = new ClientLabels();
  private final ClientModes modes = new ClientModes();
  private final SessionAddresses addresses;
  private final @Nullable InetAddress ip;
  private final long createdMillis;

  private volatile int restrictions;
  private volatile Halt halt = Halt.NONE;
  private volatile int database;
  private volatile boolean resp3;

  /** Null for the server itself, which may do everything. */
  private volatile @Nullable User account;

  private volatile long lastActiveMillis;

  /** See {@link ClientMemory#setRestoring}. */
  volatile boolean isRestoring;

  private volatile Peer peer = Peer.CLIENT;
  private volatile @Nullable CommandSpec lastCommand;

  /** Whether its memory counts as that of the HTTP port; set before it holds any. */
  public volatile boolean isHttp;

  /** The ids of the HTTP request that it serves; null: none. */
  public volatile @Nullable RequestIds requestIds;

  /** Whether the rate limits have been charged for its current command, which may be postponed. */
  public boolean isCharged;

  /** The user for whom its HTTP request has been admitted as a whole; null: it serves none. */
  public @Nullable String admittedUser;

  /** Whether its current command is a login that has waited for the back-off. */
  public boolean hasWaitedToLogIn;

  /** Whether its current command has waited for the disk tier. */
  public boolean hasWaitedForDisk;

  /** The memory of the client's watched keys and subscriptions, in bytes. */
  private volatile long namesBytes;

  /** How often {@link ClientMemory#mayKeepName} has been asked. */
  int namesAsked;

  /** What {@link ClientMemory} has counted for this client. */
  final AtomicLong heldBytes = new AtomicLong();

  private volatile boolean cutOff;
  private volatile PendingLogins.@Nullable Login pendingLogin;

  private volatile @Nullable Transaction transaction;
  private volatile @Nullable BlockedClient waiter;
  private volatile @Nullable TrackingState tracking;

  /**
   * Does background work that the client waits for, such as MIGRATE's exchange with another server.
   */
  private volatile @Nullable Thread backgroundThread;

  public Session(long id, ClientOutput output, SessionAddresses addresses, long nowMillis) {
    this.id = id;
    this.output = output;
    this.addresses = addresses;
    ip = addresses.isUnix() ? null : Addresses.ip(addresses.remote());
    createdMillis = nowMillis;
    lastActiveMillis = nowMillis;
  }

  public SessionAddresses addresses() {
    return addresses;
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

  public ClientTotals totals() {
    return totals;
  }

  public SubscriptionState subscriptions() {
    return subscriptions;
  }

  public WatchState watched() {
    return watched;
  }

  /** Null until the client tracks keys, or gets the invalidations of one that does. */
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

  /** Whether this is a client, and no other server, that speaks RESP on a connection of its own. */
  public boolean isRespClient() {
    return peer == Peer.CLIENT && output.takesPushes();
  }

  /** Whether the client has come to {@code sentinel-port}. */
  public boolean isSentinel() {
    return (restrictions & SENTINEL) != 0;
  }

  public void setSentinel() {
    restrict(SENTINEL, true);
  }

  /** The client as logs name it. */
  @Override
  public Actor actor() {
    return new Actor(id, address(), ip, isAuthenticated() ? user() : null, requestIds);
  }

  public long createdMillis() {
    return createdMillis;
  }

  /** What keeps commands from running at once, as bits; 0: nothing. */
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

  /**
   * Its user and its address, by which clients are queued in a {@link io.hydrion.util.FairQueue}.
   */
  public List<String> flow() {
    return List.of(user(), String.valueOf(ip()));
  }

  /** The name of the client's user. */
  public String user() {
    User current = account;
    return current == null ? "default" : current.name();
  }

  /** The client's user; null for the server itself, which may do everything. */
  public @Nullable User account() {
    return account;
  }

  /** Makes a user the client's, which has logged in or, as the default user, need not. */
  public void login(User user) {
    account = user;
    endPendingLogin();
    setAuthenticated(true);
    updatePermissions();
  }

  /** Null once the client has logged in for the first time, or if it need not. */
  public PendingLogins.@Nullable Login pendingLogin() {
    return pendingLogin;
  }

  void setPendingLogin(PendingLogins.Login value) {
    pendingLogin = value;
  }

  /** Frees the client from the limits of those that have not logged in. */
  public void endPendingLogin() {
    PendingLogins.Login login = pendingLogin;
    if (login != null) {
      pendingLogin = null;
      login.end();
    }
  }

  /** Gives this session of a script the user of the client that runs the script. */
  public void impersonate(Session client) {
    if (account != client.account) {
      account = client.account;
    }
  }

  /** Makes the client one that must log in first. */
  public void logout(User defaultUser) {
    account = defaultUser;
    setAuthenticated(false);
    updatePermissions();
  }

  /** Applies the current permissions of the client's user. Any thread may call it. */
  public synchronized void updatePermissions() {
    User current = account;
    restrict(LIMITED, current != null && current.isLimited());
  }

  /** Whether the client's user may not do everything. */
  public boolean isLimited() {
    return (restrictions & LIMITED) != 0;
  }

  /** False for the keyspace notifications of a database that the client may not use. */
  public boolean mayHear(byte[] channel) {
    User current = account;
    return current == null || !isLimited() || current.mayHear(channel);
  }

  public boolean isAuthenticated() {
    return (restrictions & UNAUTHENTICATED) == 0;
  }

  public void setAuthenticated(boolean value) {
    restrict(UNAUTHENTICATED, !value);
    decoder.setAuthenticated(value);
  }

  public Halt halt() {
    return halt;
  }

  /** Stops the client's commands from running. */
  public void setHalt(Halt value) {
    halt = value;
  }

  /** Whether the connection closes once its replies have been sent. */
  public boolean isClosing() {
    return halt == Halt.CLOSING;
  }

  /** Lets commands run again; false when the connection is closing. */
  public boolean resume() {
    if (halt == Halt.CLOSING) {
      return false;
    }
    halt = Halt.NONE;
    replies.resume();
    TrackingState state = tracking;
    if (state != null) {
      state.resume();
    }
    return true;
  }

  /** Closes the connection once the replies written so far have been sent. */
  public void closeAfterReply() {
    halt = Halt.CLOSING;
  }

  /** Closes the connection at once, without sending pending replies. Any thread may call it. */
  public void cutOff() {
    cutOff = true;
    halt = Halt.CLOSING;
  }

  public boolean isCutOff() {
    return cutOff;
  }

  public long lastActiveMillis() {
    return lastActiveMillis;
  }

  public void setActive(long nowMillis) {
    lastActiveMillis = nowMillis;
  }

  /** Applies proto-max-bulk-len. A payload for RESTORE is longer than its value. */
  public void limitBulkLength(long bytes) {
    decoder.setBulkLengthMax(isRestoring ? Integer.MAX_VALUE : bytes);
  }

  /** Whether the client restores a backup. */
  public boolean isRestoring() {
    return isRestoring;
  }

  /** Whether the client has been redirected here for a slot that is still being moved. */
  public boolean isAsking() {
    return (restrictions & ASKING) != 0;
  }

  public void setAsking(boolean value) {
    restrict(ASKING, value);
  }

  public Peer peer() {
    return peer;
  }

  public void setPeer(Peer value) {
    peer = value;
    restrict(REPLICATING, value == Peer.REPLICA);
  }

  /** Whether the commands are those of this server's primary, which pass all checks. */
  public boolean isPrimary() {
    return peer == Peer.PRIMARY;
  }

  public @Nullable CommandSpec lastCommand() {
    return lastCommand;
  }

  public void setLastCommand(@Nullable CommandSpec value) {
    lastCommand = value;
  }

  /**
   * Whether no command has changed how later ones run: another user of the connection would notice
   * nothing of this one, once it has logged in.
   */
  public boolean isPristine() {
    return (restrictions & ~LIMITED) == 0
        && halt == Halt.NONE
        && database == 0
        && !resp3
        && modes.isPristine()
        && cluster.isPristine()
        && peer == Peer.CLIENT
        && watched.watchedKeys() == 0
        && !subscriptions.isSubscribed()
        && labels.isPristine();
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

  public long queuedBytes() {
    Transaction t = transaction;
    return t == null ? 0 : t.memory();
  }

  /**
   * The memory of the client's own names, watched and awaited keys, subscriptions and prefixes, in
   * bytes.
   */
  public long namesBytes() {
    BlockedClient blocked = waiter;
    TrackingState state = tracking;
    long prefixBytes = state != null ? state.prefixBytes() : 0;
    return namesBytes + prefixBytes + labels.bytes() + (blocked == null ? 0 : blocked.memory());
  }

  /** Counts a watched key or a subscription that has been added or removed. */
  public synchronized void countName(ByteKey name, boolean isNew) {
    int bytes = NAME_BYTES + name.bytes().length;
    namesBytes += isNew ? bytes : -bytes;
  }

  /** What a blocked client waits for; null when it is not blocked. */
  public @Nullable BlockedClient waiter() {
    return waiter;
  }

  public void setWaiter(@Nullable BlockedClient value) {
    waiter = value;
  }

  public boolean isBlocked() {
    return waiter != null;
  }

  /** Whether its next command, which has not begun, waits for the disk tier. */
  public boolean awaitsDisk() {
    return hasWaitedForDisk && halt() == Halt.POSTPONED;
  }

  /** Whether the client waits for background work. */
  public boolean isServedInBackground() {
    return backgroundThread != null;
  }

  /** The thread that does background work for the client; null: none. */
  public @Nullable Thread backgroundThread() {
    return backgroundThread;
  }

  public void setBackgroundThread(@Nullable Thread value) {
    backgroundThread = value;
  }

  public void setTransaction(@Nullable Transaction value) {
    transaction = value;
    restrict(IN_MULTI, value != null);
  }

  /** Synchronized because another thread may end the client's subscriptions. */
  synchronized void restrict(int bit, boolean on) {
    restrictions = on ? restrictions | bit : restrictions & ~bit;
  }
}
