package io.hydrion.replication;

import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.execution.Worker;
import io.hydrion.server.LocalConnection;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Network;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.SocketTimeoutException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * An in-memory network with a clock that the test advances. Each connection suffers a fault after a
 * random number of bytes, until the test turns faults off.
 */
final class SimulatedNetwork implements Network, Clock, AutoCloseable {
  private static final long PARK_NANOS = 1_000_000;
  private static final int DELAY_MILLIS_MAX = 3000;

  /**
   * The base-2 logarithm of the most bytes that pass before a fault. Faults range from the start of
   * the handshake to well after the full sync.
   */
  private static final int FAULT_BITS_MAX = 14;

  /** The kinds of faults that a simulated connection can suffer. */
  private enum Fault {
    NONE,
    /** The connection closes, and both sides notice. */
    END,
    /** The connection is reset, so the replica gets an I/O error. */
    RESET,
    /** What the primary sends gets lost, and neither side is told. */
    DEAF,
    /** Data sent by the replica is dropped. */
    MUTE,
    /** All data sent by the primary is delayed. */
    SLOW
  }

  private record Node(Engine engine, Worker worker, ThreadPoolExecutor loop) {
    boolean isIdle() {
      return loop.getActiveCount() == 0
          && loop.getQueue().isEmpty()
          && !EngineParts.snapshots(engine).isCopying()
          && EngineParts.executor(engine).background().size() == 0;
    }
  }

  private record Piece(byte[] bytes, long atNanos) {}

  private final Map<Integer, Node> nodes = new HashMap<>();
  private SplittableRandom random = new SplittableRandom(0);
  private final Set<Thread> parked = ConcurrentHashMap.newKeySet();
  private final List<Wire> wires = new ArrayList<>();
  private int reading;
  private boolean isSound;
  private volatile long nanos = 1_700_000_000_000_000_000L;

  /** Makes a server reachable on a port. */
  void add(int port, Engine engine) {
    ThreadPoolExecutor loop =
        new ThreadPoolExecutor(
            1,
            1,
            0,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Thread.ofPlatform().daemon().name("loop-", 0).factory());
    nodes.put(port, new Node(engine, engine.backend().newWorker(), loop));
  }

  /** Turns fault injection back on for new connections. */
  synchronized void disturb(SplittableRandom by) {
    random = by;
    isSound = false;
  }

  /**
   * Turns fault injection off for new and existing connections, and tells the servers which
   * connections their clients have closed.
   */
  void work() {
    List<Wire> old;
    synchronized (this) {
      isSound = true;
      old = wires.stream().filter(wire -> wire.isClosed).toList();
      wires.removeAll(old);
    }
    old.forEach(wire -> wire.primary.close());
  }

  // ---- simulated time

  synchronized void advanceMillis(long millis) {
    nanos += millis * 1_000_000;
    wake();
    for (Thread thread : parked) {
      parked.remove(thread);
      LockSupport.unpark(thread);
    }
  }

  /** Wakes all threads that are blocked in a read. They count as busy until they block again. */
  private synchronized void wake() {
    reading = 0;
    notifyAll();
  }

  /**
   * Returns whether the simulation is idle until time advances: the given number of replicas are
   * waiting, and no server is working.
   */
  synchronized boolean isIdle(int replicas) {
    if (reading + parked.size() < replicas) {
      return false;
    }
    for (Node node : nodes.values()) {
      if (!node.isIdle()) {
        return false;
      }
    }
    return true;
  }

  @Override
  public long millis() {
    return nanos / 1_000_000;
  }

  @Override
  public long micros() {
    return nanos / 1000;
  }

  @Override
  public long nanos() {
    return nanos;
  }

  @Override
  public void park(long unused) {
    parked.add(Thread.currentThread());
    LockSupport.parkNanos(PARK_NANOS); // may return early, since the caller rechecks the time
    parked.remove(Thread.currentThread());
  }

  // ---- connections

  @Override
  public synchronized Link connect(String host, int port, int timeoutMillis) throws IOException {
    Node node = nodes.get(port);
    if (node == null || (!isSound && random.nextInt(8) == 0)) {
      throw new ConnectException("Connection refused");
    }
    Fault[] faults = Fault.values();
    Fault fault = faults[random.nextInt(faults.length)];
    int after = random.nextInt(1 << 1 + random.nextInt(FAULT_BITS_MAX));
    Wire wire = new Wire(node, timeoutMillis, fault, after);
    wires.add(wire);
    return wire;
  }

  private final class Wire implements Link, LocalConnection.User {
    private final LocalConnection primary;
    private final Fault fault;
    private final Deque<Piece> pieces = new ArrayDeque<>();
    private long bytesLeft;
    private boolean isStruck;
    private int taken;
    private int timeoutMillis;
    private boolean isClosed;
    private boolean hasEnded;

    Wire(Node node, int timeoutMillis, Fault fault, int faultAfter) {
      this.timeoutMillis = timeoutMillis;
      this.fault = fault;
      bytesLeft = faultAfter;
      primary =
          new LocalConnection(
              node.engine.backend(),
              node.worker,
              node.loop,
              "127.0.0.1:1",
              "127.0.0.1:2",
              true,
              this);
    }

    /** Returns whether this connection has suffered the given fault. Faults are permanent. */
    private boolean has(Fault which) {
      return fault == which && isStruck;
    }

    /**
     * Counts transferred bytes, and triggers the connection's fault when its byte limit is reached.
     */
    private void pass(int bytes) {
      bytesLeft -= bytes;
      isStruck |= bytesLeft <= 0 && !isSound;
      if ((has(Fault.END) || has(Fault.RESET)) && !hasEnded) {
        hasEnded = true;
        wake();
        primary.close();
      }
    }

    @Override
    public void write(byte[] a, int off, int len) throws IOException {
      synchronized (SimulatedNetwork.this) {
        pass(len);
        if (isClosed || has(Fault.RESET)) {
          throw new IOException("Broken pipe");
        } else if (hasEnded || has(Fault.MUTE)) {
          return;
        }
      }
      primary.call(Bytes.copy(a, off, len)).thenAccept(this::send);
    }

    @Override
    public void send(byte[] bytes) {
      synchronized (SimulatedNetwork.this) {
        pass(bytes.length);
        if (bytes.length > 0 && !hasEnded && !has(Fault.DEAF)) {
          long delay = has(Fault.SLOW) ? random.nextInt(DELAY_MILLIS_MAX) * 1_000_000L : 0;
          pieces.add(new Piece(bytes, nanos + delay));
          wake();
        }
      }
    }

    /** Called when the primary closes the connection. */
    @Override
    public void closed() {
      synchronized (SimulatedNetwork.this) {
        hasEnded |= !has(Fault.DEAF);
        wake();
      }
      primary.close();
    }

    @Override
    public int read(byte[] into, int off, int len) throws IOException {
      synchronized (SimulatedNetwork.this) {
        long until = nanos + timeoutMillis * 1_000_000L;
        while (true) {
          Piece next = pieces.peek();
          if (isClosed || (hasEnded && fault == Fault.RESET)) {
            throw new IOException("Connection reset");
          } else if (next != null && next.atNanos <= nanos) {
            int n = Math.min(len, next.bytes.length - taken);
            System.arraycopy(next.bytes, taken, into, off, n);
            taken += n;
            if (taken == next.bytes.length) {
              pieces.remove();
              taken = 0;
            }
            return n;
          } else if (next == null && hasEnded) {
            return -1;
          } else if (nanos >= until) {
            throw new SocketTimeoutException("Read timed out");
          }
          await();
        }
      }
    }

    private void await() throws IOException {
      reading++;
      try {
        SimulatedNetwork.this.wait();
      } catch (InterruptedException e) {
        throw new IOException(e);
      }
    }

    @Override
    public long pendingBytes() {
      synchronized (SimulatedNetwork.this) {
        return pieces.stream().mapToLong(piece -> piece.bytes.length).sum();
      }
    }

    @Override
    public void setReadTimeout(int millis) {
      timeoutMillis = millis;
    }

    @Override
    public SocketAddress localAddress() {
      return new InetSocketAddress("127.0.0.1", 1);
    }

    @Override
    public SocketAddress remoteAddress() {
      return new InetSocketAddress("127.0.0.1", 2);
    }

    /** The replica closes the connection; the primary may not learn of it. */
    @Override
    public void close() {
      boolean isTold;
      synchronized (SimulatedNetwork.this) {
        isClosed = true;
        isTold = !has(Fault.MUTE);
        wake();
      }
      if (isTold) {
        primary.close();
      }
    }
  }

  @Override
  public void close() {
    nodes.values().forEach(node -> node.engine.close());
    nodes.values().forEach(node -> node.loop.shutdownNow());
  }
}
