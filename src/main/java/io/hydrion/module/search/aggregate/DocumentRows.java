package io.hydrion.module.search.aggregate;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The first stage of an aggregation. It counts the source rows, and copies their values into the
 * pipeline's row slots.
 */
final class DocumentRows implements RowSource {
  private final RowSource source;
  private final AggregatePlan.Input[] inputs;
  private final AggregateContext context;

  DocumentRows(RowSource source, List<AggregatePlan.Input> inputs, AggregateContext context) {
    this.source = source;
    this.inputs = inputs.toArray(AggregatePlan.Input[]::new);
    this.context = context;
  }

  @Override
  public SearchValue @Nullable [] next() {
    context.beginRow();
    SearchValue[] values = source.next();
    context.total += values == null ? source.skipped() : 1;
    return values == null ? null : toSlots(values);
  }

  private SearchValue[] toSlots(SearchValue[] values) {
    SearchValue[] row = context.newRow();
    for (int i = 0; i < inputs.length; i++) {
      row[inputs[i].slot()] = inputs[i].convert(values[i], context);
    }
    return row;
  }

  /**
   * Returns the source's rows in columnar batches, if it supports them. The first step reads only
   * loaded values, so its slot numbers equal the source's column numbers. Batched rows are not
   * added to the total, because GROUPBY counts its groups instead.
   */
  @Override
  public @Nullable RowBatches batches() {
    RowBatches batches = source.batches();
    if (batches == null) {
      return null;
    }
    return new RowBatches() {
      @Override
      public int next() {
        context.beginRow();
        return batches.next();
      }

      @Override
      public long[] cells(int column) {
        return batches.cells(column);
      }

      @Override
      public boolean isNumeric(int column) {
        return batches.isNumeric(column);
      }

      @Override
      public boolean hasCells(int row) {
        return batches.hasCells(row);
      }

      @Override
      public SearchValue decode(int column, long cell) {
        return inputs[column].convert(batches.decode(column, cell), context);
      }

      @Override
      public SearchValue @Nullable [] row(int row) {
        context.beginRow();
        SearchValue[] values = batches.row(row);
        return values != null ? toSlots(values) : null;
      }
    };
  }
}
