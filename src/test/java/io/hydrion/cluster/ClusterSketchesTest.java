package io.hydrion.cluster;

import static io.hydrion.cluster.LocalQuorums.deliveredTopology;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.config.Config;
import io.hydrion.testing.RandomSketches;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ClusterSketchesTest extends TwoNodes {
  @Test
  void sketchesWhoseSlotMoves_answerAsOnASingleServer() {
    RandomSketches moved = new RandomSketches(3).create(first.client());
    List<Object> replies = new ArrayList<>(moved.run(first.client(), 200));
    startMove("a", second, first);
    await()
        .atMost(AWAIT_TIMEOUT)
        .pollInterval(Duration.ofMillis(1))
        .until(
            () -> {
              replies.addAll(moved.run(first.client(), 5));
              return deliveredTopology(authority).slots(id(first)).get(slot("a"));
            });
    replies.addAll(moved.run(first.client(), 200));
    try (Hydrion single = Hydrion.start(Config.builder().port(0).build())) {
      assertThat(replies)
          .isEqualTo(
              new RandomSketches(3).create(single.client()).run(single.client(), replies.size()));
    }
  }
}
