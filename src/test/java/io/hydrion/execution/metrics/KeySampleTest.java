package io.hydrion.execution.metrics;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.protocol.spec.WordArguments;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import io.hydrion.util.Bytes;
import java.util.List;
import org.junit.jupiter.api.Test;

class KeySampleTest {
  @Test
  void manyCommands_areEstimated_forEachDatabase() {
    try (Engine engine = TestClient.newEngine(new ManualClock())) {
      CommandSpec get = requireNonNull(engine.context().commands().find("get"));
      KeySample sample = new KeySample();
      WordArguments call = new WordArguments(List.of("GET", "k"));
      for (int i = 0; i < 200_000; i++) {
        sample.ran(get, call, i % 4 == 0 ? 7 : 0, 3);
      }
      List<KeySample.Key> keys = sample.keys();
      assertThat(keys)
          .map(key -> key.database() + Bytes.string(key.name()))
          .containsExactly("0k", "7k");
      // The bounds are more than ten standard deviations away.
      assertThat(keys.getFirst().calls()).isBetween(130_000L, 170_000L);
      assertThat(keys.getFirst().nanos()).isEqualTo(3 * keys.getFirst().calls());
    }
  }
}
