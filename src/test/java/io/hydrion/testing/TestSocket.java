package io.hydrion.testing;

import io.hydrion.protocol.Replies;
import io.hydrion.protocol.RespReader;
import io.hydrion.protocol.RespWriter;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A RESP client on a real socket, for tests that involve several threads. */
public final class TestSocket implements Closeable {
  private static final int TIMEOUT_MILLIS = 20_000;

  private final Socket socket;
  private final InputStream in;
  private byte[] buffer = new byte[4096];
  private int length;

  public TestSocket(int port) throws IOException {
    socket = new Socket(InetAddress.getLoopbackAddress(), port);
    socket.setTcpNoDelay(true);
    socket.setSoTimeout(TIMEOUT_MILLIS);
    in = socket.getInputStream();
  }

  /** Sends commands in one packet, without waiting for their replies. */
  public void send(String[]... commands) throws IOException {
    RespWriter out = new RespWriter();
    for (String[] command : commands) {
      out.array(command.length);
      Arrays.stream(command).forEach(out::bulk);
    }
    socket.getOutputStream().write(out.toBytes());
  }

  public @Nullable Object call(String... command) throws IOException {
    send(command);
    return read();
  }

  /** Reads the next reply or pushed message, with byte arrays converted to strings. */
  public @Nullable Object read() throws IOException {
    while (true) {
      int end = length == 0 ? 0 : Replies.end(buffer, 0, length);
      if (end > 0) {
        Object reply = CommandTest.plain(new RespReader(buffer, end).next());
        System.arraycopy(buffer, end, buffer, 0, length - end);
        length -= end;
        return reply;
      }
      if (length == buffer.length) {
        buffer = Arrays.copyOf(buffer, length * 2);
      }
      int n = in.read(buffer, length, buffer.length - length);
      if (n < 0) {
        throw new IOException("closed");
      }
      length += n;
    }
  }

  /** Returns whether the socket has unread input. */
  public boolean hasInput() throws IOException {
    return length > 0 || in.available() > 0;
  }

  /** Reads the next {@code count} replies. */
  public List<@Nullable Object> read(int count) throws IOException {
    List<@Nullable Object> replies = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      replies.add(read());
    }
    return replies;
  }

  /** Half-closes the connection: nothing more is sent, but replies can still be read. */
  public void endOutput() throws IOException {
    socket.shutdownOutput();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
