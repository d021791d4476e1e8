package io.hydrion.execution;

/** Frees memory on a thread that writes, when the background does not keep up with it. */
public interface DirectReclaim {
  /** Makes a thread that has written this many bytes help, if that is needed; between commands. */
  void assist(Worker worker, int bytes);

  /**
   * As above, before a write in a transaction or script, which may have stored more than the
   * machine has for data. The worker keeps its locks. The declared keys stay, but may move.
   */
  void assistNested(Request request);

  /** Makes the background evict, if it has to: the data has grown without a write. */
  void evictSoon();
}
