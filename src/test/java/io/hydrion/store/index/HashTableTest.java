package io.hydrion.store.index;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.store.ModelTest;
import io.hydrion.store.OverflowBlocks;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests hash tables with nested directory levels, which evenly distributed hashes would need only
 * beyond two million entries.
 */
class HashTableTest extends ModelTest {
  /** A hash table that uses each stored value as its own hash code. */
  private static final class Table extends HashTable {
    Table(OverflowBlocks blocks) {
      super(blocks, OverflowBlocks.ROOT);
    }

    @Override
    public boolean hasKey(ByteBuffer a, int at, int n, ByteBuffer key, int off, int len) {
      return Buffers.getLong(a, at) == key.getLong(off);
    }

    @Override
    public long hashOf(ByteBuffer a, int at, int n) {
      return Buffers.getLong(a, at);
    }

    boolean find(long hash) {
      return find(hash, ByteBuffer.allocate(Long.BYTES).putLong(0, hash), 0, Long.BYTES);
    }
  }

  private OverflowBlocks newBlocks() {
    OverflowBlocks blocks = new OverflowBlocks(partition, entry);
    blocks.build(partition, partition.newArena(), OverflowBlocks.ROOT + HashTable.ROOT_BYTES);
    return blocks;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 9, 20, 34})
  void hashesWithACommonPrefix_areFoundCopiedScannedAndRemoved(int commonBits) {
    OverflowBlocks blocks = newBlocks();
    Table table = new Table(blocks);
    long prefix = random.nextLong() << -commonBits;
    List<Long> hashes =
        random
            .longs(commonBits == 1 ? 60_000 : 3000)
            .map(bits -> prefix | bits >>> commonBits)
            .distinct()
            .boxed()
            .toList();
    for (long hash : hashes) {
      assertThat(table.find(hash)).isFalse();
      table.insert(hash, Long.BYTES);
      Buffers.putLong(table.bytes(), table.offset(), hash);
    }
    assertThat(blocks.bytes()).isLessThan(30L * hashes.size());
    Table copy = new Table(newBlocks());
    table.copyTo(copy);
    assertThat(copy.overflowBlocks.bytes()).isEqualTo(blocks.bytes());
    scanAndRemove(table, hashes);
    scanAndRemove(copy, hashes);
  }

  private static void scanAndRemove(Table table, List<Long> hashes) {
    List<Long> scanned = new ArrayList<>();
    long cursor = 0;
    do {
      cursor = table.scan(cursor, 100, (a, at, n) -> scanned.add(Buffers.getLong(a, at)));
    } while (cursor != 0);
    assertThat(scanned.stream().sorted().toList()).isEqualTo(hashes.stream().sorted().toList());
    for (long hash : hashes) {
      assertThat(table.find(hash)).isTrue();
      table.remove();
    }
    assertThat(table.overflowBlocks.bytes()).isZero();
  }
}
