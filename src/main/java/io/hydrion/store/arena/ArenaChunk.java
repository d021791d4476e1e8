package io.hydrion.store.arena;

import io.hydrion.memory.Span;
import io.hydrion.util.Blocks;
import io.hydrion.util.Buffers;
import java.nio.ByteBuffer;

/**
 * A memory span within an arena. A dedicated chunk holds a single block. A shared chunk consists of
 * 8-byte units for many blocks, followed by a bitmap with a set bit for each free unit. Guarded by
 * the arena's lock.
 */
final class ArenaChunk {
  /** The arena address of this chunk's first allocation unit. */
  final int address;

  /**
   * The number of 8-byte units available for blocks, or 0 if the chunk is dedicated to a single
   * block.
   */
  final int units;

  Span span;
  ByteBuffer buffer;
  int base;
  int usedUnits;

  /**
   * Whether defragmentation is moving blocks out of this chunk. If so, its free space is not in any
   * free list.
   */
  boolean isEvacuating;

  /**
   * @param start the offset of the chunk's first allocation unit within the span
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

  /**
   * The size in bytes of a chunk with this many allocation units, including its free bitmap, which
   * ends with an extra clear bit.
   */
  static int bytesFor(int units) {
    return units + (units >> 6) + 1 << SizeClasses.UNIT_SHIFT;
  }

  /** The number of allocation units in a chunk of this many bytes. */
  static int unitsIn(int bytes) {
    return ((bytes >> SizeClasses.UNIT_SHIFT) - 1) * 64 / 65;
  }

  boolean isDedicated() {
    return units == 0;
  }

  /**
   * Moves this chunk's content to another memory span. The arena addresses of its blocks stay the
   * same.
   */
  void moveTo(Span target) {
    span.copyTo(target);
    span.release();
    span = target;
    buffer = target.buffer();
    base = target.offset();
  }

  /** The offset of an allocation unit in the chunk's buffer. */
  int offset(int unit) {
    return base + (unit << SizeClasses.UNIT_SHIFT);
  }

  /** Whether an allocation unit is free. Returns false for the positions just outside the chunk. */
  boolean isFree(int unit) {
    return unit >= 0 && (word(unit) >>> unit & 1) != 0;
  }

  private long word(int unit) {
    return Blocks.getLong(buffer, offset(units + (unit >> 6)));
  }

  /** Toggles a range of allocation units between used and free in the bitmap. */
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

  /**
   * Returns the first allocation unit at or after {@code from} that is free (or used, if {@code
   * free} is false). Returns {@link #units} if there is none.
   */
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
