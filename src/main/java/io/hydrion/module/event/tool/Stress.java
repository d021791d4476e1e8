package io.hydrion.module.event.tool;

import io.hydrion.module.event.client.EventClient;
import io.hydrion.tool.ConnectionOptions;
import io.hydrion.tool.Tool;
import io.hydrion.util.text.Spelling;
import io.hydrion.util.time.Clock;
import java.io.IOException;
import java.io.PrintStream;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.Recorder;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Appends and reads events on a running server, and reports throughput and latency. */
@Command(
    name = "stress",
    sortOptions = false,
    description = {
      "Appends and reads events on a running server, by HTTP, gRPC or RESP.",
      "Each client waits for a reply before it goes on, and has a stream of its own, which is"
          + " deleted in the end. For HTTP and gRPC, the port is 9080 by default."
    })
public final class Stress extends Tool {
  private static final List<String> PROTOCOLS = List.of("http", "grpc", "resp");
  private static final int HTTP_PORT = 9080;
  private static final int CONNECTIONS_MAX = 16;
  private static final double[] PERCENTILES = {50, 90, 99, 99.9, 100};

  private final Clock clock;

  @Parameters(index = "0", paramLabel = "http|grpc|resp")
  private String protocol = "";

  @Option(names = "--clients", description = "default: ${DEFAULT-VALUE}")
  private int clients = 50;

  @Option(names = "--seconds", description = "default: ${DEFAULT-VALUE}")
  private double seconds = 10;

  @Option(names = "--size", description = "bytes of an event; default: ${DEFAULT-VALUE}")
  private int size = 100;

  @Option(
      names = "--reads",
      description =
          "how many of 100 operations read, the others append; a read returns the first "
              + StressClient.PAGE
              + " events of a stream; default: ${DEFAULT-VALUE}")
  private int reads;

  @Mixin private ConnectionOptions server = new ConnectionOptions();

  private final Recorder appended = new Recorder(3);
  private final Recorder read = new Recorder(3);
  private final AtomicLong failures = new AtomicLong();
  private final AtomicReference<@Nullable String> firstFailure = new AtomicReference<>();

  public Stress(PrintStream out) {
    this(out, Clock.system());
  }

  Stress(PrintStream out, Clock clock) {
    super(out);
    this.clock = clock;
  }

  @Override
  protected @Nullable String validate() {
    if (!PROTOCOLS.contains(protocol)) {
      return "no protocol " + protocol + Spelling.suggestion(protocol, PROTOCOLS);
    }
    return clients < 1 || size < 0 || reads < 0 || reads > 100 || !(seconds > 0)
        ? "an option has a value out of range"
        : server.validate();
  }

  @Override
  protected int run() {
    try (EventClient shared = protocol.equals("resp") ? null : open()) {
      return run(shared);
    } catch (IOException | CompletionException | URISyntaxException e) {
      out.println("The server cannot run the stress test: " + reason(e));
      return 1;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return 1;
    }
  }

  private EventClient open() throws URISyntaxException, IOException {
    String login = Objects.requireNonNullElse(server.user, "") + ":" + server.password;
    boolean hasPort = spec().commandLine().getParseResult().hasMatchedOption("--port");
    URI address =
        new URI(
            protocol + (server.tls.isOn() ? "s" : ""),
            server.password == null ? null : login,
            server.host,
            hasPort ? server.port : HTTP_PORT,
            null,
            null,
            null);
    // With gRPC, many requests share a connection.
    return EventClient.open(
        address,
        protocol.equals("http") ? clients : Math.min(clients, CONNECTIONS_MAX),
        server.tls.keys(),
        server.tls.trust());
  }

  private StressClient client(@Nullable EventClient shared, String stream) throws IOException {
    return shared == null
        ? new StressClient.Resp(server, stream)
        : new StressClient.Remote(shared, stream);
  }

  // ---- generating load

  private int run(@Nullable EventClient shared) throws IOException, InterruptedException {
    String name = "stress-" + UUID.randomUUID() + "-";
    List<StressClient> all = new ArrayList<>();
    try {
      for (int i = 0; i < clients; i++) {
        StressClient client = client(shared, name + i);
        all.add(client);
        client.append("first", new byte[size]); // connects; fails if no server is listening
      }
      long begin = clock.nanos();
      long end = begin + (long) (seconds * 1e9);
      CountDownLatch running = new CountDownLatch(clients);
      for (StressClient client : all) {
        Thread.ofVirtual()
            .start(
                () -> {
                  load(client, end);
                  running.countDown();
                });
      }
      Histogram appends = new Histogram(3);
      Histogram pages = new Histogram(3);
      for (boolean isOver = false; !isOver; ) {
        long since = clock.nanos();
        isOver = running.await(1, TimeUnit.SECONDS);
        long done = take(appended, appends) + take(read, pages);
        long now = clock.nanos();
        print("%4.0f s  %,9.0f /s%n", (now - begin) / 1e9, done / ((now - since) / 1e9));
      }
      double length = (clock.nanos() - begin) / 1e9;
      for (StressClient client : all) {
        client.delete();
      }
      report(appends, pages, length);
      return failures.get() == 0 ? 0 : 1;
    } finally {
      for (StressClient client : all) {
        client.close();
      }
    }
  }

  /**
   * Adds the latencies recorded since the last call to the total histogram, and returns their
   * count.
   */
  private static long take(Recorder from, Histogram sum) {
    Histogram latest = from.getIntervalHistogram();
    sum.add(latest);
    return latest.getTotalCount();
  }

  private void load(StressClient client, long end) {
    byte[] data = new byte[size];
    long before = clock.nanos();
    // Send at least two requests, because the slow first one may take up all of a short test.
    for (int i = 0; before < end || i < 2; i++) {
      boolean isRead = (i + 1L) * reads / 100 > (long) i * reads / 100;
      try {
        if (isRead) {
          client.read();
        } else {
          client.append(Integer.toString(i), data);
        }
      } catch (IOException | CompletionException e) {
        failures.incrementAndGet();
        firstFailure.compareAndSet(null, reason(e));
        return;
      }
      long now = clock.nanos();
      (isRead ? read : appended).recordValue(now - before);
      before = now;
    }
  }

  private static String reason(Exception failure) {
    Throwable cause = failure.getCause();
    return String.valueOf(cause == null ? failure.getMessage() : cause.getMessage());
  }

  // ---- the report

  private void print(String format, Object... values) {
    out.printf(Locale.ROOT, format, values);
    out.flush();
  }

  private void report(Histogram appends, Histogram pages, double length) {
    print("%n%-8s%12s%10s", "", "operations", "/s");
    for (double percentile : PERCENTILES) {
      print(
          "%10s", percentile == 100 ? "max" : "p" + Double.toString(percentile).replace(".0", ""));
    }
    print("%n");
    row("append", appends, length);
    row("read", pages, length);
    print("Latencies are in ms.%n");
    String first = firstFailure.get();
    if (first != null) {
      print("%,d clients gave up, the first: %s%n", failures.get(), first);
    }
  }

  private void row(String name, Histogram latencies, double length) {
    long count = latencies.getTotalCount();
    if (count > 0) {
      print("%-8s%,12d%,10.0f", name, count, count / length);
      for (double percentile : PERCENTILES) {
        print("%10.2f", latencies.getValueAtPercentile(percentile) / 1e6);
      }
      print("%n");
    }
  }
}
