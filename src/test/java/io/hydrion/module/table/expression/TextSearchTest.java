package io.hydrion.module.table.expression;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.testing.Integration;
import io.hydrion.util.Bytes;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Integration
class TextSearchTest {
  private static final byte[] TEXT = Bytes.of("a".repeat(1_000_000));

  private static boolean matches(String start, int repeats) {
    return TextSearch.like(Bytes.of(start + "a".repeat(repeats) + "ba%"))
        .matches(TEXT, 0, TEXT.length);
  }

  @ParameterizedTest
  @ValueSource(strings = {"%", "%_"})
  void patternThatNearlyMatchesEverywhere_isRefusedOnlyWhenItIsLong(String start) {
    assertThat(matches(start, 50)).isFalse();
    assertThatThrownBy(() -> matches(start, 30_000)).hasMessageContaining("too many places");
  }
}
