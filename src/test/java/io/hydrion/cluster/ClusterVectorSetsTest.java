package io.hydrion.cluster;

import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.CommandTest;
import io.hydrion.testing.RandomVectorSets;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class ClusterVectorSetsTest extends TwoNodes {
  @Test
  void vectorSetsWhoseSlotMoves_answerAsOnASingleServer() {
    RandomVectorSets moved = new RandomVectorSets(3);
    RandomVectorSets unmoved = new RandomVectorSets(3);
    try (Hydrion single = Hydrion.start(Config.builder().port(0).build())) {
      moved.run(first.client(), 200);
      unmoved.run(single.client(), 200);
      startMove("a", second, first);
      await()
          .atMost(AWAIT_TIMEOUT)
          .pollInterval(Duration.ofMillis(1))
          .until(
              () -> {
                moved.run(first.client(), 5);
                unmoved.run(single.client(), 5);
                return deliveredTopology(authority).slots(id(first)).get(slot("a"));
              });
      for (String key : RandomVectorSets.KEYS) {
        String[] search =
            ("VSIM " + key + " " + moved.vector() + " COUNT 999 WITHSCORES WITHATTRIBS").split(" ");
        assertThat(CommandTest.run(first.client(), search))
            .isEqualTo(CommandTest.run(single.client(), search));
      }
    }
  }
}
