package io.hydrion.execution.session;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SessionAddressesTest {
  @ParameterizedTest
  @CsvSource({
    "192.0.2.1:5000, 192.0.2.1:6379, true",
    "192.0.2.11:5000, 192.0.2.1:6379, false",
    "?:0, ?:0, false"
  })
  void client_isOnTheSameMachine_ifItHasTheServersAddress(String remote, String local, boolean is) {
    assertThat(new SessionAddresses(remote, local, false, false).isSameMachine()).isEqualTo(is);
  }
}
