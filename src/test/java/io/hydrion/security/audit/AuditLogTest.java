package io.hydrion.security.audit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.testing.LogLines;
import io.hydrion.testing.ManualClock;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Addresses;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the audit log's queue, quotas and file, without its writer thread. */
class AuditLogTest {
  private final ManualClock clock = new ManualClock();
  private final Settings settings =
      new Settings(
          Config.builder()
              .set("audit-logfile", "audit.log")
              .set("logfile-max-size", "10")
              .set("logfile-max-age", "60")
              .set("logfile-max-files", "2")
              .build());
  private final AuditLog audit = new AuditLog(settings, clock);
  @TempDir Path directory;

  private static Actor from(int host) {
    String address = "10.0." + (host >> 8) + "." + (host & 255) + ":1";
    return new Actor(1, address, Addresses.ip(address), "app", null);
  }

  private List<JsonObject> written() {
    List<JsonObject> all = new ArrayList<>();
    audit.writeQueued(bytes -> Bytes.string(bytes).lines().map(JsonObject::new).forEach(all::add));
    return all;
  }

  @Test
  void clientText_staysInItsField_andIsCut() {
    String name = "é\"\\\r\n\u2028\u007f{";
    audit.denied(from(1).as(Bytes.string(Bytes.utf8(name))), "acl-key", "get");
    audit.denied(from(1).as("x".repeat(1 << 20)), "acl-key", "get");
    assertThat(written())
        .map(record -> record.getString("user.name"))
        .containsExactly(name, "x".repeat(AuditRecord.TEXT_MAX) + "...");
  }

  @Test
  void floodFromOneAddress_isCounted_andHidesNothingElse() {
    for (int i = 0; i < 10_000; i++) {
      audit.denied(from(1), "acl-key", "get");
    }
    assertThat(written()).hasSize(AuditQuota.PER_SOURCE);
    audit.denied(from(2), "acl-key", "get");
    audit.login(from(1), "auth", false);
    assertThat(written()).hasSize(2);
    clock.advanceMillis(AuditLog.PERIOD_MILLIS);
    assertThat(written().getFirst().getMap())
        .containsEntry("event.action", "records-suppressed")
        .containsEntry("client.ip", "10.0.0.1")
        .containsEntry("hydrion.count", 9900);
    audit.denied(from(1), "acl-key", "get");
    assertThat(written()).hasSize(1);
    assertThat(audit.status().suppressed()).isEqualTo(9900);
  }

  @Test
  void onlyAdministrativeCommands_haveNoQuota() {
    for (int i = 0; i < 500; i++) {
      audit.command(from(1), "function|load", AuditLog.Outcome.SUCCESS);
      audit.adminCommand(from(1), "config|set", "hz", AuditLog.Outcome.SUCCESS);
    }
    assertThat(written()).hasSize(500 + AuditQuota.PER_SOURCE);
  }

  @Test
  void floodFromManyAddresses_hidesNoLoginAndNoChange() {
    for (int i = 0; i < 5000; i++) {
      audit.login(from(i), "auth", false);
    }
    assertThat(written()).hasSize(AuditLog.DENIALS_PER_PERIOD);
    audit.login(from(1), "auth", true);
    audit.changed("role-changed", "primary");
    assertThat(written()).hasSize(2);
    clock.advanceMillis(AuditLog.PERIOD_MILLIS);
    assertThat(written()).map(record -> record.getInteger("hydrion.count")).containsExactly(4000);
  }

  @Test
  void manyLogins_hideNoCommand() {
    for (int i = 0; i < 20_000; i++) {
      audit.login(from(i % 200), "auth", true);
    }
    written();
    audit.command(from(1), "flushall", AuditLog.Outcome.SUCCESS);
    assertThat(written())
        .map(record -> record.getString("hydrion.command"))
        .containsExactly("flushall");
  }

  @Test
  void floodOfStrangers_hidesNoDenialOfAUser() {
    for (int i = 0; i < 5000; i++) {
      audit.denied(from(i).as(null), "no-login", "get");
    }
    assertThat(written()).hasSize(AuditLog.DENIALS_PER_PERIOD);
    audit.denied(from(1), "acl-key", "get");
    assertThat(written()).hasSize(1);
  }

  @Test
  void fullDisk_keepsWhatFits_prefersChanges_andTellsWhatWasLost() throws IOException {
    Path full = Path.of("/dev/full");
    assumeTrue(Files.isWritable(full));
    AuditFile file = new AuditFile(full, settings, clock);
    int denials = 20_000;
    try (LogLines log = new LogLines(AuditLog.class.getName())) {
      for (int i = 0; i < denials; i++) {
        clock.advanceMillis(1000);
        audit.denied(from(1), "acl-key", "get");
      }
      audit.writeQueued(file);
      audit.changed("role-changed", "primary");
      audit.writeQueued(file);
      assertThat(audit.status().isWritable()).isFalse();
      assertThat(log.lines()).singleElement().asString().contains("No space left on device");
    }
    long lost = audit.status().lost();
    List<JsonObject> records = written();
    assertThat(lost).isPositive();
    assertThat(records).hasSize(denials - (int) lost + 2);
    assertThat(records.get(records.size() - 2).getLong("hydrion.count")).isEqualTo(lost);
    assertThat(records.getLast().getString("event.action")).isEqualTo("role-changed");
    assertThat(audit.status()).isEqualTo(new AuditLog.Status(records.size(), 0, lost, true));
  }

  @Test
  void file_isRotatedBySizeAndAge_andTheOldestIsDeleted() throws IOException {
    Path path = directory.resolve("a");
    AuditFile file = new AuditFile(path, settings, clock);
    for (String line : List.of("first one\n", "second\n", "third\n", "4\n")) {
      file.write(Bytes.of(line));
    }
    clock.advanceMillis(60_000);
    file.write(Bytes.of("5\n"));
    assertThat(directory.toFile().list()).containsExactlyInAnyOrder("a", "a.1", "a.2");
    assertThat(directory.resolve("a.2")).hasContent("second\n");
    assertThat(directory.resolve("a.1")).hasContent("third\n4\n");
    assertThat(path).hasContent("5\n");
  }

  @Test
  void file_survivesATornLine_andItsDeletion() throws IOException {
    Path path = Files.writeString(directory.resolve("a"), "{\"to");
    AuditFile file = new AuditFile(path, settings, clock);
    file.write(Bytes.of("{}\n"));
    assertThat(path).hasContent("{\"to\n{}\n");
    Files.delete(path);
    file.write(Bytes.of("{}\n"));
    assertThat(path).hasContent("{}\n");
  }
}
