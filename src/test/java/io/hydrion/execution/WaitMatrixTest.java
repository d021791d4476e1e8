package io.hydrion.execution;

import static io.hydrion.execution.GatedServer.eventually;
import static io.hydrion.testing.WaitingCaller.named;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.execution.query.QueryRunner;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.ClientWait.Reason;
import io.hydrion.execution.session.ReplyBarrier;
import io.hydrion.execution.session.Session;
import io.hydrion.memory.OwnedBytes;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.server.ModulePort;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestPorts;
import io.hydrion.testing.WaitingCaller;
import io.hydrion.testing.WaitingCaller.Port;
import io.hydrion.testing.WaitingCaller.Way;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * Crosses each kind of wait with each port and each way to leave, and follows each wait with
 * another one. Every {@link Reason} is a kind by itself, so a new one is covered as soon as {@link
 * #outcome} compiles again. The other kinds are the waits of real commands.
 */
@Integration
class WaitMatrixTest {
  /** What must become of a waiting command, and of those behind it, when its client leaves. */
  private enum Outcome {
    ALL_RUN,
    ONLY_LATER_ONES_RUN,
    NONE_RUNS
  }

  private static Outcome outcome(Reason reason) {
    return switch (reason) {
      case LOCK, DISK, CLUSTER, OFFLOADED, FORWARDED -> Outcome.ALL_RUN;
      case QUERY -> Outcome.ONLY_LATER_ONES_RUN;
      case PAUSE, LOGIN_DELAY, FAILOVER, BLOCKED -> Outcome.NONE_RUNS;
    };
  }

  private interface Step {
    void run() throws Exception;
  }

  /** Makes a command wait, and returns what ends that wait. */
  private interface Obstacle {
    Step raise() throws Exception;
  }

  /**
   * @param command removes the key {@code todo} if it runs to its end
   */
  private record Kind(String name, Reason reason, Obstacle obstacle, String... command) {
    /** Whether this is a wait by itself, without a real command's mechanism. */
    boolean isBare() {
      return command[0].equals("WAIT.FOR");
    }
  }

  @TempDir Path directory;
  private final int modulePort = TestPorts.free();
  private GatedServer server;

  // The state of the commands of WaitModule in the current case.
  private final AtomicInteger cancellations = new AtomicInteger();
  private volatile boolean hasBegun;
  private volatile boolean isReleased;
  private volatile @Nullable ClientWait handle;

  @BeforeEach
  void start() throws IOException {
    server =
        new GatedServer(directory, List.of(new WaitModule()), "http-port", "" + TestPorts.free());
  }

  @AfterEach
  void stop() throws IOException {
    isReleased = true;
    server.close();
  }

  private List<Kind> kinds() {
    List<Kind> kinds = new ArrayList<>();
    for (Reason reason : Reason.values()) {
      kinds.add(
          new Kind("" + reason, reason, () -> this::release, "WAIT.FOR", "todo", "" + reason));
    }
    Obstacle pause =
        () -> {
          server.run("CLIENT PAUSE 1000000 WRITE");
          return () -> server.run("CLIENT UNPAUSE");
        };
    Obstacle emptyList =
        () -> {
          server.run("DEL todo");
          return () -> server.run("RPUSH todo x");
        };
    Obstacle shard = () -> server.holdShard("todo")::open;
    String script = "while false do end redis.call('wait.hold', KEYS[1])";
    kinds.add(new Kind("paused write", Reason.PAUSE, pause, "DEL", "todo"));
    kinds.add(new Kind("BLPOP", Reason.BLOCKED, emptyList, "BLPOP", "todo", "0"));
    kinds.add(new Kind("locked write", Reason.LOCK, shard, "DEL", "todo"));
    kinds.add(
        new Kind(
            "long script", Reason.OFFLOADED, () -> this::release, "EVAL", script, "1", "todo"));
    kinds.add(new Kind("long query", Reason.QUERY, () -> this::release, "WAIT.QUERY", "todo"));
    kinds.add(new Kind("long write", Reason.OFFLOADED, () -> this::release, "WAIT.WRITE", "todo"));
    return kinds;
  }

  @TestFactory
  Stream<DynamicTest> clientLeaves() {
    List<DynamicTest> cases = new ArrayList<>();
    for (Kind kind : kinds()) {
      for (Port port : Port.values()) {
        for (Way way : port.ways) {
          cases.add(named(kind.name + ", " + port + ", " + way, () -> leave(kind, port, way)));
        }
      }
    }
    return cases.stream();
  }

  @TestFactory
  Stream<DynamicTest> clientStays() {
    return kinds().stream()
        .flatMap(
            kind ->
                Stream.of(Port.values())
                    .map(port -> named(kind.name + ", " + port, () -> stay(kind, port))));
  }

  private void leave(Kind kind, Port port, Way way) throws Exception {
    Step release = prepare(kind);
    try (WaitingCaller caller = call(kind, port)) {
      Session session = awaitWaiter(kind.command[0], kind.reason);
      ClientWait first = requireNonNull(session.currentWait());
      Outcome outcome = way.isClose() ? Outcome.NONE_RUNS : outcome(kind.reason);
      // A write that a thread has begun completes even if the server closes its client.
      boolean isRunning = kind.reason == Reason.OFFLOADED && !kind.isBare();
      eventually(() -> assertThat(hasBegun || !isRunning).isTrue());

      caller.leave(way, () -> server.run("CLIENT KILL ID " + session.id()));

      if (outcome == Outcome.ALL_RUN || isRunning) {
        eventually(() -> assertThat(session.departure()).isNotNull());
      } else if (way == Way.INTERRUPT) {
        eventually(() -> assertThat(caller.isDone()).isTrue());
      } else {
        eventually(
            () -> assertThat(session.isClosing() || session.currentWait() != first).isTrue());
        server.awaitLoop();
      }
      // A departure takes effect once the wait has begun, which may be later on another port's
      // loop.
      int cancelled = !kind.isBare() || outcome == Outcome.ALL_RUN ? 0 : 1;
      eventually(() -> assertThat(cancellations).hasValue(cancelled));
      release.run();

      // The client's next wait is cancelled as it begins, which closes the client.
      eventually(
          () -> assertThat(way == Way.INTERRUPT ? caller.isDone() : isGone(session)).isTrue());
      eventually(() -> assertThat(server.isIdle()).isTrue());
      assertThat(exists("todo")).as("not run").isEqualTo(outcome != Outcome.ALL_RUN && !isRunning);
      // An interrupted thread goes on, but gives up its next call too if the server is paused.
      boolean goesOn =
          way == Way.INTERRUPT
              ? kind.isBare() || kind.reason != Reason.PAUSE
              : outcome != Outcome.NONE_RUNS;
      assertThat(exists("later")).as("the later command has run").isEqualTo(goesOn);
      assertThat(cancellations).hasValue(cancelled);
      server.run("RPUSH jobs a");
      assertThat(exists("jobs")).as("the element is still there").isTrue();
      assertThat(server.run("INFO clients")).contains("blocked_clients:0\r\n");
    } finally {
      release.run();
    }
  }

  private void stay(Kind kind, Port port) throws Exception {
    Step release = prepare(kind);
    try (WaitingCaller caller = call(kind, port)) {
      ClientWait first = requireNonNull(awaitWaiter(kind.command[0], kind.reason).currentWait());
      release.run();
      eventually(() -> assertThat(exists("later")).isTrue());
      Session session = awaitWaiter("BLPOP", Reason.BLOCKED);
      ClientWait second = session.currentWait();
      assertThat(exists("todo")).isFalse();

      release.run();
      first.reply(OwnedBytes.wrap(Bytes.of("+stale\r\n")), ReplyBarrier.NONE);
      first.finish(OwnedBytes.wrap(Bytes.of("+stale\r\n")));
      first.resume();
      server.awaitLoop();

      assertThat(session.currentWait()).isSameAs(second);
      server.run("RPUSH jobs element");
      assertThat(caller.readUntil("element")).doesNotContain("stale");
      assertThat(cancellations).hasValue(0);
    } finally {
      release.run();
    }
  }

  private Step prepare(Kind kind) throws Exception {
    server.disconnectClients();
    eventually(() -> assertThat(server.context().sessions().size()).isOne());
    server.run("FLUSHALL");
    server.run("SET todo 1");
    hasBegun = false;
    isReleased = false;
    handle = null;
    cancellations.set(0);
    return kind.obstacle.raise();
  }

  private WaitingCaller call(Kind kind, Port port) throws IOException {
    String[][] commands = {kind.command, {"INCR", "later"}, {"BLPOP", "jobs", "0"}};
    int number = port == Port.MODULE ? modulePort : server.hydrion.port();
    return new WaitingCaller(server.hydrion, number, port, commands);
  }

  private Session awaitWaiter(String command, Reason reason) {
    List<Session> found = new ArrayList<>();
    eventually(
        () -> {
          server.context().sessions().all().stream()
              .filter(session -> session.awaits(reason))
              .forEach(found::add);
          assertThat(found).as("the caller of %s waits", command).hasSize(1);
        });
    return found.getFirst();
  }

  private boolean isGone(Session session) {
    return server.context().sessions().find(session.id()) == null;
  }

  private boolean exists(String key) throws IOException {
    return server.run("EXISTS " + key).equals("1");
  }

  /** Ends the wait in one of {@link WaitModule}'s commands. */
  private void release() throws IOException {
    boolean isFirst = !isReleased;
    isReleased = true;
    ClientWait wait = handle;
    if (wait != null && wait.repeatsCommand()) {
      wait.resume();
    } else if (wait != null) {
      if (isFirst && cancellations.get() == 0) {
        server.run("DEL todo");
      }
      wait.finish(OwnedBytes.wrap(Bytes.of("+OK\r\n")));
    }
  }

  /** Adds commands that wait until {@link #release}, and a port like PostgreSQL's. */
  private final class WaitModule implements ServerModule {
    @Override
    public String name() {
      return "wait";
    }

    @Override
    public void load(ModuleContext context) {
      context.addPort(new ModulePort("test", modulePort, WaitingCaller::serve));
      context.addCommands(
          List.of(
              row("WAIT.FOR", CommandFlags.WRITE).run(this::waitFor),
              row("WAIT.HOLD", CommandFlags.WRITE).run(this::hold),
              row("WAIT.WRITE", CommandFlags.WRITE).run(this::write),
              row("WAIT.QUERY", CommandFlags.WRITE)
                  .run((request, out) -> query(context.queries(), request))));
    }

    private static CommandDefinition.Builder row(String name, int flags) {
      return CommandDefinition.row(name, -2, "wait", "1.0.0", flags, "key [reason]")
          .keys(1, 1, 1, "RW UPDATE")
          .complexity("O(1)")
          .summary("Waits, and then deletes a key.");
    }

    private static void delete(Request request, RespWriter out) {
      request.db().delete(request.writeKey(1), "del");
      out.ok();
    }

    private void waitFor(Request request, RespWriter out) {
      if (isReleased) {
        delete(request, out);
      } else {
        handle = request.session().suspend(Reason.valueOf(request.text(2)), this::cancel);
      }
    }

    private void cancel() {
      cancellations.incrementAndGet();
      ClientWait wait = requireNonNull(handle);
      if (!wait.repeatsCommand()) {
        wait.finish(OwnedBytes.wrap(Bytes.of("-ERR cancelled\r\n")));
      }
    }

    private void awaitRelease(Runnable check) {
      hasBegun = true;
      while (!isReleased) {
        check.run();
        LockSupport.parkNanos(100_000);
      }
    }

    private void hold(Request request, RespWriter out) {
      awaitRelease(() -> {});
      delete(request, out);
    }

    private void write(Request request, RespWriter out) {
      request.suspension().awaitToWrite(() -> awaitRelease(() -> {}), WaitModule::delete, () -> {});
    }

    private void query(QueryRunner queries, Request request) {
      queries.await(
          request,
          queries.newBudget(),
          QueryRunner.Mode.SERIAL,
          query -> {
            awaitRelease(query.budget()::check);
            query.budget().check();
            return true;
          },
          (again, reply, result) -> delete(again, reply),
          () -> {});
    }
  }
}
