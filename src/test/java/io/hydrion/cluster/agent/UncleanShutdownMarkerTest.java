package io.hydrion.cluster.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.cluster.agent.UncleanShutdownMarker.Durability;
import io.hydrion.testing.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class UncleanShutdownMarkerTest {
  private SimulatedDisk disk = new SimulatedDisk(new Random(1));

  private UncleanShutdownMarker start(boolean loadsLog, String bootId) throws IOException {
    disk = disk.afterPowerCut();
    return new UncleanShutdownMarker(disk, Path.of("cluster").toAbsolutePath(), loadsLog, bootId);
  }

  @ParameterizedTest
  @CsvSource({
    "MEMORY, true, first, first, true",
    "PAGE_CACHE, true, first, first, false",
    "PAGE_CACHE, true, first, second, true",
    "PAGE_CACHE, true, '', '', true",
    "DISK, true, first, second, false",
    "DISK, false, first, first, true",
    ", false, first, second, false"
  })
  void crash_losesWrites_unlessTheLogHasSurvivedIt(
      Durability durability, boolean loadsLog, String boot, String nextBoot, boolean isLoss)
      throws IOException {
    start(true, boot).update(durability);

    assertThat(start(loadsLog, nextBoot).mayHaveLostWrites()).isEqualTo(isLoss);
  }

  @ParameterizedTest
  @CsvSource({"MEMORY, true, false", "MEMORY, false, true", "PAGE_CACHE, false, false"})
  void shutdown_losesWrites_unlessItLeavesASnapshotOrALog(
      Durability durability, boolean saves, boolean isLoss) throws IOException {
    UncleanShutdownMarker marker = start(true, "first");
    marker.update(durability);
    marker.close(saves);
    marker.update(durability); // simulates a timer that fires late

    disk = disk.afterKill();
    Path directory = Path.of("cluster").toAbsolutePath();
    assertThat(new UncleanShutdownMarker(disk, directory, true, "second").mayHaveLostWrites())
        .isEqualTo(isLoss);
  }

  @Test
  void loss_outlastsRestarts_untilItIsDismissed() throws IOException {
    start(true, "first").update(Durability.PAGE_CACHE);
    UncleanShutdownMarker second = start(true, "second");
    second.update(Durability.PAGE_CACHE);
    second.close(true);

    UncleanShutdownMarker third = start(true, "second");
    assertThat(third.mayHaveLostWrites()).isTrue();

    third.dismiss();
    third.update(Durability.PAGE_CACHE);
    assertThat(start(true, "second").mayHaveLostWrites()).isFalse();
  }
}
