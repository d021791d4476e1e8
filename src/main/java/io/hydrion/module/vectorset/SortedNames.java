package io.hydrion.module.vectorset;

import io.hydrion.memory.Budget;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The names of a vector set's elements, ordered by their unsigned bytes. */
public final class SortedNames {
  /*
   * A list of sorted blocks takes little more than one reference per name, where a tree would take
   * 40 bytes. Blocks are immutable and never empty, so copies can share them.
   */
  private static final int BLOCK_MAX = 256;

  /** The estimated heap size per name, without the name itself. */
  static final int NAME_BYTES = 6;

  /** The lower or upper bound of a range of element names. */
  public record Limit(byte[] name, boolean isIncluded) {}

  private final List<byte[][]> blocks;

  SortedNames() {
    blocks = new ArrayList<>(1);
  }

  SortedNames(SortedNames original) {
    blocks = new ArrayList<>(original.blocks);
  }

  /** Adds a name, or replaces an equal array so that only one of the two is retained. */
  void put(byte[] name) {
    if (blocks.isEmpty()) {
      blocks.add(new byte[][] {name});
      return;
    }
    int index = blockOf(name);
    byte[][] old = blocks.get(index);
    int before = rank(old, name, false);
    int after = before < old.length && Arrays.equals(old[before], name) ? before + 1 : before;
    byte[][] block = Arrays.copyOf(old, before + 1 + old.length - after);
    block[before] = name;
    System.arraycopy(old, after, block, before + 1, old.length - after);
    if (block.length > BLOCK_MAX) {
      blocks.add(index + 1, Arrays.copyOfRange(block, BLOCK_MAX / 2, block.length));
      block = Arrays.copyOf(block, BLOCK_MAX / 2);
    }
    blocks.set(index, block);
  }

  /** Removes a name, which must be present. */
  void remove(byte[] name) {
    int index = blockOf(name);
    byte[][] old = blocks.get(index);
    if (old.length == 1) {
      blocks.remove(index);
      return;
    }
    int at = rank(old, name, false);
    byte[][] block = Arrays.copyOf(old, old.length - 1);
    System.arraycopy(old, at + 1, block, at, block.length - at);
    blocks.set(index, block);
  }

  /** Returns the first {@code count} names of a range. A null limit leaves that end open. */
  public List<byte[]> range(@Nullable Limit min, @Nullable Limit max, long count, Budget budget) {
    List<byte[]> names = new ArrayList<>();
    int first = min == null ? 0 : blockOf(min.name);
    int last = max == null ? blocks.size() - 1 : Math.min(blockOf(max.name), blocks.size() - 1);
    for (int i = first; i <= last && names.size() < count; i++) {
      byte[][] block = blocks.get(i);
      int from = min == null || i > first ? 0 : rank(block, min.name, !min.isIncluded);
      int to = max == null || i < last ? block.length : rank(block, max.name, max.isIncluded);
      int taken = (int) Math.min(Math.max(0, to - from), count - names.size());
      budget.reserve(2L * NAME_BYTES * taken);
      names.addAll(Arrays.asList(block).subList(from, from + taken));
    }
    return names;
  }

  /** The index of the last block that does not begin after a name; 0 if there is none. */
  private int blockOf(byte[] name) {
    int at =
        Collections.binarySearch(
            blocks, new byte[][] {name}, (a, b) -> Arrays.compareUnsigned(a[0], b[0]));
    return at >= 0 ? at : Math.max(0, -at - 2);
  }

  /** The number of a block's names that are less than a given one, or optionally equal to it. */
  private static int rank(byte[][] block, byte[] name, boolean countsEqual) {
    int at = Arrays.binarySearch(block, name, Arrays::compareUnsigned);
    return at < 0 ? -at - 1 : countsEqual ? at + 1 : at;
  }
}
