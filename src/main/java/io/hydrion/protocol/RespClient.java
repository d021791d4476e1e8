package io.hydrion.protocol;

import io.hydrion.util.Bytes;
import io.hydrion.util.io.Network;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;

/**
 * A connection to another server: sends commands, and reads the lines and bytes of its replies. The
 * tools extend it with a decoder of whole replies. It belongs to one thread, but any may close it.
 */
public class RespClient implements Closeable {
  /** An argument that is read while it is sent, and again if the command is redirected. */
  public record Streamed(long length, Supplier<InputStream> bytes) {}

  /** How much is buffered before it is sent. */
  private static final int CHUNK = 64 * 1024;

  /** Reply lines are truncated to this length. */
  private static final int LINE_MAX = 1023;

  /** The maximum length of a reply line; a longer line is an error. */
  private static final int LINE_BYTES_MAX = 1024 * 1024;

  private static final byte[] NEWLINE = {'\r', '\n'};

  protected final Network.Link link;
  private final RespWriter commands = new RespWriter();
  private final byte[] input = new byte[4096];
  private int inputAt;
  private int inputEnd;

  public RespClient(Network.Link link) {
    this.link = link;
  }

  /**
   * Buffers a command. An argument is a byte array, a heap buffer, a {@link Streamed}, or any other
   * object, whose string has one character per byte.
   */
  public void send(Object... words) throws IOException {
    commands.array(words.length);
    for (Object word : words) {
      // A switch over types would generate a class, which costs a tool 30 ms of its start.
      if (word instanceof ByteBuffer part) {
        argument(part.array(), part.arrayOffset() + part.position(), part.remaining());
      } else if (word instanceof Streamed large) {
        argument(large.bytes.get(), large.length);
      } else {
        byte[] bytes = word instanceof byte[] array ? array : Bytes.of(word.toString());
        argument(bytes, 0, bytes.length);
      }
    }
  }

  /** Sends commands as a pipeline, without reading their replies. */
  public void sendAll(List<Object[]> pipeline) throws IOException {
    for (Object[] words : pipeline) {
      send(words);
    }
    flush();
  }

  /** Sends bytes unchanged and at once. Another thread may read meanwhile. */
  public void sendRaw(byte[] bytes, int length) throws IOException {
    link.write(bytes, 0, length);
  }

  private void argument(byte[] a, int offset, int length) throws IOException {
    if (commands.length() + length <= CHUNK) {
      commands.bulk(a, offset, length);
      return;
    }
    commands.raw(Bytes.of("$" + length));
    commands.raw(NEWLINE);
    flush();
    link.write(a, offset, length);
    commands.raw(NEWLINE);
  }

  /** Adds an argument of this many bytes from a stream, without holding it in memory. */
  private void argument(InputStream in, long length) throws IOException {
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
