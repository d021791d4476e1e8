package io.hydrion.table.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.MemoryBudget;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.session.DatabaseKey;
import io.hydrion.table.Schema;
import io.hydrion.table.cpu.Query;
import io.hydrion.table.data.Type;
import io.hydrion.table.format.TableLog;
import io.hydrion.testing.ManualClock;
import io.hydrion.util.ByteKey;
import io.hydrion.util.Bytes;
import org.junit.jupiter.api.Test;

class TableCacheTest {
  private static final int TABLES = 30_000;
  private static final byte[] EMPTY =
      TableLog.create(new TableLog.Definition(Schema.builder().column("a", Type.I64).build()));

  private static DatabaseKey key(int i) {
    return new DatabaseKey(0, new ByteKey(Bytes.of("t" + i)));
  }

  private static long weightOfTheOldest(long storeBytes) {
    MemoryBudget budget = new MemoryBudget(new SlabAllocator());
    budget.register(MemoryBudget.Part.KEYS, () -> storeBytes);
    try (TableService tables = new TableService(new ManualClock(), budget)) {
      tables.take(key(0), EMPTY, 0, EMPTY.length).version(Query.unlimited());
      for (int i = 1; i < TABLES; i++) {
        tables.take(key(i), EMPTY, 0, EMPTY.length);
      }
      return tables.cachedBytes(key(0), EMPTY, 0, EMPTY.length);
    }
  }

  @Test
  void existingTables_stay_andCountEvenWithoutRows() {
    assertThat(weightOfTheOldest((long) TABLES * EMPTY.length)).isGreaterThan(500);
  }

  @Test
  void deletedTables_areEvicted_beforeTheCacheIsFull() {
    assertThat(weightOfTheOldest(0)).isZero();
  }
}
