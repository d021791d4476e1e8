package io.hydrion.module.vectorset;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Budget;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Bytes;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class SortedNamesTest {
  private final SplittableRandom random = new SplittableRandom(TestSeed.get());
  private final SortedNames names = new SortedNames();
  private final TreeSet<String> model = new TreeSet<>();

  private String name() {
    return Bytes.string(new byte[] {(byte) random.nextInt(256), (byte) random.nextInt(8)});
  }

  @Test
  void ranges_matchASortedSet_whileItGrowsAndShrinks() {
    for (int i = 0; i < 2000; i++) {
      String name = name();
      names.put(Bytes.of(name));
      model.add(name);
      if (i % 10 == 0) {
        checkRange();
      }
    }
    List<String> all = List.copyOf(model);
    SortedNames copy = new SortedNames(names);
    while (!model.isEmpty()) {
      String name = Objects.requireNonNullElse(model.ceiling(name()), model.first());
      names.remove(Bytes.of(name));
      model.remove(name);
      if (model.size() % 10 == 0) {
        checkRange();
      }
    }
    assertThat(texts(copy.range(null, null, Long.MAX_VALUE, Budget.NONE))).isEqualTo(all);
  }

  private void checkRange() {
    SortedNames.Limit min = new SortedNames.Limit(Bytes.of(name()), random.nextBoolean());
    SortedNames.Limit max = new SortedNames.Limit(Bytes.of(name()), random.nextBoolean());
    int count = random.nextInt(1000);
    assertThat(texts(names.range(min, max, count, Budget.NONE)))
        .isEqualTo(
            model.tailSet(Bytes.string(min.name()), min.isIncluded()).stream()
                .filter(model.headSet(Bytes.string(max.name()), max.isIncluded())::contains)
                .limit(count)
                .toList());
  }

  private static List<String> texts(List<byte[]> names) {
    return names.stream().map(Bytes::string).toList();
  }
}
