package io.hydrion.script.lua;

/** A function definition, from which closures are created. States may share it. */
public final class Prototype {
  private static final int HOT = 2000;

  public final Syntax.Function function;

  /** Threads may see an older value for a while: every value works. */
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
      return; // threads that share it would write to one cache line
    }
    countInvocations = before + count;
    if (before + count >= HOT) {
      code.onHot(this);
    }
  }
}
