package io.hydrion.execution;

import static io.hydrion.config.Directives.ATOMIC_QUERY_TIMEOUT;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.hydrion.memory.Budget;
import io.hydrion.protocol.CommandError;
import io.hydrion.util.time.Clock;

/**
 * Applies {@code atomic-query-timeout} to one command of a transaction or script. Other clients
 * wait for the locks meanwhile, so all of its queries and other costly commands share that time.
 *
 * <p>A command is costly once it has spent more than its free steps. A cheap command neither uses
 * up the limit nor fails by it, so a large transaction of ordinary writes always runs completely.
 */
public final class AtomicTimeLimit implements Budget.Supervisor {
  private final Worker worker;
  private final Clock clock;
  private final Budget budget;
  private final long freeSteps;
  private final long beganNanos;
  private boolean isCostly;

  /** Starts timing a command that counts its work in {@code budget}; {@link #end} must follow. */
  public AtomicTimeLimit(Worker worker, Budget budget, long freeSteps) {
    this.worker = worker;
    this.budget = budget;
    this.freeSteps = freeSteps;
    clock = worker.context().clock();
    beganNanos = clock.nanos();
  }

  @Override
  public void check() {
    if (budget.steps() < freeSteps) {
      return;
    }
    isCostly = true;
    long limitMillis = worker.context().settings().get(ATOMIC_QUERY_TIMEOUT);
    long usedNanos = worker.nestedQueryNanos() + clock.nanos() - beganNanos;
    if (usedNanos > MILLISECONDS.toNanos(limitMillis)) {
      throw new CommandError(
          "TIMEOUT the queries of a transaction or script may take "
              + limitMillis
              + " ms in all, including its other costly commands; see 'atomic-query-timeout'");
    }
  }

  /** Charges the command's time to its transaction or script, if the command was costly. */
  public void end() {
    if (isCostly) {
      worker.addNestedQueryNanos(clock.nanos() - beganNanos);
    }
  }
}
