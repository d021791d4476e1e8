package io.hydrion.execution;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.Hydrion;
import io.hydrion.TestServers;
import io.hydrion.engine.EngineParts;
import io.hydrion.engine.Modules;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.testing.KeptServers;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.SimulatedDisk;
import io.hydrion.testing.TestSocket;
import io.hydrion.util.Bytes;
import io.hydrion.util.Scheduler;
import io.hydrion.util.Slots;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.awaitility.core.ThrowingRunnable;

/**
 * A server whose scripts and disk can be stopped at a {@link Gate}. Unless a test gives other
 * settings, it has one event loop and 16 shards with a lock each, and it never becomes BUSY. Its
 * clock stands still.
 */
final class GatedServer implements AutoCloseable {
  /** Lua code that waits at the script gate. It is a loop, so that it runs on its own thread. */
  static final String WAIT = " while redis.pcall('gate.pass') == 0 do end ";

  /** Lua code that ends at once, but makes its script count as one with a loop. */
  static final String LOOP = " while false do end ";

  private static final int SHARDS = 16;
  private static final String[] SETTINGS = {
    "io-threads",
    "1",
    "shards-max",
    "" + SHARDS,
    "shards",
    "" + SHARDS,
    "busy-reply-threshold",
    "1000000000"
  };

  final ManualClock clock = new ManualClock();
  final SimulatedDisk disk = new SimulatedDisk(new Random(1));
  final Hydrion hydrion;

  /** A connection of the default user, for preparing and inspecting the server. */
  TestSocket control;

  private final List<TestSocket> clients = new ArrayList<>();
  private volatile Gate scriptGate = new Gate();
  private volatile Gate diskGate = new Gate();

  /** Starts a server with further directives, given as alternating names and values. */
  GatedServer(Path directory, String... settings) throws IOException {
    this(directory, List.of(), settings);
  }

  /** Starts a server with further modules and directives. */
  GatedServer(Path directory, List<ServerModule> modules, String... settings) throws IOException {
    openGates();
    disk.beforeSync(() -> diskGate.pass());
    hydrion =
        TestServers.start(
            KeptServers.config(directory, SETTINGS, settings),
            Stream.of(Modules.ALL, modules, List.<ServerModule>of(new GateModule()))
                .flatMap(List::stream)
                .toList(),
            clock,
            disk);
    control = new TestSocket(hydrion.port());
    control.call("PING");
  }

  /**
   * Adds two commands that stop at the script gate. GATE.PASS stops while it runs. GATE.WRITE is a
   * write command that stops before it runs, when the keys of a restricted user are checked. A
   * third one, GATE.EXISTS, stops at the disk gate in its background work.
   */
  private final class GateModule implements ServerModule {
    @Override
    public String name() {
      return "gate";
    }

    @Override
    public void load(ModuleContext context) {
      context.addCommands(
          List.of(
              CommandDefinition.row(
                      "GATE.PASS", 1, "gate", "1.0.0", CommandFlags.FAST | CommandFlags.STALE)
                  .complexity("O(1)")
                  .summary("Waits until the gate is open.")
                  .run(
                      (request, out) -> {
                        scriptGate.pass();
                        out.integer(1);
                      }),
              CommandDefinition.row("GATE.EXISTS", 2, "gate", "1.0.0", CommandFlags.READONLY, "key")
                  .keys(1, 1, 1, "RO")
                  .complexity("O(1)")
                  .summary("Looks up a key once the gate is open.")
                  .run(
                      (request, out) ->
                          request
                              .suspension()
                              .await(
                                  diskGate::pass,
                                  (again, reply) ->
                                      reply.integer(again.readKey(1).exists() ? 1 : 0))),
              CommandDefinition.row("GATE.WRITE", 2, "gate", "1.0.0", CommandFlags.WRITE, "key")
                  .keys(1, 1, 1, "RW UPDATE")
                  .keysBy(
                      (arguments, keys) -> {
                        scriptGate.pass();
                        keys.key(1, "RW UPDATE");
                        return true;
                      })
                  .complexity("O(1)")
                  .summary("Deletes a key once the gate is open.")
                  .run(
                      (request, out) -> {
                        request.db().delete(request.writeKey(1), "del");
                        out.integer(1);
                      })));
    }
  }

  /** Makes scripts stop at {@link #WAIT} from now on. */
  Gate closeScriptGate() {
    scriptGate = new Gate();
    return scriptGate;
  }

  /** Makes each sync of a file wait from now on. */
  Gate closeDiskGate() {
    diskGate = new Gate();
    return diskGate;
  }

  /**
   * Keeps a sync of the log from ending until the returned gate is opened. The write that causes
   * the sync comes from a thread of its own, because an event loop may sync a fast disk itself.
   */
  Gate stallLog() throws InterruptedException {
    Gate gate = closeDiskGate();
    Thread.ofPlatform().daemon().start(() -> hydrion.store().set(Bytes.of("stall"), Bytes.of("1")));
    gate.awaitReached();
    return gate;
  }

  void openGates() {
    scriptGate.open();
    diskGate.open();
  }

  /** Starts a script that holds the shard of a key until the returned gate is opened. */
  Gate holdShard(String key) throws IOException, InterruptedException {
    Gate gate = closeScriptGate();
    connect().send(new String[] {"EVAL", WAIT, "1", key});
    gate.awaitReached();
    return gate;
  }

  /** Opens a connection, and waits until the server has accepted it. */
  TestSocket connect() throws IOException {
    TestSocket client = new TestSocket(hydrion.port());
    clients.add(client);
    client.call("PING");
    return client;
  }

  /** Connects, and sends commands without waiting for their replies. */
  TestSocket send(String... commands) throws IOException {
    TestSocket client = connect();
    client.send(words(commands));
    return client;
  }

  /** Splits each command at its spaces. */
  static String[][] words(String... commands) {
    return Stream.of(commands).map(each -> each.split(" ")).toArray(String[][]::new);
  }

  /** Runs a command on the control connection, and returns its reply as a string. */
  String run(String command) throws IOException {
    return String.valueOf(control.call(command.split(" ")));
  }

  /** Returns once the only event loop has read everything that clients have sent so far. */
  void awaitLoop() throws IOException {
    awaitLoop(control);
  }

  /**
   * Returns once the event loop of a client has read everything that others have sent so far. It
   * sends an unknown command, because that is answered even during a pause.
   */
  static void awaitLoop(TestSocket client) throws IOException {
    for (int i = 0; i < 2; i++) {
      assertThat(String.valueOf(client.call("UNKNOWN"))).startsWith("-ERR unknown command");
    }
  }

  /** Returns once the watchdog of scripts, which runs every 20 ms, has seen the current time. */
  void awaitWatchdog() {
    CompletableFuture<Void> done = new CompletableFuture<>();
    Scheduler timers = TestServers.engine(hydrion).context().timers();
    // The second timer is due after the watchdog's next run, on the same thread.
    timers.after(0, () -> timers.after(21, () -> done.complete(null)));
    done.join();
  }

  /** Waits until an assertion holds. */
  static void eventually(ThrowingRunnable assertion) {
    await()
        .dontCatchUncaughtExceptions()
        .pollInSameThread()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(1))
        .untilAsserted(assertion);
  }

  /** Returns one key of each shard, in the order of the shards. */
  List<String> keyOfEachShard() {
    Map<Integer, String> keys = new TreeMap<>();
    for (int i = 0; keys.size() < SHARDS; i++) {
      byte[] key = Bytes.of("key" + i);
      int slot = Slots.of(key, 0, key.length);
      keys.putIfAbsent(context().keyspace().shardOfSlot(slot).index(), Bytes.string(key));
    }
    return List.copyOf(keys.values());
  }

  /** Whether no other thread than the event loop has a command to run. */
  boolean isIdle() {
    CommandExecutor executor = EngineParts.executor(TestServers.engine(hydrion));
    return !executor.hasLongCommands() && executor.background().size() == 0;
  }

  ServerContext context() {
    return TestServers.engine(hydrion).context();
  }

  /** Replaces the control connection with a new one. */
  void renewControl() throws IOException {
    control.close();
    control = new TestSocket(hydrion.port());
  }

  /** Closes all connections except the control connection. */
  void disconnectClients() throws IOException {
    for (TestSocket client : clients) {
      client.close();
    }
    clients.clear();
  }

  @Override
  public void close() throws IOException {
    openGates();
    disconnectClients();
    control.close();
    hydrion.close();
  }
}
