package io.hydrion.store.array;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.store.Entry;
import io.hydrion.store.ModelTest;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestEffort;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Compares array values with sorted Java maps under random operations. */
@Integration
class ArrayModelTest extends ModelTest {
  private static final int KINDS = 5;

  private ArrayValue array() {
    return array(key);
  }

  private ArrayValue array(byte[] ofKey) {
    findAfterDefragmenting(entry, ByteBuffer.wrap(ofKey));
    ArrayValue array = new ArrayValue(this, partition, entry);
    array.open(partition, entry);
    return array;
  }

  private void delete(byte[] ofKey) {
    if (partition.find(entry.key(ofKey, 0, ofKey.length, keyspace.seed()))) {
      partition.delete(entry);
    }
  }

  private void deleteAll() {
    delete(key);
    assertThat(partition.memory()).isZero();
    assertThat(shard.memory()).isZero();
  }

  private static NavigableMap<Long, String> model() {
    return new TreeMap<>(Long::compareUnsigned);
  }

  @Test
  void array_matchesAJavaMap() {
    for (int round = 0; round < TestEffort.times(10); round++) {
      int kind = round % KINDS;
      NavigableMap<Long, String> model = model();
      for (int phase = 0; phase < 4; phase++) {
        int removals = random.nextInt(100);
        for (int i = random.nextInt(4_000); i > 0; i--) {
          if (random.nextInt(100) < removals) {
            remove(model, kind);
          } else {
            put(model, kind);
          }
        }
        check(model, key);
        checkCopy(model);
      }
      deleteAll();
    }
  }

  /** Draws an array index from a dense, clustered or unrestricted distribution. */
  private long index(int kind) {
    return switch (kind) {
      case 0 -> random.nextInt(3_000);
      case 1 -> random.nextInt(200) * 64L + random.nextInt(2) * 63;
      case 2 -> (random.nextLong() >>> random.nextInt(64)) - 1 & ~1L;
      case 3 -> -2 - random.nextInt(500);
      default -> random.nextInt(100_000);
    };
  }

  private String element() {
    return switch (random.nextInt(8)) {
      case 0 -> "";
      case 1 -> "x".repeat(random.nextInt(65));
      case 2 -> "y".repeat(60 + random.nextInt(10));
      case 3 -> "z".repeat(random.nextInt(200) == 0 ? 100_000 : random.nextInt(300));
      default -> Integer.toString(random.nextInt(10_000));
    };
  }

  private void put(NavigableMap<Long, String> model, int kind) {
    long index = index(kind);
    String element = element();
    ByteBuffer a = ByteBuffer.wrap(Bytes.of(element));
    assertThat(array().put(index, a, 0, a.capacity())).isEqualTo(model.put(index, element) == null);
  }

  private void remove(NavigableMap<Long, String> model, int kind) {
    long from = index(kind);
    long to = from;
    if (random.nextInt(50) == 0) {
      long other = random.nextInt(30) == 0 ? index(kind) : from + random.nextInt(300);
      from = Long.compareUnsigned(from, other) < 0 ? from : other;
      to = to == from ? other : to;
    }
    NavigableMap<Long, String> range = model.subMap(from, true, to, true);
    assertThat(array().remove(from, to)).isEqualTo(range.size());
    range.clear();
    if (model.isEmpty()) {
      delete(key);
    }
  }

  private void check(NavigableMap<Long, String> model, byte[] ofKey) {
    ArrayValue array = array(ofKey);
    assertThat(array.size()).isEqualTo(model.size());
    assertThat(array.span()).isEqualTo(model.isEmpty() ? 0 : model.lastKey() + 1);
    assertThat(elements(array, 0, true)).isEqualTo(elements(model));
    assertThat(elements(array, -1, false)).isEqualTo(elements(model.descendingMap()));
    for (int i = 0; i < 100; i++) {
      long index = index(random.nextInt(KINDS)) + random.nextInt(3) - 1;
      assertThat(array.find(index)).isEqualTo(model.containsKey(index));
      checkSeek(array, index, true, model.ceilingEntry(index));
      checkSeek(array, index, false, model.floorEntry(index));
    }
  }

  private static void checkSeek(
      ArrayValue array, long index, boolean forward, Map.Entry<Long, String> expected) {
    assertThat(array.seek(index, forward)).isEqualTo(expected != null);
    if (expected != null) {
      assertThat(selected(array)).isEqualTo(expected.toString());
    }
  }

  private static List<String> elements(NavigableMap<Long, String> model) {
    return model.entrySet().stream().map(Map.Entry::toString).toList();
  }

  private static List<String> elements(ArrayValue array, long from, boolean forward) {
    List<String> all = new ArrayList<>();
    for (boolean more = array.seek(from, forward); more; more = array.step(forward)) {
      all.add(selected(array));
    }
    return all;
  }

  private static String selected(ArrayValue array) {
    return array.index() + "=" + Buffers.string(array.bytes(), array.offset(), array.length());
  }

  private void checkCopy(NavigableMap<Long, String> model) {
    if (model.isEmpty()) {
      return;
    }
    array().setNextIndex(7);
    byte[] copy = Bytes.of("copy");
    Entry to = new Entry().key(copy, 0, copy.length, keyspace.seed());
    partition.find(to);
    array();
    partition.copier().storeCopy(to, partition, entry, 0);
    check(model, copy);
    assertThat(array(copy).nextIndex()).isEqualTo(7);
    delete(copy);
    check(model, key);
  }

  /** An array's memory must not depend on its highest index or on elements that were removed. */
  @Test
  void memory_isBoundedByTheElements() {
    ByteBuffer a = ByteBuffer.wrap(Bytes.of("0123456789"));
    for (int n = 10; n <= 100_000; n *= 10) {
      for (int i = 0; i < n; i++) {
        array().put(i, a, 0, a.capacity());
      }
      assertThat(partition.memory()).isLessThan(n * 10L * 3 / 2 + 1000);
      array().remove(10, -2);
      assertThat(partition.memory()).isLessThan(1000);
      deleteAll();
      for (int i = 0; i < n; i++) {
        array().put(-2 - i * 0xffff_ffff_ffffL, a, 0, a.capacity());
      }
      assertThat(partition.memory()).isLessThan(n * 80L + 1000);
      deleteAll();
    }
  }
}
