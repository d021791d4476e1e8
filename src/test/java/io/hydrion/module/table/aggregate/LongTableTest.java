package io.hydrion.module.table.aggregate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;

import io.hydrion.memory.Budget;
import it.unimi.dsi.fastutil.longs.Long2IntMap;
import it.unimi.dsi.fastutil.longs.Long2IntOpenHashMap;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class LongTableTest {
  private static final int BATCH = 2000;

  static List<LongUnaryOperator> keys() {
    return List.of(
        i -> i / 3,
        i -> -i,
        i -> Long.MAX_VALUE - i,
        i -> Long.MIN_VALUE + i,
        i -> i + i / 5000 * 100_000, // dense stretches
        i -> i * 7919 % 100_003, // sparse at first, and then dense
        i -> i == 30_001 ? Long.MIN_VALUE : i == 30_002 ? Long.MAX_VALUE : i % 20_000,
        i -> i * 0x9e3779b97f4a7c15L);
  }

  @ParameterizedTest
  @MethodSource("keys")
  void keys_areNumberedInTheirOrder(LongUnaryOperator key) {
    Budget memory = new Budget();
    LongTable table = new LongTable(memory);
    Long2IntMap model = new Long2IntOpenHashMap();
    model.defaultReturnValue(-1);
    int[] numbers = new int[BATCH];
    for (int from = 0; from < 25 * BATCH; from += BATCH) {
      long[] batch = LongStream.range(from, from + BATCH).map(key).toArray();
      table.find(batch, BATCH, numbers);
      assertArrayEquals(Arrays.stream(batch).mapToInt(model::get).toArray(), numbers);
      Arrays.stream(batch).forEach(one -> model.putIfAbsent(one, model.size()));
      table.add(batch, BATCH, numbers);
      assertArrayEquals(Arrays.stream(batch).mapToInt(model::get).toArray(), numbers);
    }
    long[] first = LongStream.range(0, BATCH).map(key).toArray();
    table.find(first, BATCH, numbers);
    assertArrayEquals(Arrays.stream(first).mapToInt(model::get).toArray(), numbers);
    table.release();
    assertThat(memory.bytes()).isZero();
  }
}
