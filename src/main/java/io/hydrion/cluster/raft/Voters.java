package io.hydrion.cluster.raft;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.util.io.Disk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Starts and stops this node's {@link Voter}, and asks other nodes to do so. Thread-safe. */
public final class Voters {
  private static final Logger LOG = LoggerFactory.getLogger(Voters.class);

  /** The timeout for starting a voter. It is long because Ratis loads many classes. */
  private static final long VOTER_MILLIS = 20_000;

  private static final long POLL_MILLIS = 10;

  private static final long CHECK_NANOS = 1_000_000_000;

  /**
   * After this many checks, an unsaved Raft term is treated as a failure rather than as a slow
   * disk.
   */
  private static final int UNSAVED_CHECKS_MAX = 5;

  /** The maximum backoff between voter restarts, as a number of once-a-second checks. */
  private static final int BACKOFF_MAX = 16;

  /**
   * Tells a node to start or stop voting.
   *
   * @param index the leader's {@link Voter#votersIndex}, used to detect an outdated message
   */
  private record VoterRequest(String cluster, boolean votes, long index) {}

  /**
   * The Raft membership as this node's voter knows it.
   *
   * @param ids the voters; empty if this node does not vote
   * @param index increases with each membership change
   */
  public record Configuration(Set<String> ids, long index) {}

  private final String id;
  private final Path directory;
  private final Disk disk;
  private final RaftEncryption encryption;
  private final ClusterBus bus;
  private final Clock clock;
  private final Function<String, @Nullable String> addresses;
  private final Supplier<@Nullable String> cluster;
  private final LongSupplier leaseMillis;

  /**
   * Receives each committed topology with the ID of its cluster, which this node may have left
   * since.
   */
  private final BiConsumer<String, Topology> listener;

  private volatile @Nullable Voter voter;
  private volatile BooleanSupplier mayLead = () -> true;
  private boolean isClosed;

  private final AtomicBoolean isChecking = new AtomicBoolean();
  private volatile long checkedNanos;
  private volatile @Nullable String problem;

  /** Whether the voter has failed to restart from its files, although the disk has space. */
  private volatile boolean isUnreadable;

  /** Why the voter needs a restart; null: it does not. */
  private @Nullable String damage;

  private int unsavedChecks;
  private int checksSinceRestart;
  private int backoff;

  public Voters(
      String id,
      Path directory,
      Disk disk,
      RaftEncryption encryption,
      ClusterBus bus,
      Clock clock,
      Function<String, @Nullable String> addresses,
      Supplier<@Nullable String> cluster,
      LongSupplier leaseMillis,
      BiConsumer<String, Topology> listener) {
    this.id = id;
    this.directory = directory;
    this.disk = disk;
    this.encryption = encryption;
    this.bus = bus;
    this.clock = clock;
    this.addresses = addresses;
    this.cluster = cluster;
    this.leaseMillis = leaseMillis;
    this.listener = listener;
    checkedNanos = clock.nanos();
  }

  /**
   * Sets the check for whether this node is fit to be the Raft leader. While it is not, the other
   * voters elect a leader.
   */
  public void setMayLead(BooleanSupplier value) {
    mayLead = value;
  }

  /**
   * The call ID of the oldest uncommitted Raft proposal. Returns 0 if there is none, or if no other
   * voter could take over as leader.
   */
  public long oldestProposal() {
    Voter current = voter();
    long oldest = current == null ? 0 : current.oldestProposal();
    return current != null && oldest != 0 && current.voters().size() > 1 ? oldest : 0;
  }

  /** This node's Raft voter for its current cluster, or null if it does not vote. */
  public @Nullable Voter voter() {
    Voter current = voter;
    return current != null && current.cluster().equals(cluster.get()) ? current : null;
  }

  /**
   * Starts this node's voter. If it cannot resume from its files, that is reported as a {@link
   * #problem} and retried later.
   */
  public synchronized void start(String of, Voter.Start start) throws IOException {
    if (voter == null && !isClosed) {
      open(of, start);
      report(damage);
    }
  }

  private void open(String of, Voter.Start start) throws IOException {
    UUID group = UUID.fromString(of);
    Voter next =
        new Voter(
            id,
            group,
            directory,
            start,
            leaseMillis.getAsLong() / 3,
            new RaftTransport.Link(
                bus,
                addresses,
                leaseMillis.getAsLong() / 2,
                clock,
                new FollowerAcks(),
                encryption,
                new TermGuard(disk, directory, group),
                () -> mayLead.getAsBoolean()),
            topology -> listener.accept(of, topology));
    try {
      next.start();
      damage = null;
      isUnreadable = false;
    } catch (IOException | RuntimeException e) {
      if (start != Voter.Start.CONTINUE) {
        throw e;
      }
      damage = rootCause(e);
    }
    voter = next; // keep even a failed voter, so that a new one cannot overwrite its Raft log
    unsavedChecks = 0;
  }

  /**
   * Whether this node has a Raft log that it can read. If not, the leader takes its vote away,
   * which deletes the log, and then adds it as a new voter.
   */
  boolean hasLog() {
    return voter() != null && !isUnreadable;
  }

  /** The disk error that keeps this node's voter from voting; null: none. */
  public @Nullable String problem() {
    return voter() == null ? null : problem;
  }

  /** Runs the voter's health {@link #check} in the background, at most once a second. */
  public void watch(long nowNanos) {
    if (voter != null
        && nowNanos - checkedNanos >= CHECK_NANOS
        && isChecking.compareAndSet(false, true)) {
      checkedNanos = nowNanos;
      Thread.startVirtualThread(
          () -> {
            try {
              check();
            } finally {
              isChecking.set(false);
            }
          });
    }
  }

  /** Restarts a voter that a disk error has stopped, from its own files, once there is space. */
  synchronized void check() {
    Voter current = voter();
    if (current == null || isClosed) {
      return;
    }
    if (damage == null) {
      damage = diagnose(current);
    }
    checksSinceRestart = Math.min(checksSinceRestart + 1, 2 * BACKOFF_MAX);
    String found;
    try {
      Voter.requireSpace(directory);
      if (damage != null && checksSinceRestart >= backoff) {
        restart(current);
        isUnreadable = damage != null;
      }
      found = damage;
    } catch (IOException e) {
      found = rootCause(e);
    }
    report(found);
  }

  private void report(@Nullable String found) {
    if (found != null && !found.equals(problem)) {
      LOG.warn("This node cannot vote because of its disk: {}", found);
    }
    problem = found;
  }

  private @Nullable String diagnose(Voter current) {
    Throwable error = current.diskError();
    if (error != null) {
      return rootCause(error);
    }
    unsavedChecks = current.isAlive() && !current.hasSavedTerm() ? unsavedChecks + 1 : 0;
    return unsavedChecks < UNSAVED_CHECKS_MAX ? null : "the term cannot be saved";
  }

  private void restart(Voter damaged) {
    backoff = checksSinceRestart > BACKOFF_MAX ? 2 : Math.clamp(2L * backoff, 2, BACKOFF_MAX);
    checksSinceRestart = 0;
    LOG.warn("The voter restarts from its files after a disk error: {}", damage);
    try {
      damaged.close();
      open(damaged.cluster(), Voter.Start.CONTINUE);
    } catch (IOException | RuntimeException e) {
      damage = rootCause(e);
    }
  }

  private static String rootCause(Throwable error) {
    Throwable cause = error.getCause();
    return cause == null ? error.toString() : rootCause(cause);
  }

  public Configuration configuration() {
    Voter current = voter();
    return current == null || !current.isAlive()
        ? new Configuration(Set.of(), -1)
        : new Configuration(current.voters(), current.votersIndex());
  }

  /**
   * Makes this node the only voter of a replacement cluster that starts from the given topology.
   * The Raft log of the old cluster stays until {@link #end}, and is used again if this fails.
   *
   * @return the first topology of the new cluster
   */
  public synchronized Topology replace(String of, Topology base) throws IOException {
    Voter old = voter;
    if (isClosed) {
      throw new IOException("the server is shutting down");
    } else if (old != null) {
      voter = null;
      old.close();
    }
    try {
      start(of, Voter.Start.FOUND);
      Voter founder = Objects.requireNonNull(voter);
      for (long waited = 0; !founder.isLeader() && waited < VOTER_MILLIS; waited += POLL_MILLIS) {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(POLL_MILLIS));
      }
      Topology first = append(founder, new TopologyChange.Restore(base));
      for (Map.Entry<String, String> entry : base.shared().entrySet()) {
        first = append(founder, new TopologyChange.Share(Map.ofEntries(entry), Map.of()));
      }
      return first;
    } catch (IOException | RuntimeException e) {
      end(of);
      if (old != null) {
        start(old.cluster(), Voter.Start.CONTINUE);
      }
      throw new IOException("the new log cannot be written: " + e, e);
    }
  }

  private static Topology append(Voter leader, TopologyChange change) {
    return leader.propose(change).orTimeout(VOTER_MILLIS, TimeUnit.MILLISECONDS).join();
  }

  /** Stops voting permanently; may take a while. */
  public synchronized void end(String of) {
    Voter old = voter;
    if (old != null && old.cluster().equals(of)) {
      voter = null;
      old.close();
    }
    Voter.delete(directory, UUID.fromString(of));
  }

  public CompletableFuture<byte[]> answer(byte[] question) {
    CompletableFuture<byte[]> done = new CompletableFuture<>();
    Thread.startVirtualThread(
        () -> {
          try {
            VoterRequest ballot = ClusterJson.read(question, VoterRequest.class);
            if (!ballot.cluster.equals(cluster.get())) {
              throw new IOException("another cluster");
            }
            follow(ballot);
            done.complete(new byte[0]);
          } catch (IOException | RuntimeException e) {
            LOG.warn("This node cannot vote: {}", e.toString());
            done.completeExceptionally(e);
          }
        });
    return done;
  }

  private synchronized void follow(VoterRequest ballot) throws IOException {
    Voter old = voter;
    if (old != null
        && !isClosed
        && ((!old.isAlive() && damage == null && old.diskError() == null)
            || !old.cluster().equals(ballot.cluster)
            || (!ballot.votes && old.votersIndex() <= ballot.index))) {
      end(old.cluster());
    }
    if (ballot.votes) {
      if (voter != null && damage != null) {
        throw new IOException(damage);
      }
      start(ballot.cluster, Voter.Start.JOIN);
    }
  }

  /**
   * Starts or stops the voter on another node, for this node's leading one. After a start, the
   * future completes when that voter can be added to the group.
   */
  CompletableFuture<Void> ask(Voter leader, String node, boolean votes) {
    VoterRequest ballot = new VoterRequest(leader.cluster(), votes, leader.votersIndex());
    String address = addresses.apply(node);
    return address == null
        ? CompletableFuture.failedFuture(new IOException(node + " is not there"))
        : bus.ask(address, Kind.VOTE, ClusterJson.write(ballot), VOTER_MILLIS)
            .thenAccept(done -> {});
  }

  /** Stops the voter, and keeps its log. */
  public synchronized void close() {
    isClosed = true;
    Voter current = voter;
    if (current != null) {
      current.close();
    }
  }
}
