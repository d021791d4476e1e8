package io.hydrion.testing;

import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Makes {@code await()} poll immediately and often in untagged tests. Integration and nightly tests
 * wait for seconds anyway, so they keep Awaitility's 100 ms interval, which leaves more CPU for
 * their servers.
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
