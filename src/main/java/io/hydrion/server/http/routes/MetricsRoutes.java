package io.hydrion.server.http.routes;

import static io.hydrion.config.Directives.MAXCLIENTS;
import static io.hydrion.config.Directives.MAXMEMORY;

import io.hydrion.config.Settings;
import io.hydrion.execution.metrics.Metric;
import io.hydrion.execution.metrics.MetricSink;
import io.hydrion.execution.metrics.StoreReport;
import io.hydrion.protocol.RespReader;
import io.hydrion.security.acl.User;
import io.hydrion.server.http.Exchange;
import io.hydrion.server.http.HttpErrors;
import io.hydrion.server.http.HttpGateway;
import io.hydrion.server.http.OutputBuffer;
import io.hydrion.server.http.Routes;
import io.hydrion.util.Bytes;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.ext.web.Router;
import io.vertx.ext.web.RoutingContext;
import io.vertx.ext.web.handler.HttpException;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** {@code /metrics}: the server's statistics for Prometheus. */
public final class MetricsRoutes implements Routes {
  private static final String TYPE = "text/plain; version=0.0.4; charset=utf-8";

  private final HttpGateway gateway;
  private final BiConsumer<User, MetricSink> source;

  public MetricsRoutes(HttpGateway gateway, BiConsumer<User, MetricSink> source) {
    this.source = source;
    this.gateway = gateway;
  }

  @Override
  public void mount(Router router) {
    router.get("/metrics").method(HttpMethod.HEAD).handler(this::metrics);
  }

  private void metrics(RoutingContext context) {
    Exchange exchange = Exchange.begin(context, gateway);
    // Request a short INFO section only to check that the user may run INFO.
    OutputBuffer commands = new OutputBuffer(256).command("INFO", "modules");
    boolean hasLength = addIfAllowed(commands, exchange.user(), "slowlog", "len");
    boolean hasSlowest = addIfAllowed(commands, exchange.user(), "slowlog", "get", "1");
    boolean hasSpikes = addIfAllowed(commands, exchange.user(), "latency", "latest");
    exchange.run(
        commands,
        replies -> {
          RespReader reader = replies.reader();
          PrometheusText out = ofInfo(exchange.user(), reader.next());
          if (hasLength && reader.next() instanceof Long length) {
            out.sample(Metric.SLOWLOG_LENGTH, length.toString());
          }
          if (hasSlowest && reader.next() instanceof List<?> slowest && !slowest.isEmpty()) {
            addSlowCommand((List<?>) slowest.getFirst(), out);
          }
          if (hasSpikes && reader.next() instanceof List<?> spikes) {
            spikes.forEach(spike -> addSpike((List<?>) spike, out));
          }
          exchange.respond(200, TYPE, Buffer.buffer(out.toString()));
        });
  }

  /**
   * Adds a subcommand unless the user may not run it, so that a scrape is not logged as a denial.
   */
  private boolean addIfAllowed(OutputBuffer commands, User user, String... words) {
    if (!mayRun(user, words[0] + "|" + words[1])) {
      return false;
    }
    commands.command(words);
    return true;
  }

  private boolean mayRun(User user, String command) {
    return user.mayRun(gateway.backend().context().commands(), command, 0);
  }

  private PrometheusText ofInfo(User user, @Nullable Object reply) {
    if (!(reply instanceof byte[])) {
      String why = reply instanceof RespReader.ReplyError error ? error.message() : "ERR no INFO";
      throw new HttpException(HttpErrors.status(why), why);
    }
    PrometheusText out = new PrometheusText(user, mayRun(user, "acl|users"));
    out.sample(Metric.UP, "1");
    out.sample(Metric.START_TIME_SECONDS, Long.toString(gateway.backend().startMillis() / 1000));
    source.accept(user, out);
    StoreReport.sample(gateway.backend().context().keyspace().stores(), user::maySee, out);
    Settings settings = gateway.backend().settings();
    out.sample(Metric.CONFIG_MAXCLIENTS, Integer.toString(settings.get(MAXCLIENTS)));
    out.sample(Metric.CONFIG_MAXMEMORY, Long.toUnsignedString(settings.get(MAXMEMORY)));
    return out;
  }

  /**
   * Adds the metrics for the newest SLOWLOG entry, which starts with its id, time and duration in
   * microseconds.
   */
  private static void addSlowCommand(List<? extends @Nullable Object> entry, PrometheusText out) {
    double seconds = (Long) entry.get(2) / 1e6;
    out.sample(Metric.SLOWLOG_LAST_ID, String.valueOf(entry.get(0)));
    out.sample(Metric.LAST_SLOW_EXECUTION_DURATION_SECONDS, Double.toString(seconds));
  }

  /**
   * Adds the metrics for a LATENCY LATEST entry, which starts with the event's name, time and
   * duration in milliseconds.
   */
  private static void addSpike(List<? extends @Nullable Object> event, PrometheusText out) {
    String name = Bytes.string((byte[]) event.get(0));
    double seconds = (Long) event.get(2) / 1e3;
    out.sample(Metric.LATENCY_SPIKE_LAST, String.valueOf(event.get(1)), "event_name", name);
    out.sample(Metric.LATENCY_SPIKE_DURATION_SECONDS, Double.toString(seconds), "event_name", name);
  }
}
