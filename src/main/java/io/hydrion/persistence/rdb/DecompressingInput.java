package io.hydrion.persistence.rdb;

import com.github.luben.zstd.ZstdInputStreamNoFinalizer;
import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.util.Bytes;
import io.hydrion.util.OptionalDependency;
import io.hydrion.util.io.Disk;
import io.hydrion.util.io.Lz4FrameInput;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The RDB data of a file that may be compressed as a whole, as Valkey 9.2 does with {@code
 * rdbcompression lz4} or {@code zstd}. Other files pass through unchanged. The first read finds out
 * which it is. Reads throw {@link RdbFormatException} if the compressed data is damaged.
 */
final class DecompressingInput implements Disk.Input {
  /*
   * A compressed file is the magic, four bytes (the version 1, the codec, 0, and 1 for RDB data),
   * and one frame of the codec.
   */
  private static final byte[] MAGIC = Bytes.of("VCS");
  private static final byte[] LZ4 = {1, 1, 0, 1};
  private static final byte[] ZSTD = {1, 2, 0, 1};

  private final Disk.Input file;
  private byte @Nullable [] head;
  private int headRead;
  private @Nullable InputStream frame;
  private long fetched;

  DecompressingInput(Disk.Input file) {
    this.file = file;
  }

  boolean isCompressed() {
    return frame != null;
  }

  /** How many bytes of the file have been read. */
  long fetched() {
    return fetched;
  }

  /** The length of the RDB data, or {@link Long#MAX_VALUE} once that is known to be compressed. */
  @Override
  public long size() {
    return isCompressed() ? Long.MAX_VALUE : file.size();
  }

  @Override
  public int read(byte[] into, int off, int len) throws IOException {
    try {
      if (head == null) {
        head = new FileStream().readNBytes(MAGIC.length);
        frame = Arrays.equals(head, MAGIC) ? openFrame(new FileStream()) : null;
      }
      if (frame != null) {
        return frame.read(into, off, len);
      }
    } catch (UncheckedIOException e) {
      throw e.getCause();
    } catch (IOException e) {
      throw new RdbFormatException(
          "the compressed data is damaged: "
              + Objects.requireNonNullElse(e.getMessage(), "it ends too early"));
    }
    int n = Math.min(len, head.length - headRead);
    System.arraycopy(head, headRead, into, off, n);
    headRead += n;
    int more = n < len ? readFile(into, off + n, len - n) : 0;
    return n > 0 ? n + Math.max(0, more) : more;
  }

  private int readFile(byte[] into, int off, int len) throws IOException {
    int n = file.read(into, off, len);
    fetched += Math.max(0, n);
    return n;
  }

  private static InputStream openFrame(InputStream in) throws IOException {
    byte[] header = in.readNBytes(LZ4.length);
    boolean isLz4 = Arrays.equals(header, LZ4);
    if (!isLz4 && !Arrays.equals(header, ZSTD)) {
      throw new RdbFormatException(
          "unknown kind of compressed file: " + HexFormat.of().formatHex(header));
    }
    try {
      return isLz4 ? new Lz4FrameInput(in) : Zstd.open(in);
    } catch (LinkageError e) {
      throw new RdbFormatException(
          (isLz4 ? OptionalDependency.LZ4 : OptionalDependency.ZSTD).neededBy("this RDB file"));
    }
  }

  /** Reads the end of a compressed file, after the RDB data, which verifies its checksum. */
  void finish() throws IOException {
    if (isCompressed() && read(new byte[1], 0, 1) >= 0) {
      throw new RdbFormatException("the compressed data continues after the end of the RDB data");
    }
  }

  /**
   * Frees the decoder's native memory. The file stays open, and the rest of a plain one readable.
   */
  @Override
  public void close() {
    try {
      if (frame != null) {
        frame.close();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** A separate class, so that the library is loaded only for a file that needs it. */
  private static final class Zstd {
    static InputStream open(InputStream in) throws IOException {
      return new ZstdInputStreamNoFinalizer(in);
    }
  }

  /** The file as a stream. Its failures are unchecked, to tell them from those of a decoder. */
  private final class FileStream extends InputStream {
    @Override
    public int read() {
      byte[] one = new byte[1];
      return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
    }

    @Override
    public int read(byte[] into, int off, int len) {
      try {
        return len == 0 ? 0 : readFile(into, off, len);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
