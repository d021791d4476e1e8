package io.hydrion.cluster.gossip;

import static io.hydrion.cluster.gossip.ClusterIds.areRelated;
import static io.hydrion.cluster.gossip.ClusterIds.replaces;
import static io.hydrion.cluster.gossip.ClusterIds.successor;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.SplittableRandom;
import java.util.UUID;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClusterIdsTest {
  @ParameterizedTest
  @ValueSource(strings = {"0a", "f0"})
  void id_namesItsFounder_untilARecovery(String digits) {
    SplittableRandom random = new SplittableRandom(1);
    String founder = digits.repeat(20);
    String id = ClusterIds.create(founder, random);

    assertThat(ClusterIds.isFoundedBy(id, founder)).isTrue();
    assertThat(ClusterIds.isFoundedBy(id, "1".repeat(40))).isFalse();
    assertThat(ClusterIds.isFoundedBy(successor(id, random), founder)).isFalse();
    assertThat(areRelated(id, ClusterIds.create(founder, random))).isFalse();
  }

  @ParameterizedTest
  @ValueSource(longs = {0, -1, Long.MAX_VALUE, Long.MIN_VALUE})
  void recoveriesOfOneCluster_areOrdered(long half) {
    SplittableRandom random = new SplittableRandom(1);
    String first = new UUID(7, half).toString();
    String next = successor(first, random);
    String rival = successor(first, random);

    assertThat(replaces(next, first)).isTrue();
    assertThat(replaces(first, next)).isFalse();
    assertThat(replaces(next, next)).isFalse();
    assertThat(replaces(next, rival)).isNotEqualTo(replaces(rival, next));
    assertThat(replaces(successor(next, random), rival)).isTrue();
    assertThat(areRelated(next, new UUID(8, half).toString())).isFalse();
    assertThat(areRelated(next, "no id")).isFalse();
  }
}
