package io.hydrion.store.policy;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks what holds for every built-in policy. */
class EvictionPoliciesTest {
  private static final long NOW = 1_800_000_000_000L;

  static List<String> names() {
    return new BuiltInPolicies().names();
  }

  /** A command or snapshot reads the clock once, and other threads go on using keys. */
  @ParameterizedTest
  @MethodSource("names")
  void keyUsedAfterTheClockWasRead_countsAsJustUsed(String name) {
    EvictionPolicy policy = EvictionPolicies.create(name);
    for (long later : new long[] {NOW + 1000, NOW + 60_000, NOW + 3_600_000}) {
      int bits = policy.added(1, later);
      assertThat(policy.idleSeconds(bits, NOW)).isEqualTo(policy.idleSeconds(bits, later));
      assertThat(policy.frequency(bits, NOW)).isEqualTo(policy.frequency(bits, later));
    }
  }

  @ParameterizedTest
  @MethodSource("names")
  void keyRestoredWithAHugeIdleTime_staysOld(String name) {
    EvictionPolicy policy = EvictionPolicies.create(name);
    long idle = policy.idleSeconds(policy.restored(Long.MAX_VALUE, -1, NOW), NOW + 3_600_000);
    assertThat(idle).matches(seconds -> seconds == -1 || seconds > 180 * 86_400);
  }
}
