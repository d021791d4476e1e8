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
   * As above, for a transaction, script or command that must not fail half-way. The worker keeps
   * its locks. The request's keys stay, but may move: they have to be looked up again.
   */
  boolean makeRoomNested(Request request, long bytes);

  /**
   * As above, for the data of a script, which could grow without end. The keys keep 90 % of the
   * limit, less the copies of its arguments and of the longest reply that it has got, or of all
   * that it has popped.
   */
  boolean makeRoomForScript(Request script, long bytes, long replyBytes);

  /**
   * As above, for the result of a script. One that has written may evict more: it cannot run again,
   * and its result may hold what it has removed.
   */
  boolean makeRoomForResult(Request script, long bytes, boolean hasWritten);

  /**
   * As above, before a write: for its arguments, and for what earlier ones have stored in excess.
   */
  void prepareNested(Request request);

  /**
   * Gives back what the replay of a log has freed, before its next command. It runs far faster than
   * the commands first did, and would outrun the background. For one thread at a time.
   */
  void keepUpWithReplay(Worker worker);

  /** Makes a thread that has written this many bytes help, if that is needed; between commands. */
  void assist(Worker worker, int bytes);
}
