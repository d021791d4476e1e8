package io.hydrion.memory;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.function.LongConsumer;

/**
 * One owner's part of a sum of bytes that all threads read. The owner charges a little more to the
 * sum than it uses, and most changes stay within that credit. So the sum is an upper bound whose
 * cache line rarely changes. One thread at a time may change an account; any may read it.
 */
public final class CreditAccount {
  /*
   * Accounts belong to shards rather than threads: a thread does not know how much a command will
   * allocate, and the shard counts that anyway.
   */

  /** The most that an account has charged beyond what it uses, in bytes. */
  public static final int CREDIT_MAX = 2048;

  private static final VarHandle WORDS = MethodHandles.arrayElementVarHandle(long[].class);

  // The counters lie in the middle of the array to avoid false sharing.
  private static final int USED = 8;
  private static final int CHARGED = 9;

  private final long[] words = new long[CHARGED + 8];
  private final LongConsumer sum;

  /**
   * @param sum the shared total, which receives each change in the bytes charged
   */
  public CreditAccount(LongConsumer sum) {
    this.sum = sum;
  }

  /** Returns the exact number of bytes in use, without the credit charged in advance. */
  public long used() {
    return (long) WORDS.getOpaque(words, USED);
  }

  /**
   * Adjusts the bytes in use. The credit charged in advance never exceeds the usage, so an empty
   * account charges nothing.
   */
  public void add(long delta) {
    long used = words[USED] + delta;
    long credit = words[CHARGED] - used;
    long most = Math.min(used, CREDIT_MAX);
    if (credit < 0 || credit > most) {
      sum.accept(most / 2 - credit);
      words[CHARGED] = used + most / 2;
    }
    WORDS.setOpaque(words, USED, used);
  }
}
