package io.hydrion.cluster;

import static io.hydrion.testing.WaitingCaller.named;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.config.Config;
import io.hydrion.execution.ServerContext;
import io.hydrion.execution.session.ClientWait.Reason;
import io.hydrion.execution.session.Session;
import io.hydrion.store.Shard;
import io.hydrion.testing.Integration;
import io.hydrion.testing.WaitingCaller;
import io.hydrion.testing.WaitingCaller.Port;
import io.hydrion.testing.WaitingCaller.Way;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/**
 * Crosses the waits of a command that the first node has forwarded to the second with each port and
 * each way to leave. They must end as they would on the first node.
 */
@Integration
class ForwardedWaitMatrixTest extends TwoNodes {
  @Override
  Config.Builder configure(Config.Builder config) {
    return config.httpPort(0);
  }

  @TestFactory
  Stream<DynamicTest> clientLeaves() {
    List<DynamicTest> cases = new ArrayList<>();
    for (Reason reason : List.of(Reason.PAUSE, Reason.BLOCKED, Reason.LOCK)) {
      for (Port port : List.of(Port.RESP, Port.HTTP, Port.HTTP2, Port.EMBEDDED)) {
        for (Way way : port.ways) {
          // How far a closed client's pipeline gets depends on how much of it has been forwarded.
          if (reason != Reason.LOCK || !way.isClose()) {
            cases.add(named(reason + ", " + port + ", " + way, () -> leave(reason, port, way)));
          }
        }
      }
    }
    return cases.stream();
  }

  private void leave(Reason reason, Port port, Way way) throws IOException {
    call(second, "DEL {a}todo {a}later {a}jobs");
    String[][] commands = {
      (reason == Reason.BLOCKED ? "BLMOVE {a}jobs {a}todo LEFT LEFT 0" : "INCR {a}todo").split(" "),
      {"INCR", "{a}later"},
      {"BLPOP", "{a}jobs", "0"}
    };
    Runnable release = obstruct(reason);
    int proxyPort = TestServers.proxyPort(first);
    try (WaitingCaller caller = new WaitingCaller(first, proxyPort, port, commands)) {
      await().until(() -> sessions(second).anyMatch(each -> each.awaits(reason)));
      await().until(() -> sessions(first).anyMatch(Session::isSuspended));
      Session session = sessions(first).filter(Session::isSuspended).findAny().orElseThrow();

      caller.leave(way, () -> call(first, "CLIENT KILL ID " + session.id()));

      if (reason == Reason.LOCK) {
        await()
            .until(() -> sessions(second).anyMatch(each -> each.isSuspended() && each.hasLeft()));
        release.run();
      }
      await().until(() -> way == Way.INTERRUPT ? caller.isDone() : session.isClosing());
      await().until(() -> sessions(second).noneMatch(Session::isSuspended));
    } finally {
      release.run();
    }

    assertThat(call(second, "RPUSH {a}jobs x")).isEqualTo("1");
    assertThat(call(second, "LLEN {a}jobs")).isEqualTo("1");
    assertThat(call(second, "EXISTS {a}todo")).isEqualTo(reason == Reason.LOCK ? "1" : "0");
    boolean goesOn = reason == Reason.LOCK || (reason == Reason.BLOCKED && way == Way.INTERRUPT);
    assertThat(call(second, "EXISTS {a}later")).isEqualTo(goesOn ? "1" : "0");
  }

  @Test
  void longPipeline_toAPausedNode_isDroppedWhenItsClientLeaves() throws IOException {
    Runnable release = obstruct(Reason.PAUSE);
    String[][] commands = new String[12_000][];
    Arrays.fill(commands, new String[] {"INCR", "{a}todo"});
    try (WaitingCaller caller =
        new WaitingCaller(first, TestServers.proxyPort(first), Port.RESP, commands)) {
      await().until(() -> sessions(first).anyMatch(Session::isSuspended));
      await().until(() -> sessions(second).anyMatch(each -> each.awaits(Reason.PAUSE)));
      caller.leave(Way.CLOSE, () -> {});
      await().until(() -> sessions(first).noneMatch(Session::isSuspended));
      await().until(() -> sessions(second).noneMatch(Session::isSuspended));
    } finally {
      release.run();
    }
    assertThat(call(second, "EXISTS {a}todo")).isEqualTo("0");
  }

  @Test
  void pop_thatNeedNotBlock_repliesToAHalfClosedClient() throws IOException {
    call(second, "RPUSH {a}jobs early late");
    String[] pop = {"BLPOP", "{a}jobs", "0"};
    Runnable release = obstruct(Reason.LOCK);
    try (WaitingCaller caller =
        new WaitingCaller(
            first, TestServers.proxyPort(first), Port.RESP, new String[][] {pop, pop, pop})) {
      await().until(() -> sessions(second).anyMatch(each -> each.awaits(Reason.LOCK)));
      caller.leave(Way.HALF_CLOSE, () -> {});
      await().until(() -> sessions(second).anyMatch(each -> each.isSuspended() && each.hasLeft()));
      release.run();
      assertThat(caller.readUntil("late")).contains("early");
      await().until(() -> sessions(first).noneMatch(Session::isSuspended));
    } finally {
      release.run();
    }
  }

  @Test
  void pop_thatFollowsItsSlot_repliesToAHalfClosedClient() throws IOException {
    call(second, "RPUSH {a}jobs early");
    Runnable resume = stopTimers(second); // so that it keeps the list without the slot
    assign("a", first);
    Runnable release = obstruct(Reason.LOCK);
    String[][] pop = {{"BLPOP", "{a}jobs", "0"}};
    try (WaitingCaller caller =
        new WaitingCaller(first, TestServers.proxyPort(first), Port.RESP, pop)) {
      await().until(() -> sessions(first).anyMatch(each -> each.awaits(Reason.BLOCKED)));
      assign("a", second);
      resume.run();
      expectElementAfterHalfClose(caller, release);
    } finally {
      resume.run();
      release.run();
    }
  }

  @Test
  void pop_inATransactionWithSelect_repliesToAHalfClosedClient() throws IOException {
    call(second, "RPUSH {a}jobs early");
    Runnable release = obstruct(Reason.LOCK);
    String[][] commands = {{"MULTI"}, {"SELECT", "0"}, {"BLPOP", "{a}jobs", "0"}, {"EXEC"}};
    try (WaitingCaller caller =
        new WaitingCaller(first, TestServers.proxyPort(first), Port.RESP, commands)) {
      expectElementAfterHalfClose(caller, release);
    } finally {
      release.run();
    }
  }

  private void expectElementAfterHalfClose(WaitingCaller caller, Runnable release)
      throws IOException {
    await().until(() -> sessions(second).anyMatch(each -> each.awaits(Reason.LOCK)));
    caller.leave(Way.HALF_CLOSE, () -> {});
    await().until(() -> sessions(second).anyMatch(each -> each.isSuspended() && each.hasLeft()));
    release.run();
    assertThat(caller.readUntil("early")).contains("early");
  }

  /** Makes writes on the second node wait, and returns what ends that. It may be run twice. */
  private Runnable obstruct(Reason reason) {
    if (reason != Reason.LOCK) {
      call(second, reason == Reason.PAUSE ? "CLIENT PAUSE 600000 WRITE" : "PING");
      return () -> call(second, "CLIENT UNPAUSE");
    }
    Shard shard = context(second).keyspace().shardOfSlot(slot("a"));
    ExecutorService holder = Executors.newSingleThreadExecutor();
    await().until(() -> CompletableFuture.supplyAsync(shard::tryLock, holder).join());
    return () -> {
      if (!holder.isShutdown()) {
        holder.execute(shard::unlock);
        holder.close();
      }
    };
  }

  private static ServerContext context(Hydrion node) {
    return TestServers.backend(node).context();
  }

  private static Stream<Session> sessions(Hydrion node) {
    return context(node).sessions().all().stream();
  }
}
