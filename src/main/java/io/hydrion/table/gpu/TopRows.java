package io.hydrion.table.gpu;

import io.hydrion.table.Column;
import io.hydrion.table.RowGroup;
import io.hydrion.table.Table;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.data.Scratch;
import io.hydrion.table.expression.Expression;
import io.hydrion.table.gpu.Program.Operation;
import io.hydrion.table.plan.Plan;
import io.hydrion.table.plan.Plan.Limit;
import io.hydrion.table.plan.Plan.Scan;
import io.hydrion.table.plan.Plan.Sort;
import io.hydrion.table.plan.SortKey;
import java.util.List;

/** Finds the top N rows of a table in a sort order. The plan then runs on just those rows. */
final class TopRows {
  /** The maximum number of rows requested, since they are copied one by one. */
  static final long LIMIT_MAX = 1 << 14;

  private final Limit plan;
  private final Sort sort;
  private final Pipeline pipeline;
  private final Program program;
  private final long keys;

  TopRows(Limit plan, Sort sort, Pipeline pipeline) throws UnsupportedException {
    this.plan = plan;
    this.sort = sort;
    this.pipeline = pipeline;
    if (plan.offset() > LIMIT_MAX || plan.count() > LIMIT_MAX - plan.offset()) {
      throw new UnsupportedException("more than %d sorted rows", LIMIT_MAX);
    }
    program = new Program(pipeline, pipeline.rows());
    pipeline.compile(program);
    List<SortKey> by =
        sort.keys().stream()
            .map(
                key -> {
                  Expression value = pipeline.resolve(key.value());
                  return new SortKey(value, key.descending(), key.nullsFirst());
                })
            .toList();
    keys = program.sortKey(by);
    program.emit(Operation.EMIT, 0, 0);
  }

  /** The same plan over the rows that it needs. */
  Plan run(Device device, DeviceMemory memory, Query query)
      throws DeviceException, UnsupportedException {
    Pass pass = new Pass(device, memory, pipeline, program);
    long[] rows = pass.first(pass.emit(), keys - 1, plan.offset() + plan.count());
    Scan scan = pipeline.scan();
    TableBuilder to = new TableBuilder(scan.fields(), query.memory());
    List<Column> columns = scan.schema().columns();
    List<RowGroup> groups = pipeline.rowGroups();
    Scratch scratch = new Scratch(query.memory());
    for (long number : rows) {
      query.check();
      RowGroup group = groups.get((int) (number / RowGroup.ROWS));
      int row = (int) (number % RowGroup.ROWS);
      for (int i = 0; i < columns.size(); i++) {
        to.column(i).appendValue(group.get(columns.get(i), row, scratch));
      }
      to.endRow();
    }
    Table found = to.build();
    Plan input = Pipeline.withScan(sort.input(), new Scan(scan.name(), found));
    return new Limit(new Sort(input, sort.keys()), plan.offset(), plan.count());
  }
}
