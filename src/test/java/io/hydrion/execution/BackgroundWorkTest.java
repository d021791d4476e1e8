package io.hydrion.execution;

import static io.hydrion.execution.CommandDefinition.row;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.Engine;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.Reservation;
import io.hydrion.protocol.Errors;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests commands that wait for background work: their memory, and their pipelines. */
class BackgroundWorkTest {
  private static final String LONG = "1".repeat(60_000);

  @Test
  void arguments_countUntilTheReply() {
    CompletableFuture<Void> work = new CompletableFuture<>();
    CommandDefinition slow =
        row("SLOW", 2, "server", "0.1.0", 0)
            .syntax("text")
            .summary("Waits.")
            .run((request, out) -> request.suspension().await(work::join, (again, to) -> to.ok()));
    try (Engine engine =
        new Engine(
            new Settings(Config.defaults()),
            parts -> List.of(slow),
            Map.of(),
            new ManualClock(),
            new SplittableRandom(1))) {
      MemoryBudget budget = engine.context().budget();
      TestClient client = new TestClient(engine);
      client.call("SLOW", LONG);
      assertThat(budget.bytes(Part.WAITING)).isGreaterThan(LONG.length());
      work.complete(null);
      assertThat(client.awaitReply()).isEqualTo("OK");
      assertThat(budget.bytes(Part.WAITING)).isZero();
    }
  }

  @Test
  void pipelinedCalls_beginTogether_andReplyInOrder() {
    BlockingQueue<CompletableFuture<String>> begun = new LinkedBlockingQueue<>();
    CommandDefinition submit =
        row("SUBMIT", 2, "server", "0.1.0", 0)
            .syntax("number")
            .summary("Waits.")
            .run(
                (request, out) -> {
                  long number = request.integer(1);
                  CompletableFuture<String> outcome = new CompletableFuture<>();
                  request
                      .suspension()
                      .awaitPipelined(
                          () -> begun.add(outcome),
                          outcome,
                          (again, to) -> to.bulk(number + outcome.join()));
                });
    try (Engine engine =
        new Engine(
            new Settings(Config.defaults()),
            parts -> List.of(submit),
            Map.of(),
            new ManualClock(),
            new SplittableRandom(1))) {
      TestClient client = new TestClient(engine);
      assertThat(client.inline("SUBMIT 1\nSUBMIT x\nSUBMIT 2\nSUBMIT\n")).isEmpty();
      await().pollInterval(Duration.ofMillis(1)).until(() -> begun.size() == 2);
      CompletableFuture<String> first = begun.remove();
      begun.remove().complete("b");
      first.complete("a");
      assertThat(client.awaitReplies())
          .containsExactly("1a", "-" + Errors.NOT_INTEGER, "2b", "-" + Errors.wrongArity("submit"));
      assertThat(engine.context().budget().bytes(Part.WAITING)).isZero();
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "TABLE.QUERY 1 t FILTER",
        "TABLE.LOAD t FORMAT CSV",
        "TABLE.DELETE t WHERE",
        "CODEC.ENCODE LZ4",
        "EVENT.APPEND e"
      })
  void whileOthersHoldMuch_onlyShortCommandsMayWait(String command) {
    try (Engine engine = TestClient.newEngine(new ManualClock())) {
      MemoryBudget budget = engine.context().budget();
      TestClient client = new TestClient(engine);
      client.call("TABLE.CREATE t SCHEMA 1 a I64".split(" "));
      Reservation others = budget.work().reservation(Part.WAITING);
      others.add(budget.work().max());
      assertThat(client.call((command + " " + LONG).split(" ")))
          .isEqualTo("-" + NoMemoryException.WORK_ERROR);
      client.call("TABLE.DELETE", "t", "WHERE", "a = 1");
      assertThat(client.awaitReply()).isEqualTo(0L);
      others.close();
    }
  }
}
