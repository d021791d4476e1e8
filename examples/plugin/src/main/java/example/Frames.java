package example;

import io.hydrion.persistence.log.LogSink;
import io.hydrion.util.io.Disk;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;

/**
 * A file that stores each write as a frame. A frame consists of the data length, its bitwise
 * complement, and the zlib-compressed data, which includes a checksum.
 */
final class Frames implements Disk.Output {
  private static final int HEAD = 2 * Integer.BYTES;

  /** The reason why reading a log file stopped. */
  enum End {
    CLEAN,
    /** The file ends within a frame, as after a crash. */
    TORN,
    DAMAGED
  }

  /**
   * The result of reading a log file: the number of intact frames, their total size in bytes, and
   * why reading stopped.
   */
  record Summary(long frames, long valid, End end) {}

  private final Disk.Output file;

  /** The file offset at which the last complete frame ends. */
  private long end;

  /** The logical file size that the server sees, which counts writes before compression. */
  private long size;

  Frames(Disk.Output file) {
    this.file = file;
    end = file.size();
    size = end;
  }

  @Override
  public void write(byte[] a, int off, int len, int kept) throws IOException {
    ByteArrayOutputStream buffer = new ByteArrayOutputStream();
    buffer.write(new byte[HEAD]);
    try (OutputStream deflating = new DeflaterOutputStream(buffer)) {
      deflating.write(a, off, kept);
    }
    byte[] frame = buffer.toByteArray();
    ByteBuffer.wrap(frame).putInt(frame.length - HEAD).putInt(~(frame.length - HEAD));
    file.write(frame, 0, frame.length);
    end += frame.length;
    size += kept;
  }

  /**
   * Removes the partial data of a failed write. This log format has no padding, so no other
   * truncation is needed.
   */
  @Override
  public void truncate(long newSize) throws IOException {
    if (newSize != size) {
      throw new IOException("cannot cut within frames");
    }
    file.truncate(end);
  }

  @Override
  public void sync() throws IOException {
    file.sync();
  }

  @Override
  public long size() {
    return size;
  }

  @Override
  public void close() throws IOException {
    file.close();
  }

  /** Reads the file and passes the content of each complete frame to the sink. */
  static Summary read(Disk.Input in, LogSink sink) throws IOException {
    long valid = 0;
    for (long frames = 0; ; frames++) {
      ByteBuffer head = read(in, HEAD);
      if (head.limit() < HEAD) {
        return new Summary(frames, valid, head.limit() > 0 || in.isTorn() ? End.TORN : End.CLEAN);
      }
      int length = head.getInt();
      if (length < 0 || head.getInt() != ~length) {
        return new Summary(frames, valid, End.DAMAGED);
      }
      ByteBuffer body = read(in, (int) Math.min(length, in.size()));
      if (body.limit() < length) {
        return new Summary(frames, valid, End.TORN);
      }
      byte[] records;
      try (InputStream inflating =
          new InflaterInputStream(new ByteArrayInputStream(body.array()))) {
        records = inflating.readAllBytes();
      } catch (IOException e) {
        return new Summary(frames, valid, End.DAMAGED);
      }
      sink.record(records, 0, records.length);
      valid += HEAD + length;
    }
  }

  /** Reads {@code count} bytes, or fewer at the end of the file. */
  private static ByteBuffer read(Disk.Input in, int count) throws IOException {
    byte[] bytes = new byte[count];
    int have = 0;
    for (int n; have < count && (n = in.read(bytes, have, count - have)) >= 0; ) {
      have += n;
    }
    return ByteBuffer.wrap(bytes, 0, have);
  }
}
