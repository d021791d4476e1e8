package io.hydrion.store.arena;

import static org.assertj.core.api.Assertions.assertThat;

import io.hydrion.memory.Fragmentation.Effort;
import io.hydrion.memory.SlabAllocator;
import io.hydrion.testing.Integration;
import io.hydrion.testing.TestSeed;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ArenaTest {
  private static final int SHARED_MAX = 64 * 1024;

  private final Arena arena = new Arena(new SlabAllocator(null), bytes -> {});

  /** Maps the start address of each allocated block to its exclusive end address. */
  private final TreeMap<Long, Long> inUse = new TreeMap<>();

  private record Block(int address, int bytes, byte fill) {
    long start() {
      return (long) (address >>> 17) << 32 | (address & 0x1ffff) << 3;
    }
  }

  @Test
  void sizeClasses_extentOfAClass_holdsItsBlocks() {
    for (int units = 2; units <= SizeClasses.UNITS_MAX; units++) {
      int block = SizeClasses.roundUp(units);
      assertThat(block).isBetween(units, units + units / 32);
      assertThat(SizeClasses.floor(block)).isEqualTo(SizeClasses.floor(block - 1) + 1);
    }
  }

  @Test
  void freedNeighbors_serveLargerBlocks() {
    List<Block> blocks = new ArrayList<>();
    for (int i = 0; i < 20_000; i++) {
      blocks.add(allocate(96, (byte) i));
    }
    long reserved = arena.reservedBytes();
    for (int i = 0; i < blocks.size(); i++) {
      if (i % 11 != 0) {
        free(blocks.get(i));
      }
    }
    for (int i = 0; i < 1600; i++) {
      allocate(960, (byte) i);
    }
    assertThat(arena.reservedBytes()).isLessThanOrEqualTo(reserved);
  }

  @Test
  void blockBytes_everySize_holdsItAndIsItsOwn() {
    for (int bytes = 1; bytes < SHARED_MAX * 2; bytes++) {
      int block = Arena.blockBytes(bytes);
      assertThat(block).isGreaterThanOrEqualTo(bytes).isLessThan(bytes + bytes / 8 + 9);
      assertThat(Arena.blockBytes(block)).isEqualTo(block);
    }
  }

  @Test
  @Integration
  void allocate_aBlockOfEverySizeClass_noneOverlap() {
    List<Block> blocks = new ArrayList<>();
    for (int round = 0; round < 3; round++) {
      for (int bytes = 8; bytes <= 1 << 20; bytes = Arena.blockBytes(bytes + 1)) {
        blocks.add(allocate(bytes, (byte) round));
      }
      blocks.add(allocate(SHARED_MAX + 1, (byte) round));
    }
    blocks.forEach(this::free);
    assertThat(arena.usedBytes()).isZero();
  }

  @Test
  void freedBlocks_areUsedAgain() {
    List<Block> blocks = new ArrayList<>();
    for (int i = 0; i < 20_000; i++) {
      blocks.add(allocate(100, (byte) i));
    }
    long reserved = arena.reservedBytes();
    for (int round = 0; round < 10; round++) {
      blocks.forEach(this::free);
      blocks.replaceAll(b -> allocate(b.bytes, b.fill));
    }
    assertThat(arena.reservedBytes()).isEqualTo(reserved);
  }

  @Test
  void blocksThatWereJustFreed_serveTheirOwnSizeFirst() {
    List<Block> blocks = Stream.generate(() -> allocate(96, (byte) 1)).limit(1000).toList();
    List<Block> freed = List.of(blocks.get(100), blocks.get(500), blocks.get(900));
    freed.forEach(this::free);
    for (Block block : freed.reversed()) {
      assertThat(allocate(96, (byte) 2).address).isEqualTo(block.address);
    }
  }

  @Test
  void blockThatWasJustFreed_inAChunkThatIsEvacuated_isNotUsedAgain() {
    List<Block> blocks = Stream.generate(() -> allocate(96, (byte) 1)).limit(1000).toList();
    for (int i = 1; i < blocks.size(); i += 2) {
      free(blocks.get(i));
    }
    assertThat(arena.beginEvacuation(Effort.EVERYTHING)).isTrue();
    DefragStep step = new DefragStep();
    step.begin(Integer.MAX_VALUE);
    assertThat(arena.closeChosen(step)).isTrue();
    Block block = blocks.get(500);
    assertThat(arena.isEvacuating(block.address)).isTrue();
    free(block);
    assertThat(arena.isEvacuating(allocate(96, (byte) 2).address)).isFalse();
  }

  @Test
  @Integration
  void dedicatedBlocks_giveTheirChunkBack() {
    Block small = allocate(8, (byte) 1);
    long reserved = arena.reservedBytes();
    for (int i = 0; i < 100; i++) {
      Block large = allocate(1 << 20, (byte) 2);
      assertThat(arena.reservedBytes()).isEqualTo(reserved + (1 << 20));
      free(large);
    }
    assertThat(arena.reservedBytes()).isEqualTo(reserved);
    free(small);
  }

  @Test
  void dedicatedBlockFirst_leavesAddressZeroUnused() {
    Block large = allocate(1 << 20, (byte) 2);
    free(allocate(8, (byte) 1));
    free(large);
    assertThat(arena.usedBytes()).isZero();
  }

  @Test
  void randomAllocateAndFree_agreesWithModel() {
    long seed = TestSeed.get();
    Random random = new Random(seed);
    List<Block> blocks = new ArrayList<>();
    long used = 0;
    for (int step = 0; step < 200_000; step++) {
      // Grow and shrink the number of blocks, so that allocations use both the free lists and fresh
      // memory.
      boolean swells = step / 20_000 % 2 == 0;
      if (blocks.isEmpty() || random.nextInt(100) < (swells ? 60 : 40)) {
        Block block = allocate(size(random), (byte) (random.nextInt(255) + 1));
        used += Arena.blockBytes(block.bytes);
        blocks.add(block);
      } else {
        int at = random.nextInt(blocks.size());
        Block block = blocks.set(at, blocks.get(blocks.size() - 1));
        blocks.remove(blocks.size() - 1);
        used -= Arena.blockBytes(block.bytes);
        free(block);
      }
      assertThat(arena.usedBytes()).isEqualTo(used);
    }
    blocks.forEach(this::free);
    assertThat(arena.usedBytes()).isZero();
  }

  private static int size(Random random) {
    return switch (random.nextInt(1000)) {
      case 0 -> SHARED_MAX + 1 + random.nextInt(100_000);
      case 1, 2, 3, 4, 5 -> 1 + random.nextInt(SHARED_MAX);
      default -> 1 + random.nextInt(1 << 3 + random.nextInt(8));
    };
  }

  private Block allocate(int bytes, byte fill) {
    Block block = new Block(arena.allocate(bytes), bytes, fill);
    assertThat(block.address).isNotZero();
    long start = block.start();
    long end = start + Arena.blockBytes(bytes);
    Map.Entry<Long, Long> before = inUse.lowerEntry(end);
    assertThat(before == null || before.getValue() <= start).as("no overlap").isTrue();
    assertThat(arena.offset(block.address) + bytes)
        .isLessThanOrEqualTo(arena.chunk(block.address).capacity());
    inUse.put(start, end);
    int offset = arena.offset(block.address);
    Buffers.fill(arena.chunk(block.address), offset, offset + bytes, fill);
    return block;
  }

  private void free(Block block) {
    ByteBuffer chunk = arena.chunk(block.address);
    int offset = arena.offset(block.address);
    for (int i = 0; i < block.bytes; i++) {
      if (chunk.get(offset + i) != block.fill) {
        throw new AssertionError("byte " + i + " of " + block + " is " + chunk.get(offset + i));
      }
    }
    inUse.remove(block.start());
    arena.free(block.address, block.bytes);
  }
}
