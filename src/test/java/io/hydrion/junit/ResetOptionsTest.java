package io.hydrion.junit;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.Hydrion;
import io.hydrion.HydrionClient;
import io.hydrion.LocalDeployment;
import io.hydrion.junit.HydrionTest.Reset;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.RepetitionInfo;
import redis.clients.jedis.Jedis;

@HydrionTest
class ResetOptionsTest {
  private final Hydrion server;

  ResetOptionsTest(Hydrion server) {
    this.server = server;
  }

  @BeforeAll
  static void startApplication(HydrionClient client) {
    client.set("n", "10");
  }

  @RepeatedTest(2)
  void eachTest_hasTheStateAfterStartUp_evenIfTheServerWasKilled(LocalDeployment deployment) {
    try (Jedis jedis = new Jedis("127.0.0.1", server.port(), 60_000)) {
      assertThat(jedis.incr("n")).isEqualTo(11);
    }
    deployment.killPrimary();
  }

  @Nested
  @HydrionTest(reset = Reset.EMPTY)
  class WithEmptyServer {
    @RepeatedTest(2)
    void eachTest_hasNoKeys() {
      assertThat(server.client().call("INCR", "n")).isEqualTo(1L);
    }
  }

  @Nested
  @HydrionTest(reset = Reset.NONE)
  class WithoutReset {
    @RepeatedTest(2)
    void eachTest_hasWhatTheLastHasLeft(RepetitionInfo test) {
      assertThat(server.client().call("INCR", "runs"))
          .isEqualTo((long) test.getCurrentRepetition());
    }
  }

  @Nested
  class WithFixtures {
    @BeforeAll
    static void load(HydrionClient client) {
      client.call("INCRBY", "n", "100");
    }

    @RepeatedTest(2)
    void eachTest_hasTheFixturesOfItsOwnAndItsEnclosingClass() {
      assertThat(server.client().call("INCR", "n")).isEqualTo(111L);
    }
  }

  @Nested
  class WithOtherFixtures {
    @BeforeAll
    static void load(HydrionClient client) {
      client.call("INCRBY", "n", "200");
    }

    @RepeatedTest(2)
    void eachTest_lacksTheFixturesOfOtherNestedClasses() {
      assertThat(server.client().call("INCR", "n")).isEqualTo(211L);
    }
  }
}
