package io.hydrion.module.table.format;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BufferPool;
import io.hydrion.memory.NoMemoryException;
import java.util.ArrayList;
import java.util.List;

/**
 * Arrays from the {@link BufferPool} that are counted in a budget, and are given back together.
 * With them, reading a file leaves no garbage of its size. Not thread-safe.
 */
final class PooledArrays {
  private final Budget memory;
  private final List<byte[]> taken = new ArrayList<>();

  PooledArrays(Budget memory) {
    this.memory = memory.child();
  }

  /** Returns an array of at least this length. It has old content, which must not be read. */
  byte[] take(int length) {
    memory.reserve(length);
    byte[] array = BufferPool.tryTakeTight(length);
    if (array == null) {
      throw NoMemoryException.forWork(length);
    }
    taken.add(array);
    return array;
  }

  void releaseAll() {
    taken.forEach(BufferPool::release);
    taken.clear();
    memory.releaseAll();
  }
}
