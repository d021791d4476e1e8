package io.hydrion.replication;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.execution.session.Session;
import io.hydrion.testing.StoreServers;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that a primary serves its replicas on an event loop that its clients cannot keep busy. */
class ReplicationLoopTest extends StoreServers {
  private static final String ANNOUNCE = "REPLCONF listening-port 7\r\n";

  /**
   * Redis pipelines the options of its handshake, and sends PSYNC as soon as it has the replies.
   */
  @ParameterizedTest
  @ValueSource(strings = {ANNOUNCE, ANNOUNCE + "REPLCONF capa psync2\r\n", ANNOUNCE + ANNOUNCE})
  void replication_goesOn_whileTheEventLoopOfTheClientsIsBusy(String handshake) throws IOException {
    Hydrion primary = start("primary", "io-threads 1");
    CompletableFuture<Void> end = new CompletableFuture<>();
    try (FakeReplica client = new FakeReplica(primary.port());
        FakeReplica replica = new FakeReplica(primary.port())) {
      client.send("PING");
      client.line();
      replica.sendInline(handshake);
      for (long i = handshake.lines().count(); i > 0; i--) {
        assertThat(replica.line()).isEqualTo("+OK");
      }
      replica.send("PSYNC", "?", "-1");
      replica.line();
      replica.copy();
      TestServers.engine(primary).context().sessions().all().stream()
          .filter(session -> session.peer() == Session.Peer.CLIENT)
          .forEach(session -> session.output().execute(end::join));

      primary.store().set(Bytes.of("key"), Bytes.of("value"));

      nextLineWith(replica, "key");
      assertThat(replica.bytes(9)).isEqualTo("$5\r\nvalue");
    } finally {
      end.complete(null);
    }
  }

  @Test
  void clientThatCannotMove_becauseItIsBlocked_isStillServed() throws IOException {
    Hydrion primary = start("primary");
    try (FakeReplica client = new FakeReplica(primary.port())) {
      client.sendInline(ANNOUNCE + "BLMOVE from to LEFT LEFT 0\r\n");
      assertThat(client.line()).isEqualTo("+OK");

      check(primary.client(), "RPUSH from a", 1L);
      client.send("PING");

      assertThat(client.bytes(12)).isEqualTo("$1\r\na\r\n+PONG");
    }
  }

  @Test
  void subscriberThatMoves_getsItsMessagesInOrder() throws IOException {
    int messages = 2000;
    Hydrion primary = start("primary");
    try (FakeReplica subscriber = new FakeReplica(primary.port())) {
      subscriber.sendInline("HELLO 3\r\nSUBSCRIBE channel\r\n");
      nextLineWith(subscriber, "channel");

      for (int i = 0; i < messages; i++) {
        check(primary.client(), "PUBLISH channel number-" + i, 1L);
        if (i == messages / 10) {
          subscriber.sendInline(ANNOUNCE);
        }
      }

      for (int i = 0; i < messages; i++) {
        assertThat(nextLineWith(subscriber, "number-")).isEqualTo("number-" + i);
      }
    }
  }

  private static String nextLineWith(FakeReplica connection, String prefix) throws IOException {
    String line;
    do {
      line = connection.line();
    } while (!line.startsWith(prefix));
    return line;
  }
}
