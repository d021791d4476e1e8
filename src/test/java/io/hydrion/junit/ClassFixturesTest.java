package io.hydrion.junit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import io.hydrion.HydrionClient;
import io.hydrion.testing.NestedRun;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.BeforeParameterizedClassInvocation;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.ValueSource;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

/** Tests that no test gets the fixtures that another class or invocation has written. */
class ClassFixturesTest {
  @Test
  void parallelExecution_keepsTheFixturesOfNestedClassesApart() {
    TestExecutionSummary summary =
        NestedRun.of(
            selectClass(NestedSamples.class),
            Map.of(
                "junit.jupiter.extensions.autodetection.enabled", "false",
                "junit.jupiter.execution.parallel.enabled", "true",
                "junit.jupiter.execution.parallel.mode.default", "concurrent",
                "junit.jupiter.execution.parallel.config.strategy", "fixed",
                "junit.jupiter.execution.parallel.config.fixed.parallelism", "4"));

    assertThat(summary.getFailures()).isEmpty();
    assertThat(summary.getTestsSucceededCount()).isEqualTo(6);
    assertThat(NestedSamples.THREADS).hasSize(1);
  }

  @Test
  void fixturesOfAParameterizedClass_areRefused() {
    assertThat(NestedRun.of(selectClass(ParameterizedSamples.class)).getFailures())
        .hasSize(2)
        .allSatisfy(
            failure -> assertThat(failure.getException()).hasMessageContaining("@BeforeEach"));
  }

  @HydrionTest
  static class NestedSamples {
    static final Set<Thread> THREADS = ConcurrentHashMap.newKeySet();

    @AfterEach
    void noteThread() {
      THREADS.add(Thread.currentThread());
    }

    @RepeatedTest(2)
    void hasNoFixture(HydrionClient client) {
      assertThat(client.get("owner")).isNull();
    }

    @Nested
    class First {
      @BeforeAll
      static void load(HydrionClient client) {
        client.call("APPEND", "owner", "first");
      }

      @RepeatedTest(2)
      void hasItsOwnFixture(HydrionClient client) {
        assertThat(client.get("owner")).isEqualTo("first");
      }
    }

    @Nested
    class Second {
      @BeforeAll
      static void load(HydrionClient client) {
        client.call("APPEND", "owner", "second");
      }

      @RepeatedTest(2)
      void hasItsOwnFixture(HydrionClient client) {
        assertThat(client.get("owner")).isEqualTo("second");
      }
    }
  }

  @HydrionTest
  @ParameterizedClass
  @ValueSource(strings = {"first", "second"})
  static class ParameterizedSamples {
    @Parameter String owner = "";

    @BeforeParameterizedClassInvocation
    static void load(String owner, HydrionClient client) {
      client.set("owner", owner);
    }

    @Test
    void hasItsOwnFixture(HydrionClient client) {
      assertThat(client.get("owner")).isEqualTo(owner);
    }
  }
}
