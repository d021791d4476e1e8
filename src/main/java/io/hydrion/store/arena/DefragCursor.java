package io.hydrion.store.arena;

/**
 * How far the defragmentation of a value has come. It holds no addresses, so the value may change
 * between two steps; at worst some blocks are then left for the next pass.
 */
public final class DefragCursor {
  /** One of a value's internal structures, which are defragmented one after another. */
  @FunctionalInterface
  public interface Section {
    /**
     * Relocates the blocks of the section with the given index. Returns false if it paused and must
     * be called again.
     */
    boolean relocate(int index);
  }

  private static final int DEPTH_MAX = 5;

  public final DefragStep step;
  private final boolean mayPause;

  /** The section of the value that is being defragmented, for each nesting level. */
  private final int[] sections = new int[DEPTH_MAX];

  private int depth;

  /**
   * The position at which defragmentation resumes in the value's innermost section, such as a hash,
   * a rank or an ID. It is 0 at the section's start.
   */
  public long high;

  public long low;

  /**
   * @param mayPause false for a small value, which is defragmented in one step
   */
  public DefragCursor(DefragStep step, boolean mayPause) {
    this.step = step;
    this.mayPause = mayPause;
  }

  /**
   * Whether the defragmentation step has used up its budget, so that the caller should save its
   * position and return.
   */
  public boolean pauses() {
    return mayPause && step.isOver();
  }

  /**
   * Defragments a value's sections, resuming where the last step stopped. Returns false if it
   * paused and must be called again.
   */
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
