package io.hydrion.store.arena;

/**
 * How far the defragmentation of a value has come. It holds no addresses, so the value may change
 * between two steps; at worst some blocks are then left for the next pass.
 */
public final class DefragCursor {
  /** One of the structures that a value consists of. */
  @FunctionalInterface
  public interface Section {
    /** Relocates the blocks of the section with an index; false when it has to be continued. */
    boolean relocate(int index);
  }

  private static final int DEPTH_MAX = 5;

  public final DefragStep step;
  private final boolean mayPause;

  /** The current section on each level of nesting. */
  private final int[] sections = new int[DEPTH_MAX];

  private int depth;

  /** The position in the innermost section, such as a hash, a rank or an ID; 0 at its start. */
  public long high;

  public long low;

  /**
   * @param mayPause false for a small value, which is done in one step
   */
  public DefragCursor(DefragStep step, boolean mayPause) {
    this.step = step;
    this.mayPause = mayPause;
  }

  /** Whether to note the position and return. */
  public boolean pauses() {
    return mayPause && step.isOver();
  }

  /** Goes through sections from where the last step stopped; false when it has to be continued. */
  public boolean each(int count, Section section) {
    int level = depth++;
    boolean isPaused = false;
    while (sections[level] < count && !isPaused && section.relocate(sections[level])) {
      sections[level]++;
      high = 0;
      low = 0;
      isPaused = pauses();
    }
    depth--;
    if (sections[level] < count) {
      return false;
    }
    sections[level] = 0;
    return true;
  }
}
