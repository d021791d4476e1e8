package io.hydrion.module.table.service;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.ScanUsage;
import io.hydrion.module.table.service.LiveSource.Demand;
import io.hydrion.module.table.sql.text.SourceCall;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * The result of a table function. It has columns at first, and rows once a plan says which it
 * needs.
 */
final class LiveTable {
  /** The columns of a table whose rows are only counted. */
  private static final Schema COUNTED = Schema.builder().nullable("__row", Type.BYTES).build();

  private final LiveSource source;

  /** An empty table with all columns, which stands for this one in plans. */
  final Plan.Scan placeholder;

  /** Whether columns were to be inferred, but no key has matched. */
  final boolean lacksColumns;

  /** Determines the columns. To infer them, it reads the source. */
  LiveTable(SourceCall call, LiveSource source, Budget budget) {
    this.source = source;
    LiveSource.Profile profile =
        call.columns().isEmpty() ? new LiveSource.Profile(source, budget) : null;
    lacksColumns = profile != null && profile.isEmpty() && source.hasFields();
    placeholder =
        new Plan.Scan(
            call.function(), Table.empty(profile == null ? declared(call) : profile.schema()));
  }

  /**
   * Returns the fixed columns, of which a declaration can change the type, and then the other
   * declared ones.
   */
  private Schema declared(SourceCall call) {
    List<Field> others = new ArrayList<>(call.columns());
    Schema.Builder schema = Schema.builder();
    for (Column fixed : source.fixedColumns(Type.TEXT).build().columns()) {
      Optional<Field> same =
          others.stream().filter(field -> field.name().equalsIgnoreCase(fixed.name())).findFirst();
      same.ifPresent(others::remove);
      schema.nullable(fixed.name(), same.map(Field::type).orElse(fixed.type()));
    }
    if (!others.isEmpty() && !source.hasFields()) {
      throw SqlState.UNDEFINED_COLUMN.error(
          "%s has no column '%s'", call.function(), others.getFirst().name());
    }
    others.forEach(field -> schema.nullable(field.name(), field.type()));
    return schema.build();
  }

  /**
   * Reads what a plan uses, and returns the replacement for the placeholder. Unused columns are
   * NULL.
   */
  Plan load(ScanUsage usage, Budget budget) {
    Schema.Builder used = Schema.builder();
    List<Expression> values = new ArrayList<>();
    int next = 0;
    for (Field field : placeholder.fields()) {
      if (usage.columns().get(values.size())) {
        used.nullable(field.name(), field.type());
        values.add(new Expression.Input(next++, field.type()));
      } else {
        values.add(new Expression.Literal(field.type(), null));
      }
    }
    Table rows = read(next == 0 ? COUNTED : used.build(), usage, budget);
    return new Plan.Project(
        new Plan.Scan(placeholder.name(), rows), values, names(placeholder.schema()));
  }

  private Table read(Schema schema, ScanUsage usage, Budget budget) {
    Table[] table = {Table.empty(schema)};
    Budget held = budget.child();
    try {
      source.readRows(
          schema,
          demand(schema, usage),
          usage.limit(),
          budget,
          key -> {},
          batch -> {
            table[0] = table[0].with(batch);
            held.reserve(Math.max(0, table[0].memoryBytes() - held.bytes()));
          });
    } catch (TableException e) {
      throw e.withMessage(
          "%s: %s; declare the column with another type",
          placeholder.name(), String.valueOf(e.getMessage()));
    }
    return table[0];
  }

  private Demand demand(Schema schema, ScanUsage usage) {
    int time = placeholder.fields().indexOf(new Field(SeriesSource.TIME, Type.TIMESTAMPTZ));
    long fromMillis = Math.max(0, usage.min(time) / 1000);
    long toMicros = usage.max(time);
    return new Demand(
        names(schema),
        fromMillis,
        toMicros == Long.MAX_VALUE ? toMicros : Math.max(fromMillis, toMicros / 1000));
  }

  private static List<String> names(Schema schema) {
    return schema.columns().stream().map(Column::name).toList();
  }
}
