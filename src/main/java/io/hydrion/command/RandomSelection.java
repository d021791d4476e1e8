package io.hydrion.command;

import io.hydrion.execution.Request;
import java.util.random.RandomGenerator;

/**
 * Selects random elements of an iteration, with all selections of the given size equally likely.
 * Also limits how many elements a client may request when they may repeat.
 */
public final class RandomSelection {
  /*
   * Knuth's algorithm S: an element is taken with a probability of the number still wanted divided
   * by the number still to come.
   */
  private static final int BULK_BYTES_MIN = 6;

  private final RandomGenerator random;
  private long wanted;
  private long left;

  /**
   * @param wanted how many elements to select
   * @param size how many elements the iteration has, at least {@code wanted}
   */
  public RandomSelection(long wanted, long size, RandomGenerator random) {
    this.wanted = wanted;
    left = size;
    this.random = random;
  }

  /** Decides randomly whether the iteration's next element is part of the sample. */
  public boolean takesNext() {
    boolean takes = random.nextLong(left) < wanted;
    left--;
    wanted -= takes ? 1 : 0;
    return takes;
  }

  /**
   * Whether a reply with this many bulk strings would exceed the memory for all clients: then it is
   * refused, since nothing else would stop it.
   */
  public static boolean isTooMany(Request request, long count) {
    return count > request.worker().context().budget().work().max() / BULK_BYTES_MIN;
  }
}
