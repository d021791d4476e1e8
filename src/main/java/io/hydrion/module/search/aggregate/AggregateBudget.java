package io.hydrion.module.search.aggregate;

/** The memory and the time that a run may use. Its exceptions pass through to the caller. */
public interface AggregateBudget {
  /** Takes this many more bytes, or throws and takes none. They are asked for 16 KB or more. */
  void reserve(long bytes);

  /** Gives back bytes that {@link #reserve} has taken. */
  void release(long bytes);

  /** Throws when the time is up. It is called about every thousand rows or comparisons. */
  void check();
}
