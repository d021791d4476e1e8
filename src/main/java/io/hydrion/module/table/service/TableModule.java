package io.hydrion.module.table.service;

import static io.hydrion.config.DirectiveTypes.bool;
import static io.hydrion.config.DirectiveTypes.integer;
import static io.hydrion.execution.metrics.MetricFamily.counter;
import static io.hydrion.execution.metrics.MetricFamily.gauge;

import io.hydrion.config.Directive;
import io.hydrion.execution.metrics.HealthWarning;
import io.hydrion.execution.metrics.InfoSection;
import io.hydrion.execution.metrics.InfoSection.Shown;
import io.hydrion.execution.metrics.MetricFamily;
import io.hydrion.execution.metrics.MetricSink;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.module.table.gpu.GpuStatus;
import io.hydrion.module.table.postgres.PostgresPort;
import io.hydrion.server.ModulePort;
import io.hydrion.store.object.ObjectType;
import io.hydrion.util.Bytes;
import io.hydrion.util.text.Printable;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The table module: columnar tables with SQL queries and optional GPU acceleration. */
public final class TableModule implements ServerModule {
  public static final Directive<Integer> TABLE_QUERY_TIMEOUT_MAX =
      integer("table-query-timeout-max", 1, Integer.MAX_VALUE, 300_000).hiddenName();
  public static final Directive<Integer> POSTGRES_PORT =
      integer("postgres-port", 0, 65535, 0).immutable().hiddenName();
  private static final Directive<Boolean> POSTGRES_ALLOW_CLEARTEXT =
      bool("postgres-allow-cleartext", "no").hiddenName();

  private static final MetricFamily KEYS_READ =
      counter("table_keys_read", "Keys that SQL and TABLE.LOAD have read as rows");
  private static final MetricFamily GPU_READY =
      gauge("gpu_ready", "1 if the GPU has passed its self-test and is used");
  private static final MetricFamily GPU_FAILED =
      gauge("gpu_failed", "1 if the GPU has been turned off after a failure");
  private static final MetricFamily GPU_COLUMN_BYTES =
      gauge("gpu_column_bytes", "Memory of the GPU that holds columns");
  private static final MetricFamily GPU_QUERIES =
      counter("gpu_queries", "Queries that have used the GPU");
  private static final MetricFamily GPU_FALLBACKS =
      counter("gpu_fallbacks", "Queries that fell back from the GPU to the CPU, by cause");

  @Override
  public String name() {
    return "table";
  }

  @Override
  public List<ObjectType> types() {
    return List.of(TableValue.TYPE);
  }

  @Override
  public List<Directive<?>> directives() {
    return List.of(TABLE_QUERY_TIMEOUT_MAX, POSTGRES_PORT, POSTGRES_ALLOW_CLEARTEXT);
  }

  @Override
  public void load(ModuleContext context) {
    TableService tables = new TableService(context);
    context.addCommands(new TableCommands(tables).table());
    context.addCommands(new CodecCommands(tables).table());
    context.addCommands(new SqlTransactionCommands(tables).table());
    context.addCommands(List.of(new CatalogCommand(context, tables).definition()));
    context.addInfo(
        new InfoSection(
            "Tables", Shown.WITH_ALL, out -> out.put(KEYS_READ, tables.sources.keysRead())));
    context.addInfo(
        new InfoSection("GPU", Shown.WITH_ALL, out -> report(tables.gpu().status(), out)));
    context.addHealthCheck(() -> check(tables.gpu().status()));
    context.addHealthCheck(() -> ViewDialects.check(context.data().keyspace().catalog()));
    context.onClose(tables::close);
    int port = context.environment().settings().get(POSTGRES_PORT);
    if (port != 0) {
      PostgresPort postgres =
          new PostgresPort(context, Views.of(context)::keys, POSTGRES_ALLOW_CLEARTEXT);
      context.addPort(new ModulePort("PostgreSQL", port, postgres::serve));
    }
  }

  private static void report(GpuStatus gpu, MetricSink out) {
    out.field("gpu_state", Bytes.lower(gpu.state().name()));
    out.field("gpu_name", Printable.line(gpu.name()));
    out.field("gpu_reason", Printable.line(gpu.reason()));
    out.put(GPU_READY, gpu.state() == GpuStatus.State.READY ? 1 : 0);
    out.put(GPU_FAILED, gpu.state() == GpuStatus.State.FAILED ? 1 : 0);
    out.put(GPU_COLUMN_BYTES, gpu.columnBytes());
    out.put(GPU_QUERIES, gpu.queries());
    gpu.fallbacks()
        .forEach(
            (cause, count) -> {
              String name = Bytes.lower(cause.name());
              out.field("gpu_fallbacks_" + name, count);
              out.sample(GPU_FALLBACKS, count, "cause", name);
            });
  }

  private static @Nullable HealthWarning check(GpuStatus gpu) {
    return gpu.state() != GpuStatus.State.FAILED
        ? null
        : HealthWarning.warning(
            "gpu-failed",
            "The GPU has been turned off, so queries run on the CPU: " + gpu.reason(),
            "Check the device and its driver, and restart the server.");
  }
}
