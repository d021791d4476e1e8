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

  /** Arrays of one kind beyond this number count as memory until the query ends. */
  private static final int UNCOUNTED = 128;

  /** The steps between two checks: some milliseconds of work. */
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
   * @param memory counts computed texts, and the arrays of very large expressions
   */
  public Scratch(Budget memory) {
    this(memory, ROWS);
  }

  /** Uses shorter arrays, for batches of at most {@code rows} rows. */
  public Scratch(Budget memory, int rows) {
    this(memory, rows, Scratch::giveUp);
  }

  /** For a query that can be stopped: see {@link #spend}. */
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
   * Counts the work of a function that may take long for one batch, and now and then checks whether
   * its query must stop. Without a query, as in planning, the first check fails.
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

  /** How long its arrays are. */
  public int rows() {
    return rows;
  }

  /** Arrays of one kind: those below {@code used} are taken. */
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

  /** What was in use at one moment. */
  public record Mark(int longs, int doubles, int ints, int flags, long texts) {}

  /** Returns an array with arbitrary contents, as do the methods for the other types. */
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
