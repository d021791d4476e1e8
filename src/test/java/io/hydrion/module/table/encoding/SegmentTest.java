package io.hydrion.module.table.encoding;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.module.table.data.ColumnBuilder;
import io.hydrion.module.table.data.Scratch;
import io.hydrion.module.table.data.Type;
import io.hydrion.module.table.data.Vector;
import io.hydrion.util.Bytes;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.function.LongUnaryOperator;
import org.junit.jupiter.api.Test;

class SegmentTest {
  private static final int SIZE = Scratch.ROWS + 1000;

  @Test
  void gather_readsSomeRowsOfABatch_inEachEncoding() {
    Set<Class<?>> encodings = new HashSet<>();
    for (LongUnaryOperator value :
        List.<LongUnaryOperator>of(
            i -> i % 7,
            i -> i % 200,
            i -> i * 20,
            i -> i * 1_000_000,
            i -> i << 50,
            i -> i % 5 << 40,
            i -> i / 300 << 20)) {
      encodings.add(((LongSegment) check(Type.I64, value::applyAsLong)).values().getClass());
      check(Type.F64, i -> value.applyAsLong(i) / 4.0);
      check(Type.TEXT, i -> Bytes.of("" + value.applyAsLong(i)));
    }
    assertThat(encodings).containsExactlyInAnyOrder(Longs.class.getPermittedSubclasses());
  }

  private static Segment check(Type type, LongFunction<Object> value) {
    ColumnBuilder column = new ColumnBuilder(type, Budget.NONE);
    for (int i = 0; i < SIZE; i++) {
      column.appendValue(i % 500 == 51 ? null : value.apply(i));
    }
    Segment segment = Segment.encode(column.view());
    int[] rows = {0, 0, 1, 3, 51, 51, 299, 300, 351, 352, 503, 999};
    for (int from = 0; from < SIZE; from += Scratch.ROWS) {
      Vector some = segment.gather(from, rows, rows.length, new Scratch());
      for (int i = 0; i < rows.length; i++) {
        assertThat(some.get(i)).isEqualTo(column.view().get(from + rows[i]));
      }
    }
    return segment;
  }
}
