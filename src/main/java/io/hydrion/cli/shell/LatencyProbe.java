package io.hydrion.cli.shell;

import io.hydrion.tool.RespConnection;
import io.hydrion.tool.Tool;
import java.io.IOException;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Locale;
import java.util.LongSummaryStatistics;

/** {@code --latency}: measures the round trips of PING. */
public final class LatencyProbe {
  private static final Duration PAUSE = Duration.ofMillis(10);

  private LatencyProbe() {}

  /**
   * Prints the least, the greatest and the average time in milliseconds, and the number of samples.
   * The readable style updates them until the program is stopped.
   *
   * @param duration how long the other styles measure before they print one line
   */
  public static void run(
      RespConnection connection, PrintStream out, ReplyPrinter.Style style, Duration duration)
      throws IOException {
    String format =
        switch (style) {
          case READABLE -> "\rmin: %d, max: %d, avg: %.2f (%d samples) ";
          case RAW -> "%d %d %.2f %d%n";
          case CSV -> "%d,%d,%.2f,%d%n";
        };
    connection.call("PING"); // the first call also loads classes
    LongSummaryStatistics nanos = new LongSummaryStatistics();
    long began = System.nanoTime();
    while (!out.checkError()) {
      long sent = System.nanoTime();
      connection.call("PING");
      long now = System.nanoTime();
      nanos.accept(now - sent);
      boolean isLive = style == ReplyPrinter.Style.READABLE;
      if (isLive || now - began >= duration.toNanos()) {
        out.format(
            Locale.ROOT,
            format,
            nanos.getMin() / 1_000_000,
            nanos.getMax() / 1_000_000,
            nanos.getAverage() / 1e6,
            nanos.getCount());
        if (!isLive) {
          return;
        }
      }
      Tool.sleep(PAUSE);
    }
  }
}
