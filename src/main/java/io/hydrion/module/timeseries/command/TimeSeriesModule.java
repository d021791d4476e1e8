package io.hydrion.module.timeseries.command;

import static io.hydrion.config.DirectiveTypes.choice;
import static io.hydrion.config.DirectiveTypes.integer;
import static io.hydrion.config.DirectiveTypes.magnitude;
import static io.hydrion.config.DirectiveTypes.number;

import io.hydrion.config.Directive;
import io.hydrion.execution.CommandDefinition;
import io.hydrion.module.ModuleContext;
import io.hydrion.module.ServerModule;
import io.hydrion.module.timeseries.SeriesOptions;
import io.hydrion.module.timeseries.TimeSeries;
import io.hydrion.protocol.spec.CommandFlags;
import io.hydrion.store.object.ObjectType;
import java.util.List;

/** Time series, as in RedisTimeSeries. */
public final class TimeSeriesModule implements ServerModule {
  public static final Directive<Long> TS_RETENTION_POLICY =
      number("ts-retention-policy", 0, Long.MAX_VALUE, 0);
  public static final Directive<String> TS_DUPLICATE_POLICY =
      choice("ts-duplicate-policy", "block", "block", "first", "last", "min", "max", "sum");
  public static final Directive<String> TS_ENCODING =
      choice("ts-encoding", "compressed", "compressed", "uncompressed");
  public static final Directive<Integer> TS_CHUNK_SIZE_BYTES =
      integer(
          "ts-chunk-size-bytes",
          SeriesOptions.CHUNK_BYTES_MIN,
          SeriesOptions.CHUNK_BYTES_MAX,
          4096);
  public static final Directive<Long> TS_IGNORE_MAX_TIME_DIFF =
      number("ts-ignore-max-time-diff", 0, Long.MAX_VALUE, 0);
  public static final Directive<Double> TS_IGNORE_MAX_VAL_DIFF =
      magnitude("ts-ignore-max-val-diff", "0");

  @Override
  public String name() {
    return "timeseries";
  }

  @Override
  public int version() {
    return 8_00_05;
  }

  @Override
  public List<ObjectType> types() {
    return List.of(TimeSeries.TYPE);
  }

  @Override
  public List<Directive<?>> directives() {
    return Directive.declaredIn(TimeSeriesModule.class);
  }

  @Override
  public void load(ModuleContext context) {
    context.addCommands(new SeriesWriteCommands().table());
    context.addCommands(new SeriesReadCommands(context).table());
    context.addCommands(new SeriesTailCommand(context).table());
    context.addCommands(new SeriesSearchCommands(LabelIndex.of(context)).table());
  }

  /** Starts building the definition of a time series command. */
  static CommandDefinition.Builder row(String name, int arity, int flags, String syntax) {
    return CommandDefinition.row(
        name, arity, "timeseries", "8.0.0", flags | CommandFlags.MODULE, syntax);
  }

  /** Like {@link #row}, for a command that Redis 8.10 has added. */
  static CommandDefinition.Builder newerRow(String name, int arity, int flags, String syntax) {
    return CommandDefinition.row(
        name, arity, "timeseries", "8.10.0", flags | CommandFlags.MODULE, syntax);
  }
}
