package io.hydrion.execution.session;

/**
 * The sizes of a client's buffers, in bytes, for CLIENT LIST and the memory budget. Part of a
 * {@link Session}.
 */
public final class BufferStats {
  /** The size of the unparsed input, and of the buffer that holds it; for CLIENT LIST. */
  public volatile long queryBytes;

  public volatile long queryCapacity;

  /** Whether the server waits for more of a large request. */
  public volatile boolean awaitsInput;

  /**
   * Whether the client is sending a large RESP request, which has been granted work-memory or is
   * queued for it.
   */
  public volatile boolean hasLargeRequest;

  /** How many bytes of large requests have arrived so far. Only the client's thread writes it. */
  public volatile long receivedBytes;

  /** The input bytes buffered in the TLS layer. */
  public volatile long tlsBytes;

  public volatile long outputBytesMax;

  /**
   * The recent peak of reply bytes per read. Not volatile: it is written on every read, and other
   * threads only need a rough value.
   */
  private long replyPeak;

  private long replyPeakMillis;

  /** Records how many bytes of replies one read has produced. */
  public void recordReplies(long bytes, long nowMillis, long peakResetMillis) {
    if (bytes >= replyPeak
        || (peakResetMillis >= 0 && nowMillis - replyPeakMillis > peakResetMillis)) {
      replyPeak = bytes;
      replyPeakMillis = nowMillis;
    }
  }

  /**
   * The most bytes of replies that one read has produced recently.
   *
   * @param peakResetMillis after how many milliseconds the peak is forgotten; negative: never
   */
  public long replyPeak(long nowMillis, long peakResetMillis) {
    return peakResetMillis >= 0 && nowMillis - replyPeakMillis > peakResetMillis ? 0 : replyPeak;
  }
}
