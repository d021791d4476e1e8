package io.hydrion.protocol;

import io.hydrion.util.Bytes;
import io.hydrion.util.io.Network;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;

/**
 * A connection to another server: sends commands and reads the lines of its replies. Not
 * thread-safe.
 */
public final class RespClient implements Closeable {
  /** How much is buffered before it is sent. */
  private static final int CHUNK = 64 * 1024;

  /** Reply lines are truncated to this length. */
  private static final int LINE_MAX = 1023;

  /** The maximum length of a reply line; a longer line is an error. */
  private static final int LINE_BYTES_MAX = 1024 * 1024;

  private static final byte[] NEWLINE = {'\r', '\n'};

  private final Network.Link link;
  private final RespWriter commands = new RespWriter();
  private final byte[] input = new byte[4096];
  private int inputAt;
  private int inputEnd;

  public RespClient(Network.Link link) {
    this.link = link;
  }

  /** Begins a command with this many arguments, which follow. */
  public void command(int words) {
    commands.array(words);
  }

  public void argument(String argument) throws IOException {
    argument(Bytes.of(argument));
  }

  public void argument(byte[] argument) throws IOException {
    argument(argument, argument.length);
  }

  /** Adds the first bytes of an array as an argument. */
  public void argument(byte[] a, int length) throws IOException {
    if (commands.length() + length <= CHUNK) {
      commands.bulk(a, 0, length);
      return;
    }
    commands.raw(Bytes.of("$" + length));
    commands.raw(NEWLINE);
    flush();
    link.write(a, 0, length);
    commands.raw(NEWLINE);
  }

  /** Adds an argument of this many bytes from a stream, without holding it in memory. */
  public void argument(InputStream in, long length) throws IOException {
    commands.raw(Bytes.of("$" + length));
    commands.raw(NEWLINE);
    flush();
    byte[] buffer = new byte[4 * CHUNK];
    for (long left = length; left > 0; left -= buffer.length) {
      int n = (int) Math.min(left, buffer.length);
      if (in.readNBytes(buffer, 0, n) < n) {
        throw new EOFException("the argument ends too early");
      }
      link.write(buffer, 0, n);
    }
    commands.raw(NEWLINE);
  }

  /** Sends what has been buffered. */
  public void flush() throws IOException {
    link.write(commands.bytes(), 0, commands.length());
    commands.clear();
  }

  /** Waits for the next reply line, and returns it truncated to {@code LINE_MAX} bytes. */
  public String line() throws IOException {
    byte[] line = new byte[64];
    int length = 0;
    for (int i = 0; i < LINE_BYTES_MAX; i++) {
      byte b = next();
      if (b == '\n') {
        int end = length > 0 && line[length - 1] == '\r' ? length - 1 : length;
        return Bytes.string(line, 0, end);
      }
      if (length < LINE_MAX) {
        line = length == line.length ? Arrays.copyOf(line, 2 * length) : line;
        line[length++] = b;
      }
    }
    throw new IOException("an endless line");
  }

  /** Waits for bytes and returns how many have been read; -1 at the end. */
  public int read(byte[] into, int off, int len) throws IOException {
    if (inputAt == inputEnd) {
      return link.read(into, off, len);
    }
    int n = Math.min(len, inputEnd - inputAt);
    System.arraycopy(input, inputAt, into, off, n);
    inputAt += n;
    return n;
  }

  private byte next() throws IOException {
    if (inputAt == inputEnd) {
      inputAt = 0;
      inputEnd = 0;
      int n = link.read(input, 0, input.length);
      if (n <= 0) {
        throw new EOFException();
      }
      inputEnd = n;
    }
    return input[inputAt++];
  }

  @Override
  public void close() {
    link.close();
  }
}
