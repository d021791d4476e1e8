package io.hydrion.module.search.index;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.util.Bytes;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DictionaryColumnTest {
  @ParameterizedTest
  @ValueSource(ints = {1, 253, 254, 255, 65_535})
  void merge_keepsTheValues_withCodesOfAnyWidth(int distinct) {
    DictionaryColumn.Builder first = new DictionaryColumn.Builder();
    first.add(0, Bytes.of("deleted"));
    for (int i = 0; i < distinct; i++) {
      first.add(1 + i, Bytes.of("v" + i));
    }
    first.add(distinct + 1, Bytes.of("v0"));
    first.omit(distinct + 2);

    DictionaryColumn.Builder merge = new DictionaryColumn.Builder();
    merge.addAll(
        requireNonNull(first.build(distinct + 4)), IntStream.range(-1, distinct + 3).toArray());
    DictionaryColumn column = requireNonNull(merge.build(distinct + 3));

    assertThat(column.values().size()).isEqualTo(distinct);
    assertThat(IntStream.rangeClosed(0, distinct))
        .allMatch(
            i -> Bytes.string(column.values().copy(column.code(i))).equals("v" + i % distinct));
    assertThat(column.code(distinct + 1)).isEqualTo(DictionaryColumn.OMITTED);
    assertThat(column.code(distinct + 2)).isEqualTo(DictionaryColumn.MISSING);
  }
}
