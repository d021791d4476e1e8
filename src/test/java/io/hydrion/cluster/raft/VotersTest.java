package io.hydrion.cluster.raft;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.cluster.bus.SerialExecutor;
import io.hydrion.cluster.controller.Controller;
import io.hydrion.cluster.controller.Heartbeat;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.testing.ForgetfulDisk;
import io.hydrion.testing.Integration;
import io.hydrion.testing.NeedsPosix;
import io.hydrion.testing.TestKeys;
import io.hydrion.testing.TestNodes;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.apache.ratis.util.FileUtils;
import org.apache.ratis.util.ProtoUtils;
import org.awaitility.core.ConditionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Integration
class VotersTest {
  private static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(60);
  private static final UUID CLUSTER = new UUID(1, 2);

  @TempDir private Path directory;
  private final Clock clock = Clock.system();
  private final Map<String, ClusterBus> buses = new ConcurrentHashMap<>();
  private final Map<String, Long> epochs = new ConcurrentHashMap<>();
  private final List<Voters> nodes = new ArrayList<>();
  private Disk disk = new FileDisk();

  @AfterEach
  void closeAll() {
    nodes.forEach(Voters::close);
    buses.values().forEach(ClusterBus::close);
  }

  private Voters node(String id) throws IOException {
    return node(id, new RaftEncryption(null));
  }

  private Voters node(String id, RaftEncryption encryption) throws IOException {
    ClusterBus bus = new ClusterBus(id, isLocal -> "", null, clock);
    buses.put(id, bus);
    bus.listen(List.of("127.0.0.1"), 0);
    Voters voting =
        new Voters(
            id,
            directory.resolve(id),
            disk,
            encryption,
            bus,
            clock,
            other -> "127.0.0.1:" + buses.get(other).port(),
            CLUSTER::toString,
            () -> 4000,
            (cluster, topology) -> epochs.put(id, topology.epoch()));
    bus.serve(Kind.VOTE, voting::answer);
    nodes.add(voting);
    return voting;
  }

  @Test
  void founderThatStopsBeforeItsFirstElection_leadsAfterARestart() throws IOException {
    Voters founder = node("a");
    founder.start(CLUSTER.toString(), Voter.Start.FOUND);
    founder.close();
    buses.get("a").close();

    Voters restarted = node("a");
    restarted.start(CLUSTER.toString(), Voter.Start.CONTINUE);
    await().atMost(Duration.ofSeconds(20)).until(requireNonNull(restarted.voter())::isLeader);
  }

  /** Starts the voters a and b, and returns a, which leads. */
  private Voter leaderOfTwo() throws IOException {
    Voters first = node("a");
    node("b");
    first.start(CLUSTER.toString(), Voter.Start.FOUND);
    Voter leader = requireNonNull(first.voter());
    await().atMost(AWAIT_TIMEOUT).until(leader::isLeader);
    first.ask(leader, "b", true).join();
    leader.setVoters(Set.of("a", "b")).join();
    return leader;
  }

  @Test
  @NeedsPosix
  void committedChangeAndVote_surviveAPowerCut(@TempDir Path scratch) throws IOException {
    ForgetfulDisk forgetful = new ForgetfulDisk(scratch);
    disk = forgetful;
    Voter leader = leaderOfTwo();
    leader.propose(share("early", "kept")).join();
    forgetful.copyAfterPowerCut(directory.resolve("a"), directory.resolve("a-cut"));
    forgetful.copyAfterPowerCut(directory.resolve("b"), directory.resolve("b-cut"));
    assertThat(holding("a-cut", "kept")).isNotEmpty();
    assertThat(holding("b-cut", "kept")).isNotEmpty();

    leader.transferLeadership("b");
    await().atMost(AWAIT_TIMEOUT).until(requireNonNull(nodes.get(1).voter())::isLeader);
    forgetful.copyAfterPowerCut(directory.resolve("a"), directory.resolve("a-voted"));
    assertThat(files("a-voted").resolve("raft-meta")).content().contains("votedFor=b");
  }

  /** The voter may have voted in the new term, for a candidate that lacks the entry. */
  @Test
  void entry_isNotConfirmedByAVoterWhoseTermRisesWhileItIsWritten() throws Exception {
    Voter leader = leaderOfTwo();
    Voter follower = requireNonNull(nodes.get(1).voter());
    long term = leader.term();
    byte[] heartbeat =
        AppendEntriesRequestProto.newBuilder()
            .setLeaderTerm(term + 1)
            .setServerRequest(
                RaftRpcRequestProto.newBuilder()
                    .setRequestorId(RaftPeerId.valueOf("c").toByteString())
                    .setReplyId(RaftPeerId.valueOf("b").toByteString())
                    .setRaftGroupId(
                        ProtoUtils.toRaftGroupIdProtoBuilder(RaftGroupId.valueOf(CLUSTER))))
            .build()
            .toByteArray();
    byte[] message = ByteBuffer.allocate(1 + heartbeat.length).put((byte) 2).put(heartbeat).array();
    AtomicBoolean hasEntry = new AtomicBoolean();
    String received = "RaftServerImpl.appendEntries";
    String written = received + ".logComplete";
    CodeInjectionForTesting.put(
        received,
        (self, from, arguments) -> {
          hasEntry.set(Arrays.toString(arguments).contains("stateMachineLogEntry"));
          return true;
        });
    CodeInjectionForTesting.put(
        written,
        (self, from, arguments) -> {
          if (hasEntry.getAndSet(false) && follower.term() == term) {
            buses
                .get("a")
                .ask("127.0.0.1:" + buses.get("b").port(), Kind.RAFT, message, 2000)
                .join();
          }
          return true;
        });
    try {
      CompletableFuture<Topology> change = leader.propose(share("late", "unconfirmed"));
      await().atMost(AWAIT_TIMEOUT).until(() -> follower.term() > term && change.isDone());
      assertThat(change).isCompletedExceptionally();
    } finally {
      CodeInjectionForTesting.remove(received);
      CodeInjectionForTesting.remove(written);
    }
  }

  @Test
  void formerVoter_canVoteAgain() throws IOException {
    Voters node = node("a");
    node.start(CLUSTER.toString(), Voter.Start.JOIN);
    node.end(CLUSTER.toString());
    assertThat(Voter.isIn(directory.resolve("a"), CLUSTER)).isFalse();

    node.start(CLUSTER.toString(), Voter.Start.JOIN);
    assertThat(node.voter().isAlive()).isTrue();
  }

  /**
   * A leader must not hand over during a change, because a successor that lacks the last Raft log
   * entry would lose the election.
   */
  @Test
  void leader_handsOver_onlyWhenNoChangeIsUnderWay() throws Exception {
    Voters first = node("a");
    Voters second = node("b");
    first.start(CLUSTER.toString(), Voter.Start.FOUND);
    Voter voter = requireNonNull(first.voter());
    await().atMost(AWAIT_TIMEOUT).until(voter::isLeader);
    first.ask(voter, "b", true).join();
    voter.setVoters(Set.of("a", "b")).join();
    Controller.Rules rules =
        new Controller.Rules(AWAIT_TIMEOUT.toNanos(), 0, false, false, true, true, nodes -> true);
    NodeInfo info = TestNodes.info("127.0.0.1", 1, 2, "", "", 1);
    try (SerialExecutor loop = new SerialExecutor("loop")) {
      Leader leader =
          new Leader("a", voter, () -> Topology.EMPTY, () -> rules, () -> 1000, first, clock, loop);

      // Start the join and stop the leader in a single task, so that the leader cannot learn the
      // join's outcome in between.
      Callable<CompletableFuture<Void>> stopDuringJoin =
          () -> {
            leader.onHeartbeat(
                new Heartbeat(
                    "b", info, 0, false, 0, Set.of(), Set.of(), false, true, false, false, false,
                    false, false, false));
            leader.work();
            CompletableFuture<Void> handedOver = leader.handOver();
            leader.work();
            assertThat(voter.propose(share("still", "leads"))).succeedsWithin(AWAIT_TIMEOUT);
            return handedOver;
          };
      CompletableFuture<Void> handedOver = loop.submit(stopDuringJoin).get();

      await()
          .atMost(AWAIT_TIMEOUT)
          .until(() -> loop.submit(leader::work).get() == null && handedOver.isDone());
      await().atMost(AWAIT_TIMEOUT).until(requireNonNull(second.voter())::isLeader);
    }
  }

  @Test
  void candidateThatCannotSaveItsTerm_restartsWithItsLog() throws IOException {
    Voters first = node("a");
    Voters second = node("b");
    first.start(CLUSTER.toString(), Voter.Start.FOUND);
    Voter leader = requireNonNull(first.voter());
    await().atMost(AWAIT_TIMEOUT).until(leader::isLeader);
    long epoch = leader.propose(share("early", "kept")).join().epoch();
    first.ask(leader, "b", true).join();
    leader.setVoters(Set.of("a", "b")).join();

    Path obstacle = obstruct("b", "raft-meta.tmp");
    Voter candidate = requireNonNull(second.voter());
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(
            () -> {
              leader.transferLeadership("b");
              return !candidate.hasSavedTerm();
            });
    // On a full disk, Ratis leaves this file empty.
    Files.write(files("b").resolve("raft-meta"), new byte[0]);
    checkUntil(() -> second.problem() != null);
    // The voter has failed to restart. A late request to become a voter must not discard its Raft
    // log.
    assertThat(second.problem()).contains("raft-meta.tmp");
    assertThatThrownBy(() -> first.ask(leader, "b", true).join())
        .isInstanceOf(CompletionException.class);
    assertThat(holding("b", "kept")).isNotEmpty();

    FileUtils.deleteFully(obstacle);
    epochs.clear();
    checkUntil(() -> second.problem() == null && epochs.getOrDefault("b", 0L) == epoch);
  }

  @Test
  void voterThatWasKilledWithAnEmptyTermFile_startsBeyondItsLastTerm() throws IOException {
    Voters first = node("a");
    Voters second = node("b");
    first.start(CLUSTER.toString(), Voter.Start.FOUND);
    Voter leader = requireNonNull(first.voter());
    await().atMost(AWAIT_TIMEOUT).until(leader::isLeader);
    long epoch = leader.propose(share("early", "kept")).join().epoch();
    first.ask(leader, "b", true).join();
    leader.setVoters(Set.of("a", "b")).join();
    leader.propose(share("late", "kept")).join();
    second.close();
    first.close();
    long voted = 1000; // a term for which the voter's Raft log has no entry
    Voters voter = restart("b");
    assertThat(askForVote("b", voted, "a")).isTrue();
    voter.close();

    Files.write(files("b").resolve("raft-meta"), new byte[0]);
    voter = restart("b");

    assertThat(requireNonNull(voter.voter()).term()).isGreaterThan(voted);
    assertThat(askForVote("b", voted, "a")).isFalse();
    assertThat(epochs.get("b")).isGreaterThanOrEqualTo(epoch);
  }

  @Test
  void onlyVoterWithAnEmptyTermFile_leadsAgain() throws IOException {
    Voters node = node("a");
    node.start(CLUSTER.toString(), Voter.Start.FOUND);
    Voter old = requireNonNull(node.voter());
    await().atMost(AWAIT_TIMEOUT).until(old::isLeader);
    old.propose(share("early", "kept")).join();
    long term = old.term();
    node.close();
    Files.write(files("a").resolve("raft-meta"), new byte[0]);

    Voter restarted = requireNonNull(restart("a").voter());

    assertThat(restarted.term()).isGreaterThan(term);
    await().atMost(AWAIT_TIMEOUT).until(restarted::isLeader);
    assertThat(restarted.propose(share("late", "new")).join().shared()).containsKey("early");
  }

  @Test
  void voterThatCannotWriteAtItsStart_triesAgain() throws IOException {
    Voters node = node("a");
    node.start(CLUSTER.toString(), Voter.Start.FOUND);
    await().atMost(AWAIT_TIMEOUT).until(requireNonNull(node.voter())::isLeader);
    node.close();
    Path obstacle = obstruct("a", "raft-meta.tmp");

    Voters waiting = restart("a");

    assertThat(waiting.problem()).contains("raft-meta.tmp");
    assertThat(waiting.configuration().ids()).isEmpty();
    FileUtils.deleteFully(obstacle);
    checkUntil(() -> waiting.problem() == null && requireNonNull(waiting.voter()).isLeader());
  }

  @Test
  void voterWithADamagedSnapshot_doesNotApplyIt_andReportsThatItHasNoLog() throws IOException {
    Voters node = node("a");
    node.start(CLUSTER.toString(), Voter.Start.FOUND);
    Voter voter = requireNonNull(node.voter());
    await().atMost(AWAIT_TIMEOUT).until(voter::isLeader);
    voter.propose(share("key", "right")).join();
    node.close();
    try (Stream<Path> all = Files.list(files("a").resolveSibling("sm"))) {
      Path snapshot = all.filter(file -> !file.toString().endsWith(".md5")).findAny().orElseThrow();
      Files.writeString(snapshot, Files.readString(snapshot).replace("right", "wrong"));
    }

    Voters damaged = restart("a");

    assertThat(damaged.problem()).contains("is damaged");
    checkUntil(() -> !damaged.hasLog());
  }

  private Voters restart(String id) throws IOException {
    buses.get(id).close();
    Voters node = node(id);
    node.start(CLUSTER.toString(), Voter.Start.CONTINUE);
    return node;
  }

  /**
   * Requests a Raft vote on behalf of a candidate with a long log, and returns whether it was
   * granted.
   */
  private boolean askForVote(String voter, long term, String candidate) throws IOException {
    byte[] request =
        RequestVoteRequestProto.newBuilder()
            .setServerRequest(
                RaftRpcRequestProto.newBuilder()
                    .setRequestorId(ByteString.copyFromUtf8(candidate))
                    .setReplyId(ByteString.copyFromUtf8(voter))
                    .setRaftGroupId(
                        RaftGroupIdProto.newBuilder()
                            .setId(RaftGroupId.valueOf(CLUSTER).toByteString())))
            .setCandidateTerm(term)
            .setCandidateLastEntry(TermIndexProto.newBuilder().setTerm(term - 1).setIndex(1000))
            .build()
            .toByteArray();
    byte[] message = ByteBuffer.allocate(1 + request.length).put((byte) 1).put(request).array();
    String address = "127.0.0.1:" + buses.get(voter).port();
    byte[] reply = buses.get(candidate).ask(address, Kind.RAFT, message, 60_000).join();
    return RequestVoteReplyProto.parseFrom(reply).getServerReply().getSuccess();
  }

  @Test
  void voterThatCannotWriteItsLog_restartsWithItsLog() throws IOException {
    Voters node = node("a");
    node.start(CLUSTER.toString(), Voter.Start.FOUND);
    Voter old = requireNonNull(node.voter());
    await().atMost(AWAIT_TIMEOUT).until(old::isLeader);
    old.propose(share("early", "kept")).join();

    // Prevent the creation of the next Raft log segment, whatever its start index.
    List<Path> obstacles = new ArrayList<>();
    for (int i = 1; i < 100; i++) {
      obstacles.add(
          Files.createSymbolicLink(
              files("a").resolve("log_inprogress_" + i), directory.resolve("no/file")));
    }
    for (int i = 0; i < 15; i++) {
      old.propose(share("large", i + "x".repeat(100_000)));
    }
    awaitAmidDiskErrors().until(() -> old.diskError() != null);
    for (Path obstacle : obstacles) {
      Files.deleteIfExists(obstacle);
    }

    checkUntil(() -> node.voter() != old);
    Voter restarted = requireNonNull(node.voter());
    await().atMost(AWAIT_TIMEOUT).until(restarted::isLeader);
    assertThat(restarted.propose(share("late", "new")).join().shared())
        .containsEntry("early", "kept");
    assertThat(node.problem()).isNull();
  }

  /**
   * Returns an Awaitility wait that ignores uncaught exceptions, because Ratis's threads may die
   * after it closes a log that it cannot write.
   */
  private static ConditionFactory awaitAmidDiskErrors() {
    return await().atMost(AWAIT_TIMEOUT).dontCatchUncaughtExceptions();
  }

  private void checkUntil(Callable<Boolean> condition) {
    awaitAmidDiskErrors()
        .until(
            () -> {
              nodes.forEach(Voters::check);
              return condition.call();
            });
  }

  private Path files(String id) {
    return directory
        .resolve(id)
        .resolve(CLUSTER.toString())
        .resolve(CLUSTER.toString())
        .resolve("current");
  }

  /** Makes writes of a voter's file fail, even for root. */
  private Path obstruct(String id, String name) throws IOException {
    return Files.createDirectories(files(id).resolve(name).resolve("child")).getParent();
  }

  @Test
  void votersWithOtherKeysOrNone_shareLogAndSnapshots() throws IOException {
    Voters first = node("a", new RaftEncryption(TestKeys.of(1)));
    node("b", new RaftEncryption(TestKeys.of(2)));
    node("c");
    first.start(CLUSTER.toString(), Voter.Start.FOUND);
    Voter leader = requireNonNull(first.voter());
    await().atMost(AWAIT_TIMEOUT).until(leader::isLeader);
    // Propose enough entries to trigger a snapshot that replaces a Raft log segment.
    for (int i = 0; i < 1100; i++) {
      leader.propose(share("early", "hidden" + i + "x".repeat(2000))).join();
    }
    first.ask(leader, "b", true).join();
    first.ask(leader, "c", true).join();
    leader.setVoters(Set.of("a", "b", "c")).join();
    leader.propose(share("late", "hidden")).join();
    await()
        .atMost(AWAIT_TIMEOUT)
        .until(() -> epochs.size() == 3 && Set.copyOf(epochs.values()).size() == 1);
    nodes.forEach(Voters::close);

    assertThat(holding("a", "hidden")).isEmpty();
    assertThat(holding("b", "hidden")).isEmpty();
    assertThat(holding("c", "hidden")).anyMatch(name -> name.startsWith("snapshot."));
    assertThat(new RaftEncryption(TestKeys.of(3, 2)).countOld(directory.resolve("b"))).isPositive();

    RaftEncryption renewed = new RaftEncryption(TestKeys.of(3));
    assertThatThrownBy(() -> renewed.countOld(directory.resolve("b")))
        .hasMessageContaining("a key that is not in");
    renewed.migrate(directory.resolve("c"));
    assertThat(holding("c", "hidden")).isEmpty();
    epochs.remove("c");
    buses.get("c").close();
    node("c", renewed).start(CLUSTER.toString(), Voter.Start.CONTINUE);
    assertThat(epochs.get("c")).isGreaterThan(900);
  }

  @Test
  void changeThatIsTooLargeForTheLog_isRefused_andItsLeaderStays() throws IOException {
    Voters node = node("a");
    node.start(CLUSTER.toString(), Voter.Start.FOUND);
    Voter voter = node.voter();
    await().atMost(AWAIT_TIMEOUT).until(voter::isLeader);

    // JSON needs six bytes for each of these characters.
    assertThatThrownBy(() -> voter.propose(share("user", "\1".repeat(60_000))).join())
        .hasMessageContaining("too large for the cluster");

    assertThat(voter.isLeader()).isTrue();
  }

  private static TopologyChange share(String name, String value) {
    return new TopologyChange.Share(Map.of(name, value), Map.of());
  }

  /** The names of a node's files that contain a text. */
  private List<String> holding(String id, String text) throws IOException {
    List<String> names = new ArrayList<>();
    try (Stream<Path> files = Files.walk(directory.resolve(id))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        if (Files.readString(file, ISO_8859_1).contains(text)) {
          names.add(file.getFileName().toString());
        }
      }
    }
    return names;
  }

  @Test
  void leaderThatIsCutOff_isNotConfirmedAfterTheCut() throws IOException {
    Voters first = node("a");
    node("b");
    first.start(CLUSTER.toString(), Voter.Start.FOUND);
    Voter leader = requireNonNull(first.voter());
    await().atMost(AWAIT_TIMEOUT).until(leader::isLeader);
    long term = leader.term();
    first.ask(leader, "b", true).join();
    leader.setVoters(Set.of("a", "b")).join();

    buses.get("a").reachOnly(address -> false);
    long cut = clock.nanos();
    long later = cut + 1000;

    assertThat(leader.confirmationAgeNanos(term, later))
        .isBetween(later - cut, AWAIT_TIMEOUT.toNanos());
    assertThat(leader.confirmationAgeNanos(term + 1, later)).isEqualTo(FollowerAcks.NEVER);
  }

  @Test
  void confirmation_isAsOldAsTheOldestOfTheFreshestMajority() {
    FollowerAcks heard = new FollowerAcks();
    List<String> voters = List.of("a", "b", "c", "d");
    heard.add("b", 2, 90);
    heard.add("c", 1, 95);
    heard.add("no voter", 2, 99);
    assertThat(heard.ageNanos("a", 2, voters, 100)).isEqualTo(FollowerAcks.NEVER);

    heard.add("d", 2, 70);
    assertThat(heard.ageNanos("a", 2, voters, 100)).isEqualTo(30);
  }
}
