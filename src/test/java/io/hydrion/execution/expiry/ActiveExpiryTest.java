package io.hydrion.execution.expiry;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ActiveExpiryTest {
  private static final int KEYS = 2000;

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void cycle_endsWithTheStepInWhichItIsStopped(boolean suspends) {
    ManualClock clock = new ManualClock();
    try (Engine engine = TestClient.newEngine(clock)) {
      ActiveExpiry expiry = EngineParts.expiry(engine);
      expiry.setPaused(true);
      TestClient client = new TestClient(engine);
      for (int i = 0; i < KEYS; i++) {
        client.call("SET", "k" + i, "v", "PX", "1");
      }
      engine
          .context()
          .keyListeners()
          .add(
              (change, origin) -> {
                if (suspends) {
                  expiry.suspend();
                } else {
                  expiry.setActive(false);
                }
              });
      clock.advanceMillis(2);
      expiry.run(1);
      assertThat((Long) client.call("DBSIZE")).isBetween(KEYS - 200L, KEYS - 1L);
    }
  }
}
