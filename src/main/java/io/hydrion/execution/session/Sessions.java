package io.hydrion.execution.session;

import io.hydrion.util.io.Addresses;
import java.net.InetAddress;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** The connected clients. Thread-safe. */
public final class Sessions {
  /** After how many milliseconds a client's peak reply size is forgotten, unless a test sets it. */
  public static final long REPLY_PEAK_RESET_MILLIS = 5000;

  static final int UNCOUNTED = -1;

  private final Map<Long, Session> byId = new ConcurrentHashMap<>();
  private final Map<Integer, Integer> countByThread = new ConcurrentHashMap<>();
  private volatile long inputBytesMax;
  private volatile long outputBytesMax;

  /**
   * The sessions grouped by {@link Addresses#network}, or null while maxclients-per-ip is off. Each
   * set is changed only under the map's lock for its key.
   */
  private volatile @Nullable Map<InetAddress, Set<Session>> byNetwork;

  private final AtomicLong nextId = new AtomicLong(1);
  private final AtomicLong received = new AtomicLong();
  private final AtomicLong rejected = new AtomicLong();
  private final AtomicLong denied = new AtomicLong();
  private final AtomicLong overLimitPerIp = new AtomicLong();
  private final AtomicLong closedForInput = new AtomicLong();
  private final AtomicLong closedForOutput = new AtomicLong();
  private volatile long replyPeakResetMillis = REPLY_PEAK_RESET_MILLIS;
  private volatile boolean isReplyBufferResizing = true;

  public long nextId() {
    return nextId.getAndIncrement();
  }

  public void add(Session session) {
    byId.put(session.id(), session);
    received.incrementAndGet();
    index(session);
    recount(session);
  }

  public void remove(Session session) {
    byId.remove(session.id());
    index(session);
    recount(session);
  }

  /** Updates {@link #onThread} for a client that has come, gone, or moved to another thread. */
  public void recount(Session session) {
    synchronized (session) {
      countByThread.merge(session.countedThread, -1, Integer::sum);
      session.countedThread =
          byId.containsKey(session.id()) ? session.output().ioThread() : UNCOUNTED;
      countByThread.merge(session.countedThread, 1, Integer::sum);
    }
  }

  /** How many clients the I/O thread with this number serves. */
  public int onThread(int number) {
    return countByThread.getOrDefault(number, 0);
  }

  /** Finds the largest buffers of all clients, so that INFO need not visit each client. */
  public void sampleBuffers() {
    long input = 0;
    long output = 0;
    for (Session session : byId.values()) {
      input = Math.max(input, session.buffers().queryCapacity);
      output = Math.max(output, session.buffers().outputBytesMax);
    }
    inputBytesMax = input;
    outputBytesMax = output;
  }

  /** The size of the largest query buffer at the last {@link #sampleBuffers}. */
  public long inputBytesMax() {
    return inputBytesMax;
  }

  /** The peak of any client's unsent output at the last {@link #sampleBuffers}. */
  public long outputBytesMax() {
    return outputBytesMax;
  }

  /**
   * Adds a session to the {@link #byNetwork} index or removes it, depending on whether it is still
   * in {@link #byId}.
   */
  private void index(Session session) {
    Map<InetAddress, Set<Session>> networks = byNetwork;
    InetAddress ip = session.ip();
    if (networks != null && ip != null) {
      networks.compute(
          Addresses.network(ip),
          (network, known) -> {
            Set<Session> all = known == null ? ConcurrentHashMap.newKeySet(1) : known;
            if (byId.containsKey(session.id())) {
              all.add(session);
            } else {
              all.remove(session);
            }
            return all.isEmpty() ? null : all;
          });
    }
  }

  /** Drops the per-network index of sessions that {@link #hasClients} builds. */
  void forgetNetworks() {
    byNetwork = null;
  }

  /**
   * Whether an address has at least {@code count} clients, not counting replicas and other nodes.
   * Must not be called concurrently.
   */
  boolean hasClients(InetAddress ip, int count) {
    Map<InetAddress, Set<Session>> networks = byNetwork;
    if (networks == null) {
      networks = new ConcurrentHashMap<>();
      byNetwork = networks;
      byId.values().forEach(this::index);
    }
    Set<Session> all = networks.getOrDefault(Addresses.network(ip), Set.of());
    return all.size() >= count
        && all.stream().filter(each -> each.peer() == Session.Peer.CLIENT).limit(count).count()
            == count;
  }

  void countDenied() {
    denied.incrementAndGet();
  }

  void countOverLimitPerIp() {
    overLimitPerIp.incrementAndGet();
  }

  /** How many connections ip-allow and ip-deny have refused or closed. */
  public long denied() {
    return denied.get();
  }

  /** How many connections maxclients-per-ip has refused. */
  public long overLimitPerIp() {
    return overLimitPerIp.get();
  }

  /** Counts a refused connection. */
  public void countRejected() {
    received.incrementAndGet();
    rejected.incrementAndGet();
  }

  /**
   * Counts a connection that was accepted provisionally, and then refused because of maxclients.
   */
  void countRejectedLate() {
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
    denied.set(0);
    overLimitPerIp.set(0);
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
                session.address().equals(address)
                    && session.addresses().local().equals(localAddress));
  }

  /** All clients, oldest first. */
  public List<Session> sorted() {
    return byId.values().stream().sorted(Comparator.comparingLong(Session::id)).toList();
  }

  /** After how many milliseconds a client's peak reply size is forgotten; negative: never. */
  public long replyPeakResetMillis() {
    return replyPeakResetMillis;
  }

  public void setReplyPeakResetMillis(long value) {
    replyPeakResetMillis = value;
  }

  /** Whether reply buffers adapt to each client's needs. */
  public boolean isReplyBufferResizing() {
    return isReplyBufferResizing;
  }

  public void setReplyBufferResizing(boolean value) {
    isReplyBufferResizing = value;
  }
}
