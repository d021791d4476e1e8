package io.hydrion.module.table.service;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Column;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.SqlState;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.expression.Batch;
import io.hydrion.module.table.expression.Evaluator;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Rewriter;
import io.hydrion.module.table.format.FieldRows;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.plan.ScanUsage;
import io.hydrion.module.table.service.LiveSource.Demand;
import io.hydrion.module.table.sql.text.SourceCall;
import io.hydrion.util.ByteKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The result of a table function. It has columns at first, and rows once a plan says which it
 * needs.
 */
final class LiveTable {
  /** The columns of a table whose rows are only counted. */
  private static final Schema COUNTED = Schema.builder().nullable("__row", Type.BYTES).build();

  /** The limits on the rows that are copied into a table for a join or a union. */
  private static final int COPIED_ROWS_MAX = RowGroup.ROWS;

  private static final int COPIED_BYTES_MAX = 2 << 20;

  /** Whether rows are copied into a table before the plan runs. */
  enum Copy {
    NEVER,
    /**
     * The optimizer then knows their number, and a plan that scans them several times reads the
     * source once.
     */
    IF_FEW,
    /** Every scan then sees the same rows, and needs no lock. */
    ALWAYS
  }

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

  /** Whether the rows are events, which no transaction changes. */
  boolean hasEvents() {
    return source instanceof EventSource;
  }

  /** Returns the replacement for the placeholder. Unused columns are NULL. */
  Plan load(ScanUsage usage, Copy when, SourceIsolation isolation, Query query) {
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
    Schema schema = next == 0 ? COUNTED : used.build();
    Demand demand = demand(schema, usage);
    Plan.ForeignScan.Reader reader =
        Rewriter.isNeverTrue(usage.filter())
            ? to -> {}
            : to -> read(schema, demand, query.budget(), to);
    Runnable forgetPass = isolation.mark();
    Table copy =
        when == Copy.NEVER
            ? null
            : copy(reader, schema, Rewriter.substitute(usage.filter(), values), when, query);
    if (copy == null) {
      forgetPass.run();
    }
    List<Field> fields = schema.columns().stream().map(c -> new Field(c.name(), c.type())).toList();
    Plan rows =
        copy != null
            ? new Plan.Scan(placeholder.name(), copy)
            : new Plan.ForeignScan(placeholder.name(), fields, reader);
    return new Plan.Project(rows, values, names(placeholder.schema()));
  }

  /** Copies the rows that satisfy a filter into a table, or returns null if they are too many. */
  private static @Nullable Table copy(
      Plan.ForeignScan.Reader reader, Schema schema, Expression filter, Copy when, Query query) {
    Budget memory = query.budget().child();
    Rows kept = new Rows(schema, memory);
    BooleanSupplier areFew =
        () ->
            when == Copy.ALWAYS
                || (kept.size() <= COPIED_ROWS_MAX && memory.bytes() <= COPIED_BYTES_MAX);
    Evaluator condition = Evaluator.of(filter);
    Scratch scratch = new Scratch(memory, Scratch.ROWS, query::check);
    reader.read(
        rows -> {
          Scratch.Mark mark = scratch.mark();
          Batch all = Batch.of(rows.size(), rows.vectors(), scratch);
          int[] matches = scratch.ints();
          int count = condition.select(all, matches);
          Batch selected = all.select(matches, count);
          for (int i = 0; count > 0 && i < schema.columns().size(); i++) {
            kept.column(i).append(selected.column(i));
          }
          scratch.release(mark);
          return areFew.getAsBoolean();
        });
    Table copy = areFew.getAsBoolean() ? Table.empty(schema).with(kept) : null;
    memory.releaseAll();
    memory.reserve(copy == null ? 0 : copy.memoryBytes());
    return copy;
  }

  /**
   * Passes on the rows in batches of up to {@link Scratch#ROWS}. The batches start small and
   * double, so that a LIMIT ends the scan early even if few keys match.
   */
  private void read(Schema schema, Demand demand, Budget budget, Predicate<Rows> to) {
    Budget memory = budget.child();
    FieldRows batch = new FieldRows(schema, source.keyColumn(), FieldRows.Conversion.EXACT, memory);
    int[] batchRows = {1};
    source.read(
        demand,
        budget,
        key -> {},
        record -> {
          add(record, batch);
          if (batch.size() < batchRows[0] && !batch.isFull()) {
            return true;
          }
          batchRows[0] = Math.min(2 * batchRows[0], Scratch.ROWS);
          return batch.flush(to);
        });
    batch.flush(to);
    memory.releaseAll();
  }

  private void add(List<byte[]> record, FieldRows batch) {
    try {
      batch.add(record);
    } catch (TableException e) {
      throw e.withMessage(
          "%s: %s; declare the column with another type",
          placeholder.name(), String.valueOf(e.getMessage()));
    }
  }

  private Demand demand(Schema schema, ScanUsage usage) {
    int time = placeholder.fields().indexOf(new Field(SeriesSource.TIME, Type.TIMESTAMPTZ));
    long fromMillis = Math.max(0, usage.min(time) / 1000);
    long toMicros = usage.max(time);
    boolean hasStringKey = placeholder.fields().getFirst().type().isString();
    List<Object> keys = hasStringKey ? usage.values(0) : null;
    return new Demand(
        names(schema),
        keys == null
            ? null
            : keys.stream().map(key -> new ByteKey((byte[]) key)).distinct().toList(),
        fromMillis,
        toMicros == Long.MAX_VALUE ? toMicros : Math.max(fromMillis, toMicros / 1000));
  }

  private static List<String> names(Schema schema) {
    return schema.columns().stream().map(Column::name).toList();
  }
}
