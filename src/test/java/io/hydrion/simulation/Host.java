package io.hydrion.simulation;

import static io.hydrion.simulation.Timeline.MILLI;

import io.hydrion.testing.SimulatedDisk;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** A simulated machine with its address, disk, clock rate and network links to other hosts. */
public final class Host {
  private static final long EPOCH_NANOS = 1_700_000_000_000L * MILLI;
  private static final long RETRANSMISSION_NANOS = 200 * MILLI;

  final String ip;

  /**
   * The relative speed of this host's clock. Any two clocks differ by at most one part in thirty.
   */
  final double clockRate;

  /**
   * The hosts that this host's messages cannot reach. A host is listed once for each active network
   * partition.
   */
  final List<Host> unreachable = new ArrayList<>();

  /** The extra network latency of this host, in each direction. */
  long delayNanos;

  /** Whether the gossip that this host sends is lost. */
  boolean dropsGossip;

  SimulatedDisk disk;

  /** How often this host has lost its power. */
  int boots;

  boolean isDiskFull;

  /** The server process that was most recently started on this host. */
  @Nullable SimulatedProcess process;

  private @Nullable SimulatedDisk frozenDisk;
  private final Timeline timeline;
  private final Map<String, Host> network;

  Host(String ip, Timeline timeline, Map<String, Host> network) {
    this.ip = ip;
    this.timeline = timeline;
    this.network = network;
    clockRate = 1 + (timeline.random.nextDouble() - 0.5) / 30;
    disk = new SimulatedDisk(timeline.random);
    network.put(ip, this);
  }

  /** The time of day on this host's clock. */
  long micros() {
    return (EPOCH_NANOS + (long) (timeline.nanos() * clockRate)) / 1000;
  }

  long millis() {
    return micros() / 1000;
  }

  public boolean isDiskFrozen() {
    return disk == frozenDisk;
  }

  /** Makes all syncs wait until {@link #thawDisk}, or until the process ends. */
  void freezeDisk() {
    SimulatedDisk frozen = disk;
    frozenDisk = frozen;
    frozen.beforeSync(
        () ->
            SimulatedProcess.current()
                .await(() -> frozenDisk != frozen, 10 * MILLI, Long.MAX_VALUE));
  }

  /** Makes files stop growing, or lets them grow again. A crash frees the space too. */
  void setDiskFull(boolean isFull) {
    isDiskFull = isFull;
    disk.setCapacity(isFull ? 0 : Long.MAX_VALUE);
  }

  void thawDisk() {
    frozenDisk = null;
  }

  public SimulatedDisk disk() {
    return disk;
  }

  @Nullable Host find(String otherIp) {
    return network.get(otherIp);
  }

  /** Returns whether this host and the other can reach each other in both directions. */
  public boolean reaches(Host other) {
    return !unreachable.contains(other) && !other.unreachable.contains(this);
  }

  /**
   * One direction of a simulated TCP connection. Messages arrive in order, and are held back during
   * a network partition.
   */
  public final class Pipe {
    private final Host to;
    private final Deque<Runnable> arrivals = new ArrayDeque<>();

    private Pipe(Host to) {
      this.to = to;
    }

    /** Sends a message. {@code arrival} runs on delivery and must not block. */
    public void send(Runnable arrival) {
      arrivals.add(arrival);
      Random random = timeline.random;
      long jitter = random.nextLong(random.nextInt(200) == 0 ? 150 * MILLI : 2 * MILLI);
      timeline.after(Math.max(delayNanos, to.delayNanos) + jitter, this::deliver);
    }

    private void deliver() {
      if (unreachable.contains(to)) {
        timeline.after(RETRANSMISSION_NANOS, this::deliver);
      } else {
        arrivals.remove().run();
      }
    }
  }

  public Pipe pipeTo(Host other) {
    return new Pipe(other);
  }
}
