package io.hydrion.script.lua;

/** A function definition, from which closures are created. States may share it. */
public final class Prototype {
  private static final int HOT = 2000;

  public final Syntax.Function function;

  /**
   * The function's interpreted or compiled code. Not volatile: a thread may see an older version,
   * but all versions behave the same.
   */
  public Code code;

  /** The number of calls and loop iterations so far. */
  private int countInvocations;

  public Prototype(Syntax.Function function, Code code) {
    this.function = function;
    this.code = code;
  }

  /** Counts calls and loop iterations; a function that becomes hot is compiled. */
  public void countInvocations(int count) {
    int before = countInvocations;
    if (before >= HOT) {
      // Stop counting once the function is hot, to avoid cache line contention between threads.
      return;
    }
    countInvocations = before + count;
    if (before + count >= HOT) {
      code.onHot(this);
    }
  }
}
