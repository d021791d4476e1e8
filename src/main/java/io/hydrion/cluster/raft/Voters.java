package io.hydrion.cluster.raft;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.ClusterJson;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.time.Clock;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/** Starts and stops this node's {@link Voter}, and asks other nodes to do so. Thread-safe. */
public final class Voters {
  private static final Logger LOG = LogManager.getLogger(Voters.class);

  /** A voter loads many classes when it starts. */
  private static final long VOTER_MILLIS = 20_000;

  private static final long POLL_MILLIS = 10;

  /**
   * Tells a node to start or stop voting.
   *
   * @param index the leader's {@link Voter#votersIndex}, which exposes a ballot that comes late
   */
  private record Ballot(String cluster, boolean votes, long index) {}

  /**
   * The voters, as far as this node's voter knows.
   *
   * @param ids empty if this node does not vote
   * @param index grows with each change of them
   */
  public record Configuration(Set<String> ids, long index) {}

  private final String id;
  private final Path directory;
  private final RaftEncryption encryption;
  private final ClusterBus bus;
  private final Clock clock;
  private final Function<String, @Nullable String> addresses;
  private final Supplier<@Nullable String> cluster;
  private final LongSupplier leaseMillis;
  private final Consumer<Topology> listener;
  private volatile @Nullable Voter voter;
  private boolean isClosed;

  public Voters(
      String id,
      Path directory,
      RaftEncryption encryption,
      ClusterBus bus,
      Clock clock,
      Function<String, @Nullable String> addresses,
      Supplier<@Nullable String> cluster,
      LongSupplier leaseMillis,
      Consumer<Topology> listener) {
    this.id = id;
    this.directory = directory;
    this.encryption = encryption;
    this.bus = bus;
    this.clock = clock;
    this.addresses = addresses;
    this.cluster = cluster;
    this.leaseMillis = leaseMillis;
    this.listener = listener;
  }

  /** The voter of this cluster; null when this node has none. */
  public @Nullable Voter voter() {
    Voter current = voter;
    return current != null && current.cluster().equals(cluster.get()) ? current : null;
  }

  public synchronized void start(String of, Voter.Start start) throws IOException {
    if (voter == null && !isClosed) {
      voter =
          new Voter(
              id,
              UUID.fromString(of),
              directory,
              start,
              leaseMillis.getAsLong() / 3,
              new RaftTransport.Link(
                  bus,
                  addresses,
                  leaseMillis.getAsLong() / 2,
                  clock,
                  new FollowerAcks(),
                  encryption),
              next -> {
                if (of.equals(cluster.get())) {
                  listener.accept(next);
                }
              });
    }
  }

  public Configuration configuration() {
    Voter current = voter();
    return current == null || !current.isAlive()
        ? new Configuration(Set.of(), -1)
        : new Configuration(current.voters(), current.votersIndex());
  }

  /**
   * Becomes the only voter of a cluster that continues from a topology. The log of the old cluster
   * stays until {@link #end}, and is used again if this fails.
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
            Ballot ballot = ClusterJson.read(question, Ballot.class);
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

  private synchronized void follow(Ballot ballot) throws IOException {
    Voter old = voter;
    if (old != null
        && !isClosed
        && (!old.isAlive()
            || !old.cluster().equals(ballot.cluster)
            || (!ballot.votes && old.votersIndex() <= ballot.index))) {
      end(old.cluster());
    }
    if (ballot.votes) {
      start(ballot.cluster, Voter.Start.JOIN);
    }
  }

  /** How the leader of a cluster starts and stops the voters of other nodes. */
  public Leader.Ballots ballots(Voter leader) {
    return new Leader.Ballots() {
      @Override
      public CompletableFuture<Void> begin(String node) {
        return send(node, new Ballot(leader.cluster(), true, leader.votersIndex()));
      }

      @Override
      public void end(String node) {
        var unused = send(node, new Ballot(leader.cluster(), false, leader.votersIndex()));
      }
    };
  }

  private CompletableFuture<Void> send(String node, Ballot ballot) {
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
