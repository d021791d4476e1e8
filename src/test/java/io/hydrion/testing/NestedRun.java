package io.hydrion.testing;

import java.util.Map;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

/** Runs tests from within a test. */
public final class NestedRun {
  private NestedRun() {}

  public static TestExecutionSummary of(DiscoverySelector tests) {
    return of(tests, Map.of());
  }

  /** Runs tests with these configuration parameters of JUnit. */
  public static TestExecutionSummary of(DiscoverySelector tests, Map<String, String> parameters) {
    SummaryGeneratingListener summary = new SummaryGeneratingListener();
    LauncherFactory.create(
            LauncherConfig.builder().enableTestExecutionListenerAutoRegistration(false).build())
        .execute(
            LauncherDiscoveryRequestBuilder.request()
                .selectors(tests)
                .configurationParameters(parameters)
                .build(),
            summary);
    return summary.getSummary();
  }
}
