package io.hydrion.module.table.format;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.zip.GZIPInputStream;
import java.util.zip.ZipException;

/**
 * Unpacks all members of a gzip file. The JDK's stream ends without an error at a later member
 * whose header is cut off or damaged, so this one checks that only padding follows the last member.
 */
final class WholeGzipStream extends GZIPInputStream {
  private static final int BUFFER = 64 << 10;
  private static final int TRAILER_BYTES = 8;

  private final ByteSource file;

  /** The offset in the file behind the bytes that the inflater has been given. */
  private long filled;

  WholeGzipStream(ByteSource file) throws IOException {
    super(file.stream(0), BUFFER);
    this.file = file;
  }

  @Override
  protected void fill() throws IOException {
    super.fill();
    filled = ((ByteSource.Stream) in).position();
  }

  @Override
  public int read(byte[] to, int at, int length) throws IOException {
    int n = super.read(to, at, length);
    if (n < 0) {
      InputStream rest =
          new BufferedInputStream(file.stream(filled - inf.getRemaining() + TRAILER_BYTES));
      for (int b = rest.read(); b >= 0; b = rest.read()) {
        if (b != 0) {
          throw new ZipException("a member has no valid header");
        }
      }
    }
    return n;
  }
}
