package io.hydrion.session;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.Engine;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestSeed;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ClientMemoryTest {
  private final Settings settings = new Settings(Config.defaults());
  private final ManualClock clock = new ManualClock();
  private final Engine engine =
      new Engine(settings, parts -> List.of(), Map.of(), clock, new SplittableRandom(1));
  private final ClientMemory memory = engine.context().clientMemory();

  @AfterEach
  void stop() {
    engine.close();
  }

  /** A client whose replies are as large as it is told. */
  private final class Client implements ClientOutput {
    final Session session =
        new Session(engine.context().sessions().nextId(), this, "a:1", "b:2", true, false, 0);
    volatile long pending;
    boolean closed;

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
    public void execute(Runnable task) {}
  }

  private void limit(String value) {
    assertThat(settings.set("maxmemory-clients", value)).isNull();
  }

  @Test
  void closedReader_holdsItsResponse_untilItsEventLoopHasEndedIt() {
    Client reader = new Client(0);
    reader.session.isHttp = true;
    reader.pending = 1 << 20;
    memory.update(reader.session);
    memory.evict(reader.session);
    clock.advanceMillis(60_000);
    memory.updateAll();
    assertThat(memory.closeSlowReaders()).isTrue();

    engine.backend().clients().disconnected(reader.session);
    memory.update(reader.session); // late, as from another thread
    clock.advanceMillis(1000);
    assertThat(memory.closeSlowReaders()).isFalse();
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
    Client small = new Client(100);
    Client middle = new Client(300);
    Client large = new Client(500);
    limit("450");
    assertThat(List.of(small.closed, middle.closed, large.closed))
        .containsExactly(false, false, true);
    assertThat(large.session.isCutOff()).isTrue();
    assertThat(large.session.isClosing()).isTrue();
    limit("50");
    assertThat(small.closed && middle.closed).isTrue();
    assertThat(memory.total()).isZero();
    assertThat(memory.evictedClients()).isEqualTo(3);
    engine.backend().clients().disconnected(large.session);
    assertThat(memory.total()).isZero();
  }

  @Test
  void noEvict_sparesAClient_butNotFromTheBound() {
    limit("400");
    Client spared = new Client(0);
    spared.session.setNoEvict(true);
    spared.pending = 1000;
    memory.update(spared.session);
    assertThat(spared.closed).isFalse();
    Client other = new Client(1);
    assertThat(other.closed).as("the only one that may be closed").isTrue();
    memory.setAvailable(2400);
    memory.update(spared.session);
    assertThat(spared.closed).isTrue();
  }

  @Test
  void percentage_isOneOfMaxmemory() {
    Client client = new Client(600);
    limit("5%");
    memory.updateAll();
    assertThat(client.closed).as("no maxmemory, no limit").isFalse();
    assertThat(settings.set("maxmemory", "20000")).isNull();
    memory.updateAll();
    assertThat(client.closed).isFalse();
    assertThat(settings.set("maxmemory", "10000")).isNull();
    memory.updateAll();
    assertThat(client.closed).isTrue();
  }

  @Test
  void repliesThatHaveLeft_areNoticedBeforeAClientIsClosed() {
    limit("1000");
    Client left = new Client(900);
    left.pending = 0;
    Client other = new Client(200);
    assertThat(left.closed || other.closed).isFalse();
    assertThat(memory.total()).isEqualTo(200);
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
    memory.setAvailable(3 * 1000);
    List<Client> crowd = Stream.generate(() -> new Client(100)).limit(9).toList();
    Client other = new Client(0);
    other.session.login(engine.context().users().guest("other", "+@all"));
    other.pending = 300;
    memory.update(other.session);
    assertThat(other.closed).isFalse();
    assertThat(crowd).filteredOn(each -> each.closed).hasSize(2);
  }

  @Test
  void slowReaders_areClosedBeforeALargerClientThatIsSendingAValue() {
    memory.setAvailable(3 * 1000);
    List<Client> readers = Stream.generate(() -> new Client(100)).limit(9).toList();
    Client writer = new Client(0);
    writer.session.buffers().queryCapacity = 300;
    memory.update(writer.session);
    assertThat(writer.closed).isFalse();
    assertThat(readers).filteredOn(reader -> reader.closed).hasSize(2);
  }
}
