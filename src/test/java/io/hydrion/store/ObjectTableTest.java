package io.hydrion.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.store.object.ModuleOutput;
import io.hydrion.store.object.ObjectType;
import io.hydrion.store.object.ObjectValue;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the lifecycle of values that a partition stores as mutable Java objects. */
class ObjectTableTest extends ModelTest {
  private static final ObjectType TYPE =
      new ObjectType(
          "counter",
          "hyd-count",
          (in, bytesMax) -> {
            throw new IOException();
          });

  private final List<Counter> freed = new ArrayList<>();

  private final class Counter implements ObjectValue {
    long bytes;

    Counter(long bytes) {
      this.bytes = bytes;
    }

    @Override
    public ObjectType type() {
      return TYPE;
    }

    @Override
    public long bytes() {
      return bytes;
    }

    @Override
    public void save(ModuleOutput out) {}

    @Override
    public ObjectValue copy() {
      return new Counter(bytes);
    }

    @Override
    public void free() {
      freed.add(this);
    }
  }

  private Entry find(String name) {
    Entry found = new Entry();
    partition.find(found.key(Bytes.of(name), 0, name.length(), keyspace.seed()));
    return found;
  }

  private Counter put(String name, long bytes) {
    Counter counter = new Counter(bytes);
    partition.storeObject(find(name), counter, Partition.NEVER, 0);
    return counter;
  }

  @Test
  void objects_areFreedOnce_howeverTheirKeysEnd() {
    List<Counter> all = List.of(put("a", 1), put("b", 2), put("c", 3), put("c", 4));
    partition.delete(find("a"));
    partition.store(find("b"), ValueType.STRING, Encoding.RAW, 11, Partition.NEVER, 0, false);
    shard.drop(0);
    assertThat(freed).containsExactlyInAnyOrderElementsOf(all);
    assertThat(shard.memory()).isZero();
    assertThat(keyspace.slabs().objectBytes()).isZero();
  }

  @Test
  void movedObject_isTheSame_andACopyIsAnother() {
    Counter counter = put("a", 1000);
    partition.setExpiry(find("a"), 99);
    partition.copier().storeMoved(find("b"), partition, find("a"));
    partition.delete(find("a"));
    partition.copier().storeCopy(find("c"), partition, find("b"), 0);
    assertThat(partition.object(find("b"))).isSameAs(counter);
    assertThat(partition.object(find("c"))).isNotSameAs(counter);
    assertThat(find("c").typeName()).isEqualTo("counter");
    assertThat(find("c").expireAt()).isEqualTo(99);
    assertThat(freed).isEmpty();
  }

  @Test
  void changedObject_countsAnew_andAnImageKeepsItsOldContent() {
    Counter counter = put("a", 1000);
    long before = shard.memory();
    BeforeImage image = BeforeImage.of(0, partition, find("a"));
    counter.bytes = 5000;
    partition.storeObject(find("a"), counter, Partition.NEVER, 0);
    assertThat(shard.memory()).isEqualTo(before + 4000);
    assertThat(((ObjectValue) image.value()).bytes()).isEqualTo(1000);
    assertThat(freed).isEmpty();
  }
}
