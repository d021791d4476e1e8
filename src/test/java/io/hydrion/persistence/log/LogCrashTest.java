package io.hydrion.persistence.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.Integration;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.SimulatedDisk.PowerCut;
import io.hydrion.testing.TestEffort;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.EncryptionException;
import java.io.IOException;
import java.util.Random;
import java.util.function.Consumer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests that after a crash at any point, the append log holds a prefix of the records that includes
 * all those reported as durable.
 */
class LogCrashTest {
  private final int runCount = TestEffort.times(300);
  private final int faultCount = TestEffort.times(5);

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void powerCuts_andKills(boolean isWal) {
    for (long seed = TestSeed.get(); seed < TestSeed.get() + runCount; seed++) {
      run(seed, isWal, disk -> {});
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void failingCalls_andPowerCuts(boolean isWal) {
    for (long seed = TestSeed.get(); seed < TestSeed.get() + runCount; seed++) {
      Random random = new Random(~seed);
      run(seed, isWal, disk -> disk.failAfter(1 + random.nextInt(60), error(random.nextBoolean())));
    }
  }

  @ParameterizedTest
  @EnumSource
  void failingCallsOfOneKind_andPowerCuts(SimulatedDisk.Call kind) {
    for (int i = 0; i < 2; i++) {
      String error = error(i == 0);
      int faults = 0;
      for (long seed = TestSeed.get(); faults < faultCount; seed++) {
        assertThat(seed).isLessThan(TestSeed.get() + 100L * faultCount);
        Random random = new Random(~seed);
        int range = 1 << random.nextInt(7);
        boolean isWal = random.nextBoolean();
        String failed = run(seed, isWal, d -> d.failAfter(kind, 1 + random.nextInt(range), error));
        faults += failed.isEmpty() ? 0 : 1;
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Integration
  void encrypted_powerCuts_kills_andFailingCalls(boolean isWal) {
    for (long seed = TestSeed.get(); seed < TestSeed.get() + runCount; seed++) {
      Random random = new Random(~seed);
      int range = random.nextBoolean() ? 120 : Integer.MAX_VALUE;
      run(
          seed,
          isWal,
          true,
          d -> d.failAfter(1 + random.nextInt(range), error(random.nextBoolean())));
    }
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void rewriteOfUnchangedLog_failsAtEachCall_logStillLoads(boolean isWal, boolean isKill)
      throws IOException {
    String failed = "none yet";
    for (int call = 1; !failed.isEmpty(); call++) {
      LogModel model = new LogModel(new Random(TestSeed.get()), isWal);
      model.start(0);
      model.append();
      for (int i = 0; i < 3; i++) {
        model.disk.failAfter(i == 2 ? call : Long.MAX_VALUE / 2, error(true));
        model.beginRewrite();
        model.endRewrite(false);
        model.log.sync();
      }
      failed = model.disk.lastFailed();
      model.disk = isKill ? model.disk.afterKill() : model.disk.afterPowerCut();
      model.start(1);
    }
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void firstStart_isKilledAtEachCall_nextOneWorks(boolean isWal, boolean hasKeys)
      throws IOException {
    boolean isKilled = true;
    for (int call = 1; isKilled; call++) {
      LogModel model = new LogModel(new Random(TestSeed.get()), isWal);
      model.disk.cutAfter(call);
      try {
        if (hasKeys) {
          beginWithSnapshot(LogModel.directory(model.disk, isWal));
        } else {
          model.start(0);
        }
        isKilled = false;
      } catch (SimulatedDisk.PowerCut e) {
        // The process has ended at this call.
      }
      model.disk = model.disk.afterKill();
      model.start(0);
    }
  }

  private static void beginWithSnapshot(LogDirectory files) throws IOException {
    files.open();
    files.begin(files.position(), /* isApart= */ true).close();
    try (Disk.Output out = files.disk.create(files.temporarySnapshot())) {
      out.write(LogModel.snapshot(0), 0, LogModel.snapshot(0).length);
    }
    files.install(
        files.temporarySnapshot(), /* isRdb= */ true, files.position(), /* isApart= */ true);
  }

  private static String error(boolean isFull) {
    return isFull ? "No space left on device" : "Input/output error";
  }

  private static String run(long seed, boolean isWal, Consumer<SimulatedDisk> faults) {
    return run(seed, isWal, false, faults);
  }

  /**
   * Starts and crashes a simulated server three times. Returns the disk operation that failed last,
   * if any.
   */
  private static String run(
      long seed, boolean isWal, boolean isEncrypted, Consumer<SimulatedDisk> faults) {
    Random random = new Random(seed);
    LogModel model = new LogModel(random, isWal);
    model.isEncrypted = isEncrypted;
    String state = "";
    String failed = "";
    try {
      int atLeast = 0;
      for (int life = 0; life < 3; life++) {
        state = "life " + life;
        boolean isKill = random.nextInt(4) == 0;
        int steps = random.nextInt(80);
        model.disk.cutAfter(isKill ? Long.MAX_VALUE / 2 : 1 + random.nextInt(120));
        faults.accept(model.disk);
        try {
          model.start(atLeast);
          for (int i = 0; i < steps; i++) {
            model.step();
          }
          if (random.nextInt(4) == 0) {
            model.log.close();
          }
        } catch (PowerCut e) {
          state += ", cut";
        } catch (IOException e) {
          // The startup failed. All records that were durable before must still be there.
          if (model.disk.lastFailed().isEmpty()
              || e instanceof LogDamageException
              || e instanceof EncryptionException) {
            throw e;
          }
          state += ", start failed";
        }
        failed += model.disk.lastFailed();
        state += " " + failed;
        // A startup that did not complete has not made any more records durable.
        boolean isNew = model.log != null;
        atLeast =
            isKill
                ? isNew ? model.written : atLeast
                : Math.min(model.synced, isNew ? model.synced : atLeast);
        model.disk = isKill ? model.disk.afterKill() : model.disk.afterPowerCut();
      }
      model.disk.failAfter(Long.MAX_VALUE / 2, "");
      model.start(atLeast);
    } catch (IOException | RuntimeException | AssertionError e) {
      throw new AssertionError("seed " + seed + ", " + state, e);
    }
    assertThat(model.log.failure()).isNull();
    return failed;
  }
}
