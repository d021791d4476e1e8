package io.hydrion.execution;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CountDownLatch;

/** A place at which threads of the server stop until the test opens it. Thread-safe. */
final class Gate {
  private static final long REACH_SECONDS_MAX = 20;

  private final CountDownLatch reached = new CountDownLatch(1);
  private final CountDownLatch opened = new CountDownLatch(1);

  /** Blocks the calling thread until the gate is open. */
  void pass() {
    reached.countDown();
    try {
      opened.await();
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  /** Waits until a thread has arrived at the gate. */
  void awaitReached() throws InterruptedException {
    assertThat(reached.await(REACH_SECONDS_MAX, SECONDS)).as("the gate is reached").isTrue();
  }

  void open() {
    opened.countDown();
  }
}
