package io.hydrion.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.CollectionBackoff.Usage;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CollectionBackoffTest {
  private static final long MAX = 100;

  @ParameterizedTest(name = "{0}")
  @CsvSource({
    "the same request again, 1, 80, 50, 30, false",
    "the same request beside new garbage, 1, 99, 50, 30, false",
    "a smaller request that only garbage is in the way of, 1, 99, 50, 10, true",
    "the same request after a small deletion, 1, 80, 45, 30, false",
    "the same request after a large deletion, 1, 80, 40, 30, true",
    "the same request later, " + CollectionBackoff.NANOS + ", 80, 50, 30, true"
  })
  void afterAFailure_collectsOnlyWhereThatMayHelp(
      String situation, long nanos, long used, long counted, long needed, boolean collects) {
    CollectionBackoff backoff = new CollectionBackoff();
    backoff.recordFailure(new Usage(0, 80, 50));
    assertThat(
            backoff.allows(new Usage(nanos, used, counted), freed -> used - freed + needed <= MAX))
        .as(situation)
        .isEqualTo(collects);
  }
}
