package io.hydrion.module.table.catalog;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.catalog.CatalogPlan.Heading;
import io.hydrion.module.table.catalog.CatalogPlan.RowSource;
import io.hydrion.module.table.catalog.CatalogPlan.Scalar;
import io.hydrion.module.table.catalog.CatalogPlan.Scope;
import io.hydrion.module.table.data.TableException;
import io.hydrion.module.table.sql.text.SourceText;
import io.hydrion.module.table.sql.text.SqlStatements;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A compiled query on the system catalogs. Used by one thread. Its methods throw {@link
 * TableException} for a query that is invalid or not supported.
 */
public final class CatalogQuery {
  /** An upper estimate for the tokens and the syntax tree. */
  private static final long TREE_BYTES_PER_CHARACTER = 160;

  private final List<CatalogType> parameterTypes = new ArrayList<>();
  private final List<Heading> columns;
  private final Supplier<List<Object[]>> rows;
  private final Budget budget;

  /** Compiles a query. All its time and memory count against the budget. */
  public CatalogQuery(CatalogCall call, CatalogContents contents, Budget budget) {
    this.budget = budget;
    SourceText.checkLength(call.text());
    budget.reserve(TREE_BYTES_PER_CHARACTER * call.text().length());
    List<Scalar> parameters = new ArrayList<>();
    CatalogCompiler compiler = new CatalogCompiler(contents, parameters, budget);
    int count = SqlStatements.parameterCount(call.text());
    if (call.values() != null && call.values().size() < count) {
      throw TableException.invalid("the query needs %s parameters", count);
    }
    compiler.reserveNodes(count);
    for (int i = 0; i < count; i++) {
      parameterTypes.add(CatalogType.of(i < call.types().size() ? call.types().get(i) : 0));
      parameters.add(
          compiler.calls.cast(
              parameter(i, call.values() == null ? null : call.values().get(i)),
              parameterTypes.get(i)));
    }
    RowSource source =
        compiler.query(new CatalogParser(new CatalogTokens(call.text())).statement(), Scope.EMPTY);
    if (source.columns().size() > Schema.COLUMNS_MAX) {
      throw TableException.invalid("a result has at most %s columns", Schema.COLUMNS_MAX);
    }
    columns =
        source.columns().stream()
            .map(column -> new Heading(column.name(), column.type().printable()))
            .toList();
    rows = call.values() == null ? List::of : compiler.convert(source, columns);
  }

  /** Returns a parameter whose type, unless it is declared, is the first to which it is cast. */
  private Scalar parameter(int index, @Nullable String value) {
    return new Scalar(
        CatalogType.UNKNOWN,
        () -> value,
        new BitSet(),
        type -> {
          if (parameterTypes.get(index).isUnknown()) {
            parameterTypes.set(index, type.printable());
          }
        });
  }

  public List<String> columnNames() {
    return columns.stream().map(Heading::name).toList();
  }

  /** Returns the object identifiers of the columns' types. */
  public List<Integer> columnTypes() {
    return columns.stream().map(column -> column.type().oid()).toList();
  }

  /** Returns the object identifiers of the parameters' declared or inferred types. */
  public List<Integer> parameterTypes() {
    return parameterTypes.stream().map(type -> type.resolved().oid()).toList();
  }

  /** Runs the query, and returns its values in PostgreSQL's text format, with null for NULL. */
  public List<String[]> run() {
    return rows.get().stream()
        .map(row -> Arrays.stream(row).map(this::format).toArray(String[]::new))
        .toList();
  }

  private @Nullable String format(@Nullable Object value) {
    budget.spend(1);
    budget.reserve(
        value == null || value instanceof String ? 8 : CatalogValues.formattedBytes(value));
    return value == null ? null : CatalogValues.format(value);
  }
}
