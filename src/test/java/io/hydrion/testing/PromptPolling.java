package io.hydrion.testing;

import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Makes {@code await()} look at once and often in the first tier. The other tiers wait for seconds
 * anyway, and keep Awaitility's 100 ms, which take less of the cores that their servers need.
 */
public final class PromptPolling implements BeforeEachCallback {
  @Override
  public void beforeEach(ExtensionContext context) {
    Awaitility.reset();
    if (context.getTags().isEmpty()) {
      Awaitility.setDefaultPollDelay(Duration.ZERO);
      Awaitility.setDefaultPollInterval(Duration.ofMillis(10));
    }
  }
}
