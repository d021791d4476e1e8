package io.hydrion.module.event.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.NewEvent;
import io.hydrion.module.event.Retention;
import io.hydrion.module.event.Selection;
import io.hydrion.module.event.SyncPolicy;
import io.hydrion.module.event.group.PassedVersions;
import io.hydrion.module.event.segment.DiskHealth;
import io.hydrion.module.event.segment.EventRepair;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.testing.Integration;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests an event store whose files are damaged or whose disk is full. */
class DamageTest {
  private static final Path FILE = TestStore.DIR.resolve("00000000000000000000.0.events");
  private static final int RECORD_HEAD = 40;

  private final TestStore test = TestStore.open();

  DamageTest() throws IOException {}

  private List<String> read(String stream) throws IOException {
    return test.read(Selection.stream(stream, 0));
  }

  private void damage(int at, int bits) throws IOException {
    byte[] bytes = test.disk.bytes(FILE);
    bytes[at] ^= (byte) bits;
    test.disk.put(FILE, bytes);
  }

  private List<String> repair() throws IOException {
    test.store.close();
    List<String> report = new ArrayList<>();
    try (EventRepair repair =
        new EventRepair(test.disk, TestStore.DIR, new PassedVersions(), report::add)) {
      assertThat(repair.check()).isFalse();
      repair.repair();
    }
    test.open(SyncPolicy.everyWrite());
    return report;
  }

  @ParameterizedTest
  @CsvSource({"1, true", "1, false", "30, true", "30, false"})
  @Integration
  void anyByteOfAnEvent_costsOnlyThatEvent(int later, boolean hasIndex) throws IOException {
    test.append("hit", "first");
    test.append("well", "0");
    test.append("hit", "lost");
    test.append("hit", "last");
    for (int i = 1; i <= later; i++) { // 30 more events fill the segment file
      test.append("well", "" + i);
    }
    List<String> well = read("well");
    test.store.close();
    SimulatedDisk sound = test.disk;
    String text = Bytes.string(sound.bytes(FILE));
    int end = text.indexOf("data of lost") + "data of lost".length();
    for (int at = text.indexOf("hitlost") - RECORD_HEAD; at < end; at++) {
      test.disk = new SimulatedDisk(new Random(1));
      test.disk.createDirectory(TestStore.DIR);
      for (Path file : sound.files()) {
        if (hasIndex || !file.toString().endsWith(".index")) {
          test.disk.put(file, sound.bytes(file));
        }
      }
      damage(at, 1 << (at % 8));
      test.open(SyncPolicy.everyWrite());
      assertThat(read("well")).as("byte %d", at).isEqualTo(well);
      assertThatThrownBy(() -> read("hit")).isInstanceOf(LogDamageException.class);
      assertThat(test.store.read(Selection.all(0), 99)).hasSize(2);
      assertThatThrownBy(() -> test.read(Selection.all(0))).hasMessageEndingWith("position 3");
      assertThat(test.read(Selection.all(3))).hasSize(1 + later);
      assertThat(test.store.isDamaged()).isTrue();
      assertThat(test.store.isWritable()).isEqualTo(hasIndex);

      assertThat(repair()).contains("Version 1 of the stream hit is lost");
      assertThat(read("hit")).containsExactly("0 hit/0 first", "3 hit/2 last");
      assertThat(read("well")).isEqualTo(well);
      assertThat(test.append("hit", "new", 3).version()).isEqualTo(3);
      assertThat(test.store.isDamaged()).isFalse();
    }
  }

  @Test
  void lostEnd_stopsAppends_andItsPositionsAreNotUsedAgain() throws IOException {
    test.append("a", "1");
    NewEvent lost = TestStore.event("3", "lost");
    test.done(test.store.append("b", List.of(TestStore.event("2", ""), lost), 0));
    test.store.close();
    damage(Bytes.string(test.disk.bytes(FILE)).indexOf("lost"), 1);
    byte[] damaged = test.disk.bytes(FILE);
    test.open(SyncPolicy.everyWrite());
    assertThat(read("a")).hasSize(1);
    assertThat(test.refusal(test.store.append("a", lost, 1))).isEqualTo(Reason.FAILED);
    repair();
    assertThat(test.disk.bytes(Path.of(FILE + ".damaged"))).isEqualTo(damaged);
    assertThat(read("b")).containsExactly("1 b/0 2");
    assertThat(test.append("a", "4").position()).isGreaterThan(2);
  }

  @Test
  void lostLastEventThatHadExpired_keepsItsVersion() throws IOException {
    test.append("a", "first");
    test.append("a", "lost");
    test.done(test.store.setRetention("a", new Retention(0, 1000)));
    test.clock.advanceMillis(2000);
    test.done(test.store.setRetention("a", Retention.NONE));
    test.store.close();
    damage(Bytes.string(test.disk.bytes(FILE)).indexOf("data of lost"), 1);
    repair();

    assertThat(test.append("a", "new").version()).isEqualTo(2);

    assertThat(read("a")).last().asString().endsWith("a/2 new");
  }

  @Test
  void purge_deletesTheCopyThatARepairHasKept() throws IOException {
    test.append("private", "secret");
    test.append("hit", "lost");
    test.append("hit", "last");
    test.store.close();
    damage(Bytes.string(test.disk.bytes(FILE)).indexOf("data of lost"), 1);
    repair();
    test.done(test.store.delete("private", 1));

    test.done(test.store.purge());

    for (String name : test.disk.list(TestStore.DIR)) {
      String content = Bytes.string(test.disk.bytes(TestStore.DIR.resolve(name)));
      assertThat(content.contains("data of secret")).as(name).isFalse();
    }
  }

  @Test
  void check_findsThatTheEndIsMissing_asTheStoreDoes() throws IOException {
    test.append("a", "first");
    test.append("a", "second");
    test.store.close();
    byte[] bytes = test.disk.bytes(FILE);
    test.disk.put(FILE, Bytes.copy(bytes, 0, Bytes.string(bytes).indexOf("data of second")));

    try (EventRepair repair =
        new EventRepair(test.disk, TestStore.DIR, new PassedVersions(), line -> {})) {
      assertThatThrownBy(repair::check).hasMessageContaining("from position 1 on are missing");
    }
    assertThatThrownBy(() -> test.open(SyncPolicy.everyWrite()))
        .hasMessageContaining("from position 1 on are missing");
  }

  @Test
  void damageThatTheIndexCovers_allowsAppends_alsoAfterACrash() throws IOException {
    test.append("hit", "lost");
    test.append("well", "0");
    test.store.close();
    test.open(SyncPolicy.everyWrite());
    test.append("well", "1");
    damage(Bytes.string(test.disk.bytes(FILE)).indexOf("data of lost"), 1);

    for (int i = 2; i < 4; i++) {
      test.kill(SyncPolicy.everyWrite());
      assertThat(test.store.isDamaged()).isTrue();
      assertThat(test.append("well", "" + i, i).position()).isEqualTo(i + 1);
    }
    assertThat(test.append("hit", "next", 1).version()).isOne();
    repair();
    assertThat(read("well")).hasSize(4);
  }

  @Test
  void damageInAnOlderFile_sparesTheOthers_andIsReportedUntilItIsGone() throws IOException {
    for (int i = 0; i < 90; i++) {
      test.append("a", "e" + i);
    }
    test.done(test.store.delete("a", -1));
    int at = Bytes.string(test.disk.bytes(FILE)).indexOf("data of e0");
    damage(at, 1);

    assertThatThrownBy(() -> test.done(test.store.purge()))
        .hasMessageContainingAll("damaged", "check-log");
    assertThat(test.disk.files())
        .filteredOn(file -> Bytes.string(test.disk.bytes(file)).contains("data of"))
        .containsExactly(FILE);
    for (boolean isDamaged : List.of(true, false)) {
      test.store.close();
      test.open(SyncPolicy.everyWrite());
      assertThat(test.store.isDamaged()).isEqualTo(isDamaged);
      damage(at, 1); // undoes the damage, like restoring a backup
    }
  }

  @Test
  void repair_warnsThatARetentionMayBeLost() throws IOException {
    test.done(test.store.setRetention("kept", new Retention(1, 0)));
    test.append("a", "1");
    damage(Bytes.string(test.disk.bytes(FILE)).indexOf("kept"), 1);

    assertThat(repair()).anyMatch(line -> line.contains("EVENT.RETAIN"));
  }

  @Test
  void damageBetweenEvents_costsNothing() throws IOException {
    for (int i = 0; i < 30; i++) {
      test.append("a", "" + i);
    }
    test.store.close();
    byte[] bytes = test.disk.bytes(FILE);
    for (int at : new int[] {0, Bytes.string(bytes).indexOf("#SYNCED"), bytes.length - 1}) {
      damage(at, 1);
    }
    test.open(SyncPolicy.everyWrite());
    assertThat(test.read(Selection.all(0))).hasSize(30);
    assertThat(repair()).noneMatch(line -> line.contains("lost"));
    assertThat(read("a")).hasSize(30);
  }

  @Test
  void fullDisk_isReportedOnce_andForgottenWithoutAnAppend() {
    try (LogLines log = new LogLines(DiskHealth.class.getName())) {
      test.append("a", "1");
      NewEvent event = new NewEvent("", "", new byte[TestStore.SEGMENT]);
      for (int i = 0; i < 3; i++) {
        test.disk.failAfter(SimulatedDisk.Call.WRITE, 1, "No space left on device");
        assertThat(test.refusal(test.store.append("a", event, 1))).isEqualTo(Reason.NOT_WRITTEN);
      }
      test.disk.failAfter(SimulatedDisk.Call.WRITE, 1, "No space left on device");
      for (boolean hasSpace : List.of(false, true)) {
        test.clock.advanceMillis(1000);
        test.store.runOnce();
        assertThat(test.store.isWritable()).isEqualTo(hasSpace);
      }
      assertThat(log.lines()).hasSize(2).first().asString().contains("No space left");
    }
  }
}
