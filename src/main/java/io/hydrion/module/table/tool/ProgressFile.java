package io.hydrion.module.table.tool;

import io.hydrion.memory.Heap;
import io.hydrion.module.table.format.ByteSource;
import java.io.EOFException;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import org.jspecify.annotations.Nullable;

/** A file source that prints the progress of each pass over the file. */
final class ProgressFile implements ByteSource {
  /** The minimum file size for printing progress. Smaller files load too quickly to need it. */
  private static final long REPORTED_MIN = 1 << 20;

  private final FileChannel channel;
  private final long length;
  private final PrintStream out;
  // The launcher script sets this property if the output is a terminal.
  private final boolean isTerminal = Boolean.getBoolean("hydrion.terminal");
  private @Nullable String pass;
  private long percent;

  ProgressFile(FileChannel channel, PrintStream out) throws IOException {
    this.channel = channel;
    this.length = channel.size();
    this.out = out;
  }

  void begin(String name) {
    end();
    pass = length < REPORTED_MIN ? null : name;
    percent = 0;
  }

  void end() {
    if (isTerminal && percent > 0) {
      out.print("\r\033[K");
    }
    pass = null;
  }

  @Override
  public long length() {
    return length;
  }

  @Override
  public ByteBuffer readInside(long offset, int size) {
    ByteBuffer bytes = ByteBuffer.wrap(Heap.newBytes(size));
    try {
      while (bytes.hasRemaining()) {
        if (channel.read(bytes, offset + bytes.position()) < 0) {
          throw new EOFException("the file has become shorter");
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    long now = 100 * offset / Math.max(1, length);
    if (pass != null && now >= percent + (isTerminal ? 1 : 10)) {
      percent = now;
      String line = pass + ": " + percent + " % of " + (length >> 20) + " MiB";
      out.print(isTerminal ? "\r" + line : line + "\n");
    }
    return bytes.flip();
  }
}
