package io.hydrion.module.table.data;

import io.hydrion.memory.Budget;
import io.hydrion.memory.BudgetException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Arrays of {@link #ROWS} elements that one thread reuses, so that a query's batches stay in the
 * cache. Releasing a mark frees every array taken after it.
 */
public final class Scratch {
  /** The maximum number of rows in a batch. */
  public static final int ROWS = 2048;

  /**
   * The number of scratch arrays per element type that are not charged to the budget. Any more are
   * charged until the query ends.
   */
  private static final int UNCOUNTED = 128;

  /** The work steps between two cancellation checks, which amounts to a few milliseconds. */
  private static final long CHECKED_STEPS = 1 << 22;

  private final int rows;
  private final Runnable check;
  private long steps;
  private final Stack<long[]> longs;
  private final Stack<double[]> doubles;
  private final Stack<int[]> ints;
  private final Stack<boolean[]> flags;
  private final Budget texts;

  public Scratch() {
    this(Budget.NONE);
  }

  /**
   * Creates scratch space for full-size batches.
   *
   * @param memory charged for computed strings, and for the arrays of very large expressions
   */
  public Scratch(Budget memory) {
    this(memory, ROWS);
  }

  /** Uses shorter arrays, for batches of at most {@code rows} rows. */
  public Scratch(Budget memory, int rows) {
    this(memory, rows, Scratch::giveUp);
  }

  /**
   * Creates scratch space for a cancellable query. {@link #spend} calls {@code check} periodically.
   */
  public Scratch(Budget memory, int rows, Runnable check) {
    this.rows = rows;
    this.check = check;
    longs = new Stack<>(() -> new long[rows], 8L * rows, memory);
    doubles = new Stack<>(() -> new double[rows], 8L * rows, memory);
    ints = new Stack<>(() -> new int[rows], 4L * rows, memory);
    flags = new Stack<>(() -> new boolean[rows], rows, memory);
    texts = memory.child();
  }

  /**
   * Counts the work of a function that may be slow even for one batch, and periodically checks
   * whether the query must stop. If there is no running query, as during planning, the first check
   * throws.
   */
  public void spend(long more) {
    steps += more;
    if (steps > CHECKED_STEPS) {
      steps = 0;
      check.run();
    }
  }

  private static void giveUp() {
    throw BudgetException.tooManySteps();
  }

  /** Returns the length of the scratch arrays. */
  public int rows() {
    return rows;
  }

  /** A stack of reusable arrays of one type. Those below index {@code used} are in use. */
  private static final class Stack<T> {
    private final List<T> arrays = new ArrayList<>();
    private final Supplier<T> maker;
    private final long arrayBytes;
    private final Budget memory;
    private int used;

    Stack(Supplier<T> maker, long arrayBytes, Budget memory) {
      this.arrayBytes = arrayBytes;
      this.memory = memory;
      this.maker = maker;
    }

    T take() {
      if (used == arrays.size()) {
        if (used >= UNCOUNTED) {
          memory.reserve(arrayBytes);
        }
        arrays.add(maker.get());
      }
      return arrays.get(used++);
    }
  }

  /** A checkpoint of scratch usage. Releasing it frees all arrays and strings allocated since. */
  public record Mark(int longs, int doubles, int ints, int flags, long texts) {}

  /**
   * Takes a scratch array of longs. Like all scratch arrays, it is not cleared and may hold old
   * data.
   */
  public long[] longs() {
    return longs.take();
  }

  public double[] doubles() {
    return doubles.take();
  }

  public int[] ints() {
    return ints.take();
  }

  public boolean[] flags() {
    return flags.take();
  }

  /** The memory account for strings computed for a batch, until they are released. */
  public Budget texts() {
    return texts;
  }

  public Mark mark() {
    return new Mark(longs.used, doubles.used, ints.used, flags.used, texts.bytes());
  }

  public void release(Mark mark) {
    longs.used = mark.longs;
    doubles.used = mark.doubles;
    ints.used = mark.ints;
    flags.used = mark.flags;
    texts.release(texts.bytes() - mark.texts);
  }
}
