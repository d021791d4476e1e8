package io.hydrion.command.info;

import io.hydrion.command.info.SlowReport.Section;
import io.hydrion.command.info.SlowReportCommand.Options;
import io.hydrion.command.key.LargestKeys;
import io.hydrion.execution.Authorization;
import io.hydrion.execution.Request;
import io.hydrion.execution.metrics.CommandLog;
import io.hydrion.execution.metrics.KeySample;
import io.hydrion.execution.metrics.LatencyMonitor;
import io.hydrion.execution.metrics.PauseLog;
import io.hydrion.execution.metrics.Telemetry;
import io.hydrion.protocol.CommandError;
import io.hydrion.protocol.Errors;
import io.hydrion.security.acl.User;
import io.hydrion.util.Bytes;
import io.hydrion.util.time.Clock;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Fills a {@link SlowReport} with the rows of this node that a client may see. It is created by the
 * command's handler, and runs on a background thread.
 */
final class SlowSearch {
  private static final long CANCEL_CHECK_MILLIS = 20;

  /** How long to wait for another call. A node that has asked this one waits only a bit longer. */
  private static final long PERMIT_WAIT_MILLIS = 1000L * (SlowReportCommand.ANSWER_SECONDS - 2);

  private final Telemetry telemetry;
  private final Clock clock;
  private final Options options;
  private final SlowReport report;
  private final @Nullable User reader;
  private final Predicate<String> mayName;
  private final @Nullable LargestKeys largest;
  private final CountDownLatch cancelled = new CountDownLatch(1);

  SlowSearch(Request request, Options options, SlowReport report) {
    this.options = options;
    this.report = report;
    telemetry = request.worker().context().telemetry();
    clock = request.clock();
    reader = request.session().auth().effectiveUser();
    mayName =
        Authorization.mayRun(request, "acl|users")
            ? user -> true
            : request.session().auth().clientUser()::equals;
    largest = wants(Section.BIGKEYS) ? new LargestKeys(request, options.count) : null;
  }

  private boolean wants(Section section) {
    return options.sections.contains(section);
  }

  /** Makes {@link #run} end soon. Any thread may call it. */
  void cancel() {
    cancelled.countDown();
  }

  /**
   * Adds the rows to the report.
   *
   * @param permit is held while keys are sampled or searched
   */
  void run(Semaphore permit) {
    long sinceSeconds = clock.millis() / 1000 - options.lastSeconds;
    if (wants(Section.PAUSES)) {
      addPauses(sinceSeconds);
    }
    if (wants(Section.COMMANDS)) {
      addCommands(sinceSeconds);
    }
    if (wants(Section.USERS)) {
      addUsers();
    }
    try {
      if (wants(Section.HOTKEYS) || largest != null) {
        addKeys(permit);
      }
    } catch (CommandError e) {
      report.note("", String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      report.note("", Errors.INTERRUPTED);
    }
  }

  private void addPauses(long sinceSeconds) {
    for (var series : telemetry.latency().all().entrySet()) {
      String event = series.getKey();
      for (LatencyMonitor.Sample each : series.getValue().samples()) {
        if (PauseLog.isPause(event) && each.seconds() >= sinceSeconds) {
          report.add(Section.PAUSES, each.seconds(), each.millis() * 1000, event, each.cause());
        }
      }
    }
  }

  private void addCommands(long sinceSeconds) {
    telemetry.log(CommandLog.Kind.SLOW).newest(-1).stream()
        .filter(item -> item.seconds() >= sinceSeconds)
        .sorted((a, b) -> Long.compare(b.value(), a.value()))
        .limit(options.count)
        .forEach(
            item ->
                report.add(
                    Section.COMMANDS,
                    item.seconds(),
                    item.value(),
                    mayName.test(item.user()) ? item.user() : "",
                    item.address(),
                    item.name(),
                    item.arguments().stream().map(Bytes::string).collect(Collectors.joining(" "))));
  }

  private void addUsers() {
    telemetry
        .users()
        .all()
        .forEach(
            (user, usage) -> {
              if (mayName.test(user)) {
                report.add(
                    Section.USERS,
                    user,
                    usage.commands(),
                    usage.nanos() / 1000,
                    usage.inputBytes(),
                    usage.outputBytes(),
                    usage.errors());
              }
            });
  }

  private void addKeys(Semaphore permit) throws InterruptedException {
    long until = clock.monotonicMillis() + PERMIT_WAIT_MILLIS;
    while (!permit.tryAcquire(CANCEL_CHECK_MILLIS, TimeUnit.MILLISECONDS)) {
      if (isCancelled()) {
        throw new CommandError(Errors.INTERRUPTED);
      } else if (clock.monotonicMillis() >= until) {
        report.note("", "The keys are left out: another INFO.SLOW is looking at them. Try again.");
        return;
      }
    }
    try {
      if (wants(Section.HOTKEYS)) {
        addHotKeys();
      }
      if (largest != null) {
        addLargestKeys(largest);
      }
    } finally {
      permit.release();
    }
  }

  private boolean isCancelled() {
    return cancelled.getCount() == 0 || Thread.currentThread().isInterrupted();
  }

  private void addHotKeys() throws InterruptedException {
    KeySample sample = new KeySample();
    telemetry.hotKeys().setSample(sample);
    try {
      if (cancelled.await(options.sampleSeconds, TimeUnit.SECONDS)) {
        throw new CommandError(Errors.INTERRUPTED);
      }
    } finally {
      telemetry.hotKeys().setSample(null);
    }
    sample.keys().stream()
        .filter(key -> reader == null || reader.rules().allowKey(key.database(), key.name()))
        .limit(options.count)
        .forEach(
            key ->
                report.add(
                    Section.HOTKEYS,
                    key.calls(),
                    key.nanos() / 1000,
                    (long) key.database(),
                    Bytes.string(key.name())));
  }

  private void addLargestKeys(LargestKeys search) {
    long until = clock.monotonicMillis() + 1000L * options.timeoutSeconds;
    if (!search.search(() -> !isCancelled() && clock.monotonicMillis() < until)) {
      report.note(
          "",
          "The search for the largest keys has not seen all keys in %s s. Give a longer TIMEOUT."
              .formatted(options.timeoutSeconds));
    }
    for (LargestKeys.Key key : search.found()) {
      report.add(
          Section.BIGKEYS,
          key.bytes(),
          key.type(),
          (long) key.database(),
          Bytes.string(key.name()));
    }
  }
}
