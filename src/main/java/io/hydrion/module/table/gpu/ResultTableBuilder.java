package io.hydrion.module.table.gpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.RowGroup;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.TableSnapshot;
import io.hydrion.module.table.cpu.Result;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.encoding.OpenSegment;
import io.hydrion.module.table.encoding.Segment;
import io.hydrion.module.table.plan.Field;
import java.util.ArrayList;
import java.util.List;

/** Builds a table of computed rows as input for the rest of a plan. Columns are named by number. */
final class ResultTableBuilder {
  private final List<Field> fields;
  private final Budget memory;
  private final Schema schema;
  private final List<RowGroup> groups = new ArrayList<>();
  private List<ColumnBuilder> columns;
  private int size;

  ResultTableBuilder(List<Field> fields, Budget memory) {
    this.fields = fields;
    this.memory = memory;
    Schema.Builder builder = Schema.builder();
    for (int i = 0; i < fields.size(); i++) {
      builder.nullable("c" + i, fields.get(i).type());
    }
    schema = builder.build();
    columns = builders();
  }

  private List<ColumnBuilder> builders() {
    return fields.stream().map(field -> new ColumnBuilder(field.type(), memory)).toList();
  }

  /** Returns the builder for column {@code i}, to which the current row's value is appended. */
  ColumnBuilder column(int i) {
    return columns.get(i);
  }

  /** Ends a row once all its columns have been written. */
  void endRow() {
    if (++size == RowGroup.ROWS) {
      endGroup();
    }
  }

  private void endGroup() {
    add(new Result.Page(size, columns.stream().map(ColumnBuilder::view).toList()));
    columns = builders();
    size = 0;
  }

  /** Adds up to {@link RowGroup#ROWS} rows without copying them. */
  void add(Result.Page page) {
    List<Integer> ids = schema.columns().stream().map(column -> column.id()).toList();
    List<Segment> segments =
        page.columns().stream().map(column -> (Segment) new OpenSegment(column, 0)).toList();
    long first = (long) groups.size() * RowGroup.ROWS;
    groups.add(
        new RowGroup(
            first, page.size(), schema.version(), ids, segments, new long[0], page.size()));
  }

  Table build() {
    if (size > 0) {
      endGroup();
    }
    return Table.of(new TableSnapshot(schema, groups));
  }
}
