package io.hydrion.module.table.service;

import io.hydrion.execution.Request;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.cpu.Query;
import io.hydrion.module.table.cpu.TableUpdates;
import io.hydrion.module.table.data.TimeSettings;
import io.hydrion.module.table.expression.Expression;
import io.hydrion.module.table.expression.Expressions;
import io.hydrion.module.table.expression.SqlCasts;
import io.hydrion.module.table.plan.Plan;
import io.hydrion.module.table.sql.ExpressionParser;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * An update or deletion of table rows.
 *
 * @param condition selects the rows; null selects all
 * @param values the new value's expression for each column name, or null to delete the rows
 */
record Edit(@Nullable String condition, @Nullable Map<String, String> values)
    implements TableChanges.Change {
  @Override
  public Supplier<TableChanges.Computed> prepare(Request request, TableValue table, Query query) {
    Set<String> assigned = values == null ? Set.of() : values.keySet();
    return () -> new TableChanges.Computed(table, of(table.version(), query), assigned);
  }

  TableUpdates.Change of(Table table, Query query) {
    Plan scan = new Plan.Scan("", table);
    ExpressionParser parser = ExpressionParser.of(query.now(), query.budget());
    Map<String, Expression> expressions = null;
    if (values != null) {
      expressions = new LinkedHashMap<>();
      for (Map.Entry<String, String> value : values.entrySet()) {
        expressions.put(
            value.getKey(),
            SqlCasts.cast(
                parser.read(value.getValue(), scan::column),
                table.schema().column(value.getKey()).type(),
                TimeSettings.DEFAULT));
      }
    }
    return TableUpdates.preview(
        table,
        condition == null ? Expressions.TRUE : parser.read(condition, scan::column),
        expressions,
        query);
  }
}
