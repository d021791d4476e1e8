package io.hydrion.cluster.controller;

import static io.hydrion.cluster.controller.SimulatedCluster.MILLI;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.TestEffort;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Many clusters with random faults: no slot has two primaries, and all are served in the end. */
class SimulationTest {
  private static final long FAULTS_UNTIL = 40_000 * MILLI;
  private static final long END = 60_000 * MILLI;

  @Test
  void freshNodes_serveWithinSeconds() {
    for (int size = 1; size <= 9; size++) {
      SimulatedCluster cluster = new SimulatedCluster(size, size);
      cluster.runUntil(5000 * MILLI);

      assertThat(cluster.isServed()).as("%d nodes", size).isTrue();
      assertThat(SimulatedCluster.coversAllSlots(cluster.topology())).isTrue();
    }
  }

  @Test
  void faults_neverGiveASlotTwoPrimaries() {
    long first = System.nanoTime();
    int promotions = 0;
    for (int run = 0; run < TestEffort.times(20); run++) {
      long seed = first + run;
      try {
        promotions += disturbed(seed);
      } catch (AssertionError | RuntimeException e) {
        throw new AssertionError("seed " + seed, e);
      }
    }
    assertThat(promotions).as("replicas that took over, from seed %d on", first).isPositive();
  }

  private static int disturbed(long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    int size = 3 + random.nextInt(7);
    SimulatedCluster cluster = new SimulatedCluster(seed, size);
    long at = 4000 * MILLI;
    while (at < FAULTS_UNTIL) {
      cluster.runUntil(at);
      cluster.disturb();
      at += random.nextLong(6000 * MILLI);
    }
    cluster.runUntil(FAULTS_UNTIL);
    cluster.heal();
    cluster.runUntil(END);
    assertThat(cluster.isServed()).as("all slots are served again").isTrue();
    assertThat(cluster.hasReplicas()).as("all primaries have replicas again").isTrue();
    return cluster.promotions;
  }
}
