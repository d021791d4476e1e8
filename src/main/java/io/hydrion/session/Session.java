package io.hydrion.session;

import io.hydrion.acl.User;
import io.hydrion.commandspec.CommandSpec;
import io.hydrion.protocol.RespDecoder;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Slots;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The state of one client. Only the I/O thread of its connection changes it, except for volatile
 * fields, which other threads may set, or read for CLIENT LIST.
 */
public final class Session {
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

  /** For {@link #onlySlot}: the client's commands may use any slot. */
  public static final int ANY_SLOT = -1;

  /** For {@link #onlySlot}: the next command decides which slot it is. */
  public static final int NEXT_SLOT = -2;

  /**
   * The overhead of a watched key or a subscription besides its name: lists, maps and their
   * entries.
   */
  static final int NAME_BYTES = 200;

  /** The mode set by CLIENT REPLY. */
  enum ReplyMode {
    ON,
    OFF,
    SKIP_NEXT,
    SKIPPING
  }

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

  /** Who must have a change before the client is told of it (CLIENT ACKS). */
  public enum Acks {
    /** What cluster-acks says. */
    DEFAULT,
    ASYNC,
    IN_SYNC
  }

  /** What other nodes of a cluster do for a client. */
  public interface Forwarding {
    /** Ends the client's watches there. */
    void unwatch();

    /** Runs CLIENT UNBLOCK where the client waits; completes with the reply. */
    CompletableFuture<byte[]> unblock(boolean withError);

    /** Ends its waits there, because it has disconnected. */
    void close();
  }

  /** The newest topology that another node has reported, and when it did so. */
  public record Epoch(long number, long sinceNanos) {}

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
  private final ClientOutput outlet;
  private final RespDecoder decoder = new RespDecoder();
  private final String address;
  private final String localAddress;
  private final boolean local;
  private final boolean unixSocket;
  private final long createdMillis;

  private volatile int restrictions;
  private volatile Halt halt = Halt.NONE;
  private volatile int database;
  private volatile boolean resp3;
  private volatile String name = "";
  private volatile String libraryName = "";
  private volatile String libraryVersion = "";

  /** Null for the server itself, which may do everything. */
  private volatile @Nullable User account;

  private volatile long lastActiveMillis;
  private volatile boolean noEvict;
  private volatile boolean noTouch;
  private volatile boolean followsRedirects;
  private volatile boolean importSource;
  private volatile boolean monitor;
  private volatile Peer peer = Peer.CLIENT;
  private volatile @Nullable CommandSpec lastCommand;
  private volatile boolean readsFromReplicas;
  private volatile boolean knowsCluster;
  private volatile Acks acks = Acks.DEFAULT;
  private int onlySlot = ANY_SLOT;
  private volatile @Nullable Forwarding forwarding;
  private @Nullable Epoch peerEpoch;

  /** A watched key has changed: EXEC will fail. Set by the thread that changed the key. */
  private volatile boolean dirty;

  /** The size of the unparsed input, and of the buffer that holds it; for CLIENT LIST. */
  public volatile long queryBytes;

  public volatile long queryCapacity;

  /** Whether its memory counts as that of the HTTP port; set before it holds any. */
  public volatile boolean isHttp;

  public volatile long outputBytesMax;

  /** Not volatile: it is written on every read, and other threads only need a rough value. */
  private long replyPeak;

  private long replyPeakMillis;

  /** The memory of the client's watched keys and subscriptions, in bytes. */
  private volatile long namesBytes;

  /** What {@link ClientMemory} has counted for this client. */
  final AtomicLong heldBytes = new AtomicLong();

  private volatile boolean cutOff;

  private volatile ReplyMode replyMode = ReplyMode.ON;
  private volatile @Nullable Transaction transaction;
  final List<Watch> watched = new ArrayList<>();
  volatile int watchedCount;
  final Map<ByteKey, Subscription> channels = new LinkedHashMap<>();
  final Map<ByteKey, Subscription> patterns = new LinkedHashMap<>();
  final Map<ByteKey, Subscription> shardChannels = new LinkedHashMap<>();
  volatile int channelCount;
  volatile int patternCount;
  volatile int shardChannelCount;
  private volatile int eventSubscriptions;
  private volatile @Nullable BlockedClient waiter;

  /**
   * Does background work that the client waits for, such as MIGRATE's exchange with another server.
   */
  private volatile @Nullable Thread backgroundThread;

  /**
   * @param local whether the client is on this machine
   */
  public Session(
      long id,
      ClientOutput outlet,
      String address,
      String localAddress,
      boolean local,
      boolean unixSocket,
      long nowMillis) {
    this.id = id;
    this.outlet = outlet;
    this.address = address;
    this.localAddress = localAddress;
    this.local = local;
    this.unixSocket = unixSocket;
    createdMillis = nowMillis;
    lastActiveMillis = nowMillis;
  }

  public long id() {
    return id;
  }

  public ClientOutput outlet() {
    return outlet;
  }

  /** The decoder of the client's bytes. */
  public RespDecoder decoder() {
    return decoder;
  }

  /** The client's address as {@code ip:port}, or {@code path:0}. */
  public String address() {
    return address;
  }

  public String localAddress() {
    return localAddress;
  }

  public boolean isLocal() {
    return local;
  }

  public boolean isUnixSocket() {
    return unixSocket;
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
    updateSubscribed();
  }

  public String name() {
    return name;
  }

  public void setName(String value) {
    name = value;
  }

  public String libraryName() {
    return libraryName;
  }

  public void setLibraryName(String value) {
    libraryName = value;
  }

  public String libraryVersion() {
    return libraryVersion;
  }

  public void setLibraryVersion(String value) {
    libraryVersion = value;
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
    setAuthenticated(true);
    updateRights();
  }

  /** Gives this session of a script the user of the client that runs the script. */
  public void actFor(Session client) {
    if (account != client.account) {
      account = client.account;
    }
  }

  /** Makes the client one that must log in first. */
  public void logout(User defaultUser) {
    account = defaultUser;
    setAuthenticated(false);
    updateRights();
  }

  /** Applies the current rights of the client's user. Any thread may call it. */
  public synchronized void updateRights() {
    User current = account;
    restrict(LIMITED, current != null && current.isLimited());
  }

  /** Whether the client's user may not do everything. */
  public boolean isLimited() {
    return (restrictions & LIMITED) != 0;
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
    if (replyMode == ReplyMode.SKIPPING) { // the reply of a blocking command
      setReplyMode(ReplyMode.ON);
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

  public boolean isNoEvict() {
    return noEvict;
  }

  public void setNoEvict(boolean value) {
    noEvict = value;
  }

  /** Whether the client has said that it follows redirections (CLIENT CAPA). */
  public boolean followsRedirects() {
    return followsRedirects;
  }

  public void setFollowsRedirects() {
    followsRedirects = true;
  }

  /** Whether the client copies keys from another server (CLIENT IMPORT-SOURCE). */
  public boolean isImportSource() {
    return importSource;
  }

  public void setImportSource(boolean value) {
    importSource = value;
  }

  /** Whether the client reads from replicas of a cluster (READONLY). */
  public boolean readsFromReplicas() {
    return readsFromReplicas;
  }

  public void setReadsFromReplicas(boolean value) {
    readsFromReplicas = value;
  }

  /** Whether the client sends commands to the nodes that have their keys, or can learn to. */
  public boolean knowsCluster() {
    return knowsCluster;
  }

  public void setKnowsCluster(boolean value) {
    knowsCluster = value;
  }

  /** Who must have a change before the client is told of it. */
  public Acks acks() {
    return acks;
  }

  public void setAcks(Acks value) {
    acks = value;
  }

  /** Whether the client has been redirected here for a slot that is still being moved. */
  public boolean isAsking() {
    return (restrictions & ASKING) != 0;
  }

  public void setAsking(boolean value) {
    restrict(ASKING, value);
  }

  /** The slot to which a script has bound itself. Only its own thread uses it. */
  public int onlySlot() {
    return onlySlot;
  }

  public void setOnlySlot(int value) {
    onlySlot = value;
  }

  /** Null until a command of the client is forwarded. */
  public @Nullable Forwarding forwarding() {
    return forwarding;
  }

  public void setForwarding(Forwarding value) {
    forwarding = value;
  }

  /** Null unless the peer is a node that forwards commands. */
  public @Nullable Epoch peerEpoch() {
    return peerEpoch;
  }

  public void setPeerEpoch(Epoch value) {
    peerEpoch = value;
  }

  /** Whether all keys that the client watches on this server are in a slot. */
  public boolean watchesOnly(int slot) {
    return watched.stream()
        .map(watch -> watch.key.key().bytes())
        .allMatch(key -> Slots.of(key, 0, key.length) == slot);
  }

  public boolean isNoTouch() {
    return noTouch;
  }

  public void setNoTouch(boolean value) {
    noTouch = value;
  }

  public boolean isMonitor() {
    return monitor;
  }

  public void setMonitor(boolean value) {
    monitor = value;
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
        && !monitor
        && !noEvict
        && !noTouch
        && !readsFromReplicas
        && !knowsCluster
        && acks == Acks.DEFAULT
        && peer == Peer.CLIENT
        && watchedCount == 0
        && !isSubscribed()
        && name.isEmpty()
        && libraryName.isEmpty()
        && libraryVersion.isEmpty();
  }

  /** The client's commands since MULTI; null outside a transaction. */
  public @Nullable Transaction transaction() {
    return transaction;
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
   * The memory of the client's own names, watched and awaited keys, and subscriptions, in bytes.
   */
  public long namesBytes() {
    BlockedClient blocked = waiter;
    long own = (long) name.length() + libraryName.length() + libraryVersion.length();
    return namesBytes + own + (blocked == null ? 0 : blocked.memory());
  }

  /** Counts a watched key or a subscription that has been added or removed. */
  synchronized void countName(ByteKey name, boolean isNew) {
    int bytes = NAME_BYTES + name.bytes().length;
    namesBytes += isNew ? bytes : -bytes;
  }

  public boolean isDirty() {
    return dirty;
  }

  public void setDirty(boolean value) {
    dirty = value;
  }

  public int watchedKeys() {
    return watchedCount;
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

  public int channelCount() {
    return channelCount;
  }

  public int patternCount() {
    return patternCount;
  }

  public int shardChannelCount() {
    return shardChannelCount;
  }

  public boolean isSubscribed() {
    return channelCount + patternCount + shardChannelCount + eventSubscriptions > 0;
  }

  /** How many subscriptions to events the client has. */
  public int eventSubscriptions() {
    return eventSubscriptions;
  }

  /** Counts a subscription to the events of a stream that has begun or ended. */
  public synchronized void countEventSubscription(ByteKey stream, boolean isNew) {
    countName(stream, isNew);
    eventSubscriptions += isNew ? 1 : -1;
    updateSubscribed();
  }

  void updateSubscribed() {
    channelCount = channels.size();
    patternCount = patterns.size();
    shardChannelCount = shardChannels.size();
    restrict(SUBSCRIBED, isSubscribed() && !resp3);
  }

  /** Turns replies on (CLIENT REPLY ON). */
  public void replyOn() {
    setReplyMode(ReplyMode.ON);
  }

  /** Turns replies off (CLIENT REPLY OFF). */
  public void replyOff() {
    setReplyMode(ReplyMode.OFF);
  }

  /** Drops the reply to the next command, unless replies are off (CLIENT REPLY SKIP). */
  public void skipNextReply() {
    if (replyMode != ReplyMode.OFF) {
      setReplyMode(ReplyMode.SKIP_NEXT);
    }
  }

  /** Whether replies are on. */
  public boolean takesReplies() {
    return replyMode == ReplyMode.ON;
  }

  /** Begins the reply to a command; returns whether to drop it. */
  public boolean beginReply() {
    if (replyMode == ReplyMode.SKIP_NEXT) {
      replyMode = ReplyMode.SKIPPING;
    }
    return replyMode != ReplyMode.ON;
  }

  /** Ends what {@link #beginReply} began; a blocked client's reply is still to come. */
  public void endReply() {
    if (replyMode == ReplyMode.SKIPPING && halt != Halt.BLOCKED) {
      setReplyMode(halt == Halt.POSTPONED ? ReplyMode.SKIP_NEXT : ReplyMode.ON);
    }
  }

  /** Records how many bytes of replies one read has produced. */
  public void noteReplies(long bytes, long nowMillis, long peakResetMs) {
    if (bytes >= replyPeak || (peakResetMs >= 0 && nowMillis - replyPeakMillis > peakResetMs)) {
      replyPeak = bytes;
      replyPeakMillis = nowMillis;
    }
  }

  /**
   * The most bytes of replies that one read has produced recently.
   *
   * @param peakResetMs after how many milliseconds the peak is forgotten; negative: never
   */
  public long replyPeak(long nowMillis, long peakResetMs) {
    return peakResetMs >= 0 && nowMillis - replyPeakMillis > peakResetMs ? 0 : replyPeak;
  }

  private void setReplyMode(ReplyMode mode) {
    replyMode = mode;
    restrict(MUTED, mode != ReplyMode.ON);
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
