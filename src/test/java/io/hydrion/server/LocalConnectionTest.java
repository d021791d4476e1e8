package io.hydrion.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.protocol.RespWriter;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class LocalConnectionTest {
  /** The HTTP port's event loops end before the server closes the sessions that are left. */
  @Test
  void sessionWhoseEventLoopHasEnded_doesNotStopTheServerFromClosing() {
    ExecutorService ended = Executors.newSingleThreadExecutor();
    ended.shutdown();
    Hydrion server = Hydrion.start();
    Backend backend = TestServers.backend(server);
    new LocalConnection(backend, backend.newWorker(), ended, "a:0", "b:0", true, messages -> {});
    assertThat(backend.context().sessions().size()).isOne();

    server.close();

    assertThat(backend.context().sessions().size()).isZero();
  }

  /** HTTP/2 would otherwise close the connection that a cancelled request shares with others. */
  @Test
  void ownerThatCancelsAWait_isNotToldOfTheClose() {
    AtomicBoolean isTold = new AtomicBoolean();
    LocalConnection.User owner =
        new LocalConnection.User() {
          @Override
          public void send(byte[] messages) {}

          @Override
          public void closed() {
            isTold.set(true);
          }

          @Override
          public void closedAgain() {}
        };
    try (Hydrion server = Hydrion.start()) {
      Backend backend = TestServers.backend(server);
      Deque<Runnable> tasks = new ConcurrentLinkedDeque<>();
      LocalConnection connection =
          new LocalConnection(backend, backend.newWorker(), tasks::add, "a:0", "b:0", true, owner);
      var reply = connection.call(RespWriter.command("BLPOP", "list", "0"));
      connection.close();
      await()
          .pollInSameThread()
          .until(
              () -> {
                for (Runnable task; (task = tasks.poll()) != null; ) {
                  task.run();
                }
                return reply.isDone();
              });
      assertThat(isTold).isFalse();
    }
  }

  @Test
  void callsOfAnEvictedConnection_doNotRun() {
    LocalConnection.User evicted =
        new LocalConnection.User() {
          @Override
          public void send(byte[] messages) {}

          @Override
          public boolean isCutOff() {
            return true;
          }
        };
    try (Hydrion server = Hydrion.start()) {
      Backend backend = TestServers.backend(server);
      LocalConnection connection =
          new LocalConnection(
              backend, backend.newWorker(), Runnable::run, "a:0", "b:0", true, evicted);
      assertThat(connection.call(RespWriter.command("PING"))).isCompletedExceptionally();
    }
  }
}
