package io.hydrion.session;

import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** The connected clients. Thread-safe. */
public final class Sessions {
  /** After how many milliseconds a client's peak reply size is forgotten, unless a test sets it. */
  public static final long REPLY_PEAK_RESET_MS = 5000;

  private final Map<Long, Session> byId = new ConcurrentHashMap<>();
  private final AtomicLong nextId = new AtomicLong(1);
  private final AtomicLong received = new AtomicLong();
  private final AtomicLong rejected = new AtomicLong();
  private final AtomicLong closedForInput = new AtomicLong();
  private final AtomicLong closedForOutput = new AtomicLong();
  private volatile long replyPeakResetMs = REPLY_PEAK_RESET_MS;
  private volatile boolean isReplyBufferResizing = true;

  public long nextId() {
    return nextId.getAndIncrement();
  }

  public void add(Session session) {
    byId.put(session.id(), session);
    received.incrementAndGet();
  }

  public void remove(Session session) {
    byId.remove(session.id());
  }

  /** Counts a connection refused because of maxclients. */
  public void countRejected() {
    received.incrementAndGet();
    rejected.incrementAndGet();
  }

  public int size() {
    return byId.size();
  }

  /** How many connections have been accepted or refused since the start. */
  public long received() {
    return received.get();
  }

  /** Counts a client closed because its input exceeds the query buffer limit. */
  public void countClosedForInput() {
    closedForInput.incrementAndGet();
  }

  /** Counts a client closed because its output exceeds the output buffer limit. */
  public void countClosedForOutput() {
    closedForOutput.incrementAndGet();
  }

  public long closedForInput() {
    return closedForInput.get();
  }

  public long closedForOutput() {
    return closedForOutput.get();
  }

  public long rejected() {
    return rejected.get();
  }

  public void resetCounts() {
    received.set(0);
    rejected.set(0);
    closedForInput.set(0);
    closedForOutput.set(0);
  }

  public @Nullable Session find(long id) {
    return byId.get(id);
  }

  public Collection<Session> all() {
    return byId.values();
  }

  /** Whether a client has this remote and this local address, each as {@code ip:port}. */
  public boolean connects(String address, String localAddress) {
    return byId.values().stream()
        .anyMatch(
            session ->
                session.address().equals(address) && session.localAddress().equals(localAddress));
  }

  /** All clients, oldest first. */
  public List<Session> sorted() {
    return byId.values().stream().sorted(Comparator.comparingLong(Session::id)).toList();
  }

  /** After how many milliseconds a client's peak reply size is forgotten; negative: never. */
  public long replyPeakResetMs() {
    return replyPeakResetMs;
  }

  public void setReplyPeakResetMs(long value) {
    replyPeakResetMs = value;
  }

  /** Whether reply buffers adapt to each client's needs. */
  public boolean isReplyBufferResizing() {
    return isReplyBufferResizing;
  }

  public void setReplyBufferResizing(boolean value) {
    isReplyBufferResizing = value;
  }
}
