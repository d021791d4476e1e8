package io.hydrion.execution;

/** Frees memory on the thread that needs it, when the heap is the limit. */
public interface DirectReclaim {
  /**
   * Makes room on the heap for a large array, between commands.
   *
   * @return false when there is none
   */
  boolean makeRoomOnHeap(Worker worker, long bytes);

  /**
   * Makes room between two commands of a transaction or script, which must not fail half-way. The
   * worker keeps its locks.
   *
   * @param bytes how much the next command has failed to allocate; 0 if it has not run yet
   */
  void makeRoomNested(Worker worker, Request request, long bytes);

  /**
   * Gives back what the replay of a log has freed, before its next command. It runs far faster than
   * the commands first did, and would outrun the background. For one thread at a time.
   */
  void keepUpWithReplay(Worker worker);

  /** Makes a thread that has written this many bytes help, if that is needed; between commands. */
  void assist(Worker worker, int bytes);
}
