package io.hydrion.execution.tracking;

import io.hydrion.execution.session.Session;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The invalidations that a connection has yet to send. Thread-safe. */
final class InvalidationQueue {
  /*
   * A client would cache a stale value forever if an invalidation overtook the reply carrying that
   * value. So only the connection's own thread writes invalidations, between commands, and they go
   * out after all earlier replies, including those waiting for the append log, replicas or other
   * nodes. The queue is held while another thread is still producing a reply for the client.
   *
   * A pub/sub message must not overtake an invalidation either, because it may tell the client to
   * read the key. So the queue is moved to the connection's messages before each new one.
   */
  private static final int ENTRY_BYTES = 96;

  /** The bytes that each queue may use even when the limit shared by all queues is exceeded. */
  private static final int BYTES_MIN = 1024;

  private static final int BYTES_MAX = 16 << 20;
  private static final int SENT_AT_ONCE = 16 * 1024;
  private static final int OVERDUE_TICKS = 20;
  private static final CompletionStage<?> DONE = CompletableFuture.completedFuture(null);

  /** The memory of all queues, in bytes. */
  static final class Account {
    final AtomicLong bytes = new AtomicLong();
    final AtomicLong overflows = new AtomicLong();
    volatile long limit;
  }

  private final Session session;
  private final Account account;
  private volatile boolean isHeld;
  private volatile boolean isForNode;

  // The following fields are guarded by this queue's monitor.
  private List<Invalidation> queued = new ArrayList<>();

  /**
   * The key lists of the queued invalidation messages, by topic, to which the running command may
   * still add keys.
   */
  private final Map<Object, Collection<byte[]>> open = new HashMap<>();

  private long openBytes;
  private volatile long bytes;
  private boolean hasOverflowed;
  private @Nullable CompletableFuture<?> scheduled;
  private boolean isClosed;

  /**
   * The post-command hook that has been asked to {@link #wake} the queue and has not done so yet,
   * or null.
   */
  private Cause.@Nullable AfterCommand waker;

  /**
   * The timer tick at which queued invalidations are sent even if the command that caused them has
   * not ended, or 0 if not set yet.
   */
  private long dueTick;

  InvalidationQueue(Session session, Account account) {
    this.session = session;
    this.account = account;
  }

  /** Allows this queue to send to another cluster node that has subscribed to invalidations. */
  void setForNode() {
    isForNode = true;
  }

  void setHeld(boolean value) {
    if (isHeld != value) {
      isHeld = value;
    }
  }

  /** Queues an invalidation whose key names total {@code keyBytes}. */
  synchronized void add(Invalidation message, int keyBytes, Cause.AfterCommand afterCommand) {
    boolean isRepeated =
        message instanceof Invalidation.All
            && !queued.isEmpty()
            && message.equals(queued.getLast());
    if (!isRepeated && reserve(keyBytes)) {
      queued.add(message);
    }
    wakeBy(afterCommand);
  }

  /**
   * Queues a key for invalidation. Keys from the same command and topic are sorted and sent in one
   * message.
   */
  synchronized void addToBatch(
      Object topic,
      byte[] key,
      Function<Collection<byte[]>, Invalidation> newMessage,
      Cause.AfterCommand afterCommand) {
    Collection<byte[]> keys = open.get(topic);
    if ((keys == null || !keys.contains(key)) && reserve(key.length)) {
      if (keys == null) {
        keys = new TreeSet<>(Arrays::compareUnsigned);
        open.put(topic, keys);
        queued.add(newMessage.apply(keys));
      }
      keys.add(key);
      openBytes += ENTRY_BYTES + key.length;
      if (openBytes > Tracking.NAME_MAX) {
        endBatches();
      }
    }
    wakeBy(afterCommand);
  }

  /**
   * Reserves memory for a queue entry. On overflow, replaces the whole queue with one message that
   * invalidates all keys.
   */
  private boolean reserve(int keyBytes) {
    if (isClosed || hasOverflowed) {
      return false;
    }
    long total = count(ENTRY_BYTES + keyBytes);
    if (keyBytes > Tracking.NAME_MAX
        || bytes > Math.min(BYTES_MAX, account.limit / 2)
        || (bytes > BYTES_MIN && total > account.limit)) {
      takeAll();
      queued.add(Invalidation.ALL);
      count(ENTRY_BYTES);
      hasOverflowed = true;
      account.overflows.incrementAndGet();
    }
    return !hasOverflowed;
  }

  private synchronized long count(long delta) {
    bytes += delta;
    return account.bytes.addAndGet(delta);
  }

  private void wakeBy(Cause.AfterCommand afterCommand) {
    if (!afterCommand.equals(waker)) {
      waker = afterCommand;
      afterCommand.execute(this::wake);
    }
  }

  private void endBatches() {
    open.clear();
    openBytes = 0;
  }

  /** Has the connection's thread send what is queued; see {@link Cause.Sending}. */
  synchronized CompletionStage<?> wake() {
    waker = null;
    dueTick = 0;
    endBatches();
    // Schedule this even if the queue is empty, because what was moved may not have been sent yet.
    if (scheduled == null) {
      CompletableFuture<?> sent = new CompletableFuture<>();
      scheduled = sent;
      session.output().execute(() -> send(sent));
    }
    return isForNode ? DONE : scheduled;
  }

  /** Flushes the queue if the command that should have done so is taking too long or has failed. */
  synchronized void wakeIfOverdue(long tick) {
    if (waker != null && dueTick == 0) {
      dueTick = tick + OVERDUE_TICKS;
    } else if (waker != null && tick >= dueTick) {
      wake();
    }
  }

  private void send(CompletableFuture<?> sent) {
    synchronized (this) {
      scheduled = null;
    }
    try {
      moveToOutput();
      session.output().sendNow(Bytes.EMPTY);
    } finally {
      sent.complete(null);
    }
  }

  boolean isEmpty() {
    return bytes == 0;
  }

  /**
   * Moves the queued invalidations to the end of the connection's messages, unless they are held.
   * Any thread may call this. The monitor keeps the message of another caller behind them.
   */
  synchronized void moveToOutput() {
    encode(takeUnlessHeld(), bytes -> session.output().send(bytes, this::expectsPushes));
  }

  /**
   * Passes the queued invalidations to a consumer, encoded as RESP. Call this on the connection's
   * thread, between commands.
   */
  void drainTo(Consumer<byte[]> to) {
    List<Invalidation> taken = takeUnlessHeld();
    if (expectsPushes()) {
      encode(taken, to);
    }
  }

  /**
   * Whether the connection may get invalidations. Others would mistake one for a reply or for part
   * of the replication stream.
   */
  private boolean expectsPushes() {
    return (session.peer() == Session.Peer.CLIENT || isForNode)
        && (session.isResp3() || session.subscriptions().isSubscribed());
  }

  private void encode(List<Invalidation> taken, Consumer<byte[]> to) {
    if (!taken.isEmpty()) {
      RespWriter out = new RespWriter();
      out.setResp3(session.isResp3());
      for (int i = 0; i < taken.size(); i++) {
        taken.get(i).write(out);
        if (out.length() > SENT_AT_ONCE || i == taken.size() - 1) {
          to.accept(out.toBytes());
          out.clear();
        }
      }
    }
  }

  private synchronized List<Invalidation> takeUnlessHeld() {
    return isHeld || queued.isEmpty() ? List.of() : takeAll();
  }

  private List<Invalidation> takeAll() {
    List<Invalidation> taken = queued;
    queued = new ArrayList<>();
    endBatches();
    count(-bytes);
    hasOverflowed = false;
    return taken;
  }

  /** Discards the queued invalidations and all future ones. */
  synchronized void close() {
    isClosed = true;
    takeAll();
  }
}
