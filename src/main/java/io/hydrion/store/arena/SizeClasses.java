package io.hydrion.store.arena;

/**
 * The block sizes of an arena, in units of {@value #UNIT} bytes: every size up to 128 units, then
 * 32 steps per doubling, so that at most 3 % of a block is unused.
 */
public final class SizeClasses {
  static final int UNIT = 8;
  public static final int UNIT_SHIFT = 3;
  private static final int EXACT = 128;
  private static final int EXACT_SHIFT = 7;
  private static final int STEP_SHIFT = 5;

  /** The exclusive upper bound on the size of a shared chunk, in allocation units (1 MiB). */
  static final int UNITS_MAX = 1 << 17;

  static final int COUNT = floor(UNITS_MAX) + 1;

  private SizeClasses() {}

  /** The smallest block size with at least this many units. */
  static int roundUp(int units) {
    if (units <= EXACT) {
      return units;
    }
    int step = Integer.highestOneBit(units) >> STEP_SHIFT;
    return units + step - 1 & -step;
  }

  /** The size class of the largest block that fits into this many units. */
  static int floor(int units) {
    if (units <= EXACT) {
      return units;
    }
    int doubling = 31 - Integer.numberOfLeadingZeros(units);
    int step = (units >> (doubling - STEP_SHIFT)) - (1 << STEP_SHIFT);
    return EXACT + ((doubling - EXACT_SHIFT) << STEP_SHIFT) + step;
  }
}
