package io.hydrion.command.string;

import io.hydrion.protocol.Errors;
import io.hydrion.testing.CommandTest;
import org.junit.jupiter.api.Test;

class ThrottleCommandTest extends CommandTest {
  /**
   * Calls CL.THROTTLE on a bucket of five tokens that regains one every ten seconds, and checks the
   * reply.
   */
  private void take(long quantity, long limited, long remaining, long retry, long reset) {
    check(
        list(limited, 5L, remaining, retry, reset),
        "CL.THROTTLE",
        "k",
        "4",
        "1",
        "10",
        "" + quantity);
  }

  @Test
  void tokens_runOut_andReturnAtTheirRate() {
    take(1, 0, 4, -1, 10);
    take(4, 0, 0, -1, 50);
    take(2, 1, 0, 20, 50);
    clock.advanceMillis(9999);
    take(1, 1, 0, 1, 41);
    clock.advanceMillis(1);
    take(0, 0, 1, -1, 40);
    take(1, 0, 0, -1, 50);
    check(50_000L, "PTTL", "k");
  }

  @Test
  void requestThatTakesNothing_storesNothing() {
    take(Long.MAX_VALUE, 1, 5, -1, 0);
    take(0, 0, 5, -1, 0);
    check(0L, "EXISTS", "k");
  }

  @Test
  void tokensShorterThanAMillisecond_count() {
    check(list(0L, 1L, 0L, -1L, 1L), "CL.THROTTLE", "k", "0", "1000000", "1");
    check(list(1L, 1L, 0L, 1L, 1L), "CL.THROTTLE", "k", "0", "1000000", "1");
  }

  @Test
  void wrongArgumentsAndValues_areRefused() {
    String range = "-" + Errors.NOT_INTEGER;
    check("-ERR zero rates are not supported", "CL.THROTTLE", "k", "1", "0", "1");
    check(range, "CL.THROTTLE", "k", "" + Long.MAX_VALUE, "1", "1");
    check(range, "CL.THROTTLE", "k", "1", "1", "" + Long.MAX_VALUE);
    check(range, "CL.THROTTLE", "k", "1", "1", "1", "-1");
    run("SET", "k", "text");
    check(range, "CL.THROTTLE", "k", "1", "1", "1");
    run("SADD", "s", "x");
    check("-" + Errors.WRONG_TYPE, "CL.THROTTLE", "s", "1", "1", "1");
  }
}
