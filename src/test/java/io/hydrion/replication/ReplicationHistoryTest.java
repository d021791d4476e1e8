package io.hydrion.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.persistence.log.ReplicationOffsetMarker;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import io.hydrion.util.io.FileDisk;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests how long a primary keeps the backlog for disconnected replicas. */
class ReplicationHistoryTest {
  private static final String ID = "0123456789012345678901234567890123456789";
  private static final long TTL_MILLIS = 3_600_000; // the default of repl-backlog-ttl

  @TempDir Path directory;

  @Test
  void restoredStream_isKeptUntilReplicasHaveBeenAwayForLong() {
    ManualClock clock = new ManualClock();
    try (Engine engine = TestClient.newEngine(clock)) {
      ReplicationHistory history = engine.backend().replication().history();
      Replicas replicas = engine.backend().replication().replicas();
      BacklogFile none = new BacklogFile(new FileDisk(), directory.resolve("none"));
      history.restore(new ReplicationOffsetMarker(ID, 5, 0, 0), true, false, none);
      replicas.check(true);
      assertThat(history.openFor(ID, 5)).isNotNull();

      clock.advanceMillis(TTL_MILLIS);
      replicas.check(true);
      assertThat(history.isKept()).isTrue();

      String id = history.ids().id();
      clock.advanceMillis(1);
      replicas.check(true);
      assertThat(history.isKept()).isFalse();
      assertThat(history.ids().id()).isNotEqualTo(id);
    }
  }

  /** A cluster node starts as a primary, and only then learns whose stream it continues. */
  @Test
  void restoredStream_keepsItsSelectedDatabase_onAPrimary() {
    try (Engine engine = TestClient.newEngine(new ManualClock())) {
      ReplicationHistory history = engine.backend().replication().history();
      BacklogFile none = new BacklogFile(new FileDisk(), directory.resolve("none"));
      history.restore(new ReplicationOffsetMarker(ID, 50, 7, 14), true, false, none);
      assertThat(EngineParts.journal(engine).database()).isEqualTo(7);
      assertThat(history.changedOffset()).isEqualTo(36);
    }
  }

  @Test
  void newId_replacesTheKnownOneOnlyWhenAReplicaLearnsItOrTheStreamGrows() {
    try (Engine engine = TestClient.newEngine(new ManualClock())) {
      ReplicationHistory history = engine.backend().replication().history();
      BacklogFile none = new BacklogFile(new FileDisk(), directory.resolve("none"));
      history.restore(new ReplicationOffsetMarker(ID, 5, 0, 0), true, false, none);
      history.lead();
      assertThat(history.knownId(5)).isEqualTo(ID);
      assertThat(history.knownId(6)).isEqualTo(history.ids().id());

      assertThat(history.openFor(ID, 6)).isNull();
      assertThat(history.knownId(5)).isEqualTo(ID);
      assertThat(history.openFor(ID, 5)).isNotNull(); // a replica starts a partial sync
      assertThat(history.knownId(5)).isEqualTo(history.ids().id());

      history.lead();
      assertThat(history.open(true)).isNotNull(); // a replica starts a full sync
      assertThat(history.knownId(5)).isEqualTo(history.ids().id());
    }
  }
}
