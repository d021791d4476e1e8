package io.hydrion.cluster.controller;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.cluster.topology.ClusterHealth;
import io.hydrion.cluster.topology.ClusterVersions;
import io.hydrion.cluster.topology.Node;
import io.hydrion.cluster.topology.NodeInfo;
import io.hydrion.cluster.topology.Topology;
import io.hydrion.cluster.topology.TopologyChange;
import io.hydrion.testing.TestNodes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the cluster leader's decisions as nodes join and fail. Time is simulated in lease periods.
 */
class ControllerTest {
  private static final long LEASE = 1_000_000_000;

  /** Rules that leave every loss of writes to an operator. */
  private static final Controller.Rules RULES = rules(1, true, false);

  private Controller controller = new Controller(RULES, LEASE, 0);
  private final List<String> alive = new ArrayList<>();
  private final Set<String> stopping = new HashSet<>();
  private final Set<String> following = new HashSet<>();
  private final Map<String, NodeInfo> infos = new HashMap<>();
  private Topology topology = Topology.EMPTY;
  private long now;

  private record Data(long offset, boolean hasKeys) {}

  private final Map<String, Data> data = new HashMap<>();
  private final Set<String> restarted = new HashSet<>();
  private final Set<String> suspect = new HashSet<>();

  /** The nodes whose files may lack writes that they acknowledged under synchronous replication. */
  private final Set<String> lossy = new HashSet<>();

  /** The nodes that have loaded an append log, besides those that have keys but no offset. */
  private final Set<String> logged = new HashSet<>();

  private final Set<String> unawaited = new HashSet<>();
  private boolean acceptsLoss;

  private static Controller.Rules rules(int replicas, boolean mayLose, boolean recovers) {
    return new Controller.Rules(LEASE, replicas, true, true, mayLose, recovers, nodes -> true);
  }

  private void restart(String id, long offset, boolean hasKeys) {
    alive.add(id);
    data.put(id, new Data(offset, hasKeys));
    restarted.add(id);
    suspect.add(id);
  }

  private void start(int first, int end) {
    for (int i = first; i < end; i++) {
      alive.add("node" + i);
      following.add("node" + i);
    }
  }

  /**
   * Simulates the given number of lease periods, in which all nodes send heartbeats and the
   * controller's decisions are applied.
   */
  private void run(int leases) throws Exception {
    for (int i = 0; i < 4 * leases; i++) {
      step();
    }
  }

  private void step() throws Exception {
    now += LEASE / 4;
    for (String id : alive) {
      Set<String> inSync =
          topology.replicas(id).stream()
              .map(Node::id)
              .filter(following::contains)
              .collect(Collectors.toSet());
      NodeInfo info = infos.getOrDefault(id, TestNodes.info(id, 1, 2, "", "", 1));
      Data its = data.getOrDefault(id, new Data(100, true));
      boolean isRestarted = restarted.contains(id);
      Heartbeat heartbeat =
          new Heartbeat(
              id,
              info,
              topology.epoch(),
              !isRestarted,
              its.offset,
              inSync,
              unawaited,
              stopping.contains(id),
              isRestarted,
              its.hasKeys,
              suspect.contains(id),
              acceptsLoss,
              lossy.contains(id),
              false,
              its.hasKeys && (its.offset == 0 || logged.contains(id)));
      if (controller.onHeartbeat(heartbeat, topology, now, now) > 0) {
        restarted.remove(id);
        if (topology.hasSlots(id)) {
          lossy.remove(id);
        }
        if (!topology.node(id).isInSync()) {
          suspect.remove(id);
        }
      }
    }
    for (TopologyChange change : controller.decide(topology, now)) {
      String promoted =
          switch (change) {
            case TopologyChange.Promote promote -> promote.id();
            case TopologyChange.Recover recover -> recover.id();
            default -> null;
          };
      if (promoted == null || controller.mayPromote(promoted, false, topology, now)) {

        topology = topology.with(change);
      }
    }
    topology.nodes().forEach(node -> controller.endPromotion(node.id()));
  }

  private long primaries() {
    return topology.nodes().stream().filter(Node::isPrimary).count();
  }

  private static NodeInfo info(String host, String zone, int priority) {
    return new NodeInfo(
        host, 1, 1, 0, 2, "", zone, 1, priority, ClusterVersions.OF_THIS_BUILD, null, null);
  }

  @Test
  void joiningNodes_becomePrimariesAsSoonAsThereAreReplicasForThem() throws Exception {
    start(0, 6);
    run(10);
    assertThat(primaries()).isEqualTo(3);
    start(6, 7);
    run(5);
    assertThat(primaries()).as("the seventh is a second replica").isEqualTo(3);
    start(7, 8);
    run(5);
    assertThat(primaries()).isEqualTo(4);
    assertThat(topology.nodes())
        .filteredOn(Node::isPrimary)
        .allSatisfy(node -> assertThat(topology.replicas(node.id())).hasSize(1));
  }

  @ParameterizedTest
  @ValueSource(strings = {"aabbcc", "abcabc", "abccba", "cbaabc", "aaabbb", "aabbccdd", "aaabbc"})
  void withoutZones_primariesAndTheirReplicasAreOnDifferentHosts(String hosts) throws Exception {
    for (int i = 0; i < hosts.length(); i++) {
      infos.put("node" + i, TestNodes.info(hosts.substring(i, i + 1), 1 + i, 100 + i, "", "", 1));
    }
    start(0, hosts.length());
    run(10);

    assertThat(primaries()).isEqualTo(hosts.length() / 2);
    assertThat(topology.nodes())
        .filteredOn(node -> !node.isPrimary())
        .allMatch(node -> !node.info().host().equals(topology.node(node.primary()).info().host()));
    assertThat(controller.problems(topology, now)).isEmpty();
  }

  @Test
  void shardOnOneHost_isAProblem_ifTheClusterHasOthers() throws Exception {
    for (int i = 0; i < 4; i++) {
      infos.put("node" + i, TestNodes.info(i < 3 ? "a" : "b", 1 + i, 100 + i, "", "", 1));
    }
    start(0, 2);
    run(10);
    assertThat(controller.problems(topology, now)).isEmpty();

    start(2, 4);
    run(10);
    assertThat(controller.problems(topology, now))
        .singleElement()
        .asString()
        .contains("all are on host a");
  }

  @Test
  void slots_areAssignedOnlyWithAMajorityOfTheSeeds() throws Exception {
    controller.setRules(
        new Controller.Rules(LEASE, 1, true, true, true, true, nodes -> nodes.size() > 3));
    start(0, 3);
    run(30);
    assertThat(topology.slots()).isEmpty();

    start(3, 4);
    run(5);
    assertThat(topology.slots()).hasSize(2);
  }

  @Test
  void founder_votesAlone_untilAMajorityOfTheSeedsHasJoined() throws Exception {
    controller.setRules(
        new Controller.Rules(LEASE, 1, false, true, true, true, nodes -> nodes.size() > 3));
    start(0, 3);
    run(2);
    assertThat(controller.voters().next(topology, Set.of("node0"), "node0", now)).hasSize(1);

    start(3, 4);
    run(2);
    assertThat(controller.voters().next(topology, Set.of("node0"), "node0", now)).hasSize(2);
  }

  @Test
  void nodeThatHasBeenForgotten_staysAway() throws Exception {
    start(0, 3);
    run(10);
    String replica =
        topology.nodes().stream().filter(node -> !node.isPrimary()).findFirst().orElseThrow().id();
    topology = topology.with(new TopologyChange.Forget(replica));
    run(5);
    assertThat(topology.node(replica)).isNull();
    topology =
        topology.with(new TopologyChange.Join(replica, TestNodes.info(replica, 1, 2, "", "", 1)));
    run(5);
    assertThat(topology.node(replica)).isNotNull();
  }

  /** Forms a cluster of one primary, and returns its replica, which is in sync. */
  private Node startPair() throws Exception {
    start(0, 2);
    run(5);
    return topology.replicas(topology.owner(0).id()).getFirst();
  }

  /**
   * If the primary got a lease, it would stop waiting for the lost replica, which could then be
   * promoted without all acknowledged writes.
   */
  @Test
  void primaryThatLosesAReplica_getsNoLease_whileThatMayStillBecomeInSync() throws Exception {
    Set<String> replica = Set.of(startPair().id());
    following.clear();
    run(2);
    Node primary = topology.owner(0);
    assertThat(lease(primary, replica)).isPositive();
    List<TopologyChange> pending = controller.decide(topology, now);
    assertThat(pending).singleElement().isInstanceOf(TopologyChange.InSync.class);
    assertThat(lease(primary, replica)).isPositive();
    assertThat(lease(primary, Set.of())).isZero();
    topology = topology.with(pending.getFirst());
    assertThat(lease(primary, Set.of())).isPositive();
  }

  @Test
  void voterThatHasJustStarted_isNotTheNextLeader() throws Exception {
    start(0, 3);
    run(5);
    Set<String> voters = Set.of("node1", "node2");
    String favourite = controller.voters().nextLeader(voters, now);
    restart(favourite, 100, true);
    run(2);
    assertThat(controller.voters().nextLeader(voters, now)).isNotEqualTo(favourite);
    run(30);
    assertThat(controller.voters().nextLeader(voters, now)).isEqualTo(favourite);
  }

  /** Leadership cannot be handed over while the voters change. */
  @ParameterizedTest
  @CsvSource({"node0", "node1"})
  void voterThatStops_isReplacedOnlyIfItStaysAway(String id) throws Exception {
    start(0, 4);
    run(5);
    Set<String> voters = Set.of("node0", "node1", "node2");
    stopping.add(id);
    step();
    alive.remove(id);
    assertThat(controller.voters().next(topology, voters, "node0", now)).isEqualTo(voters);
    run(11);
    assertThat(controller.voters().next(topology, voters, "node2", now)).contains("node3");
  }

  /** At the end of a rolling restart, all Raft voters have only just started. */
  @Test
  void ofVotersThatHaveAllJustStarted_theEarliestIsTheNextLeader() throws Exception {
    start(0, 3);
    run(5);
    Set<String> voters = Set.of("node1", "node2");
    for (String last : List.of("node1", "node2", "node1")) {
      restart(last, 100, true);
      run(2);
      assertThat(controller.voters().nextLeader(voters, now)).isNotEqualTo(last);
    }
  }

  /** The replica's last report may predate the writes that the restarted primary has lost. */
  @Test
  void primaryThatRestartsAtOnce_isNotComparedWithAnOldReportOfItsReplica() throws Exception {
    Node replica = startPair();
    String primary = topology.owner(0).id();
    alive.clear();
    restart(primary, 100, true);
    step();
    assertThat(restarted).contains(primary);
    alive.add(replica.id());
    data.put(replica.id(), new Data(101, true));
    run(3);
    assertThat(topology.owner(0).id()).isEqualTo(replica.id());
  }

  private long lease(Node primary, Set<String> inSync) {
    long epoch = topology.epoch();
    Heartbeat heartbeat =
        new Heartbeat(
            primary.id(),
            primary.info(),
            epoch,
            true,
            100,
            inSync,
            Set.of(),
            false,
            false,
            true,
            false,
            false,
            false,
            false,
            false);
    return controller.onHeartbeat(heartbeat, topology, now, now);
  }

  /** Keys that have moved to it one by one exist only in its cluster shard. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void primaryWithOnlyASplitSlot_isReplacedLikeAnOwner(boolean restarts) throws Exception {
    start(0, 4);
    run(10);
    Node owner = topology.slotOwners().getFirst();
    Node importer = topology.slotOwners().getLast();
    String replica = topology.replicas(importer.id()).getFirst().id();
    topology =
        topology
            .with(new TopologyChange.Assign(topology.slots(importer.id()), owner.id(), true))
            .with(new TopologyChange.Split(0, importer.id()));

    alive.remove(importer.id());
    if (restarts) {
      restart(importer.id(), 0, false);
    }
    run(3);

    assertThat(topology.splitSlots()).containsEntry(0, replica);
  }

  private void wipe(Node node) {
    alive.remove(node.id());
    alive.add("new");
    infos.put("new", node.info());
  }

  @Test
  void wipedNode_isForgottenOnceItsDataIsNotNeeded_butMayReturn() throws Exception {
    Node old = startPair();
    wipe(old);
    run(15);
    assertThat(topology.node(old.id())).as("in sync, as its primary says").isNotNull();
    assertThatThrownBy(() -> topology.with(new TopologyChange.Prune(old.id())))
        .hasMessageContaining("is still needed");

    following.remove(old.id());
    run(2);
    assertThat(topology.node(old.id())).isNull();

    alive.add(old.id());
    infos.put(old.id(), TestNodes.info("elsewhere", 1, 2, "", "", 1));
    run(1);
    assertThat(topology.node(old.id())).isNotNull();
  }

  /**
   * A wiped replica returns with a new node ID. {@code ClusterInSyncTest} shows that its primary
   * reports only the new ID as in sync.
   */
  @Test
  void wipedReplica_isNotInSyncForItsSuccessorAtItsAddress_soNoPrimaryWaitsForIt()
      throws Exception {
    Node old = startPair();
    wipe(old);
    following.remove(old.id());
    following.add("new");
    run(5);
    assertThat(topology.node("new").isInSync()).isTrue();
    assertThat(topology.node(old.id()).isInSync()).isFalse();

    restart(old.primary(), 100, true);
    run(1);
    assertThat(restarted).as("primaries that wait for a lease").isEmpty();
  }

  @Test
  void replicaThatIsKilledJustAfterItsPrimary_isNotPromoted() throws Exception {
    Node replica = startPair();
    alive.remove(replica.primary());
    step();
    alive.clear();
    run(3);
    assertThat(topology.node(replica.id()).isPrimary()).isFalse();
  }

  /** Kills a primary, lets its replica take over at offset 100, and then kills that replica too. */
  private Node promoteAndKill() throws Exception {
    Node replica = startPair();
    alive.remove(replica.primary());
    following.clear();
    run(3);
    assertThat(topology.hasSlots(replica.id())).isTrue();
    alive.clear();
    return replica;
  }

  /**
   * The new primary was at offset 100 when it took over. Any writes that the old primary has beyond
   * that offset are lost.
   */
  @ParameterizedTest
  @CsvSource({
    "0, false, 110, true, true, false",
    "50, true, 110, true, true, false",
    "0, false, 0, true, true, false",
    "50, true, 40, true, true, true",
    "0, false, 0, false, true, true",
    "100, true, 110, true, false, true",
    "0, true, 110, true, false, true"
  })
  void successorThatRestartsWithLessThanItTookOver_isComparedWithItsPredecessor(
      long offset,
      boolean hasKeys,
      long oldOffset,
      boolean oldHasKeys,
      boolean waits,
      boolean stays)
      throws Exception {
    Node successor = promoteAndKill();
    controller = new Controller(RULES, LEASE, now);
    restart(successor.id(), offset, hasKeys);
    run(20);
    assertThat(restarted.contains(successor.id())).isEqualTo(waits);
    assertThat(topology.node(successor.id()).hasFailed()).isEqualTo(waits);
    assertThat(controller.problems(topology, now))
        .hasSize(waits ? 1 : 0)
        .allMatch(text -> text.contains("CLUSTER FORGET " + successor.primary()));

    restart(successor.primary(), Heartbeat.LOADING, false);
    run(3);
    assertThat(restarted.contains(successor.id())).as("while it loads").isEqualTo(waits);
    data.put(successor.primary(), new Data(oldOffset, oldHasKeys));
    run(3);
    assertThat(restarted.contains(successor.id()))
        .as("its predecessor is not in sync")
        .isEqualTo(!stays);
    acceptsLoss = true;
    run(3);
    assertThat(topology.hasSlots(successor.id())).isEqualTo(stays);
    assertThat(restarted).isEmpty();
  }

  @Test
  void primaryThatRestartsEmpty_doesNotEmptyAReplicaThatHasFallenBehind() throws Exception {
    Node replica = startPair();
    following.clear();
    run(1);
    data.put(replica.id(), new Data(90, true));
    alive.remove(replica.primary());
    restart(replica.primary(), 0, false);
    run(3);
    assertThat(topology.node(replica.primary()).hasFailed()).isTrue();
    assertThat(controller.problems(topology, now))
        .singleElement()
        .asString()
        .contains("CLUSTER FAILOVER FORCE on " + replica.info().address());

    acceptsLoss = true;
    run(1);
    assertThat(topology.hasSlots(replica.id())).isTrue();
  }

  @Test
  void primaryThatHasLostWritesAcknowledgedInSync_isReplacedByAReplicaThatHasThem()
      throws Exception {
    Node replica = startPair();
    lossy.add(replica.primary());
    restart(replica.primary(), 100, true);
    run(3);
    assertThat(topology.hasSlots(replica.id())).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void withoutAutoRecovery_shardThatHasLostWrites_staysDownUntilAnOperatorAcceptsThat(
      boolean hasReplicaRestarted) throws Exception {
    Node replica = startPair();
    String primary = replica.primary();
    acceptsLoss = true; // accepting data loss applies only to asynchronous replication
    if (hasReplicaRestarted) {
      restart(replica.id(), 100, true);
    } else {
      following.clear();
      run(1);
    }
    lossy.add(primary);
    restart(primary, 100, true);
    run(20);
    assertThat(restarted).contains(primary);
    assertThat(topology.owner(0).hasFailed()).isTrue();
    assertThat(controller.problems(topology, now))
        .singleElement()
        .asString()
        .contains("CLUSTER FAILOVER FORCE on " + topology.node(primary).info().address());

    lossy.clear();
    run(2);
    assertThat(restarted).doesNotContain(primary);
    assertThat(topology.owner(0).hasFailed()).isFalse();
  }

  @Test
  void newLeader_waitsForTheLongerLeasesOfItsPredecessor() throws Exception {
    Node replica = startPair();
    alive.remove(replica.primary());
    controller = new Controller(RULES, 10 * LEASE, now);
    run(9);
    assertThat(controller.hasLongerLeases(now)).isTrue();
    run(1);
    assertThat(topology.hasSlots(replica.id())).isFalse();
    assertThat(controller.hasLongerLeases(now)).isFalse();
    run(1);
    assertThat(topology.hasSlots(replica.id())).isTrue();
  }

  private Set<String> settledVoters(Set<String> voters, String leader) {
    Set<String> next = controller.voters().next(topology, voters, leader, now);
    return next.equals(voters) ? voters : settledVoters(next, leader);
  }

  @Test
  void deadNodes_doNotCountAsVoters_andTheirSuccessorsAreReadyOnceTheyHaveReplacedThem()
      throws Exception {
    start(0, 3);
    run(5);
    Set<String> voters = Set.copyOf(alive);
    for (int old = 0; old < 3; old++) {
      String next = "node" + (old + 3);
      alive.remove("node" + old);
      following.remove("node" + old);
      start(old + 3, old + 4);
      step();
      assertThat(controller.isRedundant(next, topology, voters, Set.of(), now))
          .as("before the death is noticed")
          .isFalse();
      run(3);
      assertThat(controller.isRedundant(next, topology, voters, Set.of(), now)).isFalse();

      run(3);
      voters = settledVoters(voters, alive.getFirst());
      assertThat(voters).containsExactlyInAnyOrderElementsOf(alive);
      assertThat(controller.isRedundant(next, topology, voters, Set.of(), now)).isTrue();
      assertThat(controller.isRedundant(next, topology, voters, Set.of(next), now)).isFalse();
    }

    run(110);
    assertThat(topology.nodes()).extracting(Node::id).containsExactlyInAnyOrderElementsOf(alive);
  }

  @Test
  void nodeThatJoinsDuringAFailover_becomesAReplicaOfThatShard() throws Exception {
    start(0, 4);
    run(5);
    alive.remove(topology.owner(0).id());
    following.remove(topology.owner(0).id());
    controller = new Controller(RULES, 5 * LEASE, now); // a longer lease delays the failover
    start(4, 5);
    run(10);
    assertThat(primaries()).isEqualTo(2);
    assertThat(topology.node("node4").primary()).isEqualTo(topology.owner(0).id());
  }

  @Test
  void deadReplicaWithoutASuccessor_isNeverForgotten() throws Exception {
    Node replica = startPair();
    alive.remove(replica.id());
    following.clear();
    run(200);
    assertThat(topology.node(replica.id())).isNotNull();
  }

  @Test
  void newLeader_removesNoVoterThatAnswers_whileOthersMayBeDead() throws Exception {
    start(0, 7);
    run(5);
    Set<String> voters = Set.copyOf(alive);
    alive.subList(1, 4).clear();
    controller = new Controller(RULES, LEASE, now);
    step();
    assertThat(settledVoters(voters, "node0")).containsAll(alive);
  }

  @Test
  void primaryThatRestartsWithASnapshot_waitsForAReplicaThatFailedInSync() throws Exception {
    Node replica = startPair();
    alive.clear();
    run(2);
    restart(replica.primary(), 50, true);
    run(20);
    assertThat(restarted).contains(replica.primary());
    acceptsLoss = true;
    run(1);
    assertThat(restarted).isEmpty();
  }

  @Test
  void offsetsOfAnEarlierStream_doNotCountOnceThePrimaryHasBegunAnother() throws Exception {
    Node successor = promoteAndKill();
    restart(successor.id(), 0, true); // a node that loads its append log has keys but offset 0
    run(2);
    alive.clear();
    restart(successor.id(), 20, true);
    restart(successor.primary(), 100, true);
    run(3);
    assertThat(topology.hasSlots(successor.id())).isTrue();
    assertThat(restarted).isEmpty();
  }

  @Test
  void predecessorsLostWrites_doNotOutrankAReplicaOfItsSuccessor() throws Exception {
    controller.setRules(rules(2, true, true));
    start(0, 3);
    run(5);
    String first = topology.owner(0).id();
    alive.remove(first);
    following.remove(first);
    run(3);
    String second = topology.owner(0).id();
    alive.remove(second);
    String third = alive.getFirst();
    restart(first, 150, true);
    restart(second, 0, false);
    run(3);
    assertThat(topology.hasSlots(third)).isTrue();
  }

  @Test
  void replicaThatRestartsWhileItsPromotionIsInTheLog_getsNoLease() throws Exception {
    Node replica = startPair();
    alive.clear();
    now += 2 * LEASE;
    assertThat(controller.mayPromote(replica.id(), false, topology, now)).isTrue();
    restart(replica.id(), 0, false);
    step();
    assertThat(restarted).contains(replica.id());
  }

  @Test
  void newLeader_doesNotTakeAFailedNodeForRecovered() throws Exception {
    Node old = startPair();
    following.clear();
    alive.remove(old.id());
    run(3);
    controller = new Controller(RULES, LEASE, now);
    run(1);
    assertThat(topology.node(old.id()).hasFailed()).isTrue();
    alive.add(old.id());
    run(1);
    assertThat(topology.node(old.id()).hasFailed()).isFalse();
  }

  @Test
  void failedNode_staysWhileNobodyHasItsAddress_orItsPrimaryIsDown() throws Exception {
    Node old = startPair();
    following.clear();
    alive.remove(old.id());
    run(15);
    alive.clear();
    run(2);
    wipe(old);
    run(15);
    assertThat(topology.node(old.id())).isNotNull();

    alive.add(old.primary());
    run(2);
    assertThat(topology.node(old.id())).isNull();
  }

  @Test
  void wipedPrimary_staysWhileItHasSlots() throws Exception {
    start(0, 1);
    run(5);
    wipe(topology.owner(0));
    // In this test, every node reports that it has data.
    infos.put("new", info("node0", "", 0));
    run(15);
    assertThat(topology.node("node0")).isNotNull();
  }

  @Test
  void replicaWithNoFailover_neitherTakesOver_norIsEmptied() throws Exception {
    controller.setRules(rules(1, true, true));
    Node replica = startPair();
    Node primary = topology.owner(0);
    infos.put(replica.id(), info(replica.id(), "", 0));
    alive.remove(primary.id());
    run(10);
    assertThat(topology.hasSlots(primary.id())).isTrue();
    Heartbeat empty =
        new Heartbeat(
            primary.id(),
            primary.info(),
            topology.epoch(),
            false,
            0,
            Set.of(),
            Set.of(),
            false,
            true,
            false,
            true,
            false,
            false,
            false,
            false);
    assertThat(controller.onHeartbeat(empty, topology, now, now)).isEqualTo(Controller.STOP);

    restart(primary.id(), 0, false);
    run(5);
    assertThat(restarted).contains(primary.id());
    infos.clear();
    run(2);
    assertThat(topology.hasSlots(replica.id())).isTrue();
  }

  @Test
  void removedVoter_staysUntilTheOthersHaveAMajority() throws Exception {
    start(0, 3);
    run(5);
    Set<String> voters = Set.copyOf(alive);
    String leader = topology.owner(0).id();
    String removed = topology.replicas(leader).getFirst().id();
    alive.retainAll(Set.of(leader, removed));
    topology = topology.with(new TopologyChange.Forget(removed));
    run(2);

    voters = controller.voters().next(topology, voters, leader, now);
    assertThat(voters).containsExactlyInAnyOrder(leader, removed);
    assertThat(controller.voters().next(topology, voters, leader, now)).containsExactly(leader);
  }

  @Test
  void replicaThatLacksWrites_takesOverOnlyIfThatIsAllowed() throws Exception {
    Node replica = startPair();
    following.clear();
    run(1);
    alive.remove(replica.primary());
    run(20);
    assertThat(topology.hasSlots(replica.id())).isFalse();
    assertThat(controller.problems(topology, now))
        .singleElement()
        .asString()
        .contains("CLUSTER FAILOVER FORCE on " + replica.id() + ":1");

    acceptsLoss = true;
    run(1);
    assertThat(topology.hasSlots(replica.id())).isTrue();
    assertThat(controller.problems(topology, now)).isEmpty();
  }

  /** A node that has loaded its append log after a crash has keys but a replication offset of 0. */
  @ParameterizedTest
  @CsvSource({
    "90, true, 0, false, false",
    "90, true, 50, true, false",
    "0, true, 100, true, false",
    "0, false, 0, false, false",
    "50, true, 90, true, true",
    "0, false, 90, true, true",
    "0, false, 0, true, true"
  })
  void bothNodesOfAShardRestart_theOneWithMoreServes(
      long primaryOffset, boolean primaryHasKeys, long offset, boolean hasKeys, boolean isPromoted)
      throws Exception {
    Node replica = startPair();
    alive.clear();
    run(2);
    restart(replica.id(), offset, hasKeys);
    run(20);
    assertThat(topology.hasSlots(replica.id())).as("before the primary is back").isFalse();

    restart(replica.primary(), Heartbeat.LOADING, false);
    run(5);
    assertThat(topology.hasSlots(replica.id())).as("while the primary loads").isFalse();
    data.put(replica.primary(), new Data(primaryOffset, primaryHasKeys));
    run(3);

    assertThat(topology.hasSlots(replica.id())).isEqualTo(isPromoted);
    assertThat(restarted).isEmpty();
    assertThat(topology.replicas(topology.owner(0).id())).allMatch(Node::isInSync);
  }

  @Test
  void primaryThatRestartsEmpty_waitsForItsFailedReplica_untilThatIsForgotten() throws Exception {
    Node replica = startPair();
    alive.clear();
    run(2);
    restart(replica.primary(), 0, false);
    run(20);
    assertThat(restarted).contains(replica.primary());
    assertThat(topology.node(replica.primary()).hasFailed()).as("it does not serve").isTrue();
    assertThat(controller.problems(topology, now))
        .singleElement()
        .asString()
        .contains("CLUSTER FORGET " + replica.id());

    topology = topology.with(new TopologyChange.Forget(replica.id()));
    run(1);
    assertThat(restarted).isEmpty();
  }

  @Test
  void lastReportOfADeadPrimary_doesNotVouchForAReplicaThatHasRestartedSince() throws Exception {
    controller.setRules(new Controller.Rules(10 * LEASE, 1, true, true, true, true, nodes -> true));
    start(0, 2);
    run(20);
    Node replica = topology.replicas(topology.owner(0).id()).getFirst();
    alive.clear();
    restart(replica.id(), 0, false);
    run(60);
    assertThat(topology.hasSlots(replica.id())).isFalse();
  }

  @Test
  void copyOfANode_getsNoLease_untilTheOriginalHasBeenSilentForOne() throws Exception {
    start(0, 1);
    run(5);
    NodeInfo elsewhere = TestNodes.info("elsewhere", 1, 2, "", "", 1);
    Heartbeat copy =
        new Heartbeat(
            "node0",
            elsewhere,
            topology.epoch(),
            false,
            100,
            Set.of(),
            Set.of(),
            false,
            true,
            true,
            true,
            false,
            false,
            false,
            false);
    Controller next = new Controller(rules(1, true, true), LEASE, now);

    assertThat(next.onHeartbeat(copy, topology, now, now)).as("under a new leader").isZero();
    assertThat(controller.onHeartbeat(copy, topology, now, now)).isEqualTo(Controller.STOP);
    assertThat(controller.problems(topology, now))
        .singleElement()
        .asString()
        .contains("elsewhere:1");

    now += 2 * LEASE;
    assertThat(controller.onHeartbeat(copy, topology, now, now)).isPositive();
    NodeInfo home = topology.node("node0").info();
    Heartbeat original =
        new Heartbeat(
            "node0",
            home,
            topology.epoch(),
            false,
            100,
            Set.of(),
            Set.of(),
            false,
            true,
            true,
            true,
            false,
            false,
            false,
            false);
    assertThat(controller.onHeartbeat(original, topology, now, now)).isEqualTo(Controller.STOP);
  }

  @Test
  void newCluster_getsItsSlotsOnceItsReplicasAndVotersAreInPlace() throws Exception {
    start(0, 6);
    following.clear();
    run(5);
    assertThat(primaries()).isEqualTo(3);
    assertThat(topology.slots()).as("before the replicas are in sync").isEmpty();

    following.addAll(alive);
    Set<String> voters = Set.of("node0");
    while (voters.size() < 5) {
      assertThat(topology.slots()).as("with %s", voters).hasSize(voters.size() <= 3 ? 0 : 3);
      voters = controller.voters().next(topology, voters, "node0", now);
      run(1);
    }
    ClusterHealth health = controller.health(topology, "node0", voters, Set.of(), now);
    assertThat(controller.health(topology, "node0", voters, Set.of("node0"), now).quorumTolerance())
        .isEqualTo(health.quorumTolerance() - 1);
    assertThat(health.quorumTolerance()).isEqualTo(2);
    assertThat(health.leastShardTolerance()).isOne();
  }

  @ParameterizedTest
  @CsvSource({"true, 100, false", "true, 101, true", "false, 101, false"})
  void replicaThatRefusesWrites_takesOver_onlyIfAcknowledgedWritesMayDependOnIt(
      boolean mayLose, long offset, boolean takesOver) throws Exception {
    controller.setRules(rules(2, mayLose, true));
    start(0, 3);
    run(10);
    String primary = topology.owner(0).id();
    List<String> replicas = topology.replicas(primary).stream().map(Node::id).sorted().toList();
    controller.setRefusesWrites(replicas.getFirst(), true);
    data.put(replicas.getFirst(), new Data(offset, true));

    alive.remove(primary);
    run(3);

    assertThat(topology.owner(0).id()).isEqualTo(replicas.get(takesOver ? 0 : 1));
  }

  // ---- successors and unclean recovery

  /** Forms a cluster shard of node0 and its replicas node1 and node2, with synchronous writes. */
  private void startTrio() throws Exception {
    controller.setRules(rules(2, false, true));
    start(0, 3);
    run(10);
    assertThat(topology.replicas("node0")).hasSize(2).allMatch(Node::isInSync);
    logged.addAll(alive);
  }

  private void describe(String id, String zone, int priority) {
    infos.put(id, info(id, zone, priority));
  }

  private void killAll() throws Exception {
    alive.clear();
    following.clear();
    run(2);
  }

  private void restartAfterPowerCut(String id, long offset) {
    restart(id, offset, true);
    lossy.add(id);
  }

  private void assertServes(String id) {
    assertThat(topology.owner(0).id()).isEqualTo(id);
    assertThat(topology.owner(0).hasFailed()).isFalse();
    assertThat(restarted).doesNotContain(id);
  }

  @ParameterizedTest
  @CsvSource({
    "1, a, 100, 200, a, 110, node1",
    "200, a, 110, 1, b, 100, node2",
    "0, a, 110, 200, b, 100, node2",
    "100, a, 100, 100, b, 110, node2",
    "100, b, 100, 100, a, 100, node2"
  })
  void successor_isChosenByPriority_thenOffset_thenZone(
      int priority1,
      String zone1,
      long offset1,
      int priority2,
      String zone2,
      long offset2,
      String next)
      throws Exception {
    startTrio();
    describe("node0", "a", 100);
    describe("node1", zone1, priority1);
    describe("node2", zone2, priority2);
    data.put("node1", new Data(offset1, true));
    data.put("node2", new Data(offset2, true));
    run(2);
    alive.remove("node0");
    run(3);
    assertServes(next);
  }

  @Test
  void replicaWhosePriorityIsRaisedFromZero_isInSyncOnceWritesWaitForIt() throws Exception {
    startTrio();
    describe("node1", "", 0);
    unawaited.add("node1");
    run(2);
    assertThat(topology.node("node1").isInSync()).isTrue();
    assertThat(controller.health(topology, "node0", Set.of(), Set.of(), now).leastShardTolerance())
        .isOne();

    describe("node1", "", 1);
    run(2);
    assertThat(topology.node("node1").isInSync()).isFalse();
    unawaited.clear();
    run(1);
    assertThat(topology.node("node1").isFailoverCandidate()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"90, 80, 70, node0", "70, 90, 80, node1", "80, 70, 90, node2", "90, 90, 90, node0"})
  void afterAPowerCutOfAll_theLongestLogServes_onceAllAreBack_withALastingWarning(
      long offset0, long offset1, long offset2, String next) throws Exception {
    startTrio();
    killAll();
    restartAfterPowerCut("node0", offset0);
    restartAfterPowerCut("node1", offset1);
    run(50);
    assertThat(topology.owner(0).hasFailed()).isTrue();
    assertThat(controller.problems(topology, now)).singleElement().asString().contains("node2");

    restartAfterPowerCut("node2", offset2);
    run(3);
    assertServes(next);
    controller = new Controller(rules(2, false, true), LEASE, now);
    run(50);
    assertThat(controller.problems(topology, now))
        .singleElement()
        .asString()
        .contains(next + ":1 continued", "not synced", "CLUSTER CLEARLOSSES");

    topology = topology.with(new TopologyChange.ClearLosses(topology.epoch()));
    assertThat(controller.problems(topology, now)).isEmpty();
  }

  @Test
  void secondPowerCut_isAnnouncedAgain_andTheWarningsAreBounded() throws Exception {
    startTrio();
    for (int cuts = 1; cuts < 25; cuts++) {
      killAll();
      List.of("node0", "node1", "node2").forEach(id -> restartAfterPowerCut(id, 100));
      run(3);
      assertThat(topology.possibleLosses()).hasSize(Math.min(cuts, 20));
    }
  }

  @ParameterizedTest
  @CsvSource({"node0, node1", "node1, node0", "node1, node2"})
  void intactLog_servesWithoutTheNodeThatStaysAway(String intact, String other) throws Exception {
    startTrio();
    killAll();
    restart(intact, 100, true);
    restartAfterPowerCut(other, 90);
    run(2);
    assertThat(topology.owner(0).hasFailed()).isTrue();
    run(5);
    assertServes(intact);
    assertThat(topology.possibleLosses().values()).singleElement().asString().contains("compared");
  }

  @Test
  void restartedPrimary_doesNotWaitForASilentReplica_whileAnotherHasKeptRunning() throws Exception {
    startTrio();
    alive.retainAll(Set.of("node1"));
    restart("node0", 100, true);
    run(3);
    assertServes("node1");
    assertThat(topology.possibleLosses()).isEmpty();
  }

  /** node2 fails at offset 100. Then node0 dies at 200, and so does its successor node1. */
  @ParameterizedTest
  @CsvSource({"150, true", "100, true", "99, false"})
  void restartedPrimary_waitsForAReplicaThatFailedEarlier_onlyIfThatMayHaveTheLongestLog(
      long savedOffset, boolean recovers) throws Exception {
    startTrio();
    logged.clear();
    alive.remove("node2");
    following.remove("node2");
    run(3);
    data.put("node0", new Data(200, true));
    data.put("node1", new Data(200, true));
    run(1);
    alive.remove("node0");
    following.remove("node0");
    run(3);
    assertServes("node1");
    killAll();

    restart("node1", 0, false);
    lossy.add("node1");
    run(3);
    restartAfterPowerCut("node0", savedOffset);
    run(10);

    if (recovers) {
      assertServes("node0");
      assertThat(topology.possibleLosses()).hasSize(1);
    } else {
      assertThat(controller.problems(topology, now))
          .singleElement()
          .asString()
          .contains("CLUSTER FORGET node2");
    }
  }

  @Test
  void primaryWithoutReplicas_recoversOnceItHasLoadedItsFiles() throws Exception {
    controller.setRules(rules(0, false, true));
    start(0, 1);
    run(5);
    killAll();
    restartAfterPowerCut("node0", Heartbeat.LOADING);
    run(3);
    assertThat(topology.possibleLosses()).isEmpty();

    data.put("node0", new Data(0, true));
    run(3);
    assertServes("node0");
    assertThat(topology.possibleLosses().values())
        .singleElement()
        .asString()
        .contains("append log");
  }

  @Test
  void crashOfAllProcesses_withIntactLogs_causesNoWarning() throws Exception {
    startTrio();
    killAll();
    restart("node0", 100, true);
    restart("node1", 110, true);
    restart("node2", 100, true);
    run(3);
    assertServes("node1");
    assertThat(controller.problems(topology, now)).isEmpty();
  }

  @Test
  void recovery_neitherAwaitsNorPromotesAReplicaWithPriorityZero() throws Exception {
    startTrio();
    describe("node1", "", 0);
    describe("node2", "", 0);
    run(2);
    killAll();
    restartAfterPowerCut("node0", 90);
    restartAfterPowerCut("node1", 100);
    run(3);
    assertServes("node0");
    assertThat(topology.possibleLosses()).hasSize(1);
  }

  @Test
  void recovery_doesNotEmptyAReplicaWithPriorityZero_forAPrimaryWithoutALog() throws Exception {
    startTrio();
    describe("node1", "", 0);
    describe("node2", "", 0);
    run(2);
    restart("node0", 0, false);
    lossy.add("node0");
    run(50);
    assertThat(restarted).contains("node0");
    assertThat(controller.problems(topology, now))
        .singleElement()
        .asString()
        .contains("CLUSTER FAILOVER FORCE on node1:1", "may be lost");
  }

  @Test
  void primaryThatRestartsEmpty_underANewLeader_leavesItsSlotsToItsReplica() throws Exception {
    start(0, 2);
    run(10);
    Node primary = topology.owner(0);
    Node replica = topology.replicas(primary.id()).getFirst();
    Controller next = new Controller(rules(1, false, true), LEASE, now);
    Heartbeat empty =
        new Heartbeat(
            primary.id(),
            primary.info(),
            topology.epoch(),
            false,
            0,
            Set.of(),
            Set.of(),
            false,
            true,
            false,
            true,
            false,
            false,
            false,
            false);

    assertThat(next.onHeartbeat(empty, topology, now, now))
        .as("before the replica reports")
        .isZero();
    assertThat(next.decide(topology, now)).isEmpty();
    next.onHeartbeat(
        new Heartbeat(
            replica.id(),
            replica.info(),
            topology.epoch(),
            true,
            100,
            Set.of(),
            Set.of(),
            false,
            false,
            true,
            false,
            false,
            false,
            false,
            false),
        topology,
        now,
        now);

    assertThat(next.onHeartbeat(empty, topology, now, now)).isEqualTo(Controller.STOP);
    assertThat(next.decide(topology, now))
        .containsExactly(new TopologyChange.Promote(replica.id(), false, 100));
  }

  @Test
  void surplusReplicas_formANewShard_butTheOneInSyncStays() throws Exception {
    controller.setRules(rules(3, true, true));
    start(0, 4);
    run(10);
    following.retainAll(Set.of("node3"));
    run(1);
    assertThat(primaries()).isEqualTo(1);
    for (String needed : List.of("node0", "node3")) {
      assertThatThrownBy(() -> topology.with(new TopologyChange.Reassign(needed, null)))
          .hasMessageContaining("not a spare");
    }

    controller.setRules(rules(1, true, true));
    run(5);
    assertThat(primaries()).isEqualTo(2);
    assertThat(topology.replicas("node0")).map(Node::id).containsExactly("node3");
  }

  @Test
  void growingCluster_keepsEachShardInTwoZones() throws Exception {
    for (int i = 0; i < 4; i++) {
      String id = "node" + i;
      infos.put(id, TestNodes.info(id, 1, 2, "", i < 2 ? "east" : "west", 1));
    }
    start(0, 3);
    run(10);
    start(3, 4);
    run(10);
    assertThat(topology.replicas("node0")).map(Node::id).containsExactly("node2");
    assertThat(topology.replicas("node3")).map(Node::id).containsExactly("node1");
  }

  @Test
  void drainedNode_getsTimeToLeave_beforeItBecomesAReplica() throws Exception {
    controller.setRules(rules(0, true, true));
    start(0, 2);
    run(5);
    infos.put("node1", TestNodes.info("node1", 1, 2, "", "", 0));
    topology = topology.with(new TopologyChange.Assign(topology.slots("node1"), "node0", false));
    run(10);
    assertThat(topology.replicas("node0")).isEmpty();
    run(30);
    assertThat(topology.replicas("node0")).hasSize(1);
  }

  @Test
  void voterThatHasLeft_losesItsVoteBeforeAnyMember() throws Exception {
    start(0, 3);
    run(5);
    for (String gone : List.of("node1", "node2")) {
      Topology smaller = topology.with(new TopologyChange.Forget(gone));
      assertThat(controller.voters().next(smaller, new LinkedHashSet<>(alive), "node0", now))
          .hasSize(2)
          .doesNotContain(gone);
    }
  }
}
