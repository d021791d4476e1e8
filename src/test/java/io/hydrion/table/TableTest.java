package io.hydrion.table;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.hydrion.table.cpu.CpuEngine;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.cpu.TableUpdates;
import io.hydrion.table.data.Comparison;
import io.hydrion.table.data.TableException;
import io.hydrion.table.data.Type;
import io.hydrion.table.expression.Expression;
import io.hydrion.table.expression.Expressions;
import io.hydrion.table.expression.Function;
import io.hydrion.table.plan.AggregateCall;
import io.hydrion.table.plan.Plan;
import io.hydrion.table.plan.Plan.Aggregate;
import io.hydrion.table.plan.Plan.Filter;
import io.hydrion.table.plan.Plan.Scan;
import io.hydrion.table.plan.PlanTest;
import io.hydrion.util.Bytes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

public class TableTest {
  private static final Schema SCHEMA =
      Schema.builder().column("id", Type.I64).nullable("name", Type.TEXT).build();

  public static List<List<Object>> all(Table table) {
    return PlanTest.rows(CpuEngine.execute(new Scan("t", table), Query.unlimited()));
  }

  private static List<String> sorted(List<List<Object>> rows) {
    return rows.stream().map(Object::toString).sorted().toList();
  }

  private static Table numbers(int n) {
    Table table = new Table(SCHEMA);
    Rows rows = new Rows(SCHEMA);
    for (long i = 0; i < n; i++) {
      rows.add(i, Bytes.of("n" + i));
    }
    table.insert(rows);
    return table;
  }

  private static Expression equal(Table table, String column, long value) {
    return Expressions.equal(new Scan("t", table).column(column), Expressions.literal(value));
  }

  @Test
  void randomChanges_areThoseOfAList() {
    long seed = Long.getLong("hydrion.table.seed", System.nanoTime());
    Random random = new Random(seed);
    for (int run = 0; run < 8; run++) {
      Table table = numbers(0);
      table.createIndex("id");
      List<List<Object>> model = new ArrayList<>();
      for (int step = 0; step < 60; step++) {
        change(table, model, random);
        if (random.nextInt(5) == 0) {
          long key = random.nextInt(300);
          Plan found = new Filter(new Scan("t", table), equal(table, "id", key));
          assertThat(sorted(PlanTest.rows(CpuEngine.execute(found, Query.unlimited()))))
              .as("seed %d", seed)
              .isEqualTo(sorted(model.stream().filter(row -> row.get(0).equals(key)).toList()));
        }
      }
      assertThat(sorted(all(table))).as("seed %d", seed).isEqualTo(sorted(model));
      assertThat(table.snapshot().rows()).isEqualTo(model.size());
    }
  }

  private static void change(Table table, List<List<Object>> model, Random random) {
    long key = random.nextInt(300);
    switch (random.nextInt(8)) {
      case 0, 1, 2, 3 -> {
        Rows rows = new Rows(SCHEMA);
        int n = random.nextInt(10) == 0 ? 30_000 : random.nextInt(200);
        for (int i = 0; i < n; i++) {
          long id = random.nextInt(300);
          byte[] name = id % 7 == 0 ? null : Bytes.of("n" + i % 50);
          rows.add(id, name);
          List<Object> row = new ArrayList<>();
          row.add(id);
          row.add(Interpreter.value(name));
          model.add(row);
        }
        table.insert(rows);
      }
      case 4 -> {
        long deleted = TableUpdates.delete(table, equal(table, "id", key), Query.unlimited());
        assertThat(deleted).isEqualTo(model.stream().filter(r -> r.get(0).equals(key)).count());
        model.removeIf(row -> row.get(0).equals(key));
      }
      case 5 -> {
        Expression below =
            Expressions.compare(
                Comparison.LESS, new Scan("t", table).column("id"), Expressions.literal(key));
        TableUpdates.delete(table, below, Query.unlimited());
        model.removeIf(row -> (Long) row.get(0) < key);
      }
      case 6 -> {
        Expression next =
            Expressions.call(
                Function.ADD, new Scan("t", table).column("id"), Expressions.literal(1));
        TableUpdates.update(table, equal(table, "id", key), Map.of("id", next), Query.unlimited());
        model.forEach(row -> row.set(0, row.get(0).equals(key) ? (Object) (key + 1) : row.get(0)));
      }
      default -> table.maintain();
    }
  }

  @Test
  void insert_ofAValueThatDoesNotFit_changesNothing() {
    Schema schema = Schema.builder().column("a", Type.I32).build();
    Table table = new Table(schema);
    Rows rows = new Rows(schema).add(1L).add(1L << 40);
    assertThatThrownBy(() -> table.insert(rows))
        .isInstanceOf(TableException.class)
        .hasMessageContaining("out of range for I32");
    assertThatThrownBy(() -> table.insert(new Rows(schema).add((Object) null)))
        .hasMessageContaining("can't be NULL");
    assertThat(table.snapshot().rows()).isZero();
  }

  @Test
  void alteredTable_readsOldRowsThroughTheChanges() {
    Table table = numbers(3);
    table.addColumn("size", Type.I32, false, Bytes.of("5"));
    table.renameColumn("name", "label");
    table.insert(new Rows(table.schema()).add(3L, Bytes.of("new"), 6L));
    table.retypeColumn("size", Type.decimal(6, 1));
    table.retypeColumn("id", Type.TEXT);
    assertThat(all(table))
        .containsExactly(
            List.of("0", "n0", 50L),
            List.of("1", "n1", 50L),
            List.of("2", "n2", 50L),
            List.of("3", "new", 60L));
    table.dropColumn("label");
    assertThat(table.schema().version()).isEqualTo(6);
    assertThat(all(table)).contains(List.of("1", 50L));
  }

  @Test
  void retype_thatAValueDoesNotAllow_isRefused() {
    Table table = numbers(3);
    assertThatThrownBy(() -> table.retypeColumn("name", Type.I64))
        .hasMessage("'n0' is not a valid I64");
    TableUpdates.delete(table, Expressions.TRUE, Query.unlimited());
    table.retypeColumn("name", Type.I64);
    assertThat(table.schema().column("name").type()).isEqualTo(Type.I64);
  }

  @Test
  void retype_passesOverDeletedRows() {
    Table table = numbers(3);
    table.insert(new Rows(SCHEMA).add(9L, Bytes.of("77")));
    Expression old =
        Expressions.compare(
            Comparison.LESS, new Scan("t", table).column("id"), Expressions.literal(5));
    TableUpdates.delete(table, old, Query.unlimited());
    table.retypeColumn("name", Type.I64);
    assertThat(all(table)).containsExactly(List.of(9L, 77L));
  }

  @Test
  void planOfAnOldSchema_isRefused() {
    Table table = numbers(3);
    Plan plan = new Scan("t", table);
    table.dropColumn("name");
    assertThatThrownBy(() -> CpuEngine.execute(plan, Query.unlimited()))
        .extracting(e -> ((TableException) e).reason())
        .isEqualTo(TableException.Reason.SCHEMA_CHANGED);
  }

  @Test
  void deletedRows_giveTheirMemoryBack() {
    Table table = numbers(5 * RowGroup.ROWS);
    while (table.maintain()) {}
    long full = table.memoryBytes();
    Expression most =
        Expressions.compare(
            Comparison.GREATER, new Scan("t", table).column("id"), Expressions.literal(100));
    TableUpdates.delete(table, most, Query.unlimited());
    while (table.maintain()) {}
    assertThat(table.memoryBytes()).isLessThan(full / 20);
    assertThat(all(table)).hasSize(101);
  }

  /** Sums of pairs that are moved about: a query that saw half of a change would notice. */
  @Test
  void queries_seeWholeChangesOnly() throws InterruptedException {
    Schema schema = Schema.builder().column("a", Type.I64).column("b", Type.I64).build();
    Table table = new Table(schema);
    table.insert(new Rows(schema).add(1L, -1L));
    Thread writer =
        Thread.ofPlatform()
            .start(
                () -> {
                  Random random = new Random(1);
                  for (int i = 0; i < 500; i++) {
                    long n = 2 + random.nextInt(1000);
                    Rows rows = new Rows(schema);
                    for (int row = 0; row < 50; row++) {
                      rows.add(n, 0L).add(0L, -n);
                    }
                    table.insert(rows);
                    if (i % 100 == 0) {
                      TableUpdates.delete(
                          table, Expressions.not(equal(table, "a", 1)), Query.unlimited());
                      table.maintain();
                    }
                  }
                });
    Scan scan = new Scan("t", table);
    Plan sums =
        new Aggregate(
            scan,
            List.of(),
            List.of(
                AggregateCall.of(AggregateCall.Kind.SUM, scan.column("a")),
                AggregateCall.of(AggregateCall.Kind.SUM, scan.column("b"))),
            List.of("a", "b"));
    do {
      List<Object> row = PlanTest.rows(CpuEngine.execute(sums, Query.unlimited())).getFirst();
      assertThat((Long) row.get(0) + (Long) row.get(1)).isZero();
    } while (writer.isAlive());
    writer.join();
  }
}
