package io.hydrion.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectMethod;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Integration
class FirstTierGuardTest {
  /** Sample tests that are run only from within the enclosing test class. */
  static class Samples {
    @Test
    void asksForAProgram() {
      Program.SH.path();
    }

    @Test
    void startsOneItself() throws Exception {
      new ProcessBuilder("sh", "-c", "true").start().waitFor();
    }

    @Test
    void startsOneOnAnotherThread() throws Exception {
      Thread.startVirtualThread(() -> assertDoesNotThrow(this::startsOneItself)).join();
    }

    @Test
    void startsJava() throws Exception {
      Path java = Path.of(System.getProperty("java.home"), "bin", "java");
      new ProcessBuilder(java.toString(), "-version").start().waitFor();
    }

    @Integration
    @Test
    void isInTheSecondTier() throws Exception {
      Program.SH.command("-c", "true").start().waitFor();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"asksForAProgram", "startsOneItself", "startsOneOnAnotherThread"})
  void firstTier_withAnotherProgram_fails(String sample) {
    assertThat(NestedRun.of(selectMethod(Samples.class, sample)).getFailures())
        .singleElement()
        .satisfies(failure -> assertThat(failure.getException()).hasMessageContaining("needs sh:"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"startsJava", "isInTheSecondTier"})
  void others_pass(String sample) {
    assertThat(NestedRun.of(selectMethod(Samples.class, sample)).getTestsSucceededCount()).isOne();
  }
}
