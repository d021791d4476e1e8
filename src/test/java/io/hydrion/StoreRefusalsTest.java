package io.hydrion;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.hydrion.testing.KeptServers;
import io.hydrion.util.Bytes;
import java.nio.file.Path;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the embedded {@link Store} is refused whenever the corresponding command is. */
class StoreRefusalsTest {
  private static final byte[] KEY = Bytes.of("k");

  @TempDir Path directory;
  private Hydrion server;
  private Store store;

  @BeforeEach
  void start() {
    server = Hydrion.start(KeptServers.config(directory));
    store = server.store();
    store.set(KEY, Bytes.of("old"));
  }

  @AfterEach
  void stop() {
    server.close();
  }

  private String run(String command) {
    return KeptServers.run(server.client(), command.split(" "));
  }

  /** Redis refuses writes with NOREPLICAS, and serves reads. */
  @Test
  void minReplicasToWrite_withoutAReplica_refusesWrites() {
    run("CONFIG SET min-replicas-to-write 1");
    assertThat(run("SET k new")).startsWith("-NOREPLICAS");

    assertRefused("NOREPLICAS", () -> store.set(KEY, Bytes.of("new")));
    assertRefused("NOREPLICAS", () -> store.set(KEY, Bytes.of("new"), 1000));
    assertRefused("NOREPLICAS", () -> store.delete(KEY));
    assertThat(store.get(KEY)).isEqualTo(Bytes.of("old"));

    run("CONFIG SET min-replicas-to-write 0");
    assertThat(store.delete(KEY)).isTrue();
  }

  /** Redis refuses GET, EXISTS and DBSIZE with MASTERDOWN. */
  @Test
  void replicaServeStaleDataNo_withoutAPrimary_refusesReads() {
    run("CONFIG SET replica-serve-stale-data no");
    run("REPLICAOF 127.0.0.1 1");
    assertThat(run("GET k")).startsWith("-MASTERDOWN");

    assertRefused("MASTERDOWN", () -> store.get(KEY));
    assertRefused("MASTERDOWN", () -> store.get(KEY, new byte[8]));
    assertRefused("MASTERDOWN", () -> store.exists(KEY));
    assertRefused("MASTERDOWN", store::size);

    run("CONFIG SET replica-serve-stale-data yes");
    assertThat(store.get(KEY)).isEqualTo(Bytes.of("old"));
  }

  private static void assertRefused(String code, ThrowingCallable call) {
    assertThatExceptionOfType(CommandException.class)
        .isThrownBy(call)
        .satisfies(refusal -> assertThat(refusal.reply()).startsWith(code));
  }
}
