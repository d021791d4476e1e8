package io.hydrion.module.table.service;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.ConstraintWords;
import io.hydrion.module.table.Rows;
import io.hydrion.module.table.Schema;
import io.hydrion.module.table.Table;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.format.TableLog;
import io.hydrion.util.Bytes;
import java.util.function.Consumer;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the check of appended rows against a table that changes while they are loaded. */
class KeyCheckTest {
  private final TableValue table = with(new TableValue(Table.empty(schema())), 1, 2);

  private static Schema schema() {
    Schema.Builder schema = Schema.builder().column("id", Type.I64);
    ConstraintWords.read(Stream.of("PRIMARY", "pk", "1", "id").map(Bytes::of).iterator(), schema);
    return schema.build();
  }

  private static TableLog.Part change(TableValue to, long[] deleted, long... ids) {
    Rows rows = new Rows(to.schema());
    LongStream.of(ids).forEach(rows::add);
    return to.decode(TableLog.change(deleted, rows));
  }

  private static TableValue with(TableValue to, long... ids) {
    return to.with(change(to, new long[0], ids));
  }

  private Consumer<TableValue> checkAhead(long... ids) {
    return table.checkKeysAhead(change(table, new long[0], ids), ids.length, Budget.NONE);
  }

  @Test
  void duplicates_areFoundBeforeTheLock() {
    assertThatThrownBy(() -> checkAhead(3, 2)).hasMessageContaining("id = 2");
    assertThatThrownBy(() -> checkAhead(3, 3)).hasMessageContaining("id = 3");
  }

  @Test
  void rowsThatArriveMeanwhile_areCheckedUnderTheLock() {
    Consumer<TableValue> check = checkAhead(3, 4);
    check.accept(table);
    check.accept(with(table, 5));
    check.accept(table.with(change(table, new long[] {0}, 1)));

    TableValue updated = table.with(change(table, new long[] {0}, 4));
    TableValue replaced = with(new TableValue(Table.empty(schema())), 4);
    for (TableValue later :
        new TableValue[] {with(table, 4), with(table, 6, 5, 4), updated, replaced}) {
      assertThatThrownBy(() -> check.accept(later)).hasMessageContaining("id = 4");
    }
    check.accept(updated.with(change(updated, new long[] {2})));
  }
}
