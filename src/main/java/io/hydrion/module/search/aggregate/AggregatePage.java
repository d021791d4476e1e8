package io.hydrion.module.search.aggregate;

import static io.hydrion.module.search.aggregate.SearchValue.None.MISSING;

import io.hydrion.protocol.RespWriter;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** The result rows of one FT.AGGREGATE, FT.HYBRID or cursor reply. */
public final class AggregatePage {
  /**
   * The row slots that hold the properties included in replies.
   *
   * @param slots the slot for each property name, in reply order
   * @param all the slot with the fields of {@code LOAD *}, or {@link AggregateScope#UNKNOWN}
   */
  record Layout(Map<String, Integer> slots, int all) {}

  private final long total;
  private final List<SearchValue[]> rows;
  private final Layout layout;

  AggregatePage(long total, List<SearchValue[]> rows, Layout layout) {
    this.total = total;
    this.rows = rows;
    this.layout = layout;
  }

  /**
   * Writes the reply of FT.AGGREGATE in the writer's protocol. For a cursor, write the header of an
   * array of two before it, and the cursor's ID after it.
   *
   * <p>The leading count is that of the documents which this page has read, or of the groups which
   * it has formed, less those that a FILTER has dropped. So it covers all matches only after
   * SORTBY, GROUPBY or {@code LIMIT 0 0}, and only on a cursor's first page.
   */
  public void writeTo(RespWriter out) {
    writeTo(out, List.of());
  }

  /** Writes the reply of FT.AGGREGATE with warnings. Only RESP3 replies include the warnings. */
  public void writeTo(RespWriter out, List<String> warnings) {
    if (!out.isResp3()) {
      out.array(1L + rows.size());
      out.integer(total);
      rows.forEach(row -> write(row, out));
      return;
    }
    out.map(5);
    emptyList("attributes", out);
    out.simple("format");
    out.simple("STRING");
    out.simple("results");
    out.array(rows.size());
    for (SearchValue[] row : rows) {
      out.map(2);
      out.simple("extra_attributes");
      write(row, out);
      emptyList("values", out);
    }
    out.simple("total_results");
    out.integer(total);
    out.simple("warning");
    out.array(warnings.size());
    warnings.forEach(out::simple);
  }

  /** Writes the reply of FT.HYBRID, which tells how long the command took. */
  public void writeHybridTo(RespWriter out, double executionMs) {
    out.map(4);
    out.simple("total_results");
    out.integer(total);
    out.simple("results");
    out.array(rows.size());
    rows.forEach(row -> write(row, out));
    emptyList("warnings", out);
    out.simple("execution_time");
    out.real(executionMs);
  }

  private static void emptyList(String name, RespWriter out) {
    out.simple(name);
    out.array(0);
  }

  private void write(SearchValue[] row, RespWriter out) {
    List<SearchValue> pairs = new ArrayList<>();
    layout.slots.forEach(
        (name, slot) -> {
          if (row[slot] != MISSING) {
            pairs.add(SearchValue.of(name));
            pairs.add(row[slot]);
          }
        });
    if (layout.all != AggregateScope.UNKNOWN && row[layout.all] instanceof SearchValue.Items all) {
      List<SearchValue> fields = all.items();
      for (int i = 0; i + 1 < fields.size(); i += 2) {
        Integer slot = layout.slots.get(Bytes.string(fields.get(i).toBytes()));
        if (slot == null || row[slot] == MISSING) {
          pairs.addAll(fields.subList(i, i + 2));
        }
      }
    }
    out.map(pairs.size() / 2);
    pairs.forEach(value -> value.writeTo(out));
  }
}
