package io.hydrion.persistence.log;

/** Reports from time to time how much of some files has been read. */
public final class LoadProgress {
  private static final int STEP = 2 << 20;

  private final LogSink sink;
  private final long total;
  private long before;
  private long reported;

  /**
   * @param total bytes of all files
   */
  public LoadProgress(LogSink sink, long total) {
    this.sink = sink;
    this.total = total;
  }

  /** Reports how many bytes of the current file have been read. */
  public void read(long bytes) {
    long all = before + bytes;
    if (all - reported >= STEP || (all == total && all > reported)) {
      reported = all;
      sink.progress(all, total);
    }
  }

  /** Reports that the current file, of this many bytes, has been read. */
  public void fileRead(long bytes) {
    read(bytes);
    before += bytes;
  }
}
