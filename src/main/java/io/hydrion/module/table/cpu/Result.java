package io.hydrion.module.table.cpu;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Vector;
import io.hydrion.module.table.plan.Field;
import io.hydrion.module.table.plan.Plan;
import java.util.ArrayList;
import java.util.List;

/** The rows of a query, split into pages, in the plan's order. Immutable. */
public record Result(List<Field> fields, List<Page> pages) {
  /** A page of result rows, stored as one column vector per field. */
  public record Page(int size, List<Vector> columns) {}

  /** Copies a range of rows; returns fewer if the result ends first. */
  public Result slice(long from, long count) {
    List<ColumnBuilder> columns = new ArrayList<>();
    fields.forEach(field -> columns.add(new ColumnBuilder(field.type(), Budget.NONE)));
    long first = 0;
    int size = 0;
    for (Page page : pages) {
      int start = Math.clamp(from - first, 0, page.size);
      int n = (int) Math.min(page.size - start, count - size);
      for (int i = 0; n > 0 && i < columns.size(); i++) {
        columns.get(i).append(page.columns.get(i), start, n);
      }
      size += n;
      first += page.size;
    }
    return new Result(
        fields, List.of(new Page(size, columns.stream().map(ColumnBuilder::view).toList())));
  }

  /** Returns these rows with the columns of their plan, whose CHAR types the engines drop. */
  public Result as(Plan plan) {
    return new Result(plan.fields(), pages);
  }

  public long rows() {
    long rows = 0;
    for (Page page : pages) {
      rows += page.size;
    }
    return rows;
  }
}
