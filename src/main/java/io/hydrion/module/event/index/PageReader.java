package io.hydrion.module.event.index;

import io.hydrion.module.event.segment.OpenFiles;
import io.hydrion.persistence.log.LogDamageException;
import io.hydrion.persistence.wal.WalDirectory;
import io.hydrion.util.Bytes;
import java.io.IOException;
import java.nio.file.Path;

/** Reads the output of a {@link PageWriter}, starting at any address. Not thread-safe. */
final class PageReader {
  private final OpenFiles files;
  private final Path file;
  private final byte[] buffer;
  private long bufferPage;
  private int bufferPages;
  private long page = -1;
  private int at = PageWriter.PAGE;
  private int start;

  /**
   * @param pagesAtOnce the number of pages to fetch with each file read
   */
  PageReader(OpenFiles files, Path file, int pagesAtOnce) {
    this.files = files;
    this.file = file;
    buffer = new byte[pagesAtOnce * PageWriter.PAGE];
  }

  /** Returns the current read address, in 32-bit words. */
  long address() {
    return page * PageWriter.PAGE_INTS + (at - WalDirectory.RECORD_HEAD) / Integer.BYTES;
  }

  void seek(long address) throws IOException {
    long wanted = address / PageWriter.PAGE_INTS;
    if (wanted != page) {
      load(wanted);
    }
    at = WalDirectory.RECORD_HEAD + (int) (address % PageWriter.PAGE_INTS) * Integer.BYTES;
  }

  int nextInt() throws IOException {
    if (at == PageWriter.PAGE) {
      load(page + 1);
    }
    int number = Bytes.getInt(buffer, start + at);
    at += Integer.BYTES;
    return number;
  }

  long nextLong() throws IOException {
    long low = nextInt() & 0xffffffffL;
    return low | (long) nextInt() << 32;
  }

  private void load(long wanted) throws IOException {
    if (wanted < bufferPage || wanted >= bufferPage + bufferPages) {
      bufferPages = 0;
      int n = files.read(file, wanted * PageWriter.PAGE, buffer, 0, buffer.length);
      bufferPage = wanted;
      bufferPages = n / PageWriter.PAGE;
    }
    start = (int) (wanted - bufferPage) * PageWriter.PAGE;
    int len = PageWriter.PAGE - WalDirectory.RECORD_HEAD;
    int payload = start + WalDirectory.RECORD_HEAD;
    if (bufferPages == 0
        || Bytes.getInt(buffer, start) != len
        || Bytes.getInt(buffer, start + 4) != WalDirectory.sum(buffer, payload, len)) {
      page = -1;
      throw new LogDamageException(
          String.valueOf(file.getFileName()),
          wanted * PageWriter.PAGE,
          "The index "
              + file
              + " is damaged; delete the file, and the event store rebuilds it at startup");
    }
    page = wanted;
    at = WalDirectory.RECORD_HEAD;
  }
}
