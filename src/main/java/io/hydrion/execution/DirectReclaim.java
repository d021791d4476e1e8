package io.hydrion.execution;

/** Frees memory on a writing thread when background reclamation cannot keep up with the writes. */
public interface DirectReclaim {
  /**
   * Makes a thread that has written {@code bytes} help to free memory, if needed. Called between
   * commands.
   */
  void assist(Worker worker, int bytes);

  /**
   * Frees memory, if needed, before a write in a transaction or script, which may already have
   * stored more than the machine has available for data. The worker keeps its locks. Declared keys
   * are not evicted, but their records may move.
   */
  void assistNested(Request request);

  /**
   * As {@link #assistNested}, but evicts this many bytes even if the data is within its limit, and
   * then calls {@link #defragment}.
   *
   * @return false if neither has freed memory
   */
  boolean reclaimNested(Request request, long bytes);

  /** Makes the memory of deleted keys available at once; returns false if that has freed little. */
  boolean defragment(Worker worker);

  /** Triggers background eviction if needed. Called when memory use has grown without a write. */
  void evictSoon();
}
