package io.hydrion.execution.tracking;

import io.hydrion.execution.session.Session;
import io.hydrion.protocol.RespWriter;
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
   * A client would keep a stale value for ever if an invalidation overtook the reply with that value.
   * So only the connection's own thread empties the queue, between commands, and what it sends lines
   * up behind all replies so far, also those that wait for the log, for replicas or for other nodes.
   * While another thread has a reply that is not in that line yet, the queue is held.
   */
  private static final int ENTRY_BYTES = 96;

  /** A queue may always take this much, whatever the others do. */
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

  // Guarded by this.
  private List<Invalidation> queued = new ArrayList<>();

  /** The keys of queued messages that the running command may add to, by topic. */
  private final Map<Object, Collection<byte[]>> open = new HashMap<>();

  private long openBytes;
  private volatile long bytes;
  private boolean hasOverflowed;
  private @Nullable CompletableFuture<?> scheduled;
  private boolean isClosed;

  /** Who has been asked to {@link #wake} the queue, and has not done so yet. */
  private Cause.@Nullable AfterCommand waker;

  /** When to stop waiting for that; 0: not decided yet. */
  private long dueTick;

  InvalidationQueue(Session session, Account account) {
    this.session = session;
    this.account = account;
  }

  /** Lets it send to another node, which has asked for that. */
  void setForNode() {
    isForNode = true;
  }

  void setHeld(boolean value) {
    if (isHeld != value) {
      isHeld = value;
    }
  }

  /** Queues a message whose keys take so many bytes. */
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

  /** Queues a key in one message with the others of its command and topic, in sorted order. */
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

  /** Counts an entry. Without space for it, one message that invalidates all replaces the queue. */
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
    if (!queued.isEmpty() && scheduled == null) {
      CompletableFuture<?> sent = new CompletableFuture<>();
      scheduled = sent;
      session.output().execute(() -> send(sent));
    }
    return scheduled == null || isForNode ? DONE : scheduled;
  }

  /** Wakes the queue for a command that takes long, or has failed before it could. */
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
      drainTo(session.output()::sendNow);
    } finally {
      sent.complete(null);
    }
  }

  boolean isEmpty() {
    return bytes == 0;
  }

  /** Passes on what is queued, in RESP. For the connection's thread, between its commands. */
  void drainTo(Consumer<byte[]> to) {
    List<Invalidation> taken;
    synchronized (this) {
      if (isHeld || queued.isEmpty()) {
        return;
      }
      taken = takeAll();
    }
    // To any other connection, a push would be a reply or a part of the replication stream.
    if ((session.peer() == Session.Peer.CLIENT || isForNode)
        && (session.isResp3() || session.subscriptions().isSubscribed())) {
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

  private List<Invalidation> takeAll() {
    List<Invalidation> taken = queued;
    queued = new ArrayList<>();
    endBatches();
    count(-bytes);
    hasOverflowed = false;
    return taken;
  }

  /** Drops what is queued, and all that follows. */
  synchronized void close() {
    isClosed = true;
    takeAll();
  }
}
