package io.hydrion.module.table.data;

import io.hydrion.memory.Budget;
import io.hydrion.util.SeededHash;
import java.util.Arrays;
import java.util.concurrent.ThreadLocalRandom;

/** A set of byte strings, numbered from 0 in insertion order. */
public final class StringTable {
  private static final int FIRST = 64;

  private final long seed = SeededHash.of(ThreadLocalRandom.current().nextLong());
  private final Budget memory;
  private final ColumnBuilder strings;

  /** Each string's hash, so that neither a collision nor growing reads the string. */
  private int[] hashes = new int[FIRST];

  /**
   * The open-addressing hash table, kept at most half full. Each slot holds a string's ID plus one,
   * or 0 if empty.
   */
  private int[] slots = new int[2 * FIRST];

  private StringPool pool = StringPool.EMPTY;

  public StringTable(Budget memory) {
    this.memory = memory;
    memory.reserve(12L * FIRST);
    strings = new ColumnBuilder(Type.BYTES, memory);
  }

  public int size() {
    return strings.size();
  }

  public StringPool pool() {
    return pool;
  }

  /** Returns a string's ID, adding the string if it is new. */
  public int add(StringPool from, int entry) {
    int hash = (int) from.hash(entry, seed);
    int slot = find(from, entry, hash);
    if (slots[slot] > 0) {
      return slots[slot] - 1;
    }
    int number = strings.size();
    strings.append(from.bytes(), from.start(entry), from.length(entry));
    pool = strings.view().pool();
    slots[slot] = number + 1;
    if (number == hashes.length) {
      memory.reserve(4L * number);
      hashes = Arrays.copyOf(hashes, 2 * number);
    }
    hashes[number] = hash;
    if (2 * (number + 1) > slots.length) {
      grow();
    }
    return number;
  }

  /** Returns a string's ID, or -1 if the string is not in the table. */
  public int find(StringPool from, int entry) {
    return slots[find(from, entry, (int) from.hash(entry, seed))] - 1;
  }

  private int find(StringPool from, int entry, int hash) {
    int mask = slots.length - 1;
    int slot = hash & mask;
    while (slots[slot] > 0) {
      int number = slots[slot] - 1;
      if (hashes[number] == hash && pool.equal(number, from, entry)) {
        break;
      }
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  private void grow() {
    memory.reserve(4L * slots.length);
    int[] larger = new int[2 * slots.length];
    int mask = larger.length - 1;
    for (int i = 0; i < strings.size(); i++) {
      int slot = hashes[i] & mask;
      while (larger[slot] > 0) {
        slot = (slot + 1) & mask;
      }
      larger[slot] = i + 1;
    }
    slots = larger;
  }

  /** Releases the accounted memory; the table must not be used any more. */
  public void release() {
    strings.release();
    memory.release(4L * slots.length + 4L * hashes.length);
  }
}
