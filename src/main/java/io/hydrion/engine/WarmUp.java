package io.hydrion.engine;

import io.hydrion.config.Config;
import io.hydrion.config.Directive;
import io.hydrion.config.Directives;
import io.hydrion.config.Settings;
import io.hydrion.execution.ServerContext;
import io.hydrion.memory.NativeMemory;
import io.hydrion.util.Uninterruptibles;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the JIT compiler compile the code for commands, connections, the append log and snapshots
 * before clients have to wait for that. It sends {@link WarmUpTraffic} to a throw-away server in
 * this process, which has a temporary directory, a loopback port and a random password.
 * Thread-safe.
 */
final class WarmUp implements AutoCloseable {
  /*
   * With a single throw-away server, the compilers worked for 1.4 to 2.3 s during ten tests of
   * redis-benchmark, instead of 0.3 s. Three times as many connections took a third more CPU, and
   * the compilers still worked beside the first real ones.
   */

  private static final Logger LOG = LoggerFactory.getLogger(WarmUp.class);

  /**
   * The number of warm-up rounds, enough for the optimizing JIT compiler to treat each command as
   * hot.
   */
  static final int ROUNDS = 80;

  private static final int ROUNDS_PER_SNAPSHOT = 12;

  /**
   * The pause that lets the JIT compiler catch up. With a long compile queue, it skips profiling
   * and produces worse code.
   */
  private static final long REST_MILLIS = 20;

  /** The warm-up pauses while real clients send more than this many commands per period. */
  private static final long BUSY_COMMANDS = 25;

  private static final long PERIOD_MILLIS = 250;

  /**
   * The warm-up gives up after this long. By then, real traffic has warmed up a busy server anyway.
   */
  private static final long TIMEOUT_MILLIS = 30_000;

  /** The warm-up runs only while the real server has at least this much memory free for data. */
  private static final long FREE_BYTES_MIN = 96 << 20;

  /** The settings copied to the warm-up server, because they determine which code paths run. */
  private static final List<Directive<?>> COPIED =
      List.of(
          Directives.TRANSPORT,
          Directives.APPENDONLY,
          Directives.APPENDFSYNC,
          Directives.LOG_FORMAT,
          Directives.MAXMEMORY_POLICY);

  /** Marks the threads of the warm-up server, which inherit this value. */
  private static final InheritableThreadLocal<@Nullable WarmUp> CURRENT =
      new InheritableThreadLocal<>();

  private final ServerContext real;
  private final Thread thread =
      Thread.ofPlatform().daemon().name("hydrion-warm-up").unstarted(this::run);
  private final CountDownLatch stopped = new CountDownLatch(1);
  private final long delayMillis;
  private final int rounds;
  private final Path temporary;
  private volatile int roundsDone;
  private long endMillis;
  private volatile boolean isRunning;
  private long seenCommands;
  private long seenMillis;

  private WarmUp(ServerContext real, Path temporary, long delayMillis, int rounds) {
    this.temporary = temporary;
    this.rounds = rounds;
    this.real = real;
    this.delayMillis = delayMillis;
  }

  /**
   * Starts the warm-up after a delay, on its own thread, in a new directory under {@code
   * temporary}.
   */
  static WarmUp start(ServerContext real, Path temporary, long delayMillis, int rounds) {
    WarmUp warmUp = new WarmUp(real, temporary, delayMillis, rounds);
    warmUp.thread.start();
    return warmUp;
  }

  /**
   * Whether the calling thread belongs to the warm-up server, whose activity must stay invisible,
   * e.g. in the server log.
   */
  static boolean ownsCurrentThread() {
    WarmUp warmUp = CURRENT.get();
    return warmUp != null && warmUp.isRunning;
  }

  private void run() {
    try {
      endMillis = real.clock().monotonicMillis() + delayMillis + TIMEOUT_MILLIS;
      if (rest(delayMillis) && awaitIdle()) {
        Path directory = Files.createTempDirectory(temporary, "hydrion-warm-up");
        try {
          CURRENT.set(this);
          isRunning = true;
          for (int last : List.of(0, 1, 4, rounds)) {
            if (awaitIdle()) {
              serve(Files.createTempDirectory(directory, null), Math.min(last, rounds));
            }
          }
        } finally {
          isRunning = false;
          FileDisk.deleteTemporary(directory);
        }
      }
    } catch (IOException | RuntimeException e) {
      LOG.debug("The warm-up has ended early", e);
    }
  }

  /**
   * Runs the warm-up rounds up to {@code lastRound} on a new server. The first servers are
   * short-lived, so that the JIT profiles also cover branches that only new threads and empty
   * shards take. The one without rounds runs before the JIT compiler collects profiles, so the
   * features that it uses do not shape the code for common commands.
   */
  private void serve(Path directory, int lastRound) throws IOException {
    String password = UUID.randomUUID().toString();
    Server server =
        Server.start(
            config(real.settings(), directory, password),
            List.of(),
            Clock.system(),
            Server.randomGenerator(),
            new FileDisk(),
            null,
            NativeMemory.open());
    try (server;
        WarmUpTraffic traffic = new WarmUpTraffic(server.port(), password)) {
      if (lastRound == 0) {
        traffic.sendFirstUse();
      }
      for (int round = roundsDone + 1; round <= lastRound && rest(REST_MILLIS); round++) {
        for (int step = 0; step < traffic.steps(); step++) {
          if (!awaitIdle()) {
            return;
          }
          traffic.step(step);
        }
        traffic.call(
            "MULTI",
            "INCR counter:###",
            "EXPIRE counter:### 100",
            "EXEC",
            "DEL stream",
            "LTRIM list 0 2000");
        if (round % ROUNDS_PER_SNAPSHOT == 0) { // also exercises writes during a snapshot
          traffic.call("BGSAVE SCHEDULE");
        }
        roundsDone = round;
      }
    } finally {
      server.engine().context.keyspace().slabs().discardAll();
    }
  }

  static Config config(Settings settings, Path directory, String password) {
    Config.Builder config = Config.builder().port(0).dir(directory);
    COPIED.forEach(directive -> config.set(directive.name(), settings.text(directive)));
    return config
        .bind(InetAddress.getLoopbackAddress().getHostAddress())
        .set("requirepass", password)
        .set("io-threads", Integer.toString(Math.min(settings.ioThreads(), 2)))
        .set("auto-aof-rewrite-min-size", "4mb")
        .build();
  }

  /** Waits while the real server is busy; false when the warm-up is to end. */
  private boolean awaitIdle() {
    while (stopped.getCount() > 0 && hasMemory() && real.clock().monotonicMillis() < endMillis) {
      if (!isBusy()) {
        return true;
      }
      rest(PERIOD_MILLIS);
    }
    return false;
  }

  /**
   * Whether real clients have sent many commands in the current measuring period. If so, starts a
   * new period.
   */
  boolean isBusy() {
    long commands = real.telemetry().counters().sinceStart(stats -> stats.commands);
    long now = real.clock().monotonicMillis();
    boolean isBusy = commands - seenCommands > BUSY_COMMANDS;
    if (isBusy || now - seenMillis >= PERIOD_MILLIS) {
      seenCommands = commands;
      seenMillis = now;
    }
    return isBusy;
  }

  int roundsDone() {
    return roundsDone;
  }

  private boolean hasMemory() {
    return real.budget().capacity() - real.budget().used() >= FREE_BYTES_MIN;
  }

  /** Sleeps for the given time. Returns false if the warm-up has been stopped. */
  private boolean rest(long millis) {
    try {
      return !stopped.await(millis, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      stopped.countDown();
      return false;
    }
  }

  /** Waits for the warm-up to finish. */
  void join() {
    Uninterruptibles.run(thread::join);
  }

  /** Stops the warm-up, and waits until its files are deleted. */
  @Override
  public void close() {
    stopped.countDown();
    join();
  }
}
