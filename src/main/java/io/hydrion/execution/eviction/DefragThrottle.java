package io.hydrion.execution.eviction;

/**
 * Decides when defragmentation leaves the CPU to clients: on a busy server with ample memory and
 * little waste. It is most expensive just then, because it has to empty chunks that are nearly
 * full. Confined to one thread.
 */
final class DefragThrottle {
  /*
   * Emptying a chunk that is nine tenths full moves nine bytes to free one. Unthrottled, that takes
   * a tenth of the CPU while clients add TTLs to their keys.
   */

  /** The server counts as busy from this many commands per tick. */
  private static final int BUSY_COMMANDS = 100;

  /** For how many ticks the server then stays busy, so that short pauses do not count as idle. */
  private static final int BUSY_TICKS = 100;

  /** The waste that is tolerated, as a percentage of the data. */
  private static final int WASTE_PERCENT_MAX = 20;

  private long commandsBefore;
  private int busyTicksLeft;

  /** Takes the number of commands since the server's start, ten times a second. */
  void tick(long commands) {
    boolean isBusy = commands - commandsBefore >= BUSY_COMMANDS;
    busyTicksLeft = isBusy ? BUSY_TICKS : Math.max(0, busyTicksLeft - 1);
    commandsBefore = commands;
  }

  boolean applies(long dataBytes, long wasteBytes, long limitBytes) {
    return busyTicksLeft > 0
        && dataBytes < limitBytes / 2
        && wasteBytes < dataBytes / 100 * WASTE_PERCENT_MAX;
  }
}
