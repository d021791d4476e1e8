package io.hydrion.tool;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class ConnectionOptionsTest {
  @Test
  void password_comesFromOurVariable_orElseFromThatOfRedisCli() {
    assertThat(ConnectionOptions.defaultPassword(Map.of())).isNull();
    assertThat(ConnectionOptions.defaultPassword(Map.of("REDISCLI_AUTH", "a"))).isEqualTo("a");
    assertThat(
            ConnectionOptions.defaultPassword(
                Map.of("REDISCLI_AUTH", "a", "HYDRION_REQUIREPASS", "b")))
        .isEqualTo("b");
  }
}
