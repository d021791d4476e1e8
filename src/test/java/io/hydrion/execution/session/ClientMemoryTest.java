package io.hydrion.execution.session;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.Engine;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.Reservation;
import io.hydrion.memory.WorkMemory;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.ByteKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ClientMemoryTest {
  private static final long KB = 1024;
  private static final long MB = 1 << 20;

  private final Settings settings = new Settings(Config.defaults());
  private final ManualClock clock = new ManualClock();
  private final Engine engine =
      new Engine(settings, parts -> List.of(), Map.of(), clock, new SplittableRandom(1));
  private final ClientMemory memory = engine.context().clientMemory();

  @AfterEach
  void stop() {
    engine.close();
  }

  /** A fake client with a configurable amount of pending output. */
  private final class Client implements ClientOutput {
    final Session session =
        new Session(
            engine.context().sessions().nextId(),
            this,
            new SessionAddresses("a:1", "b:2", true, false),
            0);
    volatile long pending;
    boolean closed;
    Executor thread = Runnable::run;

    Client(long pending) {
      this.pending = pending;
      engine.context().sessions().add(session);
      memory.update(session);
    }

    @Override
    public void send(byte[] bytes) {}

    @Override
    public void close(boolean gently) {
      closed = true;
      assertThat(gently).isFalse();
    }

    @Override
    public void resume() {}

    @Override
    public long pendingBytes() {
      return pending;
    }

    @Override
    public void execute(Runnable task) {
      thread.execute(task);
    }
  }

  private void limit(String value) {
    assertThat(settings.set("maxmemory-clients", value)).isNull();
  }

  /** Limits the total memory of all clients to the given number of bytes. */
  private void limitWork(long bytes) {
    engine.context().budget().setLimits(1, bytes);
  }

  @Test
  void clientWithoutProgress_isClosedOnlyWhileOthersWait() {
    limitWork(10 * MB);
    Client stalled = new Client(4 * MB);
    Client reading = new Client(4 * MB);
    pass(2 * ClientMemory.STALL_MILLIS);
    assertThat(stalled.closed).isFalse();

    var admission = engine.context().budget().work().admission(Part.CLIENTS, any -> {});
    assertThat(admission.request(4 * MB, 0)).isEqualTo(WorkMemory.Decision.WAITING);
    pass(0);
    reading.pending -= MB;
    pass(ClientMemory.STALL_MILLIS - 1);
    assertThat(stalled.closed).isFalse();
    pass(1);
    assertThat(stalled.closed).isTrue();
    assertThat(reading.closed).isFalse();
    admission.end();
  }

  @Test
  void clientWhoseNamesHoldUpARequest_isClosed() {
    limitWork(10 * MB);
    Client small = keeping(MB);
    Client large = keeping(6 * MB);
    pass(2 * ClientMemory.STALL_MILLIS);
    assertThat(large.closed).as("while nobody waits").isFalse();

    var admission = engine.context().budget().work().admission(Part.CLIENTS, any -> {});
    assertThat(admission.request(4 * MB, 0)).isEqualTo(WorkMemory.Decision.WAITING);
    pass(0);
    assertThat(large.closed).isTrue();
    pass(0);
    assertThat(small.closed).isFalse();
    admission.end();
  }

  @Test
  void namesWithinTheShareOfClients_stay_whileARequestWaitsForOtherWork() {
    limitWork(10 * MB);
    Client client = keeping(3 * MB);
    WorkMemory work = engine.context().budget().work();
    var admission = work.admission(Part.CLIENTS, any -> {});
    try (Reservation query = work.reservation(Part.QUERIES)) {
      query.grow(4 * MB);
      assertThat(admission.request(4 * MB, 0)).isEqualTo(WorkMemory.Decision.WAITING);
      pass(2 * ClientMemory.STALL_MILLIS);
    }
    assertThat(client.closed).isFalse();
    admission.end();
  }

  /** An idle client that watches a key whose name has this many bytes. */
  private Client keeping(long bytes) {
    Client client = new Client(0);
    client.session.memory().countName(new ByteKey(new byte[(int) bytes]), true);
    memory.update(client.session);
    return client;
  }

  @Test
  void client_isNotBlamed_forAThreadThatWaits() {
    limitWork(10 * MB);
    Client client = new Client(8 * MB);
    List<Runnable> waiting = new CopyOnWriteArrayList<>();
    client.thread = waiting::add;
    var admission = engine.context().budget().work().admission(Part.CLIENTS, any -> {});
    assertThat(admission.request(4 * MB, 0)).isEqualTo(WorkMemory.Decision.WAITING);

    pass(2 * ClientMemory.STALL_MILLIS);
    waiting.forEach(Runnable::run);
    clock.advanceMillis(ClientMemory.STALL_MILLIS); // the periodic stall checks were delayed too
    pass(0);

    assertThat(client.closed).isFalse();
    admission.end();
  }

  private void pass(long millis) {
    long left = millis;
    do {
      clock.advanceMillis(Math.min(left, 100));
      memory.closeIfShort();
      left -= 100;
    } while (left > 0);
  }

  @Test
  void update_sumsWhatClientsHold() {
    Client a = new Client(100);
    Client b = new Client(50);
    assertThat(memory.total()).isEqualTo(150);
    a.pending = 10;
    a.session.buffers().queryCapacity = 7;
    memory.update(a.session);
    assertThat(memory.total()).isEqualTo(67);
    engine.backend().clients().disconnected(b.session);
    assertThat(memory.total()).isEqualTo(17);
    memory.update(b.session);
    assertThat(memory.total()).as("what has ended counts no more").isEqualTo(17);
  }

  @Test
  void beyondTheLimit_theLargestAreClosed_asManyAsItTakes() {
    Client small = new Client(200 * KB);
    Client middle = new Client(300 * KB);
    Client large = new Client(500 * KB);
    limit("550kb");
    assertThat(List.of(small.closed, middle.closed, large.closed))
        .containsExactly(false, false, true);
    assertThat(large.session.isCutOff()).isTrue();
    assertThat(large.session.isClosing()).isTrue();
    limit("150kb");
    assertThat(small.closed && middle.closed).isTrue();
    assertThat(memory.total()).isZero();
    assertThat(memory.evictedClients()).isEqualTo(3);
    engine.backend().clients().disconnected(large.session);
    assertThat(memory.total()).isZero();
  }

  @Test
  void noEvict_sparesAClient_butNotFromTheBound() {
    limit("400kb");
    Client spared = new Client(0);
    spared.session.modes().isNoEvict = true;
    spared.pending = 1000 * KB;
    memory.update(spared.session);
    assertThat(spared.closed).isFalse();
    Client other = new Client(1);
    assertThat(other.closed).as("the only one that may be closed").isTrue();
    limitWork(4 * MB);
    spared.pending = 5 * MB;
    memory.update(spared.session);
    assertThat(spared.closed).isTrue();
  }

  @Test
  void tinyLimit_leavesEnoughToTalkToTheServer() {
    limit("10");
    assertThat(new Client(128 * KB).closed).isFalse();
    assertThat(new Client(128 * KB + 1).closed).isTrue();
  }

  @Test
  void percentage_isOneOfMaxmemory() {
    Client client = new Client(600 * KB);
    limit("5%");
    memory.updateAll();
    assertThat(client.closed).as("no maxmemory, no limit").isFalse();
    assertThat(settings.set("maxmemory", "20000kb")).isNull();
    memory.updateAll();
    assertThat(client.closed).isFalse();
    assertThat(settings.set("maxmemory", "10000kb")).isNull();
    memory.updateAll();
    assertThat(client.closed).isTrue();
  }

  @Test
  void repliesThatHaveLeft_areNoticedBeforeAClientIsClosed() {
    limit("1000kb");
    Client left = new Client(900 * KB);
    left.pending = 0;
    Client other = new Client(200 * KB);
    assertThat(left.closed || other.closed).isFalse();
    assertThat(memory.total()).isEqualTo(200 * KB);
  }

  @Test
  void manyThreads_leaveASumThatIsRight() throws Exception {
    List<Client> clients = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      clients.add(new Client(0));
    }
    long seed = TestSeed.get();
    try (ExecutorService threads = Executors.newFixedThreadPool(4)) {
      List<Future<?>> running = new ArrayList<>();
      for (int t = 0; t < 4; t++) {
        SplittableRandom random = new SplittableRandom(seed + t);
        running.add(
            threads.submit(
                () -> {
                  for (int i = 0; i < 20_000; i++) {
                    Client client = clients.get(random.nextInt(clients.size()));
                    switch (random.nextInt(50)) {
                      case 0 -> memory.updateAll();
                      case 1 ->
                          engine
                              .backend()
                              .clients()
                              .disconnected(clients.get(random.nextInt(5)).session);
                      default -> {
                        client.pending = random.nextInt(1000);
                        memory.update(client.session);
                      }
                    }
                  }
                }));
      }
      for (Future<?> one : running) {
        one.get(60, TimeUnit.SECONDS);
      }
    }
    memory.updateAll();
    long expected = clients.stream().skip(5).mapToLong(client -> client.pending).sum();
    long gone =
        clients.stream()
            .limit(5)
            .filter(c -> engine.context().sessions().find(c.session.id()) == null)
            .count();
    assertThat(gone).as("seed %d", seed).isEqualTo(5);
    assertThat(memory.total()).as("seed %d", seed).isEqualTo(expected);
  }

  @Test
  void manySmallClientsOfOneUser_areClosedBeforeALargeOneOfAnother() throws Exception {
    limitWork(10 * MB + MB / 2);
    List<Client> manyClients = Stream.generate(() -> new Client(MB)).limit(9).toList();
    Client other = new Client(0);
    other.session.auth().login(engine.context().users().guest("other", "+@all"));
    other.pending = 3 * MB;
    memory.update(other.session);
    assertThat(other.closed).isFalse();
    assertThat(manyClients).filteredOn(each -> each.closed).hasSize(2);
  }

  @Test
  void manyIdleClients_doNotCauseSmallOnesToBeClosed() {
    limitWork(10 * MB);
    Stream.generate(() -> new Client(0)).limit(3000).forEach(client -> {});
    List<Client> small = Stream.generate(() -> new Client(KB)).limit(1000).toList();
    assertThat(new Client(20 * MB).closed).isTrue();
    assertThat(small).noneMatch(client -> client.closed);
  }

  @Test
  void slowReaders_areClosedBeforeALargerClientThatIsSendingAValue() {
    limitWork(10 * MB + MB / 2);
    List<Client> readers = Stream.generate(() -> new Client(MB)).limit(9).toList();
    Client writer = new Client(0);
    writer.session.buffers().queryCapacity = 3 * MB;
    writer.session.buffers().awaitsInput = true;
    memory.update(writer.session);
    assertThat(writer.closed).isFalse();
    assertThat(readers).filteredOn(reader -> reader.closed).hasSize(2);
  }
}
