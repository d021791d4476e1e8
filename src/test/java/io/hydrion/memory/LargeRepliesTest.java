package io.hydrion.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.testing.ManualClock;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class LargeRepliesTest {
  private final ManualClock clock = new ManualClock();
  private final LargeReplies replies = new LargeReplies(() -> 100, clock);
  private final List<String> woken = new ArrayList<>();

  private boolean defers(String name) {
    return replies.defers(clock.monotonicMillis(), () -> woken.add(name));
  }

  private void pass(long millis) {
    clock.advanceMillis(millis);
    replies.tick();
  }

  @Test
  void aRelease_wakesTheOldestWaiter_andATickTheRest() {
    LargeReplies.Lease first = replies.lease(100);
    assertThat(defers("a")).isFalse();
    LargeReplies.Lease unused = replies.lease(1);
    assertThat(defers("b") && defers("c")).isTrue();

    first.release();
    first.release();
    assertThat(woken).containsExactly("b");

    pass(1);
    assertThat(woken).containsExactly("b", "c");
  }

  @Test
  void slowReaders_holdOthersUpOnlyOnce() {
    pass(0);
    LargeReplies.Lease slow = replies.lease(200);
    assertThat(defers("a")).isTrue();
    pass(LargeReplies.LEASE_MILLIS - 1);
    assertThat(woken).isEmpty();

    pass(1);
    assertThat(woken).containsExactly("a");
    pass(1);
    LargeReplies.Lease unused = replies.lease(200);
    assertThat(defers("b")).isFalse();

    slow.release();
    pass(LargeReplies.LEASE_MILLIS - 1);
    assertThat(defers("c")).isTrue();
  }

  @Test
  void whoHasLostItsPlaceForTenSeconds_goesOn() {
    long since = clock.monotonicMillis();
    pass(10_000);
    LargeReplies.Lease unused = replies.lease(200);

    assertThat(replies.defers(since + 1, () -> {})).isTrue();
    assertThat(replies.defers(since, () -> {})).isFalse();
  }

  @Test
  void write_waitsEvenWhereReadsGoOn() {
    LargeReplies.Lease unused = replies.lease(200);
    pass(LargeReplies.LEASE_MILLIS);
    LargeReplies.Lease next = replies.lease(200);
    assertThat(defers("read")).isFalse();
    assertThat(replies.defersWrite(() -> woken.add("write"))).isTrue();

    next.release();

    assertThat(woken).containsExactly("write");
    assertThat(replies.defersWrite(() -> {})).isFalse();
  }

  @Test
  void waiters_areForgottenEvenIfItStaysBusy() {
    pass(0);
    clock.advanceMillis(1);
    LargeReplies.Lease unused = replies.lease(200);
    assertThat(defers("a")).isTrue();

    pass(LargeReplies.LEASE_MILLIS - 1);

    assertThat(woken).containsExactly("a");
    assertThat(replies.waiting()).isZero();
  }
}
