package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.engine.Engine;
import io.hydrion.testing.ManualClock;
import io.hydrion.testing.TestClient;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests which table queries run directly on the client's thread. */
class TableCommandsTest {
  private static final String LONG = "x".repeat(300_000);

  private final Engine engine = TestClient.newEngine(new ManualClock());
  private final TestClient client = new TestClient(engine);

  @BeforeEach
  void create() {
    client.call("TABLE.CREATE t SCHEMA 3 id I64 s TEXT wide TEXT".split(" "));
    client.call("TABLE.INSERT", "t", "ROWS", "1", "1", "a".repeat(1000), LONG);
    client.call("TABLE.ALTER", "t", "ADD", "late", "TEXT", "DEFAULT", LONG);
  }

  @AfterEach
  void stop() {
    engine.close();
  }

  @Test
  void fewBytesOfAWideTable_areAnsweredAtOnce() {
    assertThat(client.call("TABLE.QUERY 1 t PROJECT 2 id s SORTBY 1 s".split(" ")))
        .isInstanceOf(List.class);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "PROJECT 1 wide FORMAT ARROW",
        "PROJECT 1 late",
        "PROJECT 1 REPLACE(s,'a',s)",
        "FILTER LENGTH(wide)>0 PROJECT 1 s"
      })
  void oneRowOfManyBytes_isLeftToAnotherThread(String stages) {
    assertThat(client.call(("TABLE.QUERY 1 t " + stages).split(" "))).isEqualTo(TestClient.BLOCKED);
    assertThat(String.valueOf(client.awaitReply())).containsAnyOf(LONG, "a".repeat(1000));
  }
}
