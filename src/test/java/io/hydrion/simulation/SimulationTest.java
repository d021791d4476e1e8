package io.hydrion.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.simulation.Simulation.Scenario;
import io.hydrion.testing.Integration;
import io.hydrion.testing.NightlyRandom;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the deterministic cluster {@link Simulation} as a JUnit test. */
@Integration
class SimulationTest {
  private final int runCount = TestEffort.times(8);

  /**
   * The simulation needs a JVM of its own: it schedules virtual threads, abandons those of killed
   * nodes, and must not depend on identity hashes or on the number of processors.
   */
  private static final String OPTIONS =
      """
      --add-opens=java.base/java.lang=ALL-UNNAMED -Djdk.trackAllThreads=false
      -XX:+UnlockExperimentalVMOptions -XX:hashCode=2 -XX:ActiveProcessorCount=2 -Dhydrion.hash.seed=1
      -ea -Xmx1g -XX:+UseSerialGC -XX:TieredStopAtLevel=1 --sun-misc-unsafe-memory-access=allow
      """;

  @TempDir private Path directory;

  @Test
  @NightlyRandom
  void overlappingFaults_breakNoInvariant() throws Exception {
    long first = TestSeed.get();

    List<String> lines = simulate(Scenario.LIFE_CYCLE, first, runCount);

    lines.forEach(System.out::println);
    assertThat(lines.getLast()).startsWith("covered: ").doesNotContainPattern("=0\\b");
    assertThat(lines)
        .as("the last run, repeated alone")
        .contains(simulate(Scenario.LIFE_CYCLE, first + runCount - 1, 1).getFirst());
  }

  @Test
  @NightlyRandom
  void resharding_keepsAllRepliesRight() throws Exception {
    long first = TestSeed.get();
    int runs = 5 * runCount;

    List<String> lines = simulate(Scenario.RESHARDING, first, runs);

    lines.forEach(System.out::println);
    // Few kills hit CLEANING, which takes almost no simulated time.
    assertThat(lines.getLast()).startsWith("covered: ").doesNotContainPattern("(?<!CLEANING)=0\\b");
    assertThat(lines)
        .as("the last run, repeated alone")
        .contains(simulate(Scenario.RESHARDING, first + runs - 1, 1).getFirst());
  }

  @Test
  @NightlyRandom
  void replicationGroups_breakNoInvariant() throws Exception {
    int runs = runCount / 2;
    assertThat(simulate(Scenario.LIFE_CYCLE, -TestSeed.get() - runs, runs).getLast())
        .containsPattern("has been promoted=[1-9]");
  }

  @Test
  @NightlyRandom
  void rivalFounders_endInOneCluster() throws Exception {
    assertThat(simulate(Scenario.SEEDS, TestSeed.get(), 3 * runCount))
        .anyMatch(line -> line.matches(".*: [2-9] founders.*"));
  }

  @Test
  @NightlyRandom
  void rivalFounders_endInOneReplicationGroup() throws Exception {
    int runs = 3 * runCount;
    assertThat(simulate(Scenario.SEEDS, -TestSeed.get() - runs, runs))
        .anyMatch(line -> line.matches(".*: [2-9] founders.*"));
  }

  @Test
  @NightlyRandom
  void meetings_endInOneCluster_withAllSlots() throws Exception {
    simulate(Scenario.MEET, TestSeed.get(), 3 * runCount);
  }

  private List<String> simulate(Scenario scenario, long firstSeed, int runs) throws Exception {
    List<String> command = new ArrayList<>();
    command.add(ProcessHandle.current().info().command().orElse("java"));
    command.addAll(List.of(OPTIONS.strip().split("\\s+")));
    command.addAll(List.of("-cp", System.getProperty("java.class.path")));
    command.add(SimulationLoader.class.getName());
    command.add(scenario.name());
    LongStream.range(0, runs).forEach(run -> command.add(Long.toString(firstSeed + run)));
    File log = directory.resolve("log").toFile();
    File errors = directory.resolve("errors").toFile();
    Process process =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectOutput(log)
            .redirectError(errors)
            .start();
    try {
      boolean hasPassed = process.waitFor(5L + runs, TimeUnit.MINUTES) && process.exitValue() == 0;
      if (!hasPassed) {
        Files.copy(log.toPath(), System.out);
      }
      assertThat(hasPassed).as("%s", Files.readString(errors.toPath())).isTrue();
      return Files.readAllLines(log.toPath());
    } finally {
      process.destroyForcibly();
    }
  }
}
