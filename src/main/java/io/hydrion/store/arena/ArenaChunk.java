package io.hydrion.store.arena;

import io.hydrion.memory.Span;
import io.hydrion.util.Blocks;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/**
 * A span in an arena: either one block (a dedicated chunk), or units that blocks share, followed by
 * a bitmap with a set bit for each free unit. Guarded by the arena's lock.
 */
final class ArenaChunk {
  /** The address of the first unit. */
  final int address;

  /** How many units blocks can use; 0 in a dedicated chunk. */
  final int units;

  Span span;
  ByteBuffer buffer;
  int base;
  int usedUnits;

  /** Whether its blocks are moving out; its free units are then in no free list. */
  boolean isEvacuating;

  /**
   * @param start where its first unit is in the span
   */
  ArenaChunk(int address, Span span, int start, int units) {
    this.address = address;
    this.units = units;
    this.span = span;
    buffer = span.buffer();
    base = span.offset() + start;
    if (!isDedicated()) {
      Buffers.fill(buffer, offset(units), base + bytesFor(units), (byte) 0);
    }
  }

  /** The size of a chunk with this many units. The bitmap ends with a clear bit. */
  static int bytesFor(int units) {
    return units + (units >> 6) + 1 << SizeClasses.UNIT_SHIFT;
  }

  /** How many units a chunk of this size has. */
  static int unitsIn(int bytes) {
    return ((bytes >> SizeClasses.UNIT_SHIFT) - 1) * 64 / 65;
  }

  boolean isDedicated() {
    return units == 0;
  }

  /** Moves the content to another span. Addresses stay the same. */
  void moveTo(Span target) {
    span.copyTo(target);
    span.release();
    span = target;
    buffer = target.buffer();
    base = target.offset();
  }

  /** The position of a unit in the buffer. */
  int offset(int unit) {
    return base + (unit << SizeClasses.UNIT_SHIFT);
  }

  /** Whether a unit is free; false for those just outside the chunk. */
  boolean isFree(int unit) {
    return unit >= 0 && (word(unit) >>> unit & 1) != 0;
  }

  private long word(int unit) {
    return Blocks.getLong(buffer, offset(units + (unit >> 6)));
  }

  /** Marks used units as free, or free ones as used. */
  void flip(int from, int count) {
    int last = from + count - 1;
    int at = offset(units + (from >> 6));
    long mask = -1L << from;
    for (int words = (last >> 6) - (from >> 6); words > 0; words--, at += Long.BYTES) {
      Blocks.putLong(buffer, at, Blocks.getLong(buffer, at) ^ mask);
      mask = -1L;
    }
    Blocks.putLong(buffer, at, Blocks.getLong(buffer, at) ^ (mask & -1L >>> ~last));
  }

  /** The first unit from one on that is free, or used; {@link #units} when there is none. */
  int next(int from, boolean free) {
    for (int unit = from; unit < units; unit = (unit | 63) + 1) {
      long rest = (free ? word(unit) : ~word(unit)) >>> unit;
      if (rest != 0) {
        return unit + Long.numberOfTrailingZeros(rest);
      }
    }
    return units;
  }
}
