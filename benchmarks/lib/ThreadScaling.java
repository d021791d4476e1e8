import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.hydrion.config.Config;
import io.hydrion.engine.Server;
import io.hydrion.execution.Worker;
import io.hydrion.execution.dispatch.InputBatch;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.ClientWait;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.persistence.log.LogFailure;
import io.hydrion.persistence.log.LogWaiter;
import io.hydrion.protocol.RespWriter;
import io.hydrion.util.io.FileDisk;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.management.CompilationMXBean;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;

/**
 * Measures one case of {@code benchmarks/threads}: it compares threads that share one server with
 * the same number of threads that each have their own. The threads call the dispatcher directly,
 * because a load generator would need cores of its own.
 *
 * <p>Arguments: threads, rounds, milliseconds of a measurement, and then the steps of the case (see
 * {@link #prepare}). For each round it prints the commands per second of one thread, of the threads
 * in one server, and of the threads in separate servers, and then the core-to-core latency in
 * nanoseconds.
 */
public final class ThreadScaling {
  private static final int PIPELINE = 16;
  private static final int PIPELINES_PER_CYCLE = 16;
  private static final int SINGLES_PER_CYCLE = 64;
  private static final int SERIES = 256;
  private static final int TURNS_PER_SERIES = 200;

  /**
   * The size of the commands that each thread sends in a loop. It is large enough that a full cache
   * has evicted a key before the thread uses that key again.
   */
  private static final long BYTES_PER_THREAD = 96 << 20;

  private static final int COMMANDS_MAX = 1 << 20;

  /** In a command, {@code <1000>} stands for a random number below 1000. */
  private static final Pattern NUMBER = Pattern.compile("<(\\d+)>");

  public static void main(String[] args) throws Exception {
    System.setProperty("hydrion.nativeMemory", "true");
    int threads = Integer.parseInt(args[0]);
    int millis = Integer.parseInt(args[2]);
    List<String> steps = List.of(args).subList(3, args.length);
    List<Client> together = new ArrayList<>();
    List<Client> apart = new ArrayList<>();
    try (ExecutorService pool = Executors.newFixedThreadPool(threads)) {
      for (int i = 0; i < threads; i++) {
        apart.add(new Client(prepare(threads, steps), i, steps));
        together.add(new Client(apart.getFirst().server, i, steps));
      }
      warmUp(pool, List.of(together.subList(0, 1), together, apart));
      for (int round = Integer.parseInt(args[1]); round > 0; round--) {
        long one = measure(pool, together.subList(0, 1), millis);
        long shared = measure(pool, together, millis);
        long latency = coreToCoreNanos(pool);
        long separate = measure(pool, apart, millis);
        System.out.println("rates " + one + " " + shared + " " + separate + " " + latency);
      }
    } finally {
      apart.forEach(client -> client.server.close());
    }
  }

  /**
   * Warms up until the JIT compiler is nearly idle, because compilation would take a core away from
   * the measurement.
   */
  private static void warmUp(ExecutorService pool, List<List<Client>> groups) throws Exception {
    CompilationMXBean compiler = ManagementFactory.getCompilationMXBean();
    long compiledMillis = Long.MAX_VALUE;
    for (int i = 0; i < 12 && compiledMillis > 150; i++) {
      long before = compiler.getTotalCompilationTime();
      for (List<Client> group : groups) {
        measure(pool, group, group.size() == 1 ? 1000 : 150);
      }
      coreToCoreNanos(pool);
      compiledMillis = compiler.getTotalCompilationTime() - before;
    }
  }

  private static List<String> values(List<String> steps, String kind) {
    return steps.stream()
        .filter(step -> step.startsWith(kind + "="))
        .map(step -> step.substring(kind.length() + 1))
        .toList();
  }

  /**
   * Starts a server. The steps are {@code config=LINE}, {@code setup=COMMAND}, {@code keys=COUNT}
   * and {@code replica}; {@code run=COMMAND} is what the threads send, and {@code single} makes
   * each command a read of its own, as if from a different client. Tabs separate arguments.
   */
  private static Server prepare(int threads, List<String> steps) throws IOException {
    Config.Builder config = Config.builder().port(0).line("io-threads " + threads);
    values(steps, "config").forEach(config.line("save \"\"")::line);
    Server server =
        Server.start(config.build(), Clock.system(), new SplittableRandom(1), new FileDisk(), null);
    Client admin = new Client(server, -1, List.of());
    values(steps, "setup").forEach(admin::call);
    for (String count : values(steps, "keys")) {
      for (int key = Integer.parseInt(count) - 1; key >= 0; key--) {
        admin.call("SET\tk:" + key + "\t" + "v".repeat(64));
      }
    }
    if (steps.contains("replica")) {
      attachReplica(server);
    }
    return server;
  }

  /**
   * Attaches a fake replica that discards the replication stream. A real replica would apply it on
   * another machine.
   */
  private static void attachReplica(Server server) throws IOException {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.port());
    socket.getOutputStream().write("SYNC\r\n".getBytes(ISO_8859_1));
    Callable<Long> receive =
        () -> socket.getInputStream().transferTo(OutputStream.nullOutputStream());
    Executors.newSingleThreadExecutor(Thread.ofPlatform().daemon().factory()).submit(receive);
  }

  private static long measure(ExecutorService pool, List<Client> clients, int millis)
      throws Exception {
    long began = System.nanoTime();
    List<Future<Long>> counts = new ArrayList<>();
    for (Client client : clients) {
      counts.add(pool.submit(() -> client.sendUntil(began + millis * 1_000_000L)));
    }
    long commands = 0;
    for (Future<Long> count : counts) {
      commands += count.get();
    }
    return Math.round(commands * 1e9 / (System.nanoTime() - began));
  }

  /**
   * Measures how long a cache line takes from one core to another: two threads increment a counter
   * in turns. The host of a virtual machine can change this at any time by moving the cores.
   */
  private static long coreToCoreNanos(ExecutorService pool) throws Exception {
    AtomicLong turn = new AtomicLong();
    long deadlineNanos = System.nanoTime() + 100_000_000;
    Future<?> other = pool.submit(() -> takeTurns(turn, 1, deadlineNanos));
    long nanos = pool.submit(() -> takeTurns(turn, 0, deadlineNanos)).get();
    other.get();
    return nanos;
  }

  /**
   * Returns the nanoseconds of a turn in the median series. The deadline ends the measurement if
   * the two threads have to share one core.
   */
  private static long takeTurns(AtomicLong turn, long next, long deadlineNanos) {
    long[] nanos = new long[SERIES];
    int count = 0;
    do {
      long began = System.nanoTime();
      for (long end = next + TURNS_PER_SERIES; next < end; next += 2) {
        for (int spins = 1; turn.get() < next; spins++) {
          if (spins % 4096 == 0 && System.nanoTime() > deadlineNanos) {
            break;
          }
        }
        turn.setRelease(next + 1);
      }
      nanos[count++] = System.nanoTime() - began;
    } while (count < SERIES && System.nanoTime() < deadlineNanos);
    Arrays.sort(nanos, 0, count);
    return nanos[count / 2] / TURNS_PER_SERIES;
  }

  private static void encode(String command, RespWriter to) {
    String[] words = command.split("\t");
    to.array(words.length);
    for (String word : words) {
      to.bulk(word.getBytes(ISO_8859_1));
    }
  }

  /** A simulated client that runs commands as an event loop would, but without a socket. */
  private static final class Client implements ClientOutput, LogWaiter, InputBatch.Client {
    private final Semaphore resumed = new Semaphore(0);
    final Server server;
    private final Worker worker;
    private final Session session;
    private final List<byte[]> pipelines = new ArrayList<>();
    private final InputBatch batch;
    private final int depth;
    private int sent;

    Client(Server server, int number, List<String> steps) {
      List<String> commands = values(steps, "run");
      depth = steps.contains("single") ? 1 : PIPELINE;
      this.server = server;
      worker = server.engine().backend().newWorker();
      batch = new InputBatch(worker);
      session = new Session(100 + number, this, new SessionAddresses("-:0", "-:0", true, false), 0);
      session.auth().setAuthenticated(true);
      SplittableRandom random = new SplittableRandom(number);
      long bytes = 0;
      while (!commands.isEmpty()
          && bytes < BYTES_PER_THREAD
          && pipelines.size() * depth < COMMANDS_MAX) {
        RespWriter pipeline = new RespWriter();
        for (int i = 0; i < depth; i++) {
          encode(
              NUMBER
                  .matcher(commands.get(random.nextInt(commands.size())))
                  .replaceAll(bound -> "" + random.nextInt(Integer.parseInt(bound.group(1)))),
              pipeline);
        }
        pipelines.add(pipeline.toBytes());
        bytes += pipeline.length();
      }
    }

    void call(String command) {
      RespWriter request = new RespWriter();
      encode(command, request);
      runInput(request.bytes(), 0, request.length());
    }

    long sendUntil(long deadlineNanos) {
      int before = sent;
      while (System.nanoTime() < deadlineNanos) {
        for (int i = depth == 1 ? SINGLES_PER_CYCLE : PIPELINES_PER_CYCLE; i > 0; i--) {
          byte[] read = pipelines.get(sent++ % pipelines.size());
          int at = batch.add(this, 0, read.length);
          System.arraycopy(read, 0, batch.bytes(), at, read.length);
          if (batch.isFull() || i == 1) {
            batch.run();
          }
        }
        long position = worker.takeBarrier().logPosition();
        if (!server.engine().backend().durability().isAcknowledged(position)) {
          server.engine().backend().durability().whenAcknowledged(position, this);
        }
      }
      return (long) (sent - before) * depth;
    }

    @Override
    public void runInput(byte[] bytes, int from, int to) {
      RespWriter out = worker.out();
      for (int at = from; at < to; ) {
        at = server.engine().backend().dispatcher().process(session, worker, bytes, at, to);
        if (session.awaits(ClientWait.Reason.LOCK)) {
          resumed.acquireUninterruptibly();
          session.resume(0);
        }
        if (!session.isRunnable() || (out.length() > 0 && out.bytes()[0] == '-')) {
          throw new IllegalStateException(
              "unexpected: " + new String(out.bytes(), 0, out.length(), ISO_8859_1));
        }
        out.clear();
      }
    }

    @Override
    public void send(byte[] bytes) {}

    @Override
    public void close(boolean gently) {}

    @Override
    public void resume() {
      resumed.release();
    }

    @Override
    public long pendingBytes() {
      return 0;
    }

    @Override
    public void execute(Runnable task) {
      task.run();
    }

    @Override
    public void reached(long position) {}

    @Override
    public void failed(long position, LogFailure why) {
      throw new IllegalStateException(why.text());
    }
  }
}
