package io.hydrion.cluster.raft;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.cluster.bus.ClusterBus;
import io.hydrion.cluster.bus.ClusterBus.Kind;
import io.hydrion.time.Clock;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VotersTest {
  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final UUID CLUSTER = new UUID(1, 2);

  @TempDir private Path directory;
  private final Clock clock = Clock.system();
  private final Map<String, ClusterBus> buses = new ConcurrentHashMap<>();
  private final List<Voters> nodes = new ArrayList<>();

  @AfterEach
  void closeAll() {
    nodes.forEach(Voters::close);
    buses.values().forEach(ClusterBus::close);
  }

  private Voters node(String id) throws IOException {
    ClusterBus bus = new ClusterBus(id, isLocal -> "", null, clock);
    buses.put(id, bus);
    bus.listen(List.of("127.0.0.1"), 0);
    Voters voting =
        new Voters(
            id,
            directory.resolve(id),
            bus,
            clock,
            other -> "127.0.0.1:" + buses.get(other).port(),
            CLUSTER::toString,
            () -> 4000,
            topology -> {});
    bus.serve(Kind.VOTE, voting::answer);
    nodes.add(voting);
    return voting;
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

  @Test
  void leaderThatIsCutOff_isNotConfirmedAfterTheCut() throws IOException {
    Voters first = node("a");
    node("b");
    first.start(CLUSTER.toString(), Voter.Start.FOUND);
    Voter leader = requireNonNull(first.voter());
    await().atMost(PATIENCE).until(leader::isLeader);
    long term = leader.term();
    first.ballots(leader).begin("b").join();
    leader.setVoters(Set.of("a", "b")).join();

    buses.get("a").reachOnly(address -> false);
    long cut = clock.nanos();
    long later = cut + 1000;

    assertThat(leader.confirmationAgeNanos(term, later)).isBetween(later - cut, PATIENCE.toNanos());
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
