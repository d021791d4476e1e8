package io.hydrion.execution;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.Commands;
import io.hydrion.engine.Engine;
import io.hydrion.engine.EngineParts;
import io.hydrion.execution.dispatch.DirectAccess;
import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.ClientOutput;
import io.hydrion.execution.session.Session;
import io.hydrion.execution.session.SessionAddresses;
import io.hydrion.persistence.log.Journal;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.store.Keyspace;
import io.hydrion.testing.TestClient;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import io.hydrion.util.Slots;
import io.hydrion.util.time.Clock;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the guarantees that hold for every command, however it is invoked. */
@Timeout(60)
class CommandExecutorTest {
  private static final int ACCOUNTS = 12;
  private static final int TRANSFERS = 3000;

  private final CountDownLatch held = new CountDownLatch(1);
  private final CountDownLatch letGo = new CountDownLatch(1);
  private final Settings settings = new Settings(Config.defaults());
  private final Engine engine =
      new Engine(settings, this::commands, Map.of(), Clock.system(), new SplittableRandom(1));
  private final TestClient client = new TestClient(engine);

  @AfterEach
  void stop() {
    letGo.countDown();
    engine.close();
  }

  private List<CommandDefinition> commands(Engine parts) {
    List<CommandDefinition> all = new ArrayList<>(Commands.all(parts));
    all.add(
        CommandDefinition.row(
                "TTRANSFER",
                4,
                "string",
                "1.0.0",
                CommandFlags.WRITE | CommandFlags.UNDECLARED_KEYS)
            .syntax("from to amount")
            .keys(1, 1, 1, "RW UPDATE")
            .summary("Moves an amount to a key that is not declared.")
            .run((request, out) -> transfer(parts, request, out)));
    all.add(
        CommandDefinition.row("THOLD", 2, "string", "1.0.0", CommandFlags.WRITE)
            .syntax("key")
            .keys(1, 1, 1, "RW UPDATE")
            .summary("Keeps the lock of a key until the test lets it go.")
            .run(this::hold));
    return all;
  }

  private void hold(Request request, RespWriter out) {
    held.countDown();
    try {
      assertThat(letGo.await(50, TimeUnit.SECONDS)).isTrue();
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
    out.ok();
  }

  /** A test command that runs two nested commands, the second on a key that may be in any shard. */
  private static void transfer(Engine parts, Request request, RespWriter out) {
    String amount = request.text(3);
    Request nested = request.worker().beginNested();
    try {
      RespWriter replies = new RespWriter();
      run(parts, request, nested, "DECRBY", request.text(1), amount, replies);
      run(parts, request, nested, "INCRBY", request.text(2), amount, replies);
      out.ok();
    } finally {
      request.worker().endNested();
    }
  }

  private static void run(
      Engine parts,
      Request outer,
      Request nested,
      String name,
      String key,
      String amount,
      RespWriter replies) {
    CommandSpec command = Objects.requireNonNull(parts.context().commands().find(name));
    int[] offsets = {0, name.length(), name.length() + key.length()};
    int[] lengths = {name.length(), key.length(), amount.length()};
    byte[] bytes = Bytes.of(name + key + amount);
    nested.point(outer.session(), command, bytes, offsets, lengths, 0, lengths.length);
    EngineParts.executor(parts).runNested(outer.worker(), nested, replies);
  }

  private static String account(int i) {
    return "account:" + i;
  }

  private static long sum(Object balances) {
    return ((List<?>) balances).stream().mapToLong(each -> Long.parseLong((String) each)).sum();
  }

  /** Commands that lock all shards compete with each other, and with those that lock some. */
  @Test
  void lockingUndeclaredKeys_neverDeadlocks_andStaysAtomic() throws Exception {
    String[] all = new String[ACCOUNTS + 1];
    all[0] = "MGET";
    for (int i = 0; i < ACCOUNTS; i++) {
      all[i + 1] = account(i);
      client.call("SET", account(i), "1000");
    }
    long seed = TestSeed.get();
    AtomicBoolean isOver = new AtomicBoolean();
    try (ExecutorService threads = Executors.newFixedThreadPool(5)) {
      List<Future<?>> movers = new ArrayList<>();
      for (int t = 0; t < 3; t++) {
        SplittableRandom random = new SplittableRandom(seed + t);
        movers.add(threads.submit(() -> move(new TestClient(engine), random)));
      }
      Future<?> reader =
          threads.submit(
              () -> {
                TestClient other = new TestClient(engine);
                while (!isOver.get()) {
                  assertThat(sum(other.call(all))).isEqualTo(1000 * ACCOUNTS);
                  assertThat(other.call("MSETNX", account(0), "1", "new", "2")).isEqualTo(0L);
                  assertThat((Long) other.call("DBSIZE")).isEqualTo(ACCOUNTS);
                }
              });
      for (Future<?> mover : movers) {
        mover.get();
      }
      isOver.set(true);
      reader.get();
    }
    assertThat(sum(client.call(all))).as("seed %d", seed).isEqualTo(1000 * ACCOUNTS);
  }

  private static void move(TestClient by, SplittableRandom random) {
    for (int i = 0; i < TRANSFERS; i++) {
      String from = account(random.nextInt(ACCOUNTS));
      String to = account(random.nextInt(ACCOUNTS));
      if (random.nextInt(4) == 0) {
        by.pipeline(
            new String[] {"MULTI"},
            new String[] {"TTRANSFER", from, to, "1"},
            new String[] {"TTRANSFER", to, from, "2"},
            new String[] {"EXEC"});
      } else {
        assertThat(by.call("TTRANSFER", from, to, "3")).isEqualTo("OK");
      }
    }
  }

  @Test
  void nestedCommands_areOneJournalRecord() {
    List<String> records = new ArrayList<>();
    Journal journal = engine.context().journal();
    journal.add((a, off, len, offset) -> records.add(words(Bytes.copy(a, off, len))));
    client.call("TTRANSFER", "a", "b", "5");
    client.call("SELECT", "1");
    client.pipeline(
        new String[] {"MULTI"},
        new String[] {"TTRANSFER", "c", "d", "6"},
        new String[] {"SET", "e", "7"},
        new String[] {"GET", "e"},
        new String[] {"EXEC"});
    client.call("SET", "f", "8");
    client.call("GET", "f");
    assertThat(records)
        .containsExactly(
            "MULTI SELECT 0 DECRBY a 5 INCRBY b 5 EXEC",
            "MULTI SELECT 1 DECRBY c 6 INCRBY d 6 SET e 7 EXEC",
            "SET f 8");
  }

  /** All journal readers receive the same bytes, and the journal's offset equals their count. */
  @Test
  void journal_hasOneOrderForAllReaders_withoutAnAppendLog() throws Exception {
    Journal journal = engine.context().journal();
    StringBuilder first = new StringBuilder();
    StringBuilder second = new StringBuilder();
    List<Long> offsets = new ArrayList<>();
    Journal.Reader reader =
        (a, off, len, offset) -> {
          first.append(Bytes.string(a, off, len));
          offsets.add(offset);
        };
    journal.add(reader);
    journal.add((a, off, len, offset) -> second.append(Bytes.string(a, off, len)));
    try (ExecutorService threads = Executors.newFixedThreadPool(4)) {
      List<Future<?>> running = new ArrayList<>();
      for (int t = 0; t < 4; t++) {
        String key = "k" + t;
        running.add(
            threads.submit(
                () -> {
                  TestClient by = new TestClient(engine);
                  for (int i = 0; i < 500; i++) {
                    by.call("INCR", key);
                    by.call("MSET", "shared", key, key + "-", "x");
                  }
                }));
      }
      for (Future<?> each : running) {
        each.get();
      }
    }
    assertThat(first).isNotEmpty().hasToString(second.toString());
    assertThat(journal.offset()).isEqualTo(first.length());
    assertThat(offsets).isSorted().endsWith(journal.offset());
    journal.remove(reader);
    client.call("SET", "a", "1");
    assertThat(second.length()).isGreaterThan(first.length());
  }

  private static String words(byte[] commands) {
    RespReader reader = new RespReader(commands, commands.length);
    List<String> words = new ArrayList<>();
    while (reader.hasNext()) {
      for (Object word : (List<?>) reader.next()) {
        words.add(Bytes.string((byte[]) word));
      }
    }
    return String.join(" ", words);
  }

  @Test
  void keysThatAreHeldForLong_areAwaited_andOtherCommandsRun() throws Exception {
    TestClient holder = new TestClient(engine);
    CompletableFuture<Object> holding =
        CompletableFuture.supplyAsync(() -> holder.call("THOLD", "a"));
    assertThat(held.await(10, TimeUnit.SECONDS)).isTrue();
    TestClient waiter = new TestClient(engine);
    CompletableFuture<Object> waiting =
        CompletableFuture.supplyAsync(
            () -> waiter.call("MSET", "b", "1", "a", "1"), Thread::startVirtualThread);
    await().until(() -> waiter.session.isSuspended());
    assertThat(client.call("GET", "b")).isNull();
    letGo.countDown();
    assertThat(holding.get()).isEqualTo("OK");
    assertThat(waiting.get()).isEqualTo("OK");
    assertThat(client.call("GET", "a")).isEqualTo("1");
  }

  @Test
  void guard_checksEveryCommandThatRuns() {
    TestClient blocked = new TestClient(engine);
    assertThat(blocked.call("BLPOP", "mine", "0")).isEqualTo(TestClient.BLOCKED);
    client.call("MULTI");
    client.call("SET", "mine", "1");
    client.call("SET", "yours", "1");
    EngineParts.executor(engine)
        .setInterceptor(
            request ->
                request.argc() > 1 && request.is(1, "mine") ? "MOVED 1 127.0.0.1:7000" : null);
    assertThat(client.call("EXEC")).isEqualTo(List.of("-MOVED 1 127.0.0.1:7000", "OK"));
    assertThat(client.call("GET", "mine")).isEqualTo("-MOVED 1 127.0.0.1:7000");
    assertThat(client.call("TTRANSFER", "yours", "mine", "1")).isEqualTo("OK");
    assertThat(client.call("GET", "yours")).isEqualTo("0");
    EngineParts.executor(engine).setInterceptor(null);
    assertThat(client.call("EXISTS", "mine")).isEqualTo(0L);
    EngineParts.executor(engine)
        .setInterceptor(
            request -> request.command().name().equals("blpop") ? "NOPERM not any more" : null);
    client.call("RPUSH", "mine", "x");
    assertThat(blocked.awaitReply()).isEqualTo("-NOPERM not any more");
    assertThat(client.call("LLEN", "mine")).isEqualTo(1L);
  }

  @Test
  void interceptor_replacesEvenALongReply() {
    client.call("SET", "k".repeat(400_000), "v");
    client.session.setPeer(Session.Peer.NODE);
    EngineParts.executor(engine)
        .setInterceptor(
            new CommandInterceptor() {
              @Override
              public @Nullable String refuse(Request request) {
                return null;
              }

              @Override
              public boolean mayReplaceReply(Request request) {
                return true;
              }

              @Override
              public void replied(Request request, RespWriter out, int from) {
                out.truncate(from);
                out.error("TRYAGAIN");
              }
            });
    Worker worker = engine.backend().newWorker();
    ByteArrayOutputStream sent = new ByteArrayOutputStream();
    worker.out().setSink((bytes, length) -> sent.write(bytes, 0, length));
    byte[] scan = Bytes.of("SCAN 0\r\n");
    assertThat(engine.backend().dispatcher().process(client.session, worker, scan, 0, scan.length))
        .isEqualTo(scan.length);
    worker.out().drain();
    assertThat(sent.toByteArray()).isEqualTo(Bytes.of("-TRYAGAIN\r\n"));
  }

  /** On each message, the test's subscriber checks that the changed key is still locked. */
  @Test
  void transaction_publishesWhatItHasDone_underItsLocks_andInOrder() {
    assertThat(settings.set("notify-keyspace-events", "KA")).isNull();
    List<String> messages = new ArrayList<>();
    Keyspace keyspace = engine.context().keyspace();
    ClientOutput subscriber =
        new ClientOutput() {
          @Override
          public void send(byte[] bytes) {
            assertThat(keyspace.shardOfSlot(Slots.of(Bytes.of("a"), 0, 1)).isHeld()).isTrue();
            messages.add(words(bytes));
          }

          @Override
          public void close(boolean gently) {}

          @Override
          public void resume() {}

          @Override
          public long pendingBytes() {
            return 0;
          }

          @Override
          public void execute(Runnable task) {}
        };
    Session session =
        new Session(99, subscriber, new SessionAddresses("a:1", "b:2", true, false), 0);
    engine
        .context()
        .pubSub()
        .subscribe(session, PubSub.Kind.PATTERN, Bytes.of("*"), new RespWriter());
    client.call("MULTI");
    client.call("SET", "a", "1");
    client.call("PUBLISH", "news", "between");
    client.call("DEL", "a");
    assertThat(client.call("EXEC")).isEqualTo(List.of("OK", 1L, 1L));
    assertThat(messages)
        .containsExactly(
            "pmessage * __keyspace@0__:a set",
            "pmessage * news between",
            "pmessage * __keyspace@0__:a del");
  }

  @Test
  void keyChangedInProcess_servesThoseWhoWaitForIt() {
    client.call("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM");
    TestClient reader = new TestClient(engine);
    assertThat(reader.call("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">"))
        .isEqualTo(TestClient.BLOCKED);
    assertThat(engine.directAccess().delete(Bytes.of("s"))).isTrue();
    assertThat((String) reader.awaitReply()).startsWith("-");
  }

  @Test
  void writesInProcess_waitWhileClientsArePaused() throws Exception {
    DirectAccess access = engine.directAccess();
    client.call("CLIENT", "PAUSE", "100000", "WRITE");
    CompletableFuture<Void> write =
        CompletableFuture.runAsync(() -> access.set(Bytes.of("a"), Bytes.of("1"), 0));
    assertThat(access.get(Bytes.of("a"))).isNull();
    assertThat(write).isNotDone();
    client.call("CLIENT", "UNPAUSE");
    write.get(10, TimeUnit.SECONDS);
    assertThat(client.call("GET", "a")).isEqualTo("1");
  }

  @Test
  void pauseThatBeginsInATransaction_keepsItsKeysFromEviction() {
    client.call("SET", "a", "1");
    for (int i = 0; i < 50; i++) {
      client.pipeline(
          new String[] {"MULTI"},
          new String[] {"CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", "1"},
          new String[] {"CLIENT", "PAUSE", "100000", "WRITE"},
          new String[] {"EXEC"});
      assertThat(client.call("EXISTS", "a")).as("round %d", i).isEqualTo(1L);
      client.call("CONFIG", "SET", "maxmemory", "0");
      client.call("CLIENT", "UNPAUSE");
    }
    client.call("CONFIG", "SET", "maxmemory", "1");
    await().until(() -> client.call("EXISTS", "a").equals(0L));
  }
}
