package io.hydrion.engine;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.apache.logging.log4j.core.impl.Log4jLogEvent;
import org.junit.jupiter.api.Test;

class LogRotationPolicyTest {
  @Test
  void age_countsFromTheFirstLineOfEachFile() {
    LogRotationPolicy policy = new LogRotationPolicy(0, 1000);
    LongStream rotations =
        LongStream.of(5000, 5999, 6000, 6999, 9500, 10_499, 10_500)
            .filter(
                at ->
                    policy.isTriggeringEvent(Log4jLogEvent.newBuilder().setTimeMillis(at).build()));
    assertThat(rotations).containsExactly(6000L, 9500L, 10_500L);
  }
}
