package io.hydrion.cli.backup;

import io.hydrion.util.text.Printable;
import io.hydrion.util.time.Clock;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Prints progress messages during a backup, restore or import. Thread-safe. */
public final class Progress {
  private static final long PERIOD_MILLIS = 1000;

  private final Consumer<String> out;
  private final Clock clock;
  private long shownMillis;
  private String shown = "";

  public Progress(Consumer<String> out, Clock clock) {
    this.out = out;
    this.clock = clock;
    shownMillis = clock.monotonicMillis();
  }

  Clock clock() {
    return clock;
  }

  synchronized void say(String line) {
    out.accept(Printable.line(line));
  }

  /** Prints a status line if it has changed, at most once a second. */
  synchronized void update(Supplier<String> state) {
    if (clock.monotonicMillis() - shownMillis >= PERIOD_MILLIS) {
      shownMillis = clock.monotonicMillis();
      String line = state.get();
      if (!line.equals(shown)) {
        shown = line;
        say(line);
      }
    }
  }

  static String megabytes(long bytes) {
    return String.format(Locale.ROOT, "%.1f MB", bytes / 1e6);
  }
}
