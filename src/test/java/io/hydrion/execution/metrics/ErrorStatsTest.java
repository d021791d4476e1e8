package io.hydrion.execution.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ErrorStatsTest {
  private final ErrorStats errors = new ErrorStats();

  @Test
  void codes_areCounted() {
    errors.count("ERR syntax error");
    errors.count("ONEWORD"); // as in Redis, a one-word error counts as ERR
    errors.count("NOSCRIPT No matching script");
    assertThat(errors.byCode()).hasToString("{ERR=2, NOSCRIPT=1}");
    assertThat(errors.total()).isEqualTo(3);
    assertThat(errors.dropped()).isZero();
  }

  @Test
  void tooManyCodes_endTheCounting_untilTheNextReset() {
    for (int i = 0; i < ErrorStats.CODES_MAX; i++) {
      errors.count("CODE" + i + " made up");
    }
    errors.count("CODE1 again");
    assertThat(errors.byCode()).hasSize(ErrorStats.CODES_MAX);
    errors.count("ONEMORE too");
    errors.count("CODE1");
    assertThat(errors.byCode()).hasToString("{ERRORSTATS_DISABLED=1}");
    assertThat(errors.total()).isEqualTo(ErrorStats.CODES_MAX + 3);
    errors.reset();
    errors.count("ERR");
    assertThat(errors.byCode()).hasToString("{ERR=1}");
  }
}
