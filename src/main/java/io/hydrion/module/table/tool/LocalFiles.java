package io.hydrion.module.table.tool;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.hydrion.module.table.format.ByteSource;
import io.hydrion.module.table.format.Spool;
import java.io.Closeable;
import java.io.EOFException;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The file that the tool loads, and the temporary files with its unpacked content. It prints the
 * progress of each pass over them. Its sources are thread-safe.
 */
public final class LocalFiles implements Spool, Closeable {
  /** The minimum file size for printing progress. Smaller files load too quickly to need it. */
  private static final long REPORTED_MIN = 1 << 20;

  /** Reading more at once would take a native buffer of that size. */
  private static final int READ_MAX = 256 << 10;

  private final List<FileChannel> channels = new ArrayList<>();
  private final PrintStream out;
  // The launcher script sets this property if the output is a terminal.
  private final boolean isTerminal = Boolean.getBoolean("hydrion.terminal");

  @GuardedBy("this")
  private @Nullable String pass;

  @GuardedBy("this")
  private long percent;

  public LocalFiles(PrintStream progress) {
    out = progress;
  }

  public ByteSource open(Path file) throws IOException {
    channels.add(FileChannel.open(file));
    return new Source(channels.getLast());
  }

  /** Copies a stream to a temporary file, and closes it. */
  ByteSource copy(InputStream stream) throws IOException {
    try (stream) {
      return keep(stream::transferTo);
    }
  }

  @Override
  public ByteSource keep(Content content) throws IOException {
    FileChannel copy = temporaryFile();
    OutputStream file = Channels.newOutputStream(copy);
    // A full disk is reported unchecked, so that it is not taken for an error in the content.
    content.writeTo(
        new FilterOutputStream(file) {
          @Override
          public void write(byte[] from, int at, int length) {
            try {
              file.write(from, at, length);
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
          }
        });
    return new Source(copy);
  }

  private FileChannel temporaryFile() {
    try {
      channels.add(
          FileChannel.open(
              Files.createTempFile("hydrion-table", null),
              StandardOpenOption.READ,
              StandardOpenOption.WRITE,
              StandardOpenOption.DELETE_ON_CLOSE));
      return channels.getLast();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Starts to print the progress of a pass. */
  synchronized void begin(String name) {
    end();
    pass = name;
  }

  synchronized void end() {
    if (isTerminal && percent > 0) {
      out.print("\r\033[K");
    }
    pass = null;
    percent = 0;
  }

  private synchronized void report(long offset, long length) {
    long now = 100 * offset / Math.max(1, length);
    if (pass != null && length >= REPORTED_MIN && now >= percent + (isTerminal ? 1 : 10)) {
      percent = now;
      String line = pass + ": " + percent + " % of " + (length >> 20) + " MiB";
      out.print(isTerminal ? "\r" + line : line + "\n");
    }
  }

  @Override
  public void close() throws IOException {
    for (FileChannel channel : channels) {
      channel.close();
    }
  }

  private final class Source implements ByteSource {
    private final FileChannel channel;
    private final long length;

    Source(FileChannel channel) throws IOException {
      this.channel = channel;
      length = channel.size();
    }

    @Override
    public long length() {
      return length;
    }

    @Override
    public void copy(long offset, int size, ByteBuffer to) {
      try {
        for (int done = 0; done < size; ) {
          report(offset + done, length);
          int n =
              channel.read(to.slice(to.position(), Math.min(READ_MAX, size - done)), offset + done);
          if (n < 0) {
            throw new EOFException("the file has become shorter");
          }
          to.position(to.position() + n);
          done += n;
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
