package io.hydrion.execution;

import static io.hydrion.execution.CommandDefinition.row;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.engine.Engine;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.MemoryBudget.Part;
import io.hydrion.memory.NoMemoryException;
import io.hydrion.memory.Reservation;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the memory accounting of commands that wait for background work. */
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
