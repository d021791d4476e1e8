package io.hydrion.replication;

import static io.hydrion.replication.ReplicationTest.awaitLink;
import static io.hydrion.replication.ReplicationTest.follow;
import static io.hydrion.replication.ReplicationTest.info;
import static io.hydrion.replication.ReplicationTest.soon;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.state.Pause;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.RawSocket;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A primary and its replica change roles while the replica is behind. */
class RoleChangeTest {
  private static final String OK = "+OK\r\n";
  private static final int WAIT_MILLIS = 20_000;

  private Hydrion first;
  private Hydrion second;
  private RawSocket primary;
  private RawSocket replica;

  @BeforeEach
  void start(@TempDir Path one, @TempDir Path other) throws IOException {
    first = Hydrion.start(KeptServers.config(one));
    second = Hydrion.start(KeptServers.config(other, "busy-reply-threshold", "100"));
    primary = new RawSocket(first.port());
    replica = new RawSocket(second.port());
    follow(replica, first.port());
    awaitLink(replica);
    assertThat(primary.call("WAIT", "1", "0")).isEqualTo(":1\r\n");
  }

  @AfterEach
  void stop() throws IOException {
    primary.close();
    replica.close();
    second.close();
    first.close();
  }

  private void fallBehind() throws IOException {
    assertThat(replica.call("CLIENT", "PAUSE", "1000000", "WRITE")).isEqualTo(OK);
    assertThat(primary.call("INCR", "a")).isEqualTo(":1\r\n");
  }

  @Test
  void failover_holdsWritesUntilTheReplicaHasEverything() throws IOException {
    fallBehind();
    assertThat(primary.call("FAILOVER")).isEqualTo(OK);
    assertThat(primary.call("REPLICAOF", "NO", "ONE"))
        .isEqualTo("-ERR REPLICAOF not allowed while failing over.\r\n");
    assertThat(primary.call("SYNC")).isEqualTo("-NOMASTERLINK Can't SYNC while failing over\r\n");
    assertThat(primary.call("CLIENT", "UNPAUSE")).isEqualTo(OK);
    primary.send("INCR", "a");
    assertThat(replica.call("EXISTS", "a")).isEqualTo(":0\r\n");

    assertThat(replica.call("CLIENT", "UNPAUSE")).isEqualTo(OK);
    assertThat(primary.reply(WAIT_MILLIS)).startsWith("-READONLY");
    assertThat(replica.call("INCR", "a")).isEqualTo(":2\r\n");
    assertThat(info(replica, "stats", "sync_full")).isEqualTo("0");
  }

  @Test
  void forcedFailover_leavesOnePrimary() throws IOException {
    fallBehind();
    assertThat(
            primary.call(
                "FAILOVER", "TO", "127.0.0.1", "" + second.port(), "FORCE", "TIMEOUT", "1"))
        .isEqualTo(OK);
    soon().until(() -> info(replica, "role").equals("master"));
    awaitLink(primary);
    assertThat(primary.call("EXISTS", "a")).isEqualTo(":0\r\n");
  }

  @Test
  void failoverWithTheLongestTimeout_waitsForTheReplica() throws IOException {
    fallBehind();
    assertThat(primary.call("FAILOVER", "TIMEOUT", "" + Long.MAX_VALUE)).isEqualTo(OK);
    assertThat(replica.call("CLIENT", "UNPAUSE")).isEqualTo(OK);
    soon().until(() -> info(primary, "master_failover_state").equals("no-failover"));
    assertThat(replica.call("INCR", "a")).isEqualTo(":2\r\n");
  }

  @Test
  void abortJustAsTheReplicaHasCaughtUp_keepsTheRolesAndLaterWrites() throws Exception {
    fallBehind();
    assertThat(primary.call("FAILOVER")).isEqualTo(OK);
    Replication replication = TestServers.engine(first).replication();
    Thread failover;
    // A change of role needs this monitor, so the failover's thread stops just before it.
    synchronized (replication) {
      assertThat(replica.call("CLIENT", "UNPAUSE")).isEqualTo(OK);
      long self = Thread.currentThread().threadId();
      failover = soon().until(() -> blockedBy(self), Optional::isPresent).orElseThrow();
      replication.failover().abort();
      assertThat(primary.call("INCR", "a")).isEqualTo(":2\r\n");
    }
    failover.join();
    assertThat(info(primary, "role")).isEqualTo("master");
    assertThat(primary.call("WAIT", "1", "0")).isEqualTo(":1\r\n");
    assertThat(replica.call("GET", "a")).isEqualTo("$1\r\n2\r\n");
  }

  private static Optional<Thread> blockedBy(long ownerId) {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(
            thread -> {
              ThreadInfo about =
                  ManagementFactory.getThreadMXBean().getThreadInfo(thread.threadId());
              return about != null && about.getLockOwnerId() == ownerId;
            })
        .findAny();
  }

  @Test
  void abortOnceTheReplicaHasBeenToldToTakeOver_isRefused() throws IOException {
    synchronized (TestServers.engine(second).replication()) {
      assertThat(primary.call("FAILOVER")).isEqualTo(OK);
      soon().until(() -> replica.call("CLIENT", "LIST").contains("cmd=psync"));
      assertThat(primary.call("FAILOVER", "ABORT")).startsWith("-ERR");
      assertThat(info(primary, "master_failover_state")).isEqualTo("failover-in-progress");
    }
    awaitLink(primary);
    assertThat(info(replica, "role")).isEqualTo("master");
    assertThat(primary.call("INCR", "a")).startsWith("-READONLY");
  }

  @Test
  void abortBeforeTheReplicaHasAnswered_keepsTheRoles() throws IOException {
    // The handshake begins with PING, which the pause postpones.
    assertThat(replica.call("CLIENT", "PAUSE", "1000000", "ALL")).isEqualTo(OK);
    assertThat(
            primary.call(
                "FAILOVER", "TO", "127.0.0.1", "" + second.port(), "FORCE", "TIMEOUT", "1"))
        .isEqualTo(OK);
    Pause pause = TestServers.engine(second).context().pause();
    soon().until(() -> pause.postponedCount() == 1);
    assertThat(primary.call("FAILOVER", "ABORT")).isEqualTo(OK);
    pause.end();
    assertThat(primary.call("INCR", "a")).isEqualTo(":1\r\n");
    assertThat(primary.call("WAIT", "1", "0")).isEqualTo(":1\r\n");
    assertThat(info(replica, "role")).isEqualTo("slave");
  }

  @Test
  void fullSyncDuringABackupOfAPromotedReplica_hasTheNewReplicationId() throws IOException {
    assertThat(primary.call("SET", "a", "1")).isEqualTo(OK);
    assertThat(primary.call("WAIT", "1", "0")).isEqualTo(":1\r\n");
    assertThat(replica.call("REPLICAOF", "NO", "ONE")).isEqualTo(OK);
    assertThat(replica.call("CONFIG", "SET", "rdb-key-save-delay", "300000")).isEqualTo(OK);
    try (FakeReplica backup = new FakeReplica(second.port());
        FakeReplica next = new FakeReplica(second.port())) {
      backup.sendInline("REPLCONF rdb-only 1\r\nPSYNC ? -1\r\n");
      assertThat(backup.line()).isEqualTo("+OK");
      assertThat(backup.line()).startsWith("+FULLRESYNC");
      next.send("PSYNC", "?", "-1");
      assertThat(next.line()).contains(info(replica, "master_replid"));
    }
  }

  @Test
  void shutdown_passesOnAModulesWriteInProgress() throws IOException {
    ServerContext context = TestServers.engine(first).context();
    context
        .pause()
        .setAwaitModuleWrites(
            () -> context.journal().notifyChange(RawSocket.encode("SET", "late", "1")));
    primary.send("SHUTDOWN", "NOSAVE");
    soon().until(() -> replica.call("EXISTS", "late").equals(":1\r\n"));
  }

  @Test
  void promotionInATransaction_doesNotWaitForItsOwnLocks() throws IOException {
    replica.call("MULTI");
    replica.call("GET", "a");
    // A replicated write arrives and waits for the key's lock.
    replica.call("DEBUG", "SLEEP", "0.05");
    replica.call("REPLICAOF", "NO", "ONE");
    replica.send("EXEC");
    String reply = null;
    for (int i = 0; reply == null && i < WAIT_MILLIS; i++) {
      primary.send("INCR", "a");
      reply = replica.reply(1);
    }
    assertThat(reply).endsWith(OK);
  }
}
