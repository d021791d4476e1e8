package io.hydrion.store.set;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.config.Config;
import io.hydrion.config.Settings;
import io.hydrion.store.AggregateValue;
import io.hydrion.store.CountedSizes;
import io.hydrion.store.Encoding;
import io.hydrion.store.Entry;
import io.hydrion.store.Keyspace;
import io.hydrion.store.Partition;
import io.hydrion.store.PartitionScanner;
import io.hydrion.store.Shard;
import io.hydrion.store.ValueType;
import io.hydrion.store.type.ValueDraft;
import io.hydrion.store.type.ValueTypes;
import io.hydrion.testing.Integration;
import io.hydrion.util.Buffers;
import io.hydrion.util.Bytes;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests the memory accounting of sets as they are copied and moved, and that all their memory is
 * freed.
 */
class SetMemoryTest {
  private static final int LARGE = 30_000;
  private static final int[] SIZES = {1, 5, 300, 3_000, LARGE};

  private final Keyspace keyspace = new Keyspace(4, 2, 42, ValueTypes.BUILT_IN);
  private final Settings limits = new Settings(Config.defaults());
  private final Random random = new Random(7);

  @BeforeEach
  void lock() {
    keyspace.locks().lock(keyspace.allShards());
  }

  @AfterEach
  void unlock() {
    keyspace.locks().unlock(keyspace.allShards());
  }

  private Partition partition(int database, Entry entry) {
    return keyspace.shardOfSlot(entry.slot()).partitionForWrite(database);
  }

  private Entry find(int database, String key) {
    Entry entry = new Entry().key(Bytes.of(key), 0, key.length(), keyspace.seed());
    partition(database, entry).find(entry);
    return entry;
  }

  private final class Owner implements AggregateValue.Owner {
    private final Partition partition;

    Owner(Partition partition) {
      this.partition = partition;
    }

    @Override
    public void store(Entry entry, ValueType type, Encoding encoding, int n) {
      long expireAt = entry.exists() ? entry.expireAt() : Partition.NEVER;
      partition.store(entry, type, encoding, n, expireAt, 0, true);
    }

    @Override
    public Settings limits() {
      return limits;
    }
  }

  private SetValue set(int database, Entry entry) {
    Partition partition = partition(database, entry);
    SetValue set = new SetValue(new Owner(partition), partition, entry);
    set.open(partition, entry);
    return set;
  }

  /** Creates a set whose members all start with the name of its key. */
  private void fill(String key, int size) {
    SetValue set = set(0, find(0, key));
    for (int i = 0; i < size; i++) {
      ByteBuffer member =
          ByteBuffer.wrap(
              Bytes.of(key + ":member:" + i + (i % 1000 == 999 ? "x".repeat(3000) : "")));
      assertThat(set.add(member, 0, member.capacity())).isTrue();
    }
  }

  private void check(int database, String key, String owner, int size) {
    Entry entry = find(database, key);
    assertThat(entry.exists()).isTrue();
    SetValue set = set(database, entry);
    assertThat(set.size()).isEqualTo(size);
    Set<String> members = new HashSet<>();
    set.forEach((a, at, n) -> members.add(Buffers.string(a, at, n)));
    assertThat(members).hasSize(size).allMatch(member -> member.startsWith(owner + ":member:"));
    byte[] first = Bytes.of(owner + ":member:0");
    assertThat(set.contains(ByteBuffer.wrap(first), 0, first.length)).isTrue();
  }

  private void delete(int database, String key) {
    Entry entry = find(database, key);
    partition(database, entry).delete(entry);
  }

  private void assertNothingLeft() {
    for (int i = 0; i < keyspace.shardCount(); i++) {
      for (int db = 0; db < 2; db++) {
        Partition partition = keyspace.shard(i).partition(db);
        assertThat(partition == null ? 0 : partition.memory()).isZero();
      }
      assertThat(keyspace.shard(i).memory()).isZero();
    }
    CountedSizes.check(keyspace);
  }

  /** Finds a key that is in the same shard as the given key, or in a different one. */
  private String keyBeside(String key, boolean sameShard) {
    int shard = keyspace.shardIndexOfSlot(find(0, key).slot());
    for (int i = 0; ; i++) {
      String other = "other" + i;
      if ((keyspace.shardIndexOfSlot(find(0, other).slot()) == shard) == sameShard) {
        return other;
      }
    }
  }

  @Test
  void bytesOf_countsAllBlocks() {
    for (int size : SIZES) {
      fill("k", size);
      Entry entry = find(0, "k");
      long memory = keyspace.memory();
      assertThat(partition(0, entry).bytesOf(entry)).isLessThanOrEqualTo(memory);
      assertThat(partition(0, entry).bytesOf(entry)).isGreaterThan(memory * 9 / 10);
      delete(0, "k");
      assertNothingLeft();
    }
  }

  @Test
  @Integration
  void copies_ofAnySize_areEqualAndIndependent() {
    for (int size : SIZES) {
      for (boolean sameShard : new boolean[] {true, false}) {
        for (int replaced : SIZES) {
          fill("k", size);
          String other = keyBeside("k", sameShard);
          fill(other, replaced);
          Entry from = find(0, "k");
          Entry to = find(0, other);
          partition(0, to).copier().storeCopy(to, partition(0, from), from, 1);
          check(0, "k", "k", size);
          check(0, other, "k", size);
          boolean first = random.nextBoolean();
          delete(0, first ? "k" : other);
          check(0, first ? other : "k", "k", size);
          delete(0, first ? other : "k");
          assertNothingLeft();
        }
      }
    }
  }

  @Test
  @Integration
  void moves_toAnotherNameOrDatabase_takeAllAlong() {
    for (int size : SIZES) {
      for (int way = 0; way < 3; way++) {
        for (int replaced : SIZES) {
          fill("k", size);
          int database = way == 2 ? 1 : 0;
          String other = way == 2 ? "k" : keyBeside("k", way == 0);
          if (way != 2) {
            fill(other, replaced);
          }
          Entry from = find(0, "k");
          Entry to = find(database, other);
          partition(database, to).copier().storeMoved(to, partition(0, from), from);
          delete(0, "k");
          check(database, other, "k", size);
          SetValue set = set(database, find(database, other));
          byte[] more = Bytes.of("k:member:more");
          assertThat(set.add(ByteBuffer.wrap(more), 0, more.length)).isTrue();
          check(database, other, "k", size + 1);
          delete(database, other);
          assertNothingLeft();
        }
      }
    }
  }

  @Test
  @Integration
  void drafts_becomeTheValueOfAKey_orAreForgotten() {
    for (int size : SIZES) {
      for (int replaced : SIZES) {
        fill("old", replaced);
        ValueDraft draft = new ValueDraft(limits, keyspace);
        SetValue set = draft.set();
        for (int i = 0; i < size; i++) {
          ByteBuffer member = ByteBuffer.wrap(Bytes.of("new:member:" + i));
          set.addAbsent(member, 0, member.capacity());
        }
        check(0, "old", "old", replaced);
        Entry entry = find(0, "old");
        partition(0, entry).copier().storeMoved(entry, draft.partition(), draft.entry());
        check(0, "old", "new", size);
        delete(0, "old");
        assertNothingLeft();
      }
    }
  }

  @Test
  void strings_inPlaceOfSets_releaseThem() {
    for (int size : SIZES) {
      fill("k", size);
      Entry entry = find(0, "k");
      partition(0, entry)
          .store(entry, ValueType.STRING, Encoding.RAW, 3, Partition.NEVER, 0, false);
      assertThat(keyspace.memory()).isLessThan(20_000);
      delete(0, "k");
      assertNothingLeft();
    }
  }

  @Test
  void databases_dropped_orExchanged_areCountedRight() {
    for (int size : SIZES) {
      fill("k", size);
      long memory = keyspace.memory();
      Shard shard = keyspace.shardOfSlot(find(0, "k").slot());
      shard.swap(0, 1);
      assertThat(keyspace.memory()).isEqualTo(memory);
      check(1, "k", "k", size);
      fill("k", size);
      shard.drop(1);
      check(0, "k", "k", size);
      shard.drop(0);
      assertNothingLeft();
    }
  }

  @Test
  void changingTheExpiry_leavesTheMembersAlone() {
    for (int size : SIZES) {
      fill("k", size);
      Entry entry = find(0, "k");
      partition(0, entry).setExpiry(entry, 1_000);
      check(0, "k", "k", size);
      partition(0, entry).setExpiry(entry, Partition.NEVER);
      partition(0, entry).setExpiry(entry, 2_000);
      check(0, "k", "k", size);
      Entry walker = new Entry();
      partition(0, entry)
          .scanner()
          .expireDue(2_000, PartitionScanner.UNPACED, Integer.MAX_VALUE, walker, expired -> {});
      assertThat(find(0, "k").exists()).isFalse();
      assertNothingLeft();
    }
  }
}
