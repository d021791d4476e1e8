package io.hydrion.cluster.raft;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.hydrion.cluster.topology.ChangeRefusedException;
import io.hydrion.cluster.topology.Futures;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.storage.RaftStorage.StartupOption;
import org.apache.ratis.util.FileUtils;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A member of the Raft group that agrees on the cluster topology. Thread-safe. */
public final class Voter implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Voter.class);

  private static final SizeInBytes SEGMENT = SizeInBytes.valueOf("1MB");
  private static final SizeInBytes BUFFER = SizeInBytes.valueOf("256KB");

  /** Ratis makes a leader step down when an entry, with its header, does not fit in the buffer. */
  private static final int CHANGE_BYTES_MAX = BUFFER.getSizeInt() - 1024;

  /** The number of Raft log entries after which a snapshot is taken. */
  private static final long CHANGES_MAX = 1000;

  private static final long TRANSFER_MILLIS = 2000;

  private final RaftPeerId id;
  private final RaftGroupId group;
  private final TopologyStateMachine machine;
  private final RaftServer server;
  private final TermGuard terms;
  private final FollowerAcks acknowledgements;
  private final ClientId client = ClientId.randomId();
  private final AtomicLong calls = new AtomicLong();

  /**
   * The call IDs of proposals that Ratis has neither committed nor failed. Ratis limits their
   * number.
   */
  private final NavigableSet<Long> proposals = new ConcurrentSkipListSet<>();

  /** How a node becomes a voter. */
  public enum Start {
    /** The node creates a new Raft group as its first voter. */
    FOUND,
    /** The node waits for the leader to add it to the Raft group. */
    JOIN,
    /** The node was a voter before it restarted, and resumes from its Raft log. */
    CONTINUE
  }

  /**
   * Prepares a voter; {@link #start} must follow.
   *
   * @param directory the parent directory for the Raft logs of all clusters
   * @param timeoutMillis the minimum election timeout; the maximum is twice that
   * @param listener gets each topology
   */
  Voter(
      String node,
      UUID cluster,
      Path directory,
      Start start,
      long timeoutMillis,
      RaftTransport.Link link,
      Consumer<Topology> listener)
      throws IOException {
    id = RaftPeerId.valueOf(node);
    group = RaftGroupId.valueOf(cluster);
    acknowledgements = link.acknowledgements();
    terms = link.terms();
    machine = new TopologyStateMachine(link.encryption(), terms, listener);
    Path files = directory.resolve(cluster.toString());
    if (start != Start.CONTINUE) {
      delete(directory, cluster); // a removed voter may have left its Raft log behind
    }
    server =
        RaftServer.newBuilder()
            .setServerId(id)
            .setStateMachine(machine)
            .setProperties(properties(files, timeoutMillis))
            .setParameters(link.parameters())
            .setGroup(
                start == Start.FOUND
                    ? RaftGroup.valueOf(group, peers(List.of(node)))
                    : RaftGroup.valueOf(group))
            .setOption(start == Start.CONTINUE ? StartupOption.RECOVER : StartupOption.FORMAT)
            .build();
  }

  /** Starts the Raft server. If that fails, this voter is closed. */
  void start() throws IOException {
    try {
      terms.repair();
      server.start();
      terms.syncStorage();
    } catch (IOException | RuntimeException e) {
      close(); // releases the Raft storage lock for the next attempt
      throw e;
    }
  }

  /** Fails if a directory has no space for a voter to extend its log. */
  static void requireSpace(Path directory) throws IOException {
    // Confirm with a test write: some file systems always report zero free space, and root may use
    // more than is reported.
    if (directory.toFile().getUsableSpace() < BUFFER.getSize()) {
      Path probe = directory.resolve("voter-probe.tmp");
      try {
        Files.write(probe, new byte[BUFFER.getSizeInt()]);
      } finally {
        Files.deleteIfExists(probe);
      }
    }
  }

  /** The error that stopped Ratis from writing or applying the Raft log, or null. */
  @Nullable Throwable diskError() {
    return machine.diskError();
  }

  /**
   * Whether the voter's current term is saved on disk. Ratis neither reports nor retries a failed
   * write of the term, and a candidate then never requests votes again.
   */
  boolean hasSavedTerm() {
    long term = term();
    try {
      return server.getDivision(group).getRaftStorage().getMetadataFile().getMetadata().getTerm()
          >= term;
    } catch (IOException e) {
      LOG.debug("No saved term of the voter", e);
      return false;
    }
  }

  /** Whether a directory has the log of a voter of this cluster. */
  public static boolean isIn(Path directory, UUID cluster) {
    return Files.isDirectory(directory.resolve(cluster.toString()));
  }

  /** Deletes the log of a voter that has been closed. */
  public static void delete(Path directory, UUID cluster) {
    try {
      FileUtils.deleteFully(directory.resolve(cluster.toString()));
    } catch (IOException e) {
      LOG.warn("Cannot delete the log of a former voter: {}", e.toString());
    }
  }

  private static RaftProperties properties(Path directory, long timeoutMillis) {
    RaftProperties properties = new RaftProperties();
    RaftConfigKeys.Rpc.setType(properties, new RaftTransport.Type());
    RaftServerConfigKeys.setStorageDir(properties, List.of(directory.toFile()));
    RaftServerConfigKeys.Log.setSegmentSizeMax(properties, SEGMENT);
    RaftServerConfigKeys.Log.setPreallocatedSize(properties, BUFFER);
    RaftServerConfigKeys.Log.setWriteBufferSize(properties, SEGMENT);
    RaftServerConfigKeys.Log.Appender.setBufferByteLimit(properties, BUFFER);
    // In a batch, Ratis can confirm the first entry, or one that replaces a truncated entry, before
    // it is synced (RATIS-2906). Syncing each entry by itself avoids that.
    RaftServerConfigKeys.Log.setForceSyncNum(properties, 1);
    RaftServerConfigKeys.Log.setPurgeUptoSnapshotIndex(properties, true);
    RaftServerConfigKeys.Snapshot.setAutoTriggerEnabled(properties, true);
    RaftServerConfigKeys.Snapshot.setAutoTriggerThreshold(properties, CHANGES_MAX);
    RaftServerConfigKeys.Snapshot.setRetentionFileNum(properties, 2);
    // Allow adding a majority of voters at once, which is how Ratis regards growing from one
    // voter to two.
    RaftServerConfigKeys.LeaderElection.setMemberMajorityAdd(properties, true);
    RaftServerConfigKeys.Rpc.setTimeoutMin(properties, millis(timeoutMillis));
    RaftServerConfigKeys.Rpc.setTimeoutMax(properties, millis(2 * timeoutMillis));
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, millis(timeoutMillis / 4));
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, millis(timeoutMillis));
    // Override Ratis's default, under which a leader that has lost its majority does not stand for
    // election for ten seconds.
    RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(
        properties, millis(timeoutMillis));
    // Override Ratis's default, under which a voter shuts down permanently when its process has
    // been paused for a minute.
    RaftServerConfigKeys.setCloseThreshold(properties, TimeDuration.valueOf(365, TimeUnit.DAYS));
    return properties;
  }

  private static TimeDuration millis(long value) {
    return TimeDuration.valueOf(value, TimeUnit.MILLISECONDS);
  }

  private static List<RaftPeer> peers(Collection<String> nodes) {
    return nodes.stream().map(node -> RaftPeer.newBuilder().setId(node).build()).toList();
  }

  /** The ID of this voter's cluster. */
  String cluster() {
    return group.getUuid().toString();
  }

  private <T> @Nullable T read(Function<RaftServer.Division, T> part) {
    try {
      return part.apply(server.getDivision(group));
    } catch (IOException e) {
      LOG.debug("No state of the voter", e); // the Raft server is starting or stopping
      return null;
    }
  }

  /** Whether this voter is the Raft leader and has applied all earlier entries. */
  public boolean isLeader() {
    DivisionInfo info = read(RaftServer.Division::getInfo);
    return info != null && info.isLeader() && info.isLeaderReady();
  }

  /** The epoch of the topology that this voter has applied from its log. */
  public long epoch() {
    return machine.topology().epoch();
  }

  /** The id of the leader as far as it is known. */
  @Nullable String leader() {
    DivisionInfo info = read(RaftServer.Division::getInfo);
    RaftPeerId leader = info == null || !info.isAlive() ? null : info.getLeaderId();
    return leader == null ? null : leader.toString();
  }

  long term() {
    DivisionInfo info = read(RaftServer.Division::getInfo);
    return info == null ? 0 : info.getCurrentTerm();
  }

  /** The ids of all voters; empty before this one is added. */
  Set<String> voters() {
    RaftConfiguration voters = read(RaftServer.Division::getRaftConf);
    return voters == null ? Set.of() : ids(voters.getAllPeers());
  }

  /** The Raft log index of the last membership change; -1 before this voter has been added. */
  long votersIndex() {
    RaftConfiguration voters = read(RaftServer.Division::getRaftConf);
    return voters == null ? -1 : voters.getLogEntryIndex();
  }

  /**
   * Whether the Raft server is running. Ratis shuts it down when it learns that this voter was
   * removed.
   */
  boolean isAlive() {
    DivisionInfo info = read(RaftServer.Division::getInfo);
    return info != null && info.isAlive();
  }

  private static Set<String> ids(Collection<RaftPeer> peers) {
    Set<String> ids = new TreeSet<>();
    peers.forEach(peer -> ids.add(peer.getId().toString()));
    return ids;
  }

  /**
   * Proposes a topology change; call this only on the leader.
   *
   * @return the resulting topology; the future fails with a {@link ChangeRefusedException} or an
   *     IOException
   */
  CompletableFuture<Topology> propose(TopologyChange change) {
    Message message;
    try {
      message = machine.message(change);
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
    if (message.size() > CHANGE_BYTES_MAX) {
      return CompletableFuture.failedFuture(
          new ChangeRefusedException("ERR The change is too large for the cluster"));
    }
    return submit(message)
        .thenCompose(
            reply -> {
              String refusal = reply.getContent().toString(UTF_8);
              return refusal.isEmpty()
                  ? CompletableFuture.completedFuture(machine.topology())
                  : CompletableFuture.failedFuture(new ChangeRefusedException(refusal));
            });
  }

  /** Appends a no-op entry, on the leader. */
  CompletableFuture<Void> appendNothing() {
    return submit(Message.EMPTY).thenAccept(reply -> {});
  }

  FollowerAcks acknowledgements() {
    return acknowledgements;
  }

  /**
   * The time since a majority last confirmed this leader; see {@link FollowerAcks#ageNanos}. During
   * a membership change, both the old and the new voter set need a majority.
   */
  long confirmationAgeNanos(long term, long nowNanos) {
    RaftConfiguration voters = read(RaftServer.Division::getRaftConf);
    return voters == null
        ? FollowerAcks.NEVER
        : Stream.of(voters.getCurrentPeers(), voters.getPreviousPeers())
            .filter(peers -> !peers.isEmpty())
            .mapToLong(
                peers -> acknowledgements.ageNanos(id.toString(), term, ids(peers), nowNanos))
            .max()
            .orElse(FollowerAcks.NEVER);
  }

  /** The call ID of the oldest pending Raft proposal, or 0 if there is none. */
  long oldestProposal() {
    return Objects.requireNonNullElse(proposals.ceiling(0L), 0L);
  }

  private CompletableFuture<Message> submit(Message message) {
    long call = calls.incrementAndGet();
    RaftClientRequest request =
        RaftClientRequest.newBuilder()
            .setClientId(client)
            .setServerId(id)
            .setGroupId(group)
            .setCallId(call)
            .setMessage(message)
            .setType(RaftClientRequest.writeRequestType())
            .build();
    proposals.add(call);
    return send(() -> server.submitClientRequestAsync(request))
        .whenComplete((done, failure) -> proposals.remove(call));
  }

  /** Makes a request to the Raft server. A refusal fails the future, however Ratis reports it. */
  private static CompletableFuture<Message> send(
      Callable<CompletableFuture<RaftClientReply>> request) {
    return Futures.call(Runnable::run, request)
        .thenCompose(reply -> reply)
        .thenCompose(Voter::content);
  }

  private static CompletableFuture<Message> content(RaftClientReply reply) {
    Message message = reply.getMessage();
    return reply.isSuccess()
        ? CompletableFuture.completedFuture(message == null ? Message.EMPTY : message)
        : CompletableFuture.failedFuture(reply.getException());
  }

  /** Replaces the set of voters, on the leader. */
  CompletableFuture<Void> setVoters(Set<String> nodes) {
    SetConfigurationRequest.Arguments arguments =
        SetConfigurationRequest.Arguments.newBuilder().setServersInNewConf(peers(nodes)).build();
    SetConfigurationRequest request =
        new SetConfigurationRequest(client, id, group, calls.incrementAndGet(), arguments);
    return send(() -> server.setConfigurationAsync(request)).thenAccept(reply -> {});
  }

  /** Lets another voter lead, without the pause of an election timeout. */
  CompletableFuture<Void> transferLeadership(String node) {
    TransferLeadershipRequest request =
        new TransferLeadershipRequest(
            client, id, group, calls.incrementAndGet(), RaftPeerId.valueOf(node), TRANSFER_MILLIS);
    return send(() -> server.transferLeadershipAsync(request)).thenAccept(reply -> {});
  }

  @Override
  public void close() {
    try {
      server.close();
    } catch (IOException e) {
      LOG.warn("The voter did not end properly", e);
    }
  }
}
