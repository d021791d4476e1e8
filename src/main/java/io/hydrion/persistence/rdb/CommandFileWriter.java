package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.util.Bytes;
import io.hydrion.util.io.Disk;
import java.io.IOException;
import java.io.UncheckedIOException;

/**
 * Writes commands to a file, argument by argument, in the format of an append-only file. Not
 * thread-safe.
 */
final class CommandFileWriter {
  private static final int BUFFER = 64 * 1024;

  /** The maximum length of a number or header with its line ends. */
  private static final int SHORT_MAX = 64;

  private final Disk.Output out;
  private final byte[] buffer = new byte[BUFFER];
  private int used;

  /**
   * @param out the destination, which this writer does not close
   */
  CommandFileWriter(Disk.Output out) {
    this.out = out;
  }

  /** Writes a timestamp between commands. */
  CommandFileWriter timestamp(long seconds) {
    byte[] line = Bytes.of("#TS:" + seconds + "\r\n");
    return raw(line, 0, line.length);
  }

  /** Begins a command with this many arguments, including its name; they must follow. */
  CommandFileWriter begin(String name, int argc) {
    return head('*', argc).argument(name);
  }

  /** Adds an ASCII argument to the command. */
  CommandFileWriter argument(String text) {
    byte[] a = Bytes.of(text);
    return bytes(a, 0, a.length);
  }

  CommandFileWriter number(long value) {
    return head('$', Bytes.decimalLength(value)).digits(value);
  }

  /** Adds a stream entry ID. */
  CommandFileWriter id(long ms, long seq) {
    return argument(Long.toUnsignedString(ms) + "-" + Long.toUnsignedString(seq));
  }

  CommandFileWriter bytes(byte[] a) {
    return bytes(a, 0, a.length);
  }

  CommandFileWriter bytes(RdbString s) {
    return bytes(s.bytes(), s.offset(), s.length());
  }

  CommandFileWriter bytes(byte[] a, int off, int len) {
    return beginArgument(len).raw(a, off, len).lineEnd();
  }

  /** Begins an argument, whose bytes must follow by {@link #raw}, and then a {@link #lineEnd}. */
  CommandFileWriter beginArgument(long length) {
    return head('$', length);
  }

  /** Writes what has been buffered. */
  void flush() {
    try {
      out.write(buffer, 0, used);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    used = 0;
  }

  private CommandFileWriter head(char kind, long n) {
    reserve();
    buffer[used++] = (byte) kind;
    return digits(n);
  }

  private CommandFileWriter digits(long value) {
    reserve();
    used = Bytes.putDecimal(buffer, used, value);
    return lineEnd();
  }

  CommandFileWriter lineEnd() {
    reserve();
    buffer[used++] = '\r';
    buffer[used++] = '\n';
    return this;
  }

  private void reserve() {
    if (BUFFER - used < SHORT_MAX) {
      flush();
    }
  }

  CommandFileWriter raw(byte[] a, int off, int len) {
    if (len > BUFFER - used) {
      flush();
      if (len > BUFFER) {
        try {
          out.write(a, off, len);
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
        return this;
      }
    }
    System.arraycopy(a, off, buffer, used, len);
    used += len;
    return this;
  }
}
