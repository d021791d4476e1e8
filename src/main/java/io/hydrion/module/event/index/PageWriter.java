package io.hydrion.module.event.index;

import io.hydrion.persistence.wal.WalDirectory;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import java.io.Closeable;
import java.io.IOException;

/** Writes a file of 32-bit numbers in pages. Each page is a log record with its own checksum. */
final class PageWriter implements Closeable {
  static final int PAGE = 4096;

  /** The number of 32-bit words in a page's payload. */
  static final int PAGE_INTS = (PAGE - WalDirectory.RECORD_HEAD) / Integer.BYTES;

  private static final int PAGES_AT_ONCE = 16;

  private final Disk.Output out;
  private final byte[] buffer = new byte[PAGES_AT_ONCE * PAGE];
  private int page;
  private int at = WalDirectory.RECORD_HEAD;
  private long address;

  PageWriter(Disk.Output out) {
    this.out = out;
  }

  /** Returns the number of 32-bit words written so far. */
  long address() {
    return address;
  }

  void putInt(int number) throws IOException {
    Bytes.putInt(buffer, page + at, number);
    at += Integer.BYTES;
    address++;
    if (at == PAGE) {
      endPage();
    }
  }

  void putLong(long number) throws IOException {
    putInt((int) number);
    putInt((int) (number >>> 32));
  }

  /** Pads the current page with zeros, so that the next word starts a new page. */
  void align() throws IOException {
    while (at != WalDirectory.RECORD_HEAD) {
      putInt(0);
    }
  }

  private void endPage() throws IOException {
    int len = PAGE - WalDirectory.RECORD_HEAD;
    Bytes.putInt(buffer, page, len);
    Bytes.putInt(buffer, page + 4, WalDirectory.sum(buffer, page + WalDirectory.RECORD_HEAD, len));
    page += PAGE;
    at = WalDirectory.RECORD_HEAD;
    if (page == buffer.length) {
      flush();
    }
  }

  private void flush() throws IOException {
    out.write(buffer, 0, page);
    page = 0;
  }

  /** Writes the remaining data and syncs the file. */
  void finish() throws IOException {
    align();
    flush();
    out.sync();
  }

  @Override
  public void close() throws IOException {
    out.close();
  }
}
