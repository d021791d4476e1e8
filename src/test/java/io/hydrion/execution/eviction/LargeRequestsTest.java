package io.hydrion.execution.eviction;

import static io.hydrion.execution.eviction.LargeRequests.MEDIUM_BYTES;
import static io.hydrion.execution.eviction.LargeRequests.OVERDUE_MILLIS;
import static io.hydrion.execution.eviction.LargeRequests.PATIENCE_MILLIS;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.session.Session;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class LargeRequestsTest {
  private static final int BYTES = 15 << 20;

  private final ManualClock clock = new ManualClock();
  private final Engine engine = TestClient.newEngine(clock);
  private final MemoryBudget budget = engine.context().budget();
  private final LargeRequests requests =
      new LargeRequests(budget, engine.context().clientMemory(), engine.context().flags(), clock);
  private final Session first = new TestClient(engine).session;
  private final Session second = new TestClient(engine).session;
  private final Session third = new TestClient(engine).session;
  private final List<Session> resumed = new ArrayList<>();
  private final List<Session> exempt = new ArrayList<>();
  private final Map<Session, Client> senders = new HashMap<>();

  @AfterEach
  void stop() {
    engine.close();
  }

  private boolean admits(Session session) {
    return requests.admits(sender(session), BYTES);
  }

  private LargeRequests.Sender sender(Session session) {
    return senders.computeIfAbsent(session, any -> new Client(session, resumed::add, exempt::add));
  }

  private record Client(Session session, Consumer<Session> resumed, Consumer<Session> exempt)
      implements LargeRequests.Sender {
    @Override
    public void resume(boolean isExempt) {
      resumed.accept(session);
      if (isExempt) {
        exempt.accept(session);
      }
    }
  }

  private void contend() {
    budget.register(Part.QUERIES, budget::spare);
    assertThat(admits(first)).as("one is always admitted").isTrue();
    assertThat(admits(second)).isFalse();
    assertThat(admits(third)).isFalse();
  }

  /** Lets the first client hold more than may displace keys. */
  private void holdMuch() {
    new TestClient(engine).call("CONFIG", "SET", "maxmemory", "100mb");
    first.buffers().queryBytes = 1;
    first.buffers().queryCapacity = BYTES;
    engine.context().clientMemory().update(first);
  }

  private void pass(long millis) {
    clock.advanceMillis(millis);
    requests.tick();
  }

  @Test
  void smallStreamThatStalls_doesNotCostItsConnectionWhatOthersHold() {
    record Http2Stream(Session session, long heldBytes) implements LargeRequests.Sender {
      @Override
      public void resume(boolean isExempt) {}
    }
    holdMuch();
    budget.register(Part.QUERIES, budget::spare);
    assertThat(requests.admits(new Http2Stream(first, 0), 1 << 20)).isTrue();
    assertThat(admits(second)).isFalse();
    first.buffers().stallsAtMillis = clock.monotonicMillis();

    pass(LargeRequests.PATIENCE_MILLIS);

    assertThat(resumed).containsExactly(second);
    assertThat(first.isCutOff()).isFalse();
  }

  @Test
  void whileTheServerMakesRoom_aTurnLastsUpToTenSecondsLonger() {
    contend();
    for (int i = 0; i < 12; i++) {
      assertThat(resumed).isEmpty();
      boolean unused = requests.whileReclaiming(() -> true);
      pass(1000);
    }
    assertThat(resumed).containsExactly(second);
  }

  @Test
  void requestsThatFit_doNotWait() {
    assertThat(List.of(first, second, third)).allMatch(this::admits);
  }

  @Test
  void requestsThatDoNotFit_takeTurns() {
    contend();
    assertThat(admits(first)).isTrue();
    requests.leave(sender(first));
    assertThat(resumed).containsExactly(second);
    assertThat(admits(first)).isFalse();
    assertThat(admits(second)).isTrue();
    requests.leave(sender(third));
    requests.leave(sender(second));
    assertThat(admits(first)).as("the third has gone").isTrue();
    assertThat(requests.leave(sender(first))).isFalse();
  }

  @Test
  void waiters_resumeWhenThereIsRoomAgain() {
    contend();
    budget.register(Part.QUERIES, () -> 0);
    pass(0);
    assertThat(resumed).containsExactlyInAnyOrder(second, third);
  }

  @Test
  void roomForOneWaiter_resumesOnlyOne() {
    contend();
    budget.register(Part.QUERIES, () -> budget.spare() / 5 - BYTES * 3L / 2);
    pass(0);
    assertThat(resumed).hasSize(1);
  }

  @Test
  void slowSender_keepsItsConnection_butNotItsTurn() {
    holdMuch();
    contend();
    first.buffers().stallsAtMillis = clock.monotonicMillis() + PATIENCE_MILLIS + 1;
    pass(PATIENCE_MILLIS);
    assertThat(first.isCutOff()).isFalse();
    assertThat(resumed).containsExactly(second);
  }

  @Test
  void senderThatStalls_isClosed() {
    holdMuch();
    contend();
    first.buffers().stallsAtMillis = clock.monotonicMillis() + PATIENCE_MILLIS;
    pass(PATIENCE_MILLIS - 1);
    assertThat(resumed).isEmpty();
    pass(1);
    assertThat(first.isCutOff()).isTrue();
    assertThat(resumed).containsExactly(second);
  }

  @Test
  void slowSenderThatHoldsLittle_onlyLosesItsTurn() {
    contend();
    pass(PATIENCE_MILLIS);
    assertThat(first.isCutOff()).isFalse();
    assertThat(resumed).containsExactly(second);
  }

  private boolean admitsMedium(Session session) {
    return requests.admits(sender(session), MEDIUM_BYTES);
  }

  private void holdAThirdOfTheAllowance() {
    first.buffers().queryCapacity = engine.context().clientMemory().bound() / 3;
    engine.context().clientMemory().update(first);
  }

  @Test
  void mediumRequests_waitOnlyWhenClientsHoldAThirdOfTheirAllowance() {
    contend();
    Session other = new TestClient(engine).session;
    assertThat(admitsMedium(other)).isTrue();
    holdAThirdOfTheAllowance();
    assertThat(admitsMedium(other)).isFalse();
  }

  @Test
  void turnOfAMediumRequest_endsWithTheNextTick() {
    holdAThirdOfTheAllowance();
    assertThat(admitsMedium(second)).isTrue();
    assertThat(admitsMedium(third)).isFalse();
    pass(0);
    assertThat(resumed).containsExactly(third);
  }

  private List<Session> crowd() {
    List<Session> crowd = Stream.generate(() -> new TestClient(engine).session).limit(9).toList();
    assertThat(crowd).noneMatch(this::admits);
    return crowd;
  }

  @Test
  void waiters_sitThroughTwoWastedTurnsAtMost() {
    contend();
    List<Session> crowd = crowd();
    pass(PATIENCE_MILLIS);
    assertThat(exempt).isEmpty();
    pass(OVERDUE_MILLIS - PATIENCE_MILLIS);
    assertThat(exempt)
        .containsExactlyElementsOf(Stream.of(0, 8, 1, 7, 2, 6, 3, 5, 4).map(crowd::get).toList());
    assertThat(requests.waiting()).isZero();
  }

  @Test
  void waiters_behindRequestsThatEndInTheirTurns_areNeverOverdue() {
    contend();
    List<Session> crowd = crowd();
    for (Session session : List.of(first, second, third, crowd.getFirst())) {
      pass(PATIENCE_MILLIS - 1);
      requests.leave(sender(session));
    }
    pass(0);
    assertThat(exempt).isEmpty();
  }

  @Test
  void clientsThatHaveStalled_areClosedForOverdueOnes() {
    contend();
    List<Session> crowd = crowd();
    Session stalled = new TestClient(engine).session;
    stalled.buffers().queryBytes = 1;
    stalled.buffers().queryCapacity = engine.context().clientMemory().bound() / 4 * 3;
    engine.context().clientMemory().update(stalled);
    stalled.buffers().stallsAtMillis = clock.monotonicMillis() + OVERDUE_MILLIS + 1;
    pass(OVERDUE_MILLIS);
    assertThat(stalled.isCutOff()).isFalse();
    assertThat(exempt).isEmpty();
    pass(1);
    assertThat(stalled.isCutOff()).isTrue();
    assertThat(exempt).containsAll(crowd);
  }

  @Test
  void smallRequests_waitForEachOther_butNotForLong() {
    holdAThirdOfTheAllowance();
    contend();
    long places = engine.context().clientMemory().bound() / 8 / LargeRequests.MEDIUM_BYTES;
    Session many = new TestClient(engine).session;
    for (int i = 0; i <= places; i++) {
      assertThat(requests.admits(new Client(many, resumed::add, exempt::add), 5000))
          .isEqualTo(i < places);
    }
    pass(PATIENCE_MILLIS);
    assertThat(resumed).contains(many);
  }

  @Test
  void newcomer_doesNotWaitForAllOfACrowdOfSmallerRequests() {
    contend();
    long bytes = engine.context().clientMemory().bound() / 10;
    for (int i = 0; i < 100; i++) {
      assertThat(requests.admits(sender(new TestClient(engine).session), bytes)).isFalse();
    }
    Session newcomer = new TestClient(engine).session;
    assertThat(requests.admits(sender(newcomer), bytes + 1)).isFalse();
    pass(OVERDUE_MILLIS);
    assertThat(exempt).contains(newcomer).hasSizeLessThan(10);
  }

  @Test
  void commandThatRunsForLong_onlyLosesItsTurn() {
    holdMuch();
    contend();
    first.buffers().stallsAtMillis = clock.monotonicMillis();
    first.setHalt(Session.Halt.BLOCKED);
    pass(PATIENCE_MILLIS);
    assertThat(first.isCutOff()).isFalse();
    assertThat(resumed).containsExactly(second);
  }
}
