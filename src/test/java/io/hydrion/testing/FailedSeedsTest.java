package io.hydrion.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ReflectionSupport;
import org.junit.platform.engine.DiscoverySelector;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

/** Repeats each test of {@code failed-seeds.txt} with the seed that once made it fail. */
@NightlyRandom
class FailedSeedsTest {
  @TestFactory
  Stream<DynamicTest> seedThatFailed_passes() throws IOException {
    return Files.readAllLines(Path.of("src/test/resources/failed-seeds.txt")).stream()
        .filter(line -> !line.isBlank() && !line.startsWith("#"))
        .map(line -> dynamicTest(line, () -> repeat(line.split(" "))));
  }

  private static void repeat(String... words) throws ClassNotFoundException {
    Properties before = (Properties) System.getProperties().clone();
    System.setProperty(TestSeed.PROPERTY, words[1]);
    System.setProperty(TestEffort.PROPERTY, words[2]);
    try {
      TestExecutionSummary summary = NestedRun.of(select(words[0].split("#")));
      if (summary.getTotalFailureCount() > 0) {
        throw new AssertionError(
            String.join(" ", words), summary.getFailures().getFirst().getException());
      }
      assertThat(summary.getTestsSucceededCount()).isPositive();
    } finally {
      System.setProperties(before);
    }
  }

  /** Selects a test class, or one of its methods by name regardless of the parameters. */
  private static DiscoverySelector select(String... names) throws ClassNotFoundException {
    Class<?> type = Class.forName(names[0]);
    return names.length == 1
        ? DiscoverySelectors.selectClass(type)
        : DiscoverySelectors.selectMethod(
            type,
            ReflectionSupport.findMethods(
                    type, each -> each.getName().equals(names[1]), HierarchyTraversalMode.TOP_DOWN)
                .getFirst());
  }
}
